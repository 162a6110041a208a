package h1

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// resolve interprets the target and the Host field (RFC 9112 §3.2 and §3.3). Authority-form is only for CONNECT,
// which is not supported.
func (r *Request) resolve() error {
	switch {
	case r.Method == http.MethodConnect:
		return errConnect
	case r.hosts > 1:
		return errManyHosts
	case r.hosts == 0 && r.Minor > 0:
		return errNoHost
	case r.hosts == 1 && !ValidHost(r.host):
		return errHost
	}
	r.Host = r.host
	switch {
	case r.Target[0] == '/':
		return r.originURL()
	case r.Target == "*":
		r.URL.Path = "*"
		if r.Method != http.MethodOptions {
			return errAsterisk
		}
		return nil
	}
	return r.absoluteURL()
}

// originURL sets URL as [url.ParseRequestURI] would. It allocates only if there is something to decode.
func (r *Request) originURL() error {
	path, query, found := strings.Cut(r.Target, "?")
	plain := true
	for i := range len(path) {
		if c := path[i]; c == '%' {
			return r.parseURL()
		} else if !plainPath[c] {
			plain = false
		}
	}
	r.URL.Path = path
	r.URL.RawQuery = query
	r.URL.ForceQuery = found && query == ""
	if !plain {
		r.URL.RawPath = path // keeps the path as sent, which url.URL.EscapedPath would encode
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
func (r *Request) absoluteURL() error {
	scheme, rest, found := strings.Cut(r.Target, "://")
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
	if r.hosts == 0 {
		r.Host = authority
	} else if !SameAuthority(scheme, authority, r.host) {
		return errHostDisagree
	}
	return r.parseURL()
}

// parseURL parses the target with [net/url], which decodes it or refuses it.
func (r *Request) parseURL() error {
	u, err := url.ParseRequestURI(r.Target)
	if err != nil {
		return errTarget
	}
	r.URL = *u
	return nil
}
