package upstream

import "slices"

// EndpointName identifies an endpoint as in the configuration.
type EndpointName struct{ Service, URL string }

// Drain replaces the list of drained endpoints, which get no new requests. Their current exchanges finish, and
// their sessions continue: see [Service.FindReachable]. An endpoint that is not in use yet is drained when it comes
// into use.
func (r *Registry) Drain(list []EndpointName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drained.Store(new(slices.Clone(list)))
	for _, s := range r.byName {
		s.rebuild()
	}
}

// isDrained reports whether e is drained, by the URL that it belongs to.
func (e *Endpoint) isDrained() bool {
	list := e.reg.drained.Load()
	return list != nil && slices.Contains(*list, EndpointName{e.id.service, e.url})
}

// AllDrained reports whether the service has endpoints, and all are drained.
func (s *Service) AllDrained() bool { return s.table.Load().allDrained }

// withoutDrained leaves out the drained endpoints. When all are drained, it returns all and notes that in t: refusing
// the requests that no other service can take would not be a drain.
func withoutDrained(all []member, t *table) []member {
	left := slices.DeleteFunc(slices.Clone(all), func(m member) bool { return m.isDrained() })
	if len(left) == 0 {
		t.allDrained = true
		return all
	}
	return left
}
