package conf

import (
	"net/netip"
	"strings"
)

func (v *validator) admin() {
	a := &v.doc.Admin
	host, _, err := hostPort(a.Address)
	public := err == nil && publicHost(host)
	const random = "use at least 16 random characters, such as the output of: openssl rand -hex 32"
	switch token := a.Token.Reveal(); {
	case token == "" || !guessable([]byte(token)):
	case public || a.URL != "" || len(a.Hosts) > 0:
		v.unsafef("admin.token", random, "the token can be guessed, and the admin listener is reachable from outside")
	case len(token) < minToken:
		v.warnf("admin.token", random, "the token is short enough to be guessed")
	default:
		v.warnf("admin.token", random, "the token follows a pattern, so it can be guessed")
	}
	if public {
		v.warnf("admin.address", "write 127.0.0.1:9090 or a private address",
			"%s is reachable from outside", v.quote("admin.address", a.Address))
	}
	onNetwork := err == nil && !loopback(host)
	proxyTerminatesTLS := len(a.TrustedProxies) > 0
	if onNetwork && a.TLS == nil && !proxyTerminatesTLS && !v.broken("admin.tls") {
		v.warnf("admin.address", "add tls: {cert: FILE, key: FILE} to admin; with the Helm chart, set adminTLS=true",
			"the admin API accepts operators' tokens from the network in plain HTTP")
	}
	v.trustedProxies("admin.trusted_proxies", a.TrustedProxies)
	for at, name := range v.texts("admin.hosts", a.Hosts) {
		v.syntax(at, name, hostPattern(name))
	}
	u := v.url("admin.url", a.URL, "https", "http")
	if u != nil && (strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "") {
		v.invalid("admin.url", a.URL, "has more than a host",
			"write it as https://sluice.example.com: the page is below /ui there")
	}
	if a.OIDC != nil {
		v.issuerURL("admin.oidc.issuer", a.OIDC.Issuer)
		audience, path := a.OIDC.Audience, "admin.oidc.audience"
		if audience == "" {
			audience, path = a.OIDC.ClientID, "admin.oidc.client_id"
		}
		for i, is := range v.doc.Auth.Issuers {
			if is.Names(a.OIDC.Issuer) && is.Audience == audience && audience != "" {
				v.warnf(path, "make an API of its own for operators at the provider, and name that",
					"tokens of %s are for the same audience, so a client that has the permission admin is an operator, too",
					indexPath("auth.issuers", i))
			}
		}
	}
}

// publicHost reports whether a listener on host can be reached from everywhere. For names it returns false,
// because only their owner knows.
func publicHost(host string) bool {
	if host == "" {
		return true
	}
	addr, err := netip.ParseAddr(host)
	return err == nil && !addr.IsLoopback() && !addr.IsPrivate() && !addr.IsLinkLocalUnicast()
}

// minToken is the length from which a token cannot be guessed, if it is random.
const minToken = 16

// guessable reports whether a secret is short, or follows a pattern: it has hardly any different bytes, or they count
// up or down. The chance that 16 random hexadecimal digits do is below one in 500 million.
func guessable(secret []byte) bool {
	values, steps := map[byte]bool{}, map[byte]bool{}
	for i, c := range secret {
		values[c] = true
		if i > 0 {
			steps[c-secret[i-1]] = true
		}
	}
	return len(secret) < minToken || len(values) < 4 || len(steps) < 2
}

// unsafef reports a setting with which others could take over the gateway. Released versions have accepted it, so it
// stops no start, reload or upgrade, but it fails sluice check.
func (v *validator) unsafef(path, hint, format string, args ...any) {
	before := len(v.dec.problems)
	v.warnf(path, hint, format, args...)
	if len(v.dec.problems) > before {
		v.dec.problems[before].Unsafe = true
	}
}
