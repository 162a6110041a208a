package proxy

import (
	"cmp"
	"iter"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"sluice/internal/netset"
	"sluice/wire/connlimit"
	"sluice/wire/h1"
)

// resolveClient finds the client's address, the trace context and the normalised path.
func (g *Gateway) resolveClient(req *request) *refusal {
	req.findOrigin()
	rec, peer := &req.record, req.origin.peer
	rec.Client = req.origin.client
	if req.origin.client != peer {
		rec.Peer = peer
	}

	g.beginTrace(req)
	rec.ProxyMismatch, req.namedClient = req.findProxyMismatch(&req.listener.proxies)
	return req.normalize()
}

// parsePeer returns the address of the other end of a connection.
func parsePeer(remoteAddr string) netip.Addr {
	ap, err := netip.ParseAddrPort(remoteAddr)
	if err != nil {
		return netip.Addr{} // a Unix socket has no address, and so is in no network
	}
	return ap.Addr().Unmap().WithZone("")
}

// clientOrigin says where a request came from, as far as trusted proxies report it.
type clientOrigin struct {
	peer           netip.Addr // other end of the connection
	client         netip.Addr // the nearest address that is not a trusted proxy; the peer if that is not trusted
	beyond         netip.Addr // the address before the client's in X-Forwarded-For, which is not believed
	trusted        bool       // the peer is a trusted proxy, so its forwarding headers are believed
	inForwardedFor bool       // the client was found in X-Forwarded-For, so that list is continued
	scheme         string     // http or https, as the client spoke it
	host           string     // Host as the client sent it
}

// resolveOrigin finds the client of r. Forwarding headers count only if the peer is trusted, and only up to the
// first untrusted hop. A list is read from its end, and the first address outside the trusted networks is the
// client. Anything before that may be the client's own invention (RFC 7239 §8.1).
//
// Only the headers that the trusted proxies write themselves are read, because a proxy passes on what it does not
// write. If the configuration does not name them, Forwarded is ignored when there is an X-Forwarded-For.
func resolveOrigin(r *http.Request, peer netip.Addr, trust *proxyTrust) clientOrigin {
	o := clientOrigin{peer: peer, client: peer, scheme: "http", host: r.Host}
	if r.TLS != nil || (trust.proxyProtocol && cameByTLS(r)) {
		o.scheme = "https"
	}
	if !trust.networks.Contains(peer) {
		return o
	}
	o.trusted = true
	list := r.Header["X-Forwarded-For"]
	if trust.forwarded && (trust.declared || len(list) == 0) {
		o.readForwarded(r.Header["Forwarded"], trust.networks)
	}
	passed := 0
	if trust.forwardedFor && len(list) > 0 {
		passed = o.readForwardedFor(list, trust)
	}
	for _, h := range trust.addressHeaders {
		// A trusted address there is that of a further proxy, behind which a list may lead.
		if addr, ok := h.address(r.Header[h.key]); ok && (o.client == peer || !trust.networks.Contains(addr)) {
			o.inForwardedFor = o.inForwardedFor && addr == o.client
			o.client = addr
			o.beyond = netip.Addr{}
			break
		}
	}
	if trust.forwardedProto {
		o.scheme = cmp.Or(outermostScheme(r.Header["X-Forwarded-Proto"], passed), o.scheme)
	}
	for _, h := range trust.schemeHeaders {
		if scheme := h.scheme(r.Header); scheme != "" {
			o.scheme = scheme
			break
		}
	}
	if trust.forwardedHost {
		if host := lastElement(r.Header["X-Forwarded-Host"]); h1.ValidHost(host) {
			o.host = host
		}
	}
	return o
}

// cameByTLS reports whether the PROXY header of r's connection says that a balancer has ended the client's TLS.
func cameByTLS(r *http.Request) bool {
	_, secure := r.Context().Value(http.LocalAddrContextKey).(connlimit.SecureAddr)
	return secure
}

// readForwardedFor reads the hops of X-Forwarded-For from the nearest to the farthest, and returns how many proxies it
// has passed. It stops at a hop that it cannot parse, because nothing beyond it can be trusted.
func (o *clientOrigin) readForwardedFor(list []string, trust *proxyTrust) (passed int) {
	o.client, o.inForwardedFor = o.peer, true
	read, found := 0, false
	for hop := range fromLast(list) {
		addr, ok := parseHop(hop)
		if found && ok {
			o.beyond = addr
		}
		if found || !ok {
			break
		}
		o.client, passed = addr, read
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

// fromLast yields the elements of a list header that are not empty, from the last to the first.
func fromLast(list []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, rest := range slices.Backward(list) {
			for rest != "" {
				var element string
				rest, element = cutLast(rest)
				if element != "" && !yield(element) {
					return
				}
			}
		}
	}
}

// readForwarded takes client, scheme and host from the elements of Forwarded (RFC 7239 §4). It reads from the
// nearest to the farthest element that a trusted proxy has written, because that proxy saw the client itself.
func (o *clientOrigin) readForwarded(list []string, trusted netset.Set) {
	for element := range fromLast(list) {
		hop, ok := parseForwarded(element)
		if !ok {
			return
		}
		o.scheme = cmp.Or(webScheme(hop.proto), o.scheme)
		if h1.ValidHost(hop.host) {
			o.host = hop.host
		}
		addr, ok := parseHop(hop.node)
		if !ok {
			return // unknown, or an obfuscated identifier
		}
		o.client = addr
		if !trusted.Contains(addr) {
			return
		}
	}
}

// cutLast cuts the last element off a list header and trims the space around it. It reads from the end, so that
// nothing that a client put in front, such as an unclosed quote, changes what the nearest proxy has added.
func cutLast(list string) (rest, element string) {
	quoted := false
	for i := len(list) - 1; i >= 0; i-- {
		switch list[i] {
		case '"':
			backslashes := len(list[:i]) - len(strings.TrimRight(list[:i], `\`))
			quoted = quoted != (backslashes%2 == 0)
		case ',':
			if !quoted {
				return list[:i], strings.Trim(list[i+1:], " \t")
			}
		}
	}
	if quoted {
		return "", `"` // an unclosed quote: nobody can say where the element begins
	}
	return "", strings.Trim(list, " \t")
}

// parseHop parses an address, with or without a port, brackets or zone.
func parseHop(s string) (netip.Addr, bool) {
	if inner, ok := strings.CutPrefix(s, "["); ok {
		s, _, _ = strings.Cut(inner, "]")
	} else if host, port, ok := strings.Cut(s, ":"); ok && strings.IndexByte(port, ':') < 0 {
		s = host
	}
	a, err := netip.ParseAddr(s)
	if i := strings.LastIndexByte(s, ':'); err != nil && i > 0 { // Azure has ::ffff:192.0.2.1:4711
		a, err = netip.ParseAddr(s[:i])
	}
	return a.Unmap().WithZone(""), err == nil
}

// forwardedHop is one element of Forwarded.
type forwardedHop struct{ node, host, proto string }

// parseForwarded parses the pairs of an element. It leaves a quoted-pair as it is: no address, host or scheme has
// one.
func parseForwarded(s string) (hop forwardedHop, ok bool) {
	for s = strings.TrimLeft(s, " \t;"); s != ""; s = strings.TrimLeft(s, " \t;") {
		name, value, found := strings.Cut(s, "=")
		if !found {
			return hop, false
		}
		if quoted, ok := strings.CutPrefix(value, `"`); ok {
			end := 0
			for end < len(quoted) && quoted[end] != '"' {
				if quoted[end] == '\\' {
					end++
				}
				end++
			}
			if end >= len(quoted) {
				return hop, false
			}
			value, s = quoted[:end], quoted[end+1:]
		} else {
			value, s, _ = strings.Cut(value, ";")
			value = strings.TrimRight(value, " \t")
		}
		switch {
		case strings.EqualFold(name, "for"):
			hop.node = value
		case strings.EqualFold(name, "host"):
			hop.host = value
		case strings.EqualFold(name, "proto"):
			hop.proto = value
		}
	}
	return hop, true
}

// webScheme maps the protocol that a proxy reports to http or https; some report wss for a WebSocket. It returns
// "" for anything else.
func webScheme(proto string) string {
	switch {
	case strings.EqualFold(proto, "https"), strings.EqualFold(proto, "wss"):
		return "https"
	case strings.EqualFold(proto, "http"), strings.EqualFold(proto, "ws"):
		return "http"
	}
	return ""
}

// lastElement returns the last element of a list header. The nearest proxy wrote it, and only that proxy is
// trusted.
func lastElement(list []string) string {
	if len(list) == 0 {
		return ""
	}
	_, element := cutLast(list[len(list)-1])
	return element
}

// appendForwarded writes a new Forwarded field (RFC 7239 §4) from what the gateway found out. A service that reads
// it sees the same client, host and scheme as the gateway, whatever the client sent in this field.
func (o *clientOrigin) appendForwarded(b []byte) []byte {
	b = appendNode(b, o.client)
	b = append(b, `;host="`...)
	b = append(b, o.host...)
	b = append(b, `";proto=`...)
	b = append(b, o.scheme...)
	if o.client != o.peer {
		b = appendNode(append(b, ", "...), o.peer)
	}
	return b
}

func appendNode(b []byte, addr netip.Addr) []byte {
	b = append(b, "for="...)
	switch {
	case addr.Is4():
		return addr.AppendTo(b)
	case !addr.IsValid():
		return append(b, "unknown"...)
	}
	b = append(b, `"[`...)
	b = addr.AppendTo(b)
	return append(b, `]"`...)
}
