package translate

import (
	"slices"

	"sluice/conf"
	"sluice/kube/object"
)

// The specification lets only the older of an HTTPRoute and a GRPCRoute have a hostname. sluice serves both, because a
// site and its API often share one, but the younger GRPCRoute gets only calls.

// site is a hostname of HTTPRoutes at a listener.
type site struct {
	oldest    object.Key
	namespace string // of all these routes; "": they have several
}

// hostsAt returns the hostnames that the route has at a listener.
func (r *routeTranslation) hostsAt(l *listener) (hosts []string) {
	for _, host := range conf.OrAny(r.Spec.Hostnames) {
		if conf.HostCovers(l.Hostname, host) {
			hosts = append(hosts, host)
		} else if conf.HostCovers(host, l.Hostname) {
			hosts = append(hosts, l.Hostname)
		}
	}
	return hosts
}

// noteSites records the hostnames of an HTTPRoute for the younger routes.
func (r *routeTranslation) noteSites(listeners []*listener) {
	for _, l := range listeners {
		if l.sites == nil {
			l.sites = map[string]site{}
		}
		for _, host := range r.hostsAt(l) {
			s, known := l.sites[host]
			if !known {
				s = site{r.key, r.Namespace}
			} else if s.namespace != r.Namespace {
				s.namespace = ""
			}
			l.sites[host] = s
		}
	}
}

// findSites finds the older HTTPRoutes that serve hostnames of a GRPCRoute.
func (r *routeTranslation) findSites(listeners []*listener) {
	for _, l := range listeners {
		for _, host := range r.hostsAt(l) {
			for _, pattern := range coveringHosts(host) {
				s, ok := l.sites[pattern]
				if !ok {
					continue
				}
				if r.olderSite.Kind == nil {
					r.olderSite = s.oldest
				}
				r.foreignSite = r.foreignSite || (pattern == host && s.namespace != r.Namespace)
			}
		}
	}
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
func (r *routeTranslation) yieldToSite(out *conf.Rule, m *object.Match) {
	if r.olderSite.Kind == nil {
		return
	}
	namesService := m.Method.Service != "" && m.Method.Type != regularExpression
	out.OnlyCalls = r.foreignSite || !namesService
	out.CallsFirst = !r.foreignSite
	switch {
	case r.foreignSite:
		r.notice = "an older HTTPRoute of another namespace has the same hostname: " +
			"this route gets only calls of gRPC, and only where it matches more precisely"
	case out.OnlyCalls && r.notice == "":
		r.notice = r.olderSite.String() + " is older and serves the same hostname: this route gets only calls of gRPC"
	}
}
