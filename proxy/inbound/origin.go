package inbound

import (
	"cmp"
	"net/http"
	"net/netip"

	"sluice/proxy/wire/connlimit"
	"sluice/proxy/wire/h1"
)

// Origin is where a request came from, as far as trusted proxies report it.
type Origin struct {
	Peer    netip.Addr // other end of the connection
	Client  netip.Addr // the nearest address that is not a trusted proxy; the peer if that is not trusted
	Trusted bool       // the peer is a trusted proxy, so its forwarding headers are believed
	Scheme  string     // http or https, as the client spoke it
	Host    string     // as the client sent it

	inForwardedFor bool       // the client was found in X-Forwarded-For, so that list is continued
	beyond         netip.Addr // the address before the client's in X-Forwarded-For, which is not believed
}

// ParsePeer returns the address of the other end of a connection.
func ParsePeer(remoteAddr string) netip.Addr {
	ap, err := netip.ParseAddrPort(remoteAddr)
	if err != nil {
		return netip.Addr{} // a Unix socket has no address, and so is in no network
	}
	return ap.Addr().Unmap().WithZone("")
}

// resolveOrigin finds the client of r. Forwarding headers count only if the peer is trusted, and only up to the
// first untrusted hop. A list is read from its end, and the first address outside the trusted networks is the
// client. Anything before that may be the client's own invention (RFC 7239 §8.1).
//
// Only the headers that the trusted proxies write themselves are read, because a proxy passes all others on
// unchanged. If the configuration does not name them, Forwarded is ignored when there is an X-Forwarded-For, and no
// header changes the host.
func resolveOrigin(r *http.Request, peer netip.Addr, trust *Trust) Origin {
	o := Origin{Peer: peer, Client: peer, Scheme: "http", Host: r.Host}
	if r.TLS != nil || (trust.proxyProtocol && cameByTLS(r)) {
		o.Scheme = "https"
	}
	if !trust.networks.Contains(peer) {
		return o
	}
	o.Trusted = true
	list := r.Header["X-Forwarded-For"]
	if trust.forwarded && (trust.declared || len(list) == 0) {
		o.readForwarded(r.Header["Forwarded"], trust)
	}
	passed := 0
	if trust.forwardedFor && len(list) > 0 {
		passed = o.readForwardedFor(list, trust)
	}
	for _, h := range trust.addressHeaders {
		// A trusted address there is that of a further proxy, behind which a list may lead.
		if addr, ok := h.address(r.Header[h.key]); ok && (o.Client == peer || !trust.networks.Contains(addr)) {
			o.inForwardedFor = o.inForwardedFor && addr == o.Client
			o.Client = addr
			o.beyond = netip.Addr{}
			break
		}
	}
	if trust.forwardedProto {
		o.Scheme = cmp.Or(outermostScheme(r.Header["X-Forwarded-Proto"], passed), o.Scheme)
	}
	for _, h := range trust.schemeHeaders {
		if scheme := h.scheme(r.Header); scheme != "" {
			o.Scheme = scheme
			break
		}
	}
	if trust.forwardedHost {
		if host := lastElement(r.Header["X-Forwarded-Host"]); h1.ValidHost(host) {
			o.Host = host
		}
	}
	return o
}

// cameByTLS reports whether the PROXY header of r's connection reports that a balancer has ended the client's TLS.
func cameByTLS(r *http.Request) bool {
	_, secure := r.Context().Value(http.LocalAddrContextKey).(connlimit.SecureAddr)
	return secure
}

// readForwardedFor reads the hops of X-Forwarded-For from the nearest to the farthest, and returns how many proxies it
// has passed. It stops at a hop that it cannot parse, because nothing beyond it can be trusted.
func (o *Origin) readForwardedFor(list []string, trust *Trust) (passed int) {
	o.Client, o.inForwardedFor = o.Peer, true
	read, found := 0, false
	for hop := range fromLast(list) {
		addr, ok := parseHop(hop)
		if found && ok {
			o.beyond = addr
		}
		if found || !ok {
			break
		}
		o.Client, passed = addr, read
		read++
		found = read > trust.hops && !trust.networks.Contains(addr)
	}
	return passed
}

// outermostScheme returns the scheme in X-Forwarded-Proto, or "". Most proxies replace the field, and some append to
// it. Those that were passed on the way to the client may have done so.
func outermostScheme(list []string, passed int) (scheme string) {
	for proto := range fromLast(list) {
		scheme = webScheme(proto)
		if passed == 0 || scheme == "" {
			break
		}
		passed--
	}
	return scheme
}

// readForwarded takes client, scheme and host from the elements of Forwarded (RFC 7239 §4). It reads from the
// nearest to the farthest element that a trusted proxy has written, because that proxy saw the client itself.
func (o *Origin) readForwarded(list []string, trust *Trust) {
	for element := range fromLast(list) {
		hop, ok := parseForwarded(element)
		if !ok {
			return
		}
		o.Scheme = cmp.Or(webScheme(hop.proto), o.Scheme)
		if trust.declared && h1.ValidHost(hop.host) {
			o.Host = hop.host
		}
		addr, ok := parseHop(hop.node)
		if !ok {
			return // unknown, or an obfuscated identifier
		}
		o.Client = addr
		if !trust.networks.Contains(addr) {
			return
		}
	}
}

var anySchemeHeader = append(proxyHeaders("X-Forwarded-Proto"), schemeHeaders...)

// ClaimsHTTPS returns the name of a header by which the request claims to have come by https, or "".
func ClaimsHTTPS(h http.Header) string {
	for _, p := range anySchemeHeader {
		if p.scheme(h) == "https" {
			return p.name
		}
	}
	if hop, _ := parseForwarded(lastElement(h["Forwarded"])); webScheme(hop.proto) == "https" {
		return "Forwarded"
	}
	return ""
}
