package telemetry

import "net/netip"

// ProxyMismatch says how the headers of a proxy in front of the gateway differ from what its listener expects. It is a
// suspicion: a client can send such headers, too. The zero value means that they fit.
type ProxyMismatch struct {
	Kind   ProxyMismatchKind
	Header string // the one that is not read; a constant
}

// ProxyMismatchKind is a way in which a proxy and a listener do not fit.
type ProxyMismatchKind uint8

// The kinds of mismatches.
const (
	UndeclaredProxy ProxyMismatchKind = iota + 1 // the peer names a client, but is not trusted
	UnreadAddress                                // a trusted peer names the client only in a header that is not read
	NoAddress                                    // a trusted peer names no client
	FurtherHop                                   // X-Forwarded-For has another public address before the client's
	UnreadScheme                                 // a trusted peer says https in a header that is not read, and is redirected
)

// Advice says what follows from the mismatch for a request of this client, and which setting ends it.
func (m ProxyMismatch) Advice(client netip.Addr) string {
	const shared = "all clients behind it share its limits and bans"
	who := client.String()
	switch m.Kind {
	case UndeclaredProxy:
		return who + " sent the address of another client, as a load balancer does, " +
			"but is not in listeners[].trusted_proxies: " + shared
	case UnreadAddress:
		return "the trusted proxy " + who + " names the client only in " + m.Header + ", which is not read, so " +
			shared + ": if the proxy writes that header itself, name it in listeners[].trusted_headers"
	case NoAddress:
		return "the trusted proxy " + who + " names no client in X-Forwarded-For or another header, so " + shared +
			": let it send X-Forwarded-For, or the PROXY protocol"
	case FurtherHop:
		return who + " counts as the client, but X-Forwarded-For has another address before it: if " + who +
			" is your own load balancer (Google's appends its address) or CDN, " + shared +
			" until listeners[].trusted_proxies or trusted_hops covers it"
	case UnreadScheme:
		return "a trusted proxy says in " + m.Header + " that the request came by https, but that header is not " +
			"read, so the redirect to https leads in a circle: if the proxy writes it itself, name it in " +
			"listeners[].trusted_headers"
	}
	return ""
}
