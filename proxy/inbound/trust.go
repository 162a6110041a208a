package inbound

import (
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/netset"
)

// Trust has the proxies in front of a listener, and the headers that they write.
type Trust struct {
	networks      netset.Set
	hops          int  // addresses at the end of X-Forwarded-For that are proxies, whatever they are
	declared      bool // the configuration names the headers that the proxies write
	proxyProtocol bool

	forwardedFor, forwardedProto, forwardedHost, forwarded bool // which of the usual headers are read

	addressHeaders, schemeHeaders []proxyHeader // the others that are read
}

// proxyHeader is a header in which some proxies send the client's address or scheme alone. Other proxies pass it on
// as the client wrote it, so it is read only where the configuration names it.
type proxyHeader struct{ name, key string }

func proxyHeaders(names ...string) (list []proxyHeader) {
	for _, name := range names {
		list = append(list, proxyHeader{name, http.CanonicalHeaderKey(name)})
	}
	return list
}

const cloudFrontAddress = "CloudFront-Viewer-Address"

var (
	addressHeaders = proxyHeaders("CF-Connecting-IP", "True-Client-IP", "Fastly-Client-IP", "Fly-Client-IP",
		"DO-Connecting-IP", cloudFrontAddress, "X-Azure-SocketIP", "X-Envoy-External-Address", "X-Client-IP",
		"X-Real-IP")
	schemeHeaders = proxyHeaders("CloudFront-Forwarded-Proto", "X-Forwarded-Scheme", "X-Forwarded-Ssl",
		"Front-End-Https")
)

// CompileTrust compiles the settings of a listener about proxies.
func CompileTrust(l *conf.Listener) Trust {
	names := l.TrustedHeaders
	usual := func(name string) bool { return len(names) == 0 || slices.Contains(names, name) }
	named := func(all []proxyHeader) []proxyHeader {
		return slices.DeleteFunc(slices.Clone(all), func(h proxyHeader) bool { return !slices.Contains(names, h.name) })
	}
	return Trust{
		networks: netset.New(conf.NetPrefixes(l.TrustedProxies)), hops: l.TrustedHops, declared: len(names) > 0,
		proxyProtocol: l.ProxyProtocol,
		forwardedFor:  usual("X-Forwarded-For"), forwardedProto: usual("X-Forwarded-Proto"),
		forwardedHost: slices.Contains(names, "X-Forwarded-Host"), forwarded: usual("Forwarded"),
		addressHeaders: named(addressHeaders), schemeHeaders: named(schemeHeaders),
	}
}

// IsProxy reports whether an address is that of a trusted proxy.
func (t *Trust) IsProxy(a netip.Addr) bool { return t.networks.Contains(a) }

// Equal reports whether two listeners have the same settings about proxies.
func (t *Trust) Equal(other *Trust) bool { return reflect.DeepEqual(t, other) }

// address returns the address in the header's values. Of several it takes the last, because HAProxy adds its own line
// after those of the client.
func (p proxyHeader) address(values []string) (netip.Addr, bool) {
	value := lastElement(values)
	if value == "" {
		return netip.Addr{}, false
	}
	if p.name == cloudFrontAddress { // it always has a port, and IPv6 has no brackets
		value = value[:max(0, strings.LastIndexByte(value, ':'))]
	}
	return parseHop(value)
}

// scheme returns the scheme in the header: http, https or "".
func (p proxyHeader) scheme(h http.Header) string {
	switch value := lastElement(h[p.key]); {
	case strings.EqualFold(value, "on"):
		return "https"
	case strings.EqualFold(value, "off"):
		return "http"
	default:
		return webScheme(value)
	}
}
