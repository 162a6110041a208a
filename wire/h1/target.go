package h1

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// resolve interprets the target and the Host field (RFC 9112 §3.2 and §3.3).
func (m *Request) resolve() error {
	switch {
	case m.Method == http.MethodConnect:
		return errConnect
	case m.hosts > 1:
		return errManyHosts
	case m.hosts == 0 && m.Minor > 0:
		return errNoHost
	case m.hosts == 1 && !ValidHost(m.host):
		return errHost
	}
	m.Host = m.host
	switch {
	case m.Target[0] == '/':
		m.Form = OriginForm
		return m.originURL()
	case m.Target == "*":
		m.Form = AsteriskForm
		m.URL.Path = "*"
		if m.Method != http.MethodOptions {
			return errAsterisk
		}
		return nil
	}
	m.Form = AbsoluteForm
	return m.absoluteURL()
}

// originURL sets URL as [url.ParseRequestURI] would. It allocates only if there is something to decode.
func (m *Request) originURL() error {
	path, query, found := strings.Cut(m.Target, "?")
	plain := true
	for i := range len(path) {
		if c := path[i]; c == '%' {
			return m.parseURL()
		} else if !plainPath[c] {
			plain = false
		}
	}
	m.URL.Path = path
	m.URL.RawQuery = query
	m.URL.ForceQuery = found && query == ""
	if !plain {
		m.URL.RawPath = path // keeps the path as sent, which url.URL.EscapedPath would encode
	}
	return nil
}

// plainPath has the bytes that [url.URL.EscapedPath] does not change.
var plainPath = func() (t [256]bool) {
	for c := range 256 {
		u := url.URL{Path: "/" + string([]byte{byte(c)})}
		t[c] = c != '?' && u.EscapedPath() == u.Path
	}
	return t
}()

// absoluteURL parses "http://authority…". The Host field must be the same as the authority (RFC 9112 §3.2.2),
// because a proxy in front of the gateway may have checked either.
func (m *Request) absoluteURL() error {
	scheme, rest, found := strings.Cut(m.Target, "://")
	if !found || !slices.Contains([]string{"http", "https", "ws", "wss"}, strings.ToLower(scheme)) {
		return errTarget
	}
	authority := rest
	if end := strings.IndexAny(rest, "/?"); end >= 0 {
		authority = rest[:end]
	}
	if !ValidHost(authority) {
		return errTarget // also refuses user information, as RFC 9110 §4.2.4 advises
	}
	if m.hosts == 0 {
		m.Host = authority
	} else if !SameAuthority(scheme, authority, m.host) {
		return errHostDisagree
	}
	return m.parseURL()
}

// parseURL parses the target with [net/url], which decodes it or refuses it.
func (m *Request) parseURL() error {
	u, err := url.ParseRequestURI(m.Target)
	if err != nil {
		return errTarget
	}
	m.URL = *u
	return nil
}
