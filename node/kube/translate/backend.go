package translate

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/conf"
	"sluice/node/kube/object"
)

// service is a Service to which routes refer. It may be missing.
type service struct {
	key      object.Key
	users    routesByAge
	backends []*backend
	tlsUsers map[*gateway]int // how many routes use it at each Gateway, if it has a BackendTLSPolicy
}

// backendKey is what makes connections to a Service differ.
type backendKey struct {
	port   int
	grpc   bool
	client *gateway // whose certificate is presented; nil: none
}

// backend is a service of the configuration whose upstreams are the pods of a Service.
type backend struct {
	key    backendKey
	name   string
	port   string // its name in the Service and its EndpointSlices
	scheme string
	family string // the Service's first: IPv4 or IPv6

	bytes     int64 // that it takes from the budget of each of its users
	users     []backendUser
	endpoints int // that it has now
}

// backendUser is a namespace with routes to a backend.
type backendUser struct {
	namespace string
	routes    int
}

func (b *backend) indexOf(namespace string) int {
	return slices.IndexFunc(b.users, func(u backendUser) bool { return u.namespace == namespace })
}

// joinBackend counts the route among the users of a backend, or returns why its namespace cannot have another one.
func (r *routeTranslation) joinBackend(b *backend) *fault {
	if slices.Contains(r.footprint.backends, b) {
		return nil
	}
	i := b.indexOf(r.Namespace)
	if i < 0 {
		if refused := r.budget.spend(r.Namespace, b.bytes); refused != nil {
			return refused
		}
		i = len(b.users)
		b.users = append(b.users, backendUser{namespace: r.Namespace})
	}
	b.users[i].routes++
	r.footprint.backends = append(r.footprint.backends, b)
	return nil
}

func (t *translation) leaveBackend(b *backend, namespace string) {
	i := b.indexOf(namespace)
	b.users[i].routes--
	if b.users[i].routes == 0 {
		b.users = slices.Delete(b.users, i, i+1)
		t.budget.refund(namespace, b.bytes)
	}
}

// findService returns a Service or nil, and notes that the route depends on it.
func (r *routeTranslation) findService(key object.Key) *object.Service {
	s := r.backendServices[key]
	if s == nil {
		s = &service{key: key}
		r.backendServices[key] = s
	}
	if !slices.Contains(r.footprint.services, s) {
		r.footprint.services = append(r.footprint.services, s)
		s.users.add(r.footprint)
	}
	o, _ := r.store.Get(key).(*object.Service)
	return o
}

// streamTimeout is how long a call of gRPC may be silent. Clients set deadlines of their own, and streams wait for
// events.
const streamTimeout = conf.Duration(time.Hour)

// backend returns the name of the service for a reference, or why there is none.
func (r *routeTranslation) backend(ref *object.Ref) (name, unusable string) {
	s, port, wrong := r.servicePort(ref)
	if wrong != nil {
		r.at.unresolved = cmp.Or(r.at.unresolved, wrong)
		return "", wrong.message
	}
	g := r.at.gateway
	if g == nil {
		return "", ""
	}
	used := r.backendServices[s.Key(object.Services)]
	key := backendKey{port: port.Port, grpc: r.isGRPC()}
	policy := r.tlsPolicyFor(s, port.Name)
	r.noteTLSUse(used, g)
	switch unread := r.unreadTLS[s.Namespace]; {
	case unread.Kind != nil:
		wrong = faultf("UnsupportedProtocol", "%s cannot be read, and may ask for TLS", unread)
	case policy == nil && asksForTLS(port):
		wrong = faultf("UnsupportedProtocol", "port %d of %s has the appProtocol %s, and needs a BackendTLSPolicy",
			port.Port, used.key, port.AppProtocol)
	case policy == nil:
	case policy.refusedAt(s) != nil:
		return "", r.noteUnusable(used.key, policy.key, policy.refusedAt(s))
	case g.badCert != nil:
		return "", r.noteUnusable(used.key, g.own.key, g.badCert)
	case g.clientCert != nil:
		key.client = g
	}
	i := slices.IndexFunc(used.backends, func(b *backend) bool { return b.key == key })
	switch {
	case wrong != nil:
	case i < 0:
		i = len(used.backends)
		wrong = r.addBackend(key, s, port, policy)
	default:
		wrong = r.joinBackend(used.backends[i])
	}
	if wrong != nil {
		r.at.unresolved = cmp.Or(r.at.unresolved, wrong)
		return "", wrong.message
	}
	return used.backends[i].name, ""
}

// noteUnusable tells the owner of the route that the fault of another object closes a backend, and returns why.
func (r *routeTranslation) noteUnusable(service, culprit object.Key, f *fault) string {
	why := culprit.String() + ": " + f.message
	r.at.notice = "requests to " + service.String() + " get 500 because of " + why
	return why
}

// asksForTLS reports whether the application protocol of a port is one over TLS.
func asksForTLS(port *object.ServicePort) bool {
	name := strings.ToLower(port.AppProtocol)
	name = name[strings.LastIndexByte(name, '/')+1:]
	return slices.Contains([]string{"https", "wss", "tls", "grpcs", "h2"}, name)
}

// servicePort finds the port of a Service to which the route refers.
func (r *routeTranslation) servicePort(ref *object.Ref) (*object.Service, *object.ServicePort, *fault) {
	if !ref.Is(object.Services) {
		return nil, nil, faultf("InvalidKind",
			"the backend %s is of the kind %s; only a Service is supported", ref.Name, ref.GroupKind())
	}
	key := ref.Key(object.Services, r.Namespace)
	if denied := r.permitted(r.key, key); denied != nil {
		return nil, nil, denied
	}
	s := r.findService(key)
	switch {
	case s == nil:
		return nil, nil, faultf("BackendNotFound", "there is no %s", key)
	case s.Unread != "":
		return nil, nil, faultf("BackendNotFound", "%s is not read: %s", key, s.Unread)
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

// addBackend adds the service for a port of a Service, or returns why the route's namespace cannot have another one.
func (r *routeTranslation) addBackend(
	key backendKey, s *object.Service, port *object.ServicePort, policy *tlsPolicy,
) *fault {
	b := &backend{key: key, port: port.Name, scheme: "http", bytes: backendBytes}
	b.name = s.Name + "." + s.Namespace + ".svc:" + strconv.Itoa(port.Port)
	if len(s.Spec.IPFamilies) > 0 {
		b.family = s.Spec.IPFamilies[0]
	}
	c := r.defaults.service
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
	if c.TLS != nil {
		b.bytes += pemFactor * int64(len(c.TLS.Backend.CAs)+len(c.TLS.Backend.Cert)+len(c.TLS.Backend.Key))
	}
	if refused := r.joinBackend(b); refused != nil {
		return refused
	}
	used := r.backendServices[s.Key(object.Services)]
	used.backends = append(used.backends, b)
	c.Upstreams = r.upstreams(b, used.key)
	r.Objects.Services[b.name] = c
	return nil
}

// Upstreams returns the upstreams that the services for one Service have now, by their names. It reads only that
// Service's EndpointSlices.
func (r *Result) Upstreams(service object.Key) map[string][]conf.Upstream {
	lists := make(map[string][]conf.Upstream)
	if s := r.backendServices[service]; s != nil {
		for _, b := range s.backends {
			lists[b.name] = r.upstreams(b, service)
		}
	}
	return lists
}

// upstreams returns the pods that are ready. If there are none, it returns those that still serve while they stop, as
// kube-proxy does. A pod with two addresses must count once, so the Service's first family is preferred.
func (r *Result) upstreams(b *backend, service object.Key) []conf.Upstream {
	var ranked [4][]conf.Upstream
	for slice := range r.store.SlicesOf(service) {
		i := slices.IndexFunc(slice.Ports, func(p object.ServicePort) bool { return p.Name == b.port && p.Port != 0 })
		if i < 0 || slice.AddressType == "FQDN" { // the API server takes any address as a name, and kube-proxy none
			continue
		}
		if b.scheme == "http" && asksForTLS(&slice.Ports[i]) {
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
			addr, err := netip.ParseAddr(e.Addresses[0]) // the further ones have no defined meaning
			if err == nil && r.mayBePod(addr) {
				url := b.scheme + "://" + netip.AddrPortFrom(addr.WithZone(""), uint16(slice.Ports[i].Port)).String()
				ranked[rank] = append(ranked[rank], conf.Upstream{URL: url, Weight: 1})
			}
		}
	}
	for _, list := range ranked {
		if list != nil {
			slices.SortFunc(list, func(a, b conf.Upstream) int { return strings.Compare(a.URL, b.URL) })
			list = slices.Compact(list) // a pod that moves to another slice is in both for a moment
			return r.limitEndpoints(b, service.Namespace, list)
		}
	}
	return r.limitEndpoints(b, service.Namespace, nil)
}

// mayBePod reports whether an endpoint may have an address. The others lead into sluice's own pod, or to the metadata
// service of its machine.
func (r *Result) mayBePod(addr netip.Addr) bool {
	addr = addr.Unmap()
	return addr.IsGlobalUnicast() || (r.onLoopback && addr.IsLoopback())
}
