package proxy

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

// markedRoutes tell the service in X-Rule which route was chosen.
const markedRoutes = `
routes:
  - {path: /*, service: app, auth: none, set_headers: {X-Rule: any}}
  - {path: /admin/*, service: app, auth: none, set_headers: {X-Rule: admin}}
  - {path: /admin/*, methods: [DELETE], service: app, auth: none, set_headers: {X-Rule: admin-delete}}
  - {path: /api/*, service: app, auth: none, strip: /api, set_headers: {X-Rule: api}}
  - {host: admin.test, path: /*, service: app, auth: none, set_headers: {X-Rule: host}}
  - {host: admin.test, path: /open/*, service: app, auth: none, set_headers: {X-Rule: host-open}}
`

// ruleFor returns what markedRoutes should choose, written by hand.
func ruleFor(host, path, method string) string {
	host, _, _ = strings.Cut(strings.ToLower(host), ":")
	below := func(prefix string) bool { return path == prefix || strings.HasPrefix(path, prefix+"/") }
	switch {
	case strings.TrimSuffix(host, ".") == "admin.test" && below("/open"):
		return "host-open"
	case strings.TrimSuffix(host, ".") == "admin.test":
		return "host"
	case below("/admin") && method == "DELETE":
		return "admin-delete"
	case below("/admin"):
		return "admin"
	case below("/api"):
		return "api"
	}
	return "any"
}

var (
	forwardedHosts = regexp.MustCompile(`(?i)host="?([^";,]*)`)
	pathParameters = regexp.MustCompile(`;[^/]*`)
)

// Invariant 7: however a service reads what it gets, the request would have had the same route.
func TestWhatTheServiceSeesWouldHaveMatchedTheSameRoute(t *testing.T) {
	var arrived atomic.Int64
	service := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		arrived.Add(1)
		hosts := append(r.Header["X-Forwarded-Host"], r.Host)
		for _, m := range forwardedHosts.FindAllStringSubmatch(strings.Join(r.Header["Forwarded"], ","), -1) {
			hosts = append(hosts, m[1])
		}
		methods := []string{r.Method, strings.ToUpper(r.Method)}
		if r.Method == http.MethodPost {
			methods = append(methods, r.Header["X-Http-Method-Override"]...)
		}
		raw, err := url.PathUnescape(r.Header.Get("X-Forwarded-Prefix") + r.RequestURI)
		if err != nil {
			t.Errorf("the service got the path %q", r.RequestURI)
		}
		for _, p := range []string{raw, path.Clean(raw), path.Clean(pathParameters.ReplaceAllString(raw, ""))} {
			for _, host := range hosts {
				for _, method := range methods {
					if got, want := r.Header.Get("X-Rule"), ruleFor(host, p, strings.ToUpper(method)); got != want {
						t.Errorf("%s %s of %s arrived by the rules of %q, not %q: %v", method, p, host, got, want, r.Header)
					}
				}
			}
		}
	})
	g := newFixture(t, service, markedRoutes, "trusted_proxies: [127.0.0.1]",
		"trusted_headers: [X-Forwarded-For, X-Forwarded-Host, Forwarded]")
	const seed, requests = 7, 1500
	rnd := rand.New(rand.NewPCG(seed, 0))
	pick := func(from ...string) string { return from[rnd.IntN(len(from))] }
	client := rawClient{t: t, address: strings.TrimPrefix(g.server.URL, "http://")}
	for range requests {
		var target strings.Builder
		for range 1 + rnd.IntN(4) {
			target.WriteString("/" + pick("admin", "admin", "%61dmin", "admin;a=b", "admin%3Ba", "open", "api", "x", ";y", "", ".", "..", "%2e%2E", "..;", "a%2Fb"))
		}
		host := func() string {
			return pick("public.test", "admin.test", "ADMIN.test:80", "admin.test.", "x, admin.test", `a";host="admin.test`, `"`, "")
		}
		request := pick("GET", "get", "DELETE", "delete", "Delete", "POST", "post") + " " + target.String() + " HTTP/1.1\r\nHost: " +
			pick("public.test", "public.test", host()) + "\r\nContent-Length: 0\r\n"
		for name, value := range map[string]string{
			"X-Forwarded-Host": host(), "Forwarded": `for=192.0.2.1;host="` + host() + `"`, "X-Forwarded-For": "192.0.2.7",
			"X-HTTP-Method-Override": pick("DELETE", "delete", "GET"),
		} {
			if rnd.IntN(4) == 0 {
				request += name + ": " + value + "\r\n"
			}
		}
		client.send(request + "\r\n")
	}
	if n := arrived.Load(); n < requests/5 {
		t.Errorf("%d of %d requests reached the service", n, requests)
	}
}

// GitLab and npm have slashes in names. Such paths pass unchanged if they cannot belong to another route.
func TestEncodedSlashes(t *testing.T) {
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header.Get("X-Rule"), " ", r.RequestURI)
	})
	paths := []string{"/api/v4/projects/group%2Fname", "/@scope%2Fpackage", "/admin%2Fusers", "/public%2F..%2Fadmin"}
	for setting, wants := range map[string][4]string{
		"":                      {"200 api /v4/projects/group%2Fname", "200 any /@scope%2Fpackage", "400", "400"},
		"encoded_slash: refuse": {"400", "400", "400", "400"},
		"encoded_slash: keep": {
			"200 api /v4/projects/group%2Fname", "200 any /@scope%2Fpackage", "200 any /admin%2Fusers", "400",
		},
	} {
		g := newFixture(t, service, markedRoutes, setting)
		for i, path := range paths {
			a := g.get(path)
			got := fmt.Sprint(a.StatusCode)
			if a.StatusCode == http.StatusOK {
				got += " " + string(a.body)
			}
			if got != wants[i] {
				t.Errorf("%q: %s: %s, want %s", setting, path, got, wants[i])
			}
		}
	}
}

// rawClient sends requests exactly as they are written, one after the other.
type rawClient struct {
	t       *testing.T
	address string
	conn    net.Conn
	r       *bufio.Reader
}

func (c *rawClient) send(request string) *http.Response {
	c.t.Helper()
	if c.conn == nil {
		conn, err := net.Dial("tcp", c.address)
		if err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(func() { conn.Close() })
		c.conn, c.r = conn, bufio.NewReader(conn)
	}
	if _, err := fmt.Fprint(c.conn, request); err != nil {
		c.t.Fatal(err)
	}
	a, err := http.ReadResponse(c.r, nil)
	if err != nil {
		c.t.Fatalf("%v after %q", err, request)
	}
	if _, err := c.r.Discard(int(max(0, a.ContentLength))); err != nil {
		c.t.Fatal(err)
	}
	if a.Close {
		c.conn.Close()
		c.conn = nil
	}
	return a
}

// HTTP/2 has the host in a pseudo-header, which net/http does not check.
func TestTheHostIsCheckedInEveryVersion(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes)
	for _, host := range []string{`a";for=192.0.2.1;host="b`, "a b", "a,b", "user@a", "a/b", "[::1", "a:b", ""} {
		r := httptest.NewRequest(http.MethodGet, "/public/x", nil)
		r.Host, r.Proto, r.ProtoMajor, r.ProtoMinor = host, "HTTP/2.0", 2, 0
		w := httptest.NewRecorder()
		g.listenerHandler(":0").ServeHTTP(w, r)
		if w.Code != http.StatusBadRequest {
			t.Errorf("%q: %d %s", host, w.Code, w.Body)
		}
	}
}

func TestOptionsOfTheServerAreAnswered(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes)
	client := rawClient{t: t, address: strings.TrimPrefix(g.server.URL, "http://")}
	if a := client.send("OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n"); a.StatusCode != http.StatusNoContent {
		t.Errorf("OPTIONS *: %s", a.Status)
	}
}

func TestARouteMayTakeTheHealthPaths(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /*, service: app}
  - {host: app.test, path: /healthz, service: app, auth: none}
`)
	if a := g.get("/healthz", "Host: app.test"); a.StatusCode != 200 || a.seen(t).Get("Seen-Path") != "/healthz" {
		t.Errorf("the service's own: %d %s", a.StatusCode, a.body)
	}
	if a := g.get("/healthz"); a.StatusCode != 200 || !strings.Contains(a.body, `"ok"`) {
		t.Errorf("the gateway's, for any other host: %d %s", a.StatusCode, a.body)
	}
}
