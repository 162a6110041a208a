package translate

import (
	"iter"
	"slices"

	"sluice/conf"
	"sluice/node/kube/object"
)

// The specification lets only the older of an HTTPRoute and a GRPCRoute have a hostname. sluice serves both, because a
// site and its API often share one, but the younger GRPCRoute gets only calls.

// site is a hostname at a listener.
type site struct {
	routes  routesByAge // HTTPRoutes with this hostname
	foreign *footprint  // the first of them that is not of the namespace of the oldest; nil: none
	calls   routesByAge // GRPCRoutes with a hostname that it covers
}

// siteOwners is all that GRPCRoutes depend on at a site.
type siteOwners struct {
	oldest, foreign               object.Key
	oldestCreated, foreignCreated string
}

func (s *site) owners() (o siteOwners) {
	if len(s.routes) > 0 {
		o.oldest, o.oldestCreated = s.routes[0].key, s.routes[0].created
	}
	if s.foreign != nil {
		o.foreign, o.foreignCreated = s.foreign.key, s.foreign.created
	}
	return o
}

func (s *site) add(f *footprint) {
	if f.key.Kind == object.GRPCRoutes {
		s.calls.add(f)
		return
	}
	s.routes.add(f)
	switch oldest := s.routes[0]; {
	case f == oldest:
		s.findForeign()
	case f.key.Namespace == oldest.key.Namespace:
	case s.foreign == nil || f.compareAge(s.foreign) < 0:
		s.foreign = f
	}
}

func (s *site) remove(f *footprint) {
	wasOwner := f == s.foreign || (len(s.routes) > 0 && f == s.routes[0])
	s.calls.remove(f)
	s.routes.remove(f)
	if wasOwner {
		s.findForeign()
	}
}

func (s *site) findForeign() {
	s.foreign = nil
	for _, f := range s.routes {
		if f.key.Namespace != s.routes[0].key.Namespace {
			s.foreign = f
			return
		}
	}
}

// hostsAt returns the hostnames that the route has at a listener.
func (f *footprint) hostsAt(l *listener) (hosts []string) {
	for _, host := range conf.OrAny(f.hostnames) {
		if conf.HostCovers(l.Hostname, host) {
			hosts = append(hosts, host)
		} else if conf.HostCovers(host, l.Hostname) {
			hosts = append(hosts, l.Hostname)
		}
	}
	return hosts
}

// siteNames yields the sites that an HTTPRoute has, or that cover the hostnames of a GRPCRoute.
func (f *footprint) siteNames() iter.Seq2[*listener, string] {
	return func(yield func(*listener, string) bool) {
		for _, l := range f.attached {
			for _, host := range f.hostsAt(l) {
				names := []string{host}
				if f.key.Kind == object.GRPCRoutes {
					names = coveringHosts(host)
				}
				for _, name := range names {
					if !yield(l, name) {
						return
					}
				}
			}
		}
	}
}

func (f *footprint) joinSites() {
	for l, host := range f.siteNames() {
		if l.sites == nil {
			l.sites = map[string]*site{}
		}
		if l.sites[host] == nil {
			l.sites[host] = new(site)
		}
		l.sites[host].add(f)
	}
}

func (f *footprint) leaveSites() {
	for l, host := range f.siteNames() {
		s := l.sites[host]
		if s == nil { // the route has this hostname twice
			continue
		}
		s.remove(f)
		if len(s.routes)+len(s.calls) == 0 {
			delete(l.sites, host)
		}
	}
}

// restriction says how far a GRPCRoute yields to older HTTPRoutes at a listener. The zero value is not at all.
type restriction struct {
	olderSite object.Key // an older HTTPRoute that serves one of its hostnames
	foreign   bool       // one of another namespace has the very same hostname
}

func (f *footprint) restrictionAt(l *listener) (r restriction) {
	if f.key.Kind != object.GRPCRoutes {
		return r
	}
	isOlder := func(other *footprint) bool { return other != nil && other.compareAge(f) < 0 }
	for _, host := range f.hostsAt(l) {
		for _, pattern := range coveringHosts(host) {
			s := l.sites[pattern]
			if len(s.routes) == 0 || !isOlder(s.routes[0]) {
				continue
			}
			if r.olderSite.Kind == nil {
				r.olderSite = s.routes[0].key
			}
			hasForeign := s.routes[0].key.Namespace != f.key.Namespace || isOlder(s.foreign)
			if pattern == host && hasForeign {
				r.foreign = true
			}
		}
	}
	return r
}

// coveringHosts returns the patterns that match all that a host does, beginning with itself.
func coveringHosts(host string) []string {
	patterns := []string{host}
	for i := range len(host) {
		if host[i] == '.' {
			patterns = append(patterns, "*"+host[i:])
		}
	}
	return slices.Compact(append(patterns, ""))
}

// yieldToSite restricts a match of a GRPCRoute to calls, if it could take other requests from an older HTTPRoute. Calls
// that both match equally go to the GRPCRoute, unless the HTTPRoute is another namespace's.
func (r *routeTranslation) yieldToSite(out *conf.GatewayRule, m *object.Match) {
	at := r.at
	if at.olderSite.Kind == nil {
		return
	}
	namesService := m.Method.Service != "" && m.Method.Type != regularExpression
	out.OnlyCalls = at.foreign || !namesService
	out.CallsFirst = !at.foreign
	switch {
	case at.foreign:
		at.notice = "an older HTTPRoute of another namespace has the same hostname: " +
			"this route gets only calls of gRPC, and only where it matches more precisely"
	case out.OnlyCalls && at.notice == "":
		at.notice = at.olderSite.String() + " is older and serves the same hostname: this route gets only calls of gRPC"
	}
}
