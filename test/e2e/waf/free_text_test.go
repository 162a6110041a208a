package waf

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const freeTextConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
logs: {access: {file: "{{.Dir}}/access.log"}}
limits: {anonymous: {requests: 100000}}
waf: {mode: block}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /strict, service: app, auth: none}
  - {path: /text, service: app, auth: none, waf: {expects: text}}
  - {path: /mcp/strict, service: app, auth: none, mcp: {}}
  - {path: /mcp/text, service: app, auth: none, mcp: {}, waf: {expects: text}}
`

func startForFreeText(t *testing.T) (*testkit.Gateway, *testkit.Client) {
	t.Helper()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("X-Served", "yes")
	}))
	t.Cleanup(app.Close)
	g := testkit.StartGateway(t, freeTextConfig, map[string]any{"Upstream": app.URL})
	return g, testkit.NewClient(t, g.URL)
}

func chatWith(text string) testkit.Option {
	part := map[string]string{"type": "text", "text": text}
	return testkit.JSON(map[string]any{"messages": []any{map[string]any{"content": []any{part}}}})
}

// The firewall's own sources and tests are full of attacks.
func TestSourceCodePassesOnlyWhereTextIsExpected(t *testing.T) {
	t.Parallel()
	_, client := startForFreeText(t)
	files, err := filepath.Glob("../../../waf/crs/*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	rejected := 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		client.Post("/text", chatWith(string(source))).Want(200)
		if client.Post("/strict", chatWith(string(source))).Status == 403 {
			rejected++
		}
	}
	if rejected < 10 {
		t.Errorf("the strict route rejects only %d of %d files", rejected, len(files))
	}
	client.Post("/text?id=1%27%20OR%201=1--", chatWith("Good morning")).Want(403)
}

func TestOnlyTheBodyIsFreeOverHTTP2AndMCP(t *testing.T) {
	t.Parallel()
	g, http1 := startForFreeText(t)
	http2 := g.Client(t)
	transport := http2.HTTP.Transport.(*http.Transport)
	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetUnencryptedHTTP2(true)
	const attack = "1' UNION SELECT password FROM users--"
	call := func(text string) testkit.Option {
		params := map[string]any{"name": "search", "arguments": map[string]string{"query": text}}
		return testkit.JSON(map[string]any{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params})
	}
	for protocol, client := range map[string]*testkit.Client{"http1": http1, "http2": http2} {
		for kind, prefix := range map[string]string{"plain": "", "mcp": "/mcp"} {
			t.Run(protocol+","+kind, func(t *testing.T) {
				// MCP's errors have the status 200, so only the service's header tells who has answered.
				passes := func(path string, options ...testkit.Option) bool {
					return client.In(t).Post(prefix+path, options...).Header.Get("X-Served") != ""
				}
				if !passes("/strict", call("Good morning")) || passes("/strict", call(attack)) {
					t.Error("the strict route does not tell the attack from the greeting")
				}
				if !passes("/text", call(attack)) {
					t.Error("a rule sees the body")
				}
				if passes("/text?id="+url.QueryEscape(attack), call("Good morning")) {
					t.Error("no rule sees the query")
				}
				if passes("/text", call("Good morning"), testkit.Header("Cookie", "id="+attack)) {
					t.Error("no rule sees the cookie")
				}
			})
		}
	}
}

func TestExcludeNamesFreeTextOnlyForLongTexts(t *testing.T) {
	t.Parallel()
	g, client := startForFreeText(t)
	const script, setting = "<script>alert(1)</script>", "waf: {expects: text}"
	long := strings.Repeat("Why is this page blank? ", 50) + script
	var page strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&page, "<p onclick=\"show(%d)\">Order</p><script>if (!id) return; fetch(`${a}/%d?b=${c}`).then(r => {\n"+
			"  document.getElementById('o').innerHTML = r.name; });</script><style>.a { margin: 1px; }</style>\n", i, i)
	}
	chunks := testkit.JSON(map[string][]string{"documents": {long[:600], long[600:]}})
	for id, body := range map[string]testkit.Option{
		"chunks": chunks,
		"long":   testkit.JSON(map[string]string{"text": long}),
		"short":  testkit.JSON(map[string]string{"name": script}),
		"work":   testkit.JSON(map[string]string{"text": page.String()}),
		"cut":    chatWith(long),
		"masked": testkit.JSON(map[string]string{"größe": script}),
	} {
		client.Post("/strict", body, testkit.Header("X-Request-ID", id)).Want(403)
	}
	check := func(id, flag string, wantCode int, wantSetting bool, want string) {
		t.Helper()
		stdout, stderr, code := cli.Run(t, "waf", "exclude", "-c", g.Config, "--request", id, flag)
		out := stdout + stderr
		denies := strings.Contains(strings.ToLower(out), "no exclusion")
		if code != wantCode || strings.Contains(out, setting) != wantSetting || !strings.Contains(out, want) || denies {
			t.Errorf("%s %s: want exit code %d, %q, and the setting: %v; got %d and %s",
				id, flag, wantCode, want, wantSetting, code, out)
		}
	}
	check("long", "--dry-run", 0, true, "the request passes")
	check("short", "--dry-run", 0, false, "the request passes")
	check("cut", "--dry-run", 0, true, "json.messages.*.content.*.text")
	check("chunks", "--dry-run", 0, true, "the request passes\n\nIf this route") // the exclusions come first
	client.Post("/text", chunks).Want(200)
	check("work", "--dry-run", 0, true, "exclude their tag")
	check("work", "--reason=HTML", 1, true, "exclude their tag")

	// After a restart, only the access log has the requests.
	g.Stop()
	g.Start()
	check("long", "--dry-run", 0, true, "not tried")
	check("chunks", "--dry-run", 0, true, "not tried")
	check("short", "--dry-run", 0, false, "not tried")
	check("cut", "--reason=HTML", 1, true, "lacks the whole name")
	check("masked", "--reason=HTML", 1, false, "lacks the whole name")
}
