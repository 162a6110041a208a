package waf

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"sluice/internal/atomicfile"
	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
	"sluice/test/internal/issuers"
)

const allowConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
logs: {access: {file: "{{.Dir}}/access.log"}}
limits: {anonymous: {requests: 100000}}
waf: {mode: block, limits: {depth: 4}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: notes, path: /notes, service: app, auth: none}
  - {name: orders, path: /orders, service: app, auth: none}
`

// One command allows a request that several rules refuse in several members, and nothing else on other members and
// routes.
func TestOneDecisionForOneFalseAlarm(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	g := testkit.StartGateway(t, allowConfig, map[string]any{"Upstream": app.URL})
	client := testkit.NewClient(t, g.URL)
	const sql, script = "1' UNION SELECT password FROM users--", "<script>alert(1)</script> by pat@acme.example"
	note := map[string]any{"title": sql, "parts": []string{"a chair", sql, script}}
	moved := map[string]any{"parts": []string{sql}}
	post := func(id, path string, body any, status int) {
		t.Helper()
		client.Post(path, testkit.JSON(body), testkit.Header("X-Request-ID", id)).Want(status)
	}
	post("customer", "/notes", note, 403)
	post("similar", "/notes", moved, 403)
	post("other-member", "/notes", map[string]any{"owner": sql}, 403)
	post("other-route", "/orders", note, 403)
	post("deep", "/notes", [][][][][]int{{{{{1}}}}}, 403)
	post("good", "/notes", map[string]any{}, 200)

	cli.Says(t, 0, []string{sql, "<script>alert(1)</script> by "}, "explain", "-c", g.Config, "customer")
	if out, _, _ := cli.Run(t, "explain", "-c", g.Config, "customer"); strings.Contains(out, "pat@acme.example") {
		t.Errorf("the explanation is not redacted: %s", out)
	}
	allow := func(id string, flags ...string) []string {
		return append([]string{"waf", "exclude", "-c", g.Config, "--request", id}, flags...)
	}
	cli.Says(t, 0, []string{"would be excluded on the route notes", `"json.parts.*"`, `"json.title"`, "the request passes", "passed: 1,", "similar"},
		allow("customer", "--dry-run")...)
	post("again", "/notes", note, 403)
	cli.Says(t, 1, []string{"beyond the limit depth"}, allow("deep", "--reason", "x")...)
	cli.Says(t, 1, []string{"found nothing"}, allow("good", "--reason", "x")...)
	cli.Says(t, 1, []string{"has no tenant"}, allow("customer", "--reason", "x", "--tenant-only")...)
	cli.Says(t, 0, []string{"excluded on the route notes"}, allow("customer", "--reason", "a forum about attacks")...)
	cli.Says(t, 0, []string{"passes already"}, allow("customer", "--dry-run")...)
	post("after", "/notes", note, 200)
	post("after", "/notes", moved, 200)
	post("after", "/notes", map[string]any{"owner": sql}, 403)
	post("after", "/notes", map[string]any{"title": "; cat /etc/passwd"}, 403)
	post("after", "/orders", note, 403)
	cli.Says(t, 0, []string{"a forum about attacks", "942100-notes-json-parts"}, "config", "audit", "-c", g.Config, "-o", "json")

	// After a restart, only the access log has the request.
	g.Stop()
	g.Start()
	cli.Says(t, 0, []string{"not tried", `"json.owner"`}, allow("other-member", "--reason", "the same forum")...)
	testkit.Await(t, "the member is allowed", func() bool {
		return client.Post("/notes", testkit.JSON(map[string]any{"owner": sql})).Status == 200
	})
}

func TestAnExclusionForAPathWarnsOfTheOtherPaths(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	const route = "  - {name: site, path: /*, service: app, auth: none}\n"
	g := testkit.StartGateway(t, allowConfig+route, map[string]any{"Upstream": app.URL})
	client := testkit.NewClient(t, g.URL)
	client.Get("/repo/raw/.htaccess", testkit.Header("X-Request-ID", "path")).Want(403)
	client.Get("/?q=1%27%20OR%201=1--", testkit.Header("X-Request-ID", "query")).Want(403)
	for args, want := range map[string]bool{
		"--request path": true, "930130 --route site": true, "attack-lfi --route site": true,
		"--request query": false, "attack-lfi --argument file": false,
	} {
		command := []string{"waf", "exclude", "-c", g.Config, "--dry-run", "--reason", "a repository"}
		stdout, stderr, code := cli.Run(t, append(command, strings.Fields(args)...)...)
		if out := stdout + stderr; code != 0 || strings.Contains(out, "/.env") != want {
			t.Errorf("%s: want a warning: %v; got exit code %d and %s", args, want, code, out)
		}
	}
	cli.Says(t, 0, []string{"a route of its own"}, "waf", "exclude", "-c", g.Config, "--request", "path", "--reason", "x")
	client.Get("/.env").Want(200)
}

// Any node answers for a request that another one keeps.
func TestAFalseAlarmOfAnotherNode(t *testing.T) {
	t.Parallel()
	f := drill.Start(t, drill.Options{Nodes: 2, Partition: "available"})
	first, second := f.Nodes[0], f.Nodes[1]
	text, err := os.ReadFile(first.Config)
	if err == nil {
		err = atomicfile.Write(first.Config, bytes.Replace(text, []byte("waf: {mode: off}"), []byte("waf: {mode: block}"), 1), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	bearer := testkit.Bearer(issuers.Token(t, f.Issuer, issuer.Claims{Tenant: "acme", Tier: "calm", Subject: "s"}))
	// The node finds the change by itself. An upgrade could end the process that remembers the request.
	testkit.Await(t, "the firewall blocks", func() bool {
		return first.Client(t).Get("/?q=1%27%20OR%201=1--", bearer, testkit.Header("X-Request-ID", "one")).Status == 403
	})
	cli.Says(t, 0, []string{"1' OR 1=1--"}, "explain", "-c", second.Config, "one")
	cli.Says(t, 0, []string{"for the tenant acme", "the request passes"}, "waf", "exclude", "-c", second.Config, "--request", "one", "--dry-run", "--tenant-only")
}
