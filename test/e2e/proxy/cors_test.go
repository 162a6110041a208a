package proxy

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
)

const corsConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
cors: {origins: ["http://app.example:{{.Port}}"], credentials: true}
limits: {anonymous: {requests: 1000}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /api/*, service: app, auth: none}
  - {path: /api/*, methods: [DELETE], service: app, auth: none, cors: {origins: []}}
  - {path: /partners/*, service: app, auth: none, cors: {origins: ["http://*.partner.example:{{.Port}}"], methods: [PUT], headers: [Content-Type]}}
  - {path: /open/*, service: app, auth: none, cors: {origins: ["*"], expose: [X-Total]}}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// corsPage sends the same requests from each origin and reports the results to its own server. The first page embeds
// the others.
const corsPage = `<!doctype html><title>page</title><script type="module">
const gateway = "GATEWAY", asked = {};
const ask = async (name, path, init) => {
  try {
    const r = await fetch(gateway + path, init);
    asked[name] = [r.status, r.headers.get("x-total"), (await r.json()).cookie].join(" ");
  } catch (e) { asked[name] = e.name; }
};
const json = {method: "PUT", headers: {"Content-Type": "application/json"}, body: "{}"};
if (location.hostname == "app.example") await fetch(gateway + "/api/login", {credentials: "include"});
await ask("with a cookie", "/api/first", {...json, credentials: "include"});
await ask("again", "/api/first", {...json, credentials: "include"});
await ask("delete", "/api/second", {method: "DELETE"});
await ask("partners", "/partners/first", json);
await ask("partners, another field", "/partners/second", {...json, headers: {"X-Other": "1"}});
await ask("open", "/open/first", json);
await ask("open, with a cookie", "/open/second", {...json, credentials: "include"});
await fetch("/told", {method: "POST", body: JSON.stringify(asked)});
if (location.hostname == "app.example") for (const host of ["a.partner.example", "evil.example"]) {
  const frame = document.createElement("iframe");
  frame.src = "http://" + host + ":" + location.port + "/";
  document.body.append(frame);
}
</script><body>`

// TestABrowserAppliesTheCORSOfEachRoute opens the same page on three origins in Chromium.
func TestABrowserAppliesTheCORSOfEachRoute(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	reached := map[string]int{}
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		origin, _, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Origin"), "http://"), ":")
		mu.Lock()
		reached[r.Method+" "+r.URL.Path+" "+origin]++
		mu.Unlock()
		if r.URL.Path == "/api/login" {
			http.SetCookie(w, &http.Cookie{Name: "session", Value: "7", Path: "/"})
		}
		w.Header().Set("X-Total", "12")
		json.NewEncoder(w).Encode(map[string]string{"cookie": r.Header.Get("Cookie")})
	}))
	defer up.Close()
	results := make(chan [2]string, 3)
	var gateway string
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.Host)
		switch r.URL.Path {
		case "/":
			w.Header().Set("Content-Type", "text/html")
			io.WriteString(w, strings.Replace(corsPage, "GATEWAY", gateway, 1))
		case "/told":
			body, _ := io.ReadAll(r.Body)
			results <- [2]string{host, string(body)}
		default:
			http.NotFound(w, r)
		}
	}))
	defer pages.Close()
	_, port, _ := net.SplitHostPort(pages.Listener.Addr().String())
	dir := t.TempDir()
	g := testkit.StartGateway(t, corsConfig, map[string]any{"Upstream": up.URL, "Port": port, "Dir": dir})
	// The gateway is on the same site as the first page, so that the browser sends its cookies.
	gateway = strings.Replace(g.URL, "127.0.0.1", "api.app.example", 1)
	openPage(t, "http://app.example:"+port+"/")

	got := map[string]map[string]string{}
	for range 3 {
		select {
		case one := <-results:
			var asked map[string]string
			if err := json.Unmarshal([]byte(one[1]), &asked); err != nil {
				t.Fatal(err)
			}
			got[one[0]] = asked
		case <-time.After(90 * time.Second):
			t.Fatalf("only %d of 3 pages reported results: %v", len(got), got)
		}
	}
	const refused = "TypeError"
	for host, want := range map[string]map[string]string{
		"app.example": {
			"with a cookie": "200  session=7", "again": "200  session=7", "delete": refused, "partners": refused,
			"partners, another field": refused, "open": "200 12 ", "open, with a cookie": refused,
		},
		"a.partner.example": {
			"with a cookie": refused, "again": refused, "delete": refused, "partners": "200  ",
			"partners, another field": refused, "open": "200 12 ", "open, with a cookie": refused,
		},
		"evil.example": {
			"with a cookie": refused, "again": refused, "delete": refused, "partners": refused,
			"partners, another field": refused, "open": "200 12 ", "open, with a cookie": refused,
		},
	} {
		for name, outcome := range want {
			if got[host][name] != outcome {
				t.Errorf("%s, %s: %q, want %q", host, name, got[host][name], outcome)
			}
		}
	}
	mu.Lock()
	defer mu.Unlock()
	for what := range reached {
		if strings.HasPrefix(what, "OPTIONS ") || strings.HasPrefix(what, "DELETE ") || strings.HasPrefix(what, "PUT ") && strings.HasSuffix(what, "evil.example") && !strings.HasPrefix(what, "PUT /open/first ") {
			t.Errorf("the service got %s", what)
		}
	}
	if n := reached["PUT /api/first app.example"]; n != 2 {
		t.Errorf("the service got the first page's request %d times, want 2", n)
	}
	// The browser caches a permission, but not a refusal. So the first page causes one preflight for its two
	// requests, and each other page causes two.
	testkit.Eventually(t, testkit.Timeout, func() error {
		log, err := os.ReadFile(dir + "/access.log")
		if err != nil {
			t.Fatal(err)
		}
		preflights := 0
		for line := range strings.Lines(string(log)) {
			if strings.Contains(line, `"OPTIONS"`) && strings.Contains(line, `"/api/first"`) {
				preflights++
			}
		}
		if preflights != 5 {
			return fmt.Errorf("%d preflights for /api/first, want 5", preflights)
		}
		return nil
	})
}

// openPage shows a page in Chromium until the test ends. Host names under .example resolve to this machine.
func openPage(t *testing.T, url string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "chromium", "--headless=new", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-background-networking",
		"--user-data-dir="+t.TempDir(), "--host-resolver-rules=MAP *.example 127.0.0.1", url)
	cmd.Env = testkit.OwnHome(t)
	cmd.Stdout, cmd.Stderr = io.Discard, io.Discard
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
}
