package ui

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"sluice/internal/testkit"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
)

const uiClusterConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
store: {url: "sqlite://{{.Dir}}/sluice.db"}
alerts: {webhooks: [{name: ops, url: "{{.Hook}}"}]}
services: {app: {upstreams: ["{{.Hook}}"]}}
routes: [{path: /*, service: app, auth: none}]
logs: {access: {file: "off"}}
`

// TestUILiveFiguresSurviveAnUpgrade checks that a page counts all requests of a client during an upgrade.
func TestUILiveFiguresSurviveAnUpgrade(t *testing.T) {
	t.Parallel()
	p, g := openCluster(t, "/ui/")
	p.Sees("No alerts are firing, and all nodes are up.")
	browser.Eval[any](p, `window.connected = fetch; window.fetch = () => Promise.reject(new TypeError("no connection")); 0`)
	p.Sees("Cannot reach the gateway. Data may be out of date.")
	browser.Eval[any](p, `window.fetch = connected; 0`)
	p.Gone("Cannot reach the gateway")
	browser.Eval[bool](p, `(() => {
		window.seconds = new Map();
		const source = new EventSource("/api/v1/live/stream");
		source.addEventListener("traffic", (e) => {
			for (const s of JSON.parse(e.data).steps) {
				if (seconds.has(s.time)) throw new Error("told twice: " + s.time);
				seconds.set(s.time, s.requests);
			}
		});
		return true;
	})()`)
	client := testkit.NewClient(t, g.URL)
	client.HTTP.Transport.(*http.Transport).DisableKeepAlives = true // an idle connection would delay the drain
	sent := 0
	send := func(n int) {
		for range n {
			client.Get("/x").Want(200)
			sent++
		}
	}
	counted := func(want int) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			if n := browser.Eval[int](p, `[...seconds.values()].reduce((a, b) => a + b, 0)`); n != want {
				return fmt.Errorf("the page counts %d requests of %d", n, want)
			}
			return nil
		})
	}
	send(20)
	counted(sent)
	g.Signal(syscall.SIGHUP)
	send(20)
	testkit.Eventually(t, testkit.Timeout, func() error {
		if n := browser.Eval[int](p, `fetch("/api/v1/status").then(r => r.json()).then(s => s.generation).catch(() => 0)`); n != 2 {
			return fmt.Errorf("generation %d", n)
		}
		return nil
	})
	send(20)
	counted(sent)
	p.Go("/ui/cluster")
	p.Sees("The node is up.", "since upgrade 1") // the session is still valid
}

// TestUIAlertsAndAudit silences a rule, tests a receiver, adds a rule, and finds the changes in the audit log.
func TestUIAlertsAndAudit(t *testing.T) {
	t.Parallel()
	p, g := openCluster(t, "/ui/alerts")
	p.Sees("No alerts are firing")
	p.Accessible()

	p.Click("Silences")
	p.Click("New silence")
	p.Choose("Rule", "node_lost")
	p.Fill("Reason", `<img src=x onerror="console.error(1)">`)
	p.Accessible()
	p.Click("Silence")
	p.Sees(`<img src=x onerror=`, "bootstrap")

	p.Click("Receivers")
	p.Click("Send test notification")
	p.Sees("ops", "test delivered")
	p.Accessible()

	p.Click("Rules")
	p.Sees("The order of a certificate keeps failing for 5 minutes.",
		"The share of 5xx responses of a route is above 5% for 2 minutes.",
		"The alert ends when the value is below 2.5% for 2 minutes.",
		"The time until a certificate expires is below 7 days for 10 minutes.")
	if table := browser.Eval[string](p, `document.querySelector("tbody").innerText`); strings.ContainsAny(table, "<>") {
		t.Errorf("a default rule has no sentence:\n%s", table)
	}
	browser.Picture(t, p, "alerts-rules")
	p.Click("New rule")
	p.Fill("Name", "error_rate_app")
	p.Fill("Fires when", "error_rate by route > lots")
	p.Fill("Reason", "orders matter")
	p.Click("Save")
	p.Sees("“Fires when” has no number after")
	p.Fill("Fires when", "error_rate by route > 500%")
	p.Click("Save")
	p.Sees("This rule cannot fire.")
	p.Fill("Fires when", "error_rate by route > 3% for 1m")
	p.Click("Save")
	p.Sees("error_rate_app saved", "UI or API", "The share of 5xx responses of a route is above 3% for 1 minute.")
	p.Click("New rule")
	p.Fill("Name", "disk")
	p.Fill("Fires when", "> 95%")
	p.Fill("Reason", "large disks")
	p.Click("Save")
	p.Sees("exists already", "> 90% for 10m until < 85% for 10m severity page (built in)")
	browser.Picture(t, p, "alerts-rule-exists")
	p.Click("Edit that rule")
	p.Sees("Edit disk")
	p.Click("Cancel")
	cli.Says(t, 0, []string{"This rule cannot fire"}, "alert", "rule", "set", "busy", "-c", g.Config,
		"limit_violations of tenant 'a <b>for min' >=10/s until <5/s for 1h30m min 50 over 5m", "--reason", "all of the syntax")
	cli.Says(t, 0, []string{"This replaces the default rule: > 1h"}, "alert", "rule", "set", "bypass", "off", "-c", g.Config,
		"--reason", "not needed")
	p.Sees("cannot fire", "No known tenant has the id", "Disabled rules")
	p.Accessible()
	browser.Picture(t, p, "alerts-rules-disabled")
	p.Sees("The rate of 429 responses of the tenant a <b>for min is at least 10 a second.",
		"The alert ends when the value is below 5 a second for 1 hour 30 minutes. It is measured over 5 minutes. "+
			"It needs at least 50 requests.")

	p.Click("Audit")
	p.Choose("Type", "Silence")
	p.Sees(`<img src=x onerror=`, "Create silence")
	p.Gone("error_rate_app")
	p.Accessible()
	p.Go("/ui/audit?id=error_rate_app")
	p.Sees("orders matter", "Fires when error_rate by route > 3% for 1m")
	p.Go("/ui/cluster")
	p.Sees("The node is up.", "sqlite", "No listener uses TLS.")
	p.Accessible()
}

// openCluster starts a gateway, signs in and opens a page.
func openCluster(t *testing.T, path string) (*browser.Page, *testkit.Gateway) {
	t.Helper()
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ok") }))
	t.Cleanup(hook.Close)
	g := testkit.StartGateway(t, uiClusterConfig, map[string]any{"Hook": hook.URL})
	link, code := cli.Combined(t, "ui", "-c", g.Config)
	if code != 0 {
		t.Fatalf("exit %d: %s", code, link)
	}
	p := browser.Open(t, strings.TrimSpace(link))
	p.Sees("bootstrap (admin)")
	p.Go(path)
	return p, g
}

func TestUICallsAFullRedisUnusable(t *testing.T) {
	t.Parallel()
	const config = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
redis: {addresses: ["{{.Redis}}"], timeout: 10s}
limits: {key: kX3v9Qw2Zr7Ln5Tb8Hc1Jd6Fm4Ys0PaE}
routes: [{path: /*, redirect: /new, auth: none}]
`
	full := redistest.Start(t)
	full.Do("CONFIG", "SET", "maxmemory", "1")
	u := &ui{Gateway: testkit.StartGateway(t, config, object{"Redis": full.Address})}
	u.readToken(t)
	p := u.open(t, "/ui/cluster")
	p.Sees("Unusable for 1 node")
	testkit.Await(t, "the dependency has the message of Redis", func() bool {
		return strings.Contains(browser.Eval[string](p, `document.querySelector(".cluster-parts dd").innerText`), "maxmemory")
	})
	p.Gone("Unreachable")
	p.Accessible()
	browser.Picture(t, p, "cluster-full-redis")
}
