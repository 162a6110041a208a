package admin

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"sluice/conf"
)

// addressOf returns the client's address. That is the peer of the connection or, behind trusted proxies, the rightmost
// address in X-Forwarded-For that is not a trusted proxy. The client may have forged the addresses to its left.
func (s *Server) addressOf(r *http.Request) netip.Addr {
	from := parseAddress(r.RemoteAddr)
	proxies := conf.NetPrefixes(s.deps.Config().Admin.TrustedProxies)
	for _, hop := range slices.Backward(strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")) {
		next := parseAddress(strings.TrimSpace(hop))
		if !next.IsValid() || !slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(from) }) {
			break
		}
		from = next
	}
	return from
}

// parseAddress returns an address that may have a port, or the zero one.
func parseAddress(text string) netip.Addr {
	a, err := netip.ParseAddr(text)
	if err != nil {
		withPort, _ := netip.ParseAddrPort(text)
		a = withPort.Addr()
	}
	return a.Unmap().WithZone("")
}

// needsTLS reports whether a request came in plain text from another machine, although the listener has TLS. Health
// probes and /metrics are exempt: they carry no token, and monitoring keeps working when TLS is turned on.
func (s *Server) needsTLS(r *http.Request) bool {
	if !s.deps.TLS || r.TLS != nil || isProbe(r.URL.Path) || r.URL.Path == "/metrics" {
		return false
	}
	peer := parseAddress(r.RemoteAddr)
	local, known := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return !peer.IsLoopback() && !(known && parseAddress(local.String()) == peer)
}
