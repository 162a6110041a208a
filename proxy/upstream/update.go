package upstream

import (
	"fmt"
	"slices"

	"sluice/conf"
)

// Update replaces the upstreams of a service in use, at a cost that does not depend on other services. Endpoints that
// stay keep their connections. Those that go get no new request, and their exchanges finish. It does nothing if there
// is no such service. It must not be called between [Registry.Service] and the [Registry.Use] of its result.
func (r *Registry) Update(name string, upstreams []conf.Upstream) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.byName[name]
	if s == nil {
		return nil
	}
	old := s.listed()
	if err := s.list(upstreams, r.endpoint); err != nil {
		return err
	}
	for _, m := range s.listed() {
		if r.inUse[m.id] == nil {
			r.add(m, s)
		}
	}
	s.rebuild()
	r.removeExcept(old, s.listed())
	return nil
}

// Change is [Registry.Use] for some services, and removes those with the names in gone. Its cost does not depend on
// the others.
func (r *Registry) Change(services []*Service, gone []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range gone {
		if s := r.byName[name]; s != nil {
			delete(r.byName, name)
			r.removeExcept(s.listed(), nil)
		}
	}
	for _, s := range services {
		before := r.byName[s.name]
		r.byName[s.name] = s
		for _, m := range s.listed() {
			r.add(m, s)
		}
		s.rebuild()
		if before != nil {
			r.removeExcept(before.listed(), s.listed())
		}
	}
}

// removeExcept removes the endpoints of old that are not among those that stay. r.mu is held.
func (r *Registry) removeExcept(old, stay []member) {
	stays := make(map[*Endpoint]bool, len(stay))
	for _, m := range stay {
		stays[m.Endpoint] = true
	}
	for _, m := range old {
		if !stays[m.Endpoint] {
			delete(r.inUse, m.id)
			r.remove(m.Endpoint)
		}
	}
}

// Upstreams returns the upstreams that the service has now.
func (s *Service) Upstreams() (list []conf.Upstream) {
	for _, m := range s.listed() {
		list = append(list, conf.Upstream{URL: m.url, Weight: m.weight, Backup: m.backup})
	}
	return list
}

// listed returns the members as the configuration or the last update lists them.
func (s *Service) listed() []member { return *s.members.Load() }

// list replaces the members, but not the table.
func (s *Service) list(upstreams []conf.Upstream, endpoint func(identity) (*Endpoint, error)) error {
	members := make([]member, 0, len(upstreams))
	id := s.identity
	for _, u := range upstreams {
		if _, isUnix := conf.UnixSocket(u.URL); isUnix && s.discovered { // it could be that of Docker, or of a database
			return fmt.Errorf("service %s: only the configuration file may name a Unix socket", s.name)
		}
		id.url = u.URL
		weight := max(1, u.Weight)
		if i := slices.IndexFunc(members, func(m member) bool { return m.url == u.URL }); i >= 0 {
			members[i].weight += weight // a URL that is listed twice gets twice the share
			continue
		}
		e, err := endpoint(id)
		if err != nil {
			return fmt.Errorf("service %s: upstream %s: %w", s.name, u.URL, err)
		}
		members = append(members, member{e, weight, u.Backup})
	}
	s.members.Store(&members)
	return nil
}

// Empty reports whether the service has no endpoint at all.
func (s *Service) Empty() bool { return len(s.listed()) == 0 }
