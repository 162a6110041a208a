package admin

import (
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// privateNames are DNS suffixes that no outsider can make resolve to this machine: special-use domains (RFC 6761, RFC
// 6762, RFC 8375), .internal, and the suffix of Kubernetes services.
var privateNames = []string{".localhost", ".local", ".internal", ".home.arpa", ".svc"}

// allowsHost reports whether the listener responds to a Host. A page in an operator's browser can point its own
// name at this address (DNS rebinding). It could then read the responses that need no token, and use up the
// failed logins of the address. It can use only its own name for that. So IP addresses, names without a dot and
// private names are allowed, and of the others only those in the configuration.
func (s *Server) allowsHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	address, _, _ := strings.Cut(host, "%")
	if _, err := netip.ParseAddr(address); err == nil || !strings.Contains(host, ".") {
		return true
	}
	if slices.ContainsFunc(privateNames, func(end string) bool { return strings.HasSuffix(host, end) }) {
		return true
	}
	own := &s.deps.Config().Admin
	if page, err := url.Parse(own.URL); err == nil && strings.ToLower(page.Hostname()) == host {
		return true
	}
	if name, _, _ := net.SplitHostPort(own.Address); strings.ToLower(name) == host {
		return true
	}
	return slices.ContainsFunc(own.Hosts, func(name string) bool {
		if suffix, isWildcard := strings.CutPrefix(name, "*"); isWildcard {
			return strings.HasSuffix(host, suffix)
		}
		return name == host
	})
}

// isProbe reports whether the path is for load balancers, which may use any name.
func isProbe(path string) bool { return path == "/healthz" || path == "/readyz" }
