package rewrite

import (
	"cmp"
	"net/http"
	"testing"

	"sluice/conf"
	"sluice/proxy/inbound"
	"sluice/proxy/router"
	"sluice/proxy/upstream"
	"sluice/telemetry"
)

// The cases with the upstream's own address are what nginx 1.22 answers with proxy_pass and without
// proxy_redirect.
func TestRedirectsOfAServiceLeadBackToIt(t *testing.T) {
	r := router.Compile([]conf.Route{{Path: "/api/*"}, {Path: "/login"}, {Path: "/api/items/export"}})
	for _, tt := range []struct {
		what            string
		strip, upstream string // the upstream's URL
		host            string // services.NAME.host
		scheme          string // the client's
		location, want  string
	}{
		{"the upstream's own address", "/api", "http://10.0.0.5:8000", "", "http", "http://10.0.0.5:8000/items/", "/api/items/"},
		{"with an upstream below a path", "/api", "http://10.0.0.5:8000/v1", "", "http", "http://10.0.0.5:8000/v1/items/?a=b#c", "/api/items/?a=b#c"},
		{"beside that path", "/api", "http://10.0.0.5:8000/v1", "", "http", "http://10.0.0.5:8000/v10/x", "http://10.0.0.5:8000/v10/x"},
		{"the upstream's address, nothing stripped", "", "http://10.0.0.5:8000", "", "http", "http://10.0.0.5:8000/items/", "/items/"},
		{"the path of the upstream alone", "", "http://10.0.0.5:8000/v1", "", "http", "/v1/items/", "/items/"},
		{"another port", "/api", "http://10.0.0.5:8000", "", "http", "http://10.0.0.5:9000/items/", "http://10.0.0.5:9000/items/"},
		{"another host", "/api", "http://10.0.0.5:8000", "", "http", "https://id.test/authorize?redirect_uri=http://shop.test/x", "https://id.test/authorize?redirect_uri=http://shop.test/x"},

		// uvicorn builds a URL from Host, and does not know the scheme.
		{"Host as the client sent it", "/api", "http://10.0.0.5:8000", "", "http", "http://shop.test/items/", "/api/items/"},
		{"over TLS", "/api", "http://10.0.0.5:8000", "", "https", "http://shop.test/items/", "/api/items/"},
		{"over TLS, nothing stripped", "", "http://10.0.0.5:8000", "", "https", "http://shop.test/items/", "/items/"},
		{"nothing to change", "", "http://10.0.0.5:8000", "", "https", "https://shop.test/items/", "https://shop.test/items/"},
		{"the usual port", "/api", "http://10.0.0.5:8000", "", "http", "http://SHOP.test:80/items/", "/api/items/"},
		{"a service that leads to TLS", "/api", "http://10.0.0.5:8000", "", "http", "https://shop.test/items/", "https://shop.test/api/items/"},
		{"a host of its own", "/api", "http://10.0.0.5:8000", "items.internal", "https", "http://items.internal/items/", "/api/items/"},
		{"without a scheme", "/api", "http://10.0.0.5:8000", "", "https", "//shop.test/items/", "/api/items/"},
		{"without a path", "/api", "http://10.0.0.5:8000", "", "http", "http://shop.test", "/api/"},
		{"a service that knows its prefix", "/api", "http://10.0.0.5:8000", "", "http", "http://shop.test/api/items/", "http://shop.test/api/items/"},
		{"an address that another route serves", "/api", "http://10.0.0.5:8000", "", "http", "http://shop.test/login?next=/", "http://shop.test/login?next=/"},

		// nginx and Apache write the name from Host, and their own port.
		{"the service's port", "", "http://10.0.0.5:8000", "", "https", "http://shop.test:8000/docs/", "/docs/"},
		{"with a host of its own", "/api", "http://10.0.0.5:8000", "items.internal", "http", "http://items.internal:8000/items/", "/api/items/"},
		{"a port of another server", "", "http://10.0.0.5:8000", "", "http", "http://shop.test:9000/docs/", "http://shop.test:9000/docs/"},

		// Django and Flask send a path.
		{"a path", "/api", "http://10.0.0.5:8000", "", "http", "/accounts/login/?next=/", "/api/accounts/login/?next=/"},
		{"a path that another route serves", "/api", "http://10.0.0.5:8000", "", "http", "/login", "/login"},
		{"a path with the prefix", "/api", "http://10.0.0.5:8000", "", "http", "/api/items/", "/api/items/"},
		{"a path that only looks like it", "/api", "http://10.0.0.5:8000", "", "http", "/apis/", "/api/apis/"},
		{"a relative path", "/api", "http://10.0.0.5:8000", "", "http", "items/", "items/"},
		{"a query", "/api", "http://10.0.0.5:8000", "", "http", "?page=2", "?page=2"},
		{"another scheme", "/api", "http://10.0.0.5:8000", "", "http", "myapp://callback/x", "myapp://callback/x"},

		// Browsers read a path that begins with two slashes as a host.
		{"two slashes", "", "http://10.0.0.5:8000", "", "https", "http://shop.test//evil.test", "https://shop.test//evil.test"},
		{"a slash and a backslash", "", "http://10.0.0.5:8000", "", "https", `http://shop.test/\evil.test`, `https://shop.test/\evil.test`},
		{"two slashes behind the upstream's path", "", "http://10.0.0.5:8000/v1", "", "https", "/v1//evil.test", "/evil.test"},
	} {
		req := &Request{
			Source: Source{
				Head:   &inbound.Head{Origin: inbound.Origin{Host: "shop.test", Scheme: tt.scheme}},
				Record: &telemetry.Record{Upstream: tt.upstream}, Router: r, Match: new(router.Match),
			},
			route: &Route{index: -1, strip: tt.strip, rewrites: rewriting{redirects: true}},
			Out:   upstream.Request{Host: cmp.Or(tt.host, "shop.test"), Target: "/items"},
		}
		h := http.Header{"Location": {tt.location}}
		req.rewriteLocations(http.StatusTemporaryRedirect, h)
		if got := h.Get("Location"); got != tt.want {
			t.Errorf("%s: %s became %s, want %s", tt.what, tt.location, got, tt.want)
		}
	}
}
