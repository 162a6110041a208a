package translate

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/conf"
	"sluice/kube/object"
)

// backendKey is what makes connections to a Service differ.
type backendKey struct {
	service object.Key
	port    int
	grpc    bool
	client  *gateway // whose certificate is presented; nil: none
}

// backend is a service of the configuration whose upstreams are the pods of a Service.
type backend struct {
	name   string
	port   string // its name in the Service and its EndpointSlices
	scheme string
	family string // the Service's first: IPv4 or IPv6
}

// streamTimeout is how long a call of gRPC may be silent. Clients set deadlines of their own, and streams wait for
// events.
const streamTimeout = conf.Duration(time.Hour)

// backend returns the name of the service for a reference, or why there is none.
func (r *routeTranslation) backend(ref *object.Ref) (service, unusable string) {
	s, port, wrong := r.servicePort(ref)
	if wrong != nil {
		r.unresolved = cmp.Or(r.unresolved, wrong)
		return "", wrong.message
	}
	if r.at == nil {
		return "", ""
	}
	g := r.at.gateway
	key := backendKey{service: s.Key(object.Services), port: port.Port, grpc: r.key.Kind == object.GRPCRoutes}
	policy := r.tlsPolicyFor(key.service, port.Name, g)
	switch {
	case policy == nil:
	case policy.refused != nil:
		return "", policy.key.String() + ": " + policy.refused.message
	case g.badCert != nil:
		return "", g.own.key.String() + ": " + g.badCert.message
	case g.clientCert != nil:
		key.client = g
	}
	if r.known[key] == nil {
		r.addBackend(key, s, port, policy)
	}
	return r.known[key].name, ""
}

// servicePort finds the port of a Service to which the route refers.
func (r *routeTranslation) servicePort(ref *object.Ref) (*object.Service, *object.ServicePort, *fault) {
	if !ref.Is(object.Services) {
		return nil, nil, faultf("InvalidKind", "the backend %s is not a Service of the core group", ref.Name)
	}
	key := ref.Key(object.Services, r.Namespace)
	if denied := r.permitted(r.key, key); denied != nil {
		return nil, nil, denied
	}
	s := find[*object.Service](r.translation, key)
	switch {
	case s == nil:
		return nil, nil, faultf("BackendNotFound", "there is no %s", key)
	case s.Spec.Type == "ExternalName": // it could name a Service of any namespace, or sluice's own admin listener
		return nil, nil, faultf("InvalidKind", "%s is of the type ExternalName, which is not supported", key)
	}
	for i := range s.Spec.Ports {
		if p := &s.Spec.Ports[i]; p.Port == ref.Port && cmp.Or(p.Protocol, "TCP") == "TCP" {
			return s, p, nil
		}
	}
	return nil, nil, faultf("BackendNotFound", "%s has no TCP port %d", key, ref.Port)
}

func (t *translation) addBackend(key backendKey, s *object.Service, port *object.ServicePort, policy *tlsPolicy) {
	b := &backend{name: s.Name + "." + s.Namespace + ".svc:" + strconv.Itoa(port.Port), port: port.Name, scheme: "http"}
	if len(s.Spec.IPFamilies) > 0 {
		b.family = s.Spec.IPFamilies[0]
	}
	c := t.defaults.service
	c.Discovered = true
	if key.grpc {
		b.name += "+grpc"
		c.Timeout.Request, c.Timeout.Idle = streamTimeout, streamTimeout
	}
	c.Timeout.Header = c.Timeout.Request
	switch {
	case policy != nil:
		b.scheme = "https"
		c.TLS = new(policy.settings)
		if g := key.client; g != nil {
			b.name += "+" + g.Name + "." + g.Namespace
			pem := g.clientCert.secret.Data
			c.TLS.Backend.Cert, c.TLS.Backend.Key = string(pem.Cert), conf.Secret(pem.Key)
		}
	case key.grpc || port.AppProtocol == "kubernetes.io/h2c":
		c.Protocol = "h2c"
	}
	c.Upstreams = b.upstreams(t.store, key.service)
	t.known[key] = b
	t.Objects.Services[b.name] = c
	t.backends[key.service] = append(t.backends[key.service], b)
}

// Upstreams returns the upstreams that the services for one Service have now, by their names. It reads only that
// Service's EndpointSlices.
func (r *Result) Upstreams(service object.Key) map[string][]conf.Upstream {
	lists := make(map[string][]conf.Upstream)
	for _, b := range r.backends[service] {
		lists[b.name] = b.upstreams(r.store, service)
	}
	return lists
}

// upstreams returns the pods that are ready. If there are none, it returns those that still serve while they stop, as
// kube-proxy does. A pod with two addresses must count once, so the Service's first family is preferred.
func (b *backend) upstreams(store *object.Store, service object.Key) []conf.Upstream {
	var ranked [4][]conf.Upstream
	for slice := range store.SlicesOf(service) {
		i := slices.IndexFunc(slice.Ports, func(p object.ServicePort) bool { return p.Name == b.port && p.Port != 0 })
		if i < 0 {
			continue
		}
		for _, e := range slice.Endpoints {
			rank := 0
			if c := e.Conditions; c.Ready != nil && !*c.Ready {
				serving := c.Serving == nil || *c.Serving
				if !c.Terminating || !serving {
					continue
				}
				rank = 2
			}
			if slice.AddressType != b.family {
				rank++
			}
			if len(e.Addresses) == 0 {
				continue
			}
			if addr, err := netip.ParseAddr(e.Addresses[0]); err == nil { // the further ones have no defined meaning
				url := b.scheme + "://" + netip.AddrPortFrom(addr.WithZone(""), uint16(slice.Ports[i].Port)).String()
				ranked[rank] = append(ranked[rank], conf.Upstream{URL: url, Weight: 1})
			}
		}
	}
	for _, list := range ranked {
		if list != nil {
			slices.SortFunc(list, func(a, b conf.Upstream) int { return strings.Compare(a.URL, b.URL) })
			return slices.Compact(list) // a pod that moves to another slice is in both for a moment
		}
	}
	return nil
}
