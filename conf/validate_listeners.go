package conf

import (
	"net/netip"
	"slices"
	"strings"
)

// binding is an address that a setting listens on.
type binding struct {
	path string
	text string
	host string
	port int
}

func (v *validator) listeners() {
	for i := range v.doc.Listeners {
		l := &v.doc.Listeners[i]
		path := indexPath("listeners", i)
		if l.Redirect != "" && l.TLS != nil {
			v.errorf(path+".redirect", "keep redirect on the plain listener, and tls on another",
				"a listener with tls cannot redirect to itself")
		}
		if l.HTTP3 && l.TLS == nil && !v.broken(path+".tls") {
			v.errorf(path+".http3", "remove http3", "HTTP/3 needs TLS, and sluice does not serve it")
		} else if l.HTTP3 {
			v.warnf(path+".http3", "remove it", "has no effect: sluice serves HTTP/1.1 and HTTP/2")
		}
		if l.Engine == "nethttp" {
			v.advisef(path+".engine", "remove it", "has no effect: sluice always uses its own HTTP server")
		}
		if l.ProxyProtocol && len(l.TrustedProxies) == 0 && !v.broken(path+".trusted_proxies") {
			v.errorf(path+".proxy_protocol", "name the load balancer's networks in trusted_proxies",
				"nobody is trusted to send a PROXY header")
		}
		v.trustedProxies(path+".trusted_proxies", l.TrustedProxies)
		v.unnamedHeaders(path, l)
		if l.TrustedHops > 0 && len(l.TrustedProxies) == 0 && !v.broken(path+".trusted_proxies") {
			v.errorf(path+".trusted_hops", "name the nearest proxy in trusted_proxies",
				"nobody is trusted to send X-Forwarded-For")
		}
		v.listenerTLS(path+".tls", l.TLS)
	}
	v.bindings()
}

func (v *validator) trustedProxies(path string, networks []Prefix) {
	for i, p := range networks {
		if p.IsValid() && p.Bits() == 0 {
			v.warnf(indexPath(path, i), "name the networks of your load balancers",
				"everybody is trusted, so any client can forge its address")
		}
	}
}

// unnamedHeaders checks a listener that trusts the forwarding headers of proxies, and does not say which they write.
func (v *validator) unnamedHeaders(path string, l *Listener) {
	isNamed := len(l.TrustedHeaders) > 0 || v.broken(path+".trusted_headers")
	usesProxyProtocol := l.ProxyProtocol || v.broken(path+".proxy_protocol")
	if len(l.TrustedProxies) == 0 || isNamed || usesProxyProtocol {
		return
	}
	at := path + ".trusted_proxies"
	if setting := v.doc.dependsOnHost(); setting != "" {
		// Behind a proxy that rewrites Host, all requests would go to the routes without a host, which may be laxer.
		v.errorf(at,
			"add trusted_headers: [X-Forwarded-For, X-Forwarded-Proto] if the proxy passes Host on, or "+
				"trusted_headers: [X-Forwarded-For, X-Forwarded-Proto, X-Forwarded-Host] if it sets X-Forwarded-Host "+
				"itself; a TCP load balancer needs proxy_protocol: true instead",
			"%s depends on the host, but the listener does not say which headers its proxies write", setting)
		return
	}
	// A load balancer that passes TLS through cannot write headers. One that terminates TLS and encrypts again looks
	// the same here, unless the file counts its hops.
	if l.TLS != nil && l.TrustedHops == 0 {
		v.warnf(at,
			"add proxy_protocol: true, here and in the load balancer; "+
				"only if it terminates TLS, name the headers that it writes in trusted_headers instead",
			"if the load balancer passes TLS through, any client can forge its address with X-Forwarded-For")
	}
}

// dependsOnHost returns the path of a setting by which a request's host chooses its route or its tenant, or "".
func (d *Document) dependsOnHost() string {
	isName := func(host string) bool { return CanonicalHost(host) != "" }
	for i := range d.Routes {
		if rt := &d.Routes[i]; !rt.SelfService && slices.ContainsFunc(rt.Hosts, isName) {
			return indexPath("routes", i)
		}
	}
	if s := d.SelfService; s != nil && (s.Domains != nil || slices.ContainsFunc(s.Hosts, isName)) {
		return "self_service"
	}
	for i := range d.Listeners {
		if t := d.Listeners[i].TLS; t != nil && t.ACME != nil {
			return indexPath("listeners", i) + ".tls.acme"
		}
	}
	if d.Kubernetes != nil {
		return "kubernetes"
	}
	return ""
}

func (v *validator) listenerTLS(path string, t *TLS) {
	if t == nil {
		return
	}
	if len(t.Certificates) == 0 && t.ACME == nil && !v.broken(path+".certificates") && !v.broken(path+".acme") {
		v.errorf(path, "add certificates: [{cert: FILE, key: FILE}], or acme: {domains: [NAME]}",
			"there is no certificate")
	}
	if t.ACME != nil {
		v.acme(path+".acme", t.ACME)
	}
}

// bindings checks all listening addresses, and that no two of them use the same port. Port 0 means any free
// port.
func (v *validator) bindings() {
	var all []binding
	add := func(path, address string) {
		if host, port, err := hostPort(address); err == nil {
			all = append(all, binding{path, address, host, port})
		} else if address != "" {
			v.syntax(path, address, err)
		}
	}
	// Addresses that the file does not set come first, so that a conflict is reported at one that it sets.
	others := func(given bool) {
		if v.given("admin.address") == given {
			add("admin.address", v.doc.Admin.Address)
		}
		if v.doc.Cluster != nil && v.given("cluster.bind") == given {
			add("cluster.bind", v.doc.Cluster.Bind)
		}
	}
	others(false)
	for i, l := range v.doc.Listeners {
		add(indexPath("listeners", i)+".address", l.Address)
	}
	others(true)
	for i, b := range all {
		for _, a := range all[:i] {
			if a.includes(b) || b.includes(a) {
				v.errorf(b.path, "choose another port", "%s is already taken by %s (%s)", v.quote(b.path, b.text),
					a.path, strings.Trim(v.quote(a.path, a.text), `"`))
			}
		}
	}
}

// includes reports whether b listens wherever other does. :: listens on IPv4 too; 0.0.0.0 leaves IPv6 alone.
func (b binding) includes(other binding) bool {
	if b.port != other.port || b.port == 0 {
		return false
	}
	own, _ := netip.ParseAddr(b.host)
	its, _ := netip.ParseAddr(other.host)
	switch {
	case b.host == "" || own == netip.IPv6Unspecified():
		return true
	case own == netip.IPv4Unspecified():
		return !its.Is6()
	case own.IsValid() && own == its:
		return true
	}
	return strings.EqualFold(b.host, other.host)
}
