package proxy

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
)

// sendPath sends a target as it is, and returns the status and the target that the service got.
func (f *fixture) sendPath(target string, fields ...string) (status int, got string) {
	f.t.Helper()
	text := f.exchange("GET " + target + " HTTP/1.1\r\nHost: a\r\n" + strings.Join(append(fields, "Connection: close"), "\r\n") + "\r\n\r\n")
	resp, err := http.ReadResponse(bufio.NewReader(strings.NewReader(text)), nil)
	if err != nil {
		f.t.Fatalf("%s: %v in %q", target, err, text)
	}
	defer resp.Body.Close()
	var h http.Header
	if resp.StatusCode == http.StatusOK {
		if err := json.NewDecoder(resp.Body).Decode(&h); err != nil {
			f.t.Fatal(err)
		}
	}
	return resp.StatusCode, h.Get("Seen-Path")
}

// What passes unchanged here is what nginx and HAProxy pass.
func TestPathsArriveAsWrittenUnlessAnotherRouteIsInReach(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
limits: {anonymous: {requests: 1000}}
routes:
  - {path: /*, service: app, auth: none, opens: [/private/*]}
  - {path: /admin/*, service: app}
  - {path: /users/me, service: app, auth: none}
  - {path: "/users/{id}", service: app}
  - {path: /api/*, service: app, auth: none, strip: /api, opens: [/api/admin/*, "/api/users/{id}"]}
  - {path: /api/private/*, service: app, strip: /api}
waf: {bans: [{target: "path=/files/secret/*", reason: private, until: 2999-01-01T00:00:00Z}]}
`)
	const same = "the same"
	for target, want := range map[string]string{
		"/files/M%c3%bcller.pdf?a=%2d": same, "/files/a%2db": same, "/files/[draft]|{x}": same, "/files/M\xc3\xbcller": same,
		"/ns/a%1Fb/tables": same, "/bucket//key//": same, "/img/http://a.example/b.png": same, "/files/a/../b": same,
		"/files/./b": same, `/files/a\b`: same, "/files;jsessionid=4F2A": same, "/?q=\xc3\xbc": same,
		"http://a:80/files/%7e|": "/files/%7e|", "http://a?x": "/?x", "/api/files//a%2d?x": "/files//a%2d?x",

		// Some service would read these as paths of other routes.
		"/admin/../files": "/files", "/admin/%2e%2e/files": "/files", "//files/admin": "/files/admin",
		"/files//../admin2": "/admin2", "/../files": "/files", "/users/%6de": "/users/me", "/api//x/private": "/x/private",
		"/api/private/../x": "/x", "/api/x/../../api/y": "/y", "/files/secret/../a": "/files/a",
	} {
		if want == same {
			want = target
		}
		if status, got := g.sendPath(target); got != want {
			t.Errorf("%s: status %d, the service got %q, want %q", target, status, got, want)
		}
	}
	for target, want := range map[string]int{
		"/files/../admin/x": 401, "//admin/x": 401, "/%61dmin/x": 401, "/admin;a=b/x": 401, "/admin%2Fx": 401,
		"/admin%0D": 401, "/admin%0A": 400,
		"/adm%09in/x": 401, "/users/me%1F": 401, "/files/a%00": 400, "/files/.%09./admin": 400, "/files/..;/admin": 400,
	} {
		if status, got := g.sendPath(target); status != want {
			t.Errorf("%s: status %d, want %d; the service got %q", target, status, want, got)
		}
	}
}

func TestOfTwoReadingsTheStricterRouteApplies(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
limits: {anonymous: {requests: 1000}}
routes:
  - {path: /*, service: app, auth: none}
  - {path: /login, service: app, auth: none, limit: {requests: 2}}
  - {path: /gone, respond: {status: 410}}
  - {path: /hidden, service: app, auth: none, set_headers: {X-Secret: ""}}
  - {path: /shop/*, service: app}
  - {path: /shop/free, service: app, auth: none}
  - {path: /shop/limited, service: app, auth: none, limit: {requests: 5}}
  - {path: /secure, service: app, auth: none, https_only: true}
  - {path: /beta, service: app, tenants: [acme], timeout: 9s}
`)
	for _, c := range []struct {
		target string
		want   int
	}{
		{"/login;jsessionid=1", 200}, {"/login", 200}, {"/login;jsessionid=2", 429},
		{"/shop/free;x", 401}, {"/secure;x", 308},
		{"/gone;x", 400}, {"/hidden;x", 400}, {"/shop/limited;x", 400}, {"/beta;x", 400}, // neither has all rules of the other
	} {
		if status, got := g.sendPath(c.target); status != c.want || status == 200 && got != c.target {
			t.Errorf("%s: status %d, want %d; the service got %q", c.target, status, c.want, got)
		}
	}
}

// Tomcat drops parameters before it decodes anything (CoyoteAdapter.postParseRequest). So %2F does not end a
// parameter, and %3B does not begin one.
func TestDroppingParametersBeforeDecodingSkipsNoRule(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
limits: {anonymous: {requests: 1000}}
routes:
  - {path: /*, service: app, auth: none}
  - {path: /admin/*, service: app}
  - {path: "/orgs/{org}/billing", service: app}
  - {path: /teams/*, service: app, auth: none, allow: '!request.path.matches("^/teams/[^/]+/billing$")'}
waf: {bans: [{target: "path=/files/secret/*", reason: private, until: 2999-01-01T00:00:00Z}]}
`)
	for target, want := range map[string]int{
		"/;%2Fx/admin%2Fusers": 401, "/;%2Fx/admin%5Cusers": 401, "/orgs;%2Fx/acme%2Fbilling": 401,
		"/orgs/%3Ba/billing;x": 401, "/orgs/%3Ba%2Fbilling;x": 401,
		"/teams/%3Ba/billing;x": 403, "/files;%2Fx/secret%2Fa": 400,
		"/files;a=b%2Fc/d%2Fe": 200, "/orgs/%3Ba/members;x": 200, "/teams/%3Ba/members;x": 200,
	} {
		if status, got := g.sendPath(target); status != want {
			t.Errorf("%s: status %d, want %d; the service got %q", target, status, want, got)
		}
	}
}

func TestARepeatedPrefixSkipsNoRule(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
limits: {anonymous: {requests: 1000}}
routes:
  - {path: /api/*, service: app, strip: /api, auth: none, allow: "", opens: [/api/own/*]}
  - {path: /api/admin/*, service: app, strip: /api, require: [admin], allow: ""}
  - {path: /api/export, service: app, strip: /api, auth: none, limit: {requests: 2}, allow: ""}
  - {path: /api/metrics, respond: {status: 404}}
  - {path: /api/users/*, service: app, strip: /api, allow: ""}
  - {path: /api/api/users/*, service: app, strip: /api, auth: none, allow: ""}
  - {path: /ruled/*, service: app, strip: /ruled, auth: optional, allow: '!request.path.startsWith("/ruled/staff")',
     opens: [/ruled/admin/*, /ruled/users/*, /ruled/metrics, /ruled/own/*]}
  - {path: /own/own/*, service: app, strip: /own, auth: optional, allow: 'request.path.startsWith("/own/own/")'}
  - {path: /*, service: app, auth: none, allow: "", opens: [/admin/*, /users/*, /metrics, /own/*]}
waf: {bans: [{target: "path=/api/secret/*", reason: private, until: 2999-01-01T00:00:00Z}]}
`)
	user := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	admin := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Permissions: []string{"admin"}})
	const stranger = "Accept: */*"
	for _, c := range []struct {
		target, caller string
		status         int
		forwarded      string
	}{
		{"/api/api/admin/x", stranger, 401, ""},
		{"/api/api/admin/x", user, 403, ""},
		{"/api/%61pi/admin/x", user, 403, ""},
		{"/api/api%2Fadmin/x", user, 403, ""},
		{"/api//api/admin/x", user, 403, ""},
		{"/api/x/../api/admin/x", user, 403, ""},
		{"/api;a/api/admin/x", user, 400, ""},
		{"/api/api/admin/x", admin, 200, "/api/admin/x"},
		{"/api/api/admin/../x", user, 200, "/api/x"},
		{"/api/api/export", stranger, 200, "/api/export"},
		{"/api/export", stranger, 200, "/export"},
		{"/api/api/export", stranger, 429, ""},
		{"/api/api/metrics", stranger, 400, ""},
		{"/api/api/secret/x", stranger, 400, ""},
		{"/ruled/ruled/staff", user, 403, ""},

		// A service may have paths of its own that begin with the prefix.
		{"/api/api/v1/query", stranger, 200, "/api/v1/query"},
		{"/api/api/files//a", stranger, 200, "/api/files//a"},
		{"/api/api/users/7", stranger, 200, "/api/users/7"},
		{"/ruled/ruled/items", user, 200, "/ruled/items"},
		{"/own/own/x", user, 200, "/own/x"},
	} {
		if status, got := g.sendPath(c.target, c.caller); status != c.status || got != c.forwarded {
			t.Errorf("%s: status %d and the path %q, want %d and %q", c.target, status, got, c.status, c.forwarded)
		}
	}
}

func TestOnlyOperatorsSetTheFieldsThatChooseAPath(t *testing.T) {
	g := newAsking(t, "copy_headers: [Script_Name]", `
  - {path: /open, service: app, auth: none, cost: 0}
  - {path: /set, service: app, auth: none, cost: 0, set_headers: {SCRIPT_NAME: /app}}
  - {path: /added, service: app, auth: none, cost: 0, request: {headers: {add: {PATH_INFO: /app}}}}
  - {path: /renamed, service: app, auth: none, cost: 0, request: {headers: {rename: {X-Mount: SCRIPT_NAME}}}}
`)
	fields := []string{
		"SCRIPT_NAME: forged", "Script-Name: forged", "script.name: forged", "PATH_INFO: forged", "path-info: forged",
		"X-Mount: /app", "X-Answer: Script_Name=/app",
	}
	for path, set := range map[string]string{
		"/open": "", "/set": "Script_name", "/added": "Path_info", "/renamed": "Script_name", "/asked": "Script_name",
	} {
		h := g.get(path, fields...).seen(t)
		if strings.Contains(fmt.Sprint(h), "forged") || (set != "" && h.Get(set) != "/app") {
			t.Errorf("%s: the service got %v", path, h)
		}
	}
	if h := g.asked()[0].Header; strings.Contains(fmt.Sprint(h), "forged") {
		t.Errorf("the authorizer got %v", h)
	}
}

func TestControlCharactersInAParameterHideNoRoute(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /*, service: app, auth: none, opens: ["/repos/{owner}/{name}/keys"]}
  - {path: "/orgs/{org}/billing", service: app}
  - {path: /teams/*, service: app, auth: none, allow: '!request.path.matches("^/teams/[^/]+/billing$")'}
  - {path: /api/*, service: app, auth: none, strip: /api, opens: ["/api/orgs/{org}/billing", /api/teams/*]}
  - {path: "/api/repos/{owner}/{name}/keys", service: app, strip: /api}
waf:
  bans:
    - {target: "path=/shops/*/till", reason: private, until: 2999-01-01T00:00:00Z}
    - {target: "path=/api/shops/*/till", reason: private, until: 2999-01-01T00:00:00Z}
`)
	for target, want := range map[string]int{
		"/orgs/%0A/billing%0d": 401, "/orgs/%01/bil%09ling": 401, "/orgs/%0A/logo%0D": 200,
		"/teams/%0A/billing%0D": 403, "/teams/%0A/logo%0D": 200, "/shops/%0A/till%0D": 400,
	} {
		if status, got := g.sendPath(target); status != want {
			t.Errorf("%s: status %d, want %d; the service got %q", target, status, want, got)
		}
	}
	// A service that resolves nothing would take the dot for a name.
	for target, want := range map[string]string{
		"/api/api/repos/%0A/./keys":    "/api/repos/%0A/keys",
		"/api/api/repos/%0A/./keys%0D": "/api/repos/%0A/keys%0D",
		"/api/api/repos/x/./ke%09ys":   "/api/repos/x/ke%09ys",
		"/shops/./till%0D":             "/shops/till%0D",
		"/shops/./%74ill":              "/shops/till",
		"/api/api/shops/./till":        "/api/shops/till",
		"/shops/./door%0D":             "/shops/./door%0D",
	} {
		if _, got := g.sendPath(target); got != want {
			t.Errorf("%s: the service got %q, want %q", target, got, want)
		}
	}
}

// FastAPI runs the handler /{org}/billing of an application at /orgs for /orgs/billing%0A.
func TestNoServiceGetsAPathThatEndsInALineFeed(t *testing.T) {
	for _, encodedSlash := range []string{"same_route", "keep"} {
		g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /*, service: app, auth: none}
  - {path: "/files/{name}/raw", service: app, auth: none, request: {path: "/raw/{path.name}"}}
`, "encoded_slash: "+encodedSlash)
		for target, want := range map[string]int{
			"/orgs/billing%0A": 400, "/orgs/billing%0a": 400, "/orgs/billing%0A?a=1": 400, "/orgs/billing%0D%0A": 400,
			"/%0A": 400, "/orgs%2Fbilling%0A": 400, "//orgs/./billing%0A": 400, "http://a/orgs/billing%0A": 400,
			"/files/a%0A/raw": 400, "/files/a%0Ab/raw": 200,
			"/orgs/a%0Ab": 200, "/orgs/billing%250A": 200, "/orgs/billing?a=%0A": 200,
		} {
			if status, got := g.sendPath(target); status != want {
				t.Errorf("%s with %s: status %d, want %d; the service got %q", target, encodedSlash, status, want, got)
			}
		}
	}
}

func TestEachReadingOfABannedPathIsRejected(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes: [{path: /*, service: app, auth: none}]
waf: {bans: [{target: "path=/files/secret/*", reason: private, until: 2999-01-01T00:00:00Z}]}
`)
	for path, passes := range map[string]bool{
		"/files%2Fsecret/a": false, "/files/secret;v=1/a": false, "/files/sec%09ret/a": false, "/files%2Fopen/a": true,
	} {
		if status, _ := g.sendPath(path); (status == http.StatusOK) != passes {
			t.Errorf("%s: status %d, want it to pass: %t", path, status, passes)
		}
	}
}

func TestAServiceSeesTheHeaderByWhichItsRouteWasChosen(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /*, service: app, auth: none}
  - {path: /items/*, headers: {X-Version: "2"}, service: app}
  - {path: /both, headers: {X-Version: "2"}, service: app}
  - {path: /both, headers: {X_Version: "2"}, service: app, auth: none}
  - {path: /open, headers: {X-Version: "2"}, service: app, auth: none}
`)
	for _, c := range []struct {
		path, name string
		arrives    bool
	}{
		{"/items/7", "X_Version", false}, {"/items/7", "x.version", false}, {"/items%2F7", "X_VERSION", false},
		{"/other", "X_Version", true}, {"/both", "X_Version", true}, {"/open", "X-Version", true},
	} {
		h := g.get(c.path, c.name+": 2").seen(t)
		if arrived := h.Get(c.name) != ""; arrived != c.arrives {
			t.Errorf("%s with %s: the service got %v", c.path, c.name, h)
		}
	}
	if h := g.get("/open", "X-Version: 2", "Connection: X-Version").seen(t); h.Get("X-Version") != "2" {
		t.Errorf("Connection has removed the header that chose the route: %v", h)
	}
}

func TestNoTrailerChoosesAHandler(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, r.Trailer)
	}), `
routes:
  - {path: /*, service: app, auth: none}
  - {path: /reports, headers: {X-Version: "2"}, service: app}
`)
	got := g.exchange("POST /reports HTTP/1.1\r\nHost: a\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n" +
		"Trailer: X-Checksum\r\n\r\n1\r\na\r\n0\r\n" +
		"X-Version: forged\r\nX_Version: forged\r\nX-HTTP-Method-Override: forged\r\nX-Checksum: kept\r\n\r\n")
	if strings.Contains(got, "forged") || !strings.Contains(got, "kept") {
		t.Errorf("the service saw the trailer in %s", got)
	}
}

func TestAnOverrideGetsTheStricterOfTwoRoutesWithOneRewrite(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /api/*, service: app, request: {path: "/{path.*}"}, auth: none}
  - {path: /api/*, service: app, request: {path: "/{path.*}"}, methods: [DELETE]}
`)
	user := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	for caller, want := range map[string]int{"Accept: */*": 401, user: 200} {
		if status, _ := g.sendPath("/api/7", caller, "X-HTTP-Method-Override: DELETE"); status != want {
			t.Errorf("status %d, want %d", status, want)
		}
	}
}

// mixedPath has nearly as many readings as a path can have.
const mixedPath = "/a%01b%09;p%2Fc%5Cd;q%5Ce%2Ff%3Bg/%01/;x%2F%09%5Ca;b%5Cc%2Fd%02%0D"

// newOpenFixture has one open route, to a service that does not repeat the path.
func newOpenFixture(t testing.TB) *fixture {
	return newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }), `
limits: {anonymous: {requests: 2000000000, per: 1h}}
routes: [{path: /*, service: app, auth: none}]
`)
}

func TestOnlyALongPathWithManyReadingsIsTooLong(t *testing.T) {
	g := newOpenFixture(t)
	for _, c := range []struct {
		length int
		end    string
		want   int
	}{
		{5 << 10, mixedPath, 200},
		{8 << 10, mixedPath, 414},
		{60 << 10, mixedPath, 414},
		{16 << 10, "one%0Aand%2For%20two%3B%20three", 200},
		{60 << 10, "a%2Fb%5Cc", 200},
		{60 << 10, "a%0Ab%0D", 200},
		{60 << 10, "a;b", 200},
	} {
		if status, _ := g.sendPath("/" + strings.Repeat("a", c.length) + c.end); status != c.want {
			t.Errorf("%d bytes and %s: status %d, want %d", c.length, c.end, status, c.want)
		}
	}
}

func BenchmarkReadings(b *testing.B) {
	for _, c := range []struct{ name, path string }{
		{"one/60KB", strings.Repeat("/%20", 15_000)},
		{"few/60KB", strings.Repeat("/%20", 15_000) + "%0Aa%0D"},
		{"many/5KB", strings.Repeat("/%20", 1_250) + mixedPath},
		{"many/60KB", strings.Repeat("/%20", 15_000) + mixedPath},
	} {
		b.Run(c.name, func(b *testing.B) {
			g := newOpenFixture(b)
			for b.Loop() {
				g.sendPath("/z/." + c.path)
			}
		})
	}
}
