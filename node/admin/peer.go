package admin

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"sluice/conf"
)

// addressOf returns the address of the caller: that of the connection's other end, or behind trusted proxies the last
// one in X-Forwarded-For that is not theirs. What stands before that may be the caller's own invention.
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

// needsTLS reports whether a request came in clear from another machine, although the listener has TLS. Monitoring
// needs no token, and goes on without a change.
func (s *Server) needsTLS(r *http.Request) bool {
	if !s.deps.TLS || r.TLS != nil || isProbe(r.URL.Path) || r.URL.Path == "/metrics" {
		return false
	}
	peer := parseAddress(r.RemoteAddr)
	local, known := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return !peer.IsLoopback() && !(known && parseAddress(local.String()) == peer)
}
