package proxy

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/waf/openapi"
)

func TestARootPathSkipsNoRule(t *testing.T) {
	for _, c := range []struct {
		name, root, routes string
		want               map[string]int // for a stranger, by path
	}{
		{"a rewrite removes the root", "/", `
  - {path: /api/*, service: app, auth: none, request: {path: "/{path.*}"}}
  - {path: /api/admin/*, service: app, request: {path: "/admin/{path.*}"}}`,
			map[string]int{"/api/api/admin/x": 400, "/api/api/items": 200}},
		{"the root is longer than the prefix", "/prod/api", `
  - {path: /api/*, service: app, strip: /api, auth: none}
  - {path: /api/admin/*, service: app, strip: /api}
  - {path: /api/upload, service: same, strip: /api}
  - {path: /api/metrics, respond: {status: 404}}`,
			map[string]int{
				"/api/prod/api/admin/x": 401, "/api/prod%2Fapi/admin": 401, "/api/prod/api/upload": 400,
				"/api/prod/api/metrics": 400, "/api/prod/api/items": 200, "/api/prod/admin": 200,
			}},
		{"routes keep the root", "/api", `
  - {path: /*, service: app, auth: none}
  - {path: /api/admin/*, service: app}
  - {path: /api/ruled/*, service: app, auth: optional, allow: 'request.path != "/api/ruled/secret"'}
  - {path: /api/metrics, respond: {status: 404}}
  - {path: /api/docs, redirect: /docs}
  - {path: /api/billing/*, service: other}
  - {path: /api/users/*, service: app}
  - {path: /users/*, service: app, auth: none}`,
			map[string]int{
				"/admin/x": 401, "/%61dmin": 401, "/ruled/secret": 400, "/metrics": 400,
				"/docs": 200, "/billing/7": 200, "/users/7": 200, "/items": 200,
			}},
		{"routes lack the root", "/api", `
  - {path: /*, service: app, auth: none}
  - {path: /admin/*, service: app}
  - {path: /shop/*, service: other}`,
			map[string]int{"/api/admin/x": 401, "/api/shop/7": 200}},
		{"another entrance hides the path", "/api", `
  - {path: /api/*, service: app, auth: none}
  - {path: /api/metrics, respond: {status: 404}}
  - {path: /v1/*, service: app, strip: /v1, auth: none, opens: [/v1/api/metrics]}
  - {path: /v1/admin/*, respond: {status: 404}}`,
			map[string]int{"/api/admin/x": 400, "/v1/metrics": 400, "/api/items": 200}},
		{"a hidden path has a root that another route strips", "/", `
  - {path: /*, service: app, auth: none}
  - {path: /api/old/*, service: app, strip: /api, auth: none}
  - {path: /api/users/*, respond: {status: 410}}
  - {path: /api/admin/*, respond: {status: 404}}`,
			map[string]int{"/admin/x": 400, "/users/7": 200, "/items": 200}},
		{"a parameter stands for the root", "/v1", `
  - {path: /*, service: app}
  - {path: /items, service: app}
  - {path: "/{version}/health", service: app, auth: none}
  - {path: "/{shop}/items", service: app, auth: none}`,
			map[string]int{"/v1/health": 200, "/v1/items": 401, "/tea/items": 200}},
		{"another route strips the root", "/", `
  - {path: /api/*, service: app, strip: /api}
  - {path: /v1/*, service: app, strip: /v1, auth: none, require: []}
  - {path: /v1/admin/*, service: app, strip: /v1}
  - {path: "/orgs/{org}/*", service: app, auth: none, require: [], request: {path: "/{path.*}"},
     opens: ["/orgs/{org}/admin/*"]}`,
			map[string]int{"/v1/api/admin": 401, "/orgs/7/api/admin": 401, "/v1/api/items": 200}},
		{"wider routes, and those that differ without a root, change nothing", "/api", `
  - {path: /api/*, service: app, strip: /api}
  - {path: /api/admin/*, service: app, strip: /api}
  - {path: /public/*, service: app, auth: none}
  - {path: /old/*, service: app, strip: /old, auth: none, require: [], opens: [/old/admin/*]}`,
			map[string]int{"/public/x": 200, "/old/admin": 200}},
		{"a narrower route that protects nothing rejects nobody", "/api", `
  - {path: /api/*, service: app, auth: optional, request: {headers: {set: {X-Api: "1"}}}, allow: 'request.path.startsWith("/api/")'}
  - {path: /health, service: app, auth: none, cost: 0}
  - {path: /metrics, respond: {status: 404}}
  - {path: /*, service: other, auth: none}`,
			map[string]int{"/api/health": 200, "/api/metrics": 200}},
		{"another name for a single path is no root", "/", `
  - {path: /*, service: app, auth: none, opens: [/health]}
  - {path: /admin/users, service: app}
  - {path: /admin/health, service: app, strip: /admin}`,
			map[string]int{"/users": 200}},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newFixtureWithRoot(t, c.root, c.routes)
			for path, want := range c.want {
				if status, got := g.sendPath(path); status != want {
					t.Errorf("%s: status %d, want %d; the service got %q", path, status, want, got)
				}
			}
		})
	}
}

func TestTwoEntrancesShareTheLimitOfAHandlerAndKeepTheirPaths(t *testing.T) {
	g := newFixtureWithRoot(t, "/api", `
  - {path: /api/*, service: app, auth: none}
  - {path: /v1/old/export, service: app, request: {path: /export}, auth: none, limit: {requests: 2}}`)
	for _, c := range [][2]string{{"/api/export", "/api/export"}, {"/v1/old/export", "/export"}} {
		if status, got := g.sendPath(c[0]); got != c[1] {
			t.Errorf("%s: status %d, the service got %q, want %q", c[0], status, got, c[1])
		}
	}
	if status, _ := g.sendPath("/api/export"); status != http.StatusTooManyRequests {
		t.Errorf("the third export: status %d, want 429", status)
	}
}

func TestADotSegmentDoesNotHideAnAlias(t *testing.T) {
	g := newFixtureWithRoot(t, "/api", `
  - {path: /*, service: app, auth: none}
  - {path: /api/files/secret/*, service: app}`)
	for path, want := range map[string]string{"/files/secret/../a": "/files/a", "/files/open/../a": "/files/open/../a"} {
		if status, got := g.sendPath(path); got != want {
			t.Errorf("%s: status %d, the service got %q, want %q", path, status, got, want)
		}
	}
}

// newFixtureWithRoot starts a gateway whose service app declares a root. The service same has its upstream, too.
func newFixtureWithRoot(t *testing.T, root, routes string) *fixture {
	t.Helper()
	file := filepath.Join(t.TempDir(), "openapi.json")
	document := fmt.Sprintf(`{"openapi": "3.1.0", "servers": [{"url": %q}], "paths": {"/items": {"get": {}}}}`, root)
	if err := os.WriteFile(file, []byte(document), 0o600); err != nil {
		t.Fatal(err)
	}
	g := newFixture(t, http.HandlerFunc(seen), "")
	g.deps.OpenAPI = openapi.NewLibrary("", nil)
	beginning, _, _ := strings.Cut(g.text, "services:")
	g.apply(beginning + fmt.Sprintf(`services:
  app: {upstreams: [%[1]q], openapi: {file: %[2]q, validate: "off"}}
  same: {upstreams: ["%[1]s/"]}
  other: {upstreams: ["%[1]s/other"]}
limits: {anonymous: {requests: 1000}}
routes:`, g.upstream.URL, file) + routes + "\n")
	return g
}
