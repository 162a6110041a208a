package proxy

import (
	"net/http"
	"strings"
	"testing"

	"sluice/conf"
)

func TestRedirectsLeadToWhereTLSListens(t *testing.T) {
	tls := new(conf.TLS)
	standard := []conf.Listener{{Address: ":80"}, {Address: ":8443", TLS: tls}, {Address: ":443", TLS: tls}}
	high := []conf.Listener{{Address: ":8080"}, {Address: ":8443", TLS: tls}, {Address: ":9443", TLS: tls}}
	low := []conf.Listener{{Address: ":80"}, {Address: ":8443", TLS: tls}}
	elsewhere := []conf.Listener{{Address: ":8080"}}
	for _, c := range []struct {
		listeners        []conf.Listener
		port, host, want string
	}{
		{standard, "80", "api.example", "api.example"},
		{standard, "80", "api.example:80", "api.example"},
		{high, "8080", "api.example:8080", "api.example:8443"},
		{high, "8080", "[::1]:8080", "[::1]:8443"},
		{high, "8080", "api.example", "api.example"},      // ports 80 and 443 of a container
		{high, "8080", "api.example:9080", "api.example"}, // mapped to an unknown port
		{low, "80", "api.example", "api.example:8443"},
		{low, "80", "[::1]", "[::1]:8443"},
		{elsewhere, "8080", "api.example:8080", "api.example"}, // TLS ends in front of sluice
	} {
		if got := secureAuthority(c.host, c.port, tlsPort(c.listeners)); got != c.want {
			t.Errorf("%s at %s leads to %s, want %s", c.host, c.port, got, c.want)
		}
	}
}

func TestWhatCameByHTTPSIsNotRedirected(t *testing.T) {
	const trusted, mutual = "trusted_proxies: [127.0.0.1]", "\n  - {address: ':443', tls: {certificates: [{cert: c, key: k}], client: {ca: ca}}}"
	for _, c := range []struct {
		listener, header string
		want             int
	}{
		{trusted, "X-Forwarded-Proto: https", 200},
		{trusted, "X-Forwarded-Proto: wss", 200},
		{trusted, "Forwarded: for=192.0.2.1;proto=https", 200},
		{trusted, "X-Forwarded-Proto: http", 308},
		{trusted, "X-Forwarded-Proto: https, http", 308},
		{trusted, "X-Forwarded-For: 192.0.2.1", 308},
		{trusted, "X-Forwarded-Ssl: on", 308},
		{trusted + "\n    trusted_headers: [X-Forwarded-Ssl]", "X-Forwarded-Ssl: on", 200},
		{trusted + "\n    trusted_headers: [X-Forwarded-For]", "X-Forwarded-Proto: https", 308},
		{"trusted_proxies: [10.0.0.0/8]", "X-Forwarded-Proto: https", 308},
		{trusted + mutual, "X-Forwarded-Proto: https", 308},
		{trusted + "\n    trusted_headers: [X-Forwarded-Proto]" + mutual, "X-Forwarded-Proto: https", 200},
	} {
		g := newFixture(t, http.HandlerFunc(seen), "routes: [{path: /*, service: app, auth: none}]", "redirect: https", c.listener)
		if a := g.get("/x", c.header); a.StatusCode != c.want {
			t.Errorf("%s with %s: %d, want %d", c.header, c.listener, a.StatusCode, c.want)
		}
	}
}

func TestARouteForHTTPSOnly(t *testing.T) {
	const routes = "routes: [{path: /*, service: app, auth: none}, {path: /login, service: app, https_only: true}]"
	g := newFixture(t, http.HandlerFunc(seen), routes, "trusted_proxies: [127.0.0.1]")
	for _, c := range []struct {
		path, scheme string
		want         int
	}{{"/x", "http", 200}, {"/login?a=b", "http", 308}, {"/login", "https", 401}} {
		a := g.get(c.path, "X-Forwarded-Proto: "+c.scheme)
		to := a.Header.Get("Location")
		if a.StatusCode != c.want || c.want == 308 && (!strings.HasPrefix(to, "https://") || !strings.HasSuffix(to, c.path)) {
			t.Errorf("%s by %s: %d to %q, want %d", c.path, c.scheme, a.StatusCode, to, c.want)
		}
	}
}
