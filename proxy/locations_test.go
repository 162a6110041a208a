package proxy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestWhatElseNamesAPathOfTheServiceIsRewritten(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, values := range r.URL.Query() {
			w.Header()[name] = values
		}
		if strings.HasPrefix(r.URL.Path, "/created") {
			w.WriteHeader(http.StatusCreated)
		}
	}))
	g := newFixtureWithout(t, service, `
routes:
  - {path: /api/*, service: app, auth: none, strip: /api, rewrite_response: [redirects, cookies]}
  - {path: /usual/*, service: app, auth: none, strip: /usual}
  - {path: /raw/*, service: app, auth: none, strip: /raw, rewrite_response: []}
`)
	for _, tt := range []struct{ path, name, value, want string }{
		{"/api/x", "Content-Location", "/items/7", "/api/items/7"},
		{"/api/x", "Refresh", "5; url=/items/", "5; url=/api/items/"},
		{"/api/x", "Refresh", "0;URL='/items/'", "0;URL='/api/items/'"},
		{"/api/x", "Refresh", "30", "30"},
		{"/api/created", "Location", "http://shop.test/items/7", "http://shop.test/api/items/7"}, // clients keep it
		{"/api/x", "Set-Cookie", "a=b; HttpOnly; Path=/auth; Secure", "a=b; HttpOnly; Path=/api/auth; Secure"},
		{"/api/x", "Set-Cookie", "a=b;path=/", "a=b;path=/api"},
		{"/api/x", "Set-Cookie", "a=b; Path=/api/auth", "a=b; Path=/api/auth"},
		{"/api/x", "Set-Cookie", "Path=/x; Max-Age=1", "Path=/x; Max-Age=1"}, // the cookie's own name
		{"/usual/x", "Refresh", "5; url=/items/", "5; url=/usual/items/"},
		{"/usual/x", "Set-Cookie", "a=b; Path=/auth", "a=b; Path=/auth"},
		{"/raw/x", "Refresh", "5; url=/items/", "5; url=/items/"},
	} {
		query := "?" + tt.name + "=" + strings.NewReplacer(" ", "%20", ";", "%3B", "=", "%3D").Replace(tt.value)
		if got := g.get(tt.path+query, "Host: shop.test").Header.Get(tt.name); got != tt.want {
			t.Errorf("%s: %s: %s became %q, want %q", tt.path, tt.name, tt.value, got, tt.want)
		}
	}
}

// nginx sends the same with a path in proxy_pass, and Kong with strip_path.
func TestAPrefixAloneIsThePathOfTheUpstream(t *testing.T) {
	up := httptest.NewServer(http.HandlerFunc(seen))
	g := newFixtureWithout(t, up, "  below: {upstreams: ['"+up.URL+`/base']}
routes:
  - {path: /below/*, service: below, strip: /below, auth: none}
  - {path: /top/*, service: app, strip: /top, auth: none}
`)
	for path, want := range map[string]string{
		"/below": "/base", "/below?a=b": "/base?a=b", "/below/": "/base/", "/below/x": "/base/x", "/below/x/": "/base/x/",
		"/top": "/", "/top?a=b": "/?a=b", "/top/": "/", "/top/x": "/x",
	} {
		if got := g.get(path).seen(t).Get("Seen-Path"); got != want {
			t.Errorf("%s: the service gets %s, want %s", path, got, want)
		}
	}
}
