package ui

import (
	"encoding/json"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/midnight"
	"sluice/tenant/store"
	"sluice/test/internal/browser"
	"sluice/test/internal/gateways"
)

// desk is an operator at the web page, whose clicks are counted.
type desk struct {
	*browser.Page
	*jobsPlatform
	clicks int
	began  time.Time
}

func (d *desk) click(names ...string) {
	for _, name := range names {
		d.clicks++
		d.Click(name)
	}
}

func (d *desk) choose(label, option string) {
	d.clicks += 2
	d.Choose(label, option)
}

// find goes to a result of the search.
func (d *desk) find(text, result string) {
	d.click("Search")
	d.Fill("Search", text)
	d.click(result)
}

// begin starts a job on the overview.
func (d *desk) begin() {
	d.clicks, d.began = 0, time.Now()
	visit(d.Page, "/ui/")
}

// done checks the number of clicks of a job.
func (d *desk) done(t *testing.T, job string, most int) {
	t.Helper()
	t.Logf("%s: %d clicks, %.1f s", job, d.clicks, time.Since(d.began).Seconds())
	if d.clicks > most {
		t.Errorf("%s takes %d clicks, want %d at most", job, d.clicks, most)
	}
}

// TestUIJobs does an operator's daily work on three nodes, each job from the overview.
func TestUIJobs(t *testing.T) {
	t.Parallel()
	midnight.Avoid(t, testkit.LongestTest, time.Local) // the browser's "yesterday" is local
	j := startJobsPlatform(t)
	d := &desk{jobsPlatform: j, Page: (&ui{Gateway: j.nodes[0], token: gateways.OperatorToken}).open(t, "/ui/")}
	for _, job := range []func(*testing.T){
		d.raiseWhatRejects, d.rotateAKey, d.banFiveNetworks, d.readYesterday, d.changeARoute, d.addAnAdministrator,
		d.downloadAMonth, d.findWhatIsSlow, d.findADeadNode,
	} {
		job(t)
	}
}

func (d *desk) raiseWhatRejects(t *testing.T) {
	acme := testkit.Bearer(d.token(t, "acme"))
	d.await(t, 429, "/export", acme)
	d.begin()
	d.find("acme", "acme tenant")
	d.Sees("Rate-limited requests", "rejected by the limit on route export", "is now 5 per hour", "Last rejection", "recent 429s")
	counts := browser.Eval[[]string](d.Page,
		`[".tenant-summary > :nth-child(3) .value", ".tenant-rejections strong"].map(s => document.querySelector(s).innerText)`)
	if counts[0] != counts[1] {
		t.Errorf("the summary counts %s responses with 429, and their causes %s", counts[0], counts[1])
	}
	browser.Picture(t, d.Page, "job-429")
	d.click("Raise temporarily")
	d.Sees("Currently 5 per hour.")
	d.Fill("Requests", "500")
	d.choose("Duration", "7 days")
	d.Fill("Reason", "Their migration")
	browser.Picture(t, d.Page, "job-raise")
	d.click("Raise")
	d.Sees("the limit on route export: 500 per hour until")
	d.done(t, "why a customer gets 429, and its limit raised for a week", 6)
	d.await(t, 200, "/export", acme)
	d.Accessible()
	d.Click("End raise")
	d.Click("End now")
	d.await(t, 429, "/export", acme)
}

func (d *desk) rotateAKey(t *testing.T) {
	var key struct{ Key string }
	body := testkit.JSON(map[string]any{"tenant": "globex", "name": "Partner portal"})
	made := testkit.NewClient(t, d.nodes[0].AdminURL).Post("/api/v1/keys", body, testkit.Bearer(gateways.OperatorToken)).Want(201)
	if err := json.Unmarshal(made.Body, &key); err != nil {
		t.Fatal(err)
	}
	d.begin()
	d.click("API keys", "Partner portal", "Rotate")
	d.Sees("Current key expires")
	d.click("Rotate")
	d.Sees("You cannot view it again")
	text := browser.Eval[string](d.Page, `document.querySelector("dialog .command code").textContent`)
	d.click("Copy key", "Done")
	d.done(t, "a partner's key, rotated", 6)
	d.await(t, 200, "/shop/items", testkit.Bearer(text))
	d.await(t, 200, "/shop/items", testkit.Bearer(key.Key))
}

func (d *desk) banFiveNetworks(t *testing.T) {
	at := func(network, host int) testkit.Option {
		return testkit.Header("X-Forwarded-For", fmt.Sprintf("198.18.%d.%d", network, host))
	}
	customer, greedy := testkit.Bearer(d.token(t, "globex")), testkit.Bearer(d.token(t, "acme"))
	for i := range 60 {
		c := d.nodes[i%3].Client(t)
		c.Get("/login", at(i%5, i), testkit.Header("User-Agent", "python-requests/2.31")).Want(401)
		c.Get("/export", at(99, 1), greedy) // more rejections than any attacker has
		c.Get("/shop/gone", at(99, 2), customer).Want(404)
	}
	d.await(t, 200, "/shop/items", at(2, 200), customer)
	testkit.Await(t, "the logs have the attack", func() bool {
		counts := testkit.NewClient(t, d.nodes[0].AdminURL).Get("/api/v1/requests:count?tenant=globex&address=198.18.2.200", testkit.Bearer(gateways.OperatorToken))
		return strings.Contains(string(counts.Body), `"good": 3`)
	})
	d.begin()
	d.click("Security")
	d.Sees("Ban 5 networks")
	if strings.Contains(d.Text(), "198.18.99.") {
		t.Error("a customer that is over its limit, or gets the service's 404, is listed among the attackers")
	}
	browser.Picture(t, d.Page, "job-attack")
	d.click("Ban 5 networks 100%")
	d.Sees("tenant globex, 3 successful")
	d.click("Exempt")
	d.Sees("Exempt until the ban ends")
	d.Accessible()
	browser.Picture(t, d.Page, "job-ban")
	d.click("Ban")
	testkit.Await(t, "all bans are on all nodes", func() bool { return strings.Count(d.Text(), "In force on 3 of 3 nodes") == 5 })
	d.click("Done")
	d.done(t, "five networks banned, one customer exempt", 5)
	d.await(t, 403, "/login", at(4, 250))
	d.await(t, 200, "/shop/items", at(2, 200), customer)

	// The attack moves to other networks. The filters say what is banned: this program on this path.
	visit(d.Page, "/ui/security?path=/login&agent=python-requests")
	d.Click("Ban…")
	d.Sees("unsuccessful requests")
	d.Click("Ban")
	d.Sees("path=/login and agent=python-requests", "In force on 3 of 3 nodes")
	d.Click("Done")
	program := testkit.Header("User-Agent", "python-requests/2.31")
	d.await(t, 403, "/login", at(7, 1), program)
	d.await(t, 401, "/login", at(7, 1))
	d.await(t, 200, "/shop/items", at(7, 1), program, greedy)
}

func (d *desk) readYesterday(t *testing.T) {
	s, err := store.Open(store.Options{URL: d.database})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	e := store.Entry{Time: time.Now().AddDate(0, 0, -1), Operator: "auth0|7", Role: "admin", Method: "oidc", Status: 200}
	in, change := e, e
	in.Action, in.Kind, in.After = "POST /api/v1/session", "session", []byte(`{"display_name":"ann@example.com"}`)
	change.Action, change.Kind, change.ID = "PATCH /api/v1/tenants/{id}", "tenant", "initech"
	change.Before, change.After = []byte(`{"name":"Initech"}`), []byte(`{"name":"Initech Ltd"}`)
	for _, e := range []store.Entry{in, change} {
		if err := s.Record(t.Context(), e); err != nil {
			t.Fatal(err)
		}
	}
	d.Go("/ui/")
	d.begin()
	d.click("Audit")
	d.choose("Time range", "yesterday")
	d.Gone("Their migration")
	d.Sees("ann@example.com", "Name Initech → Initech Ltd")
	d.done(t, "who changed what yesterday", 3)
	browser.Picture(t, d.Page, "job-audit")
	d.Choose("Time range", "custom range…")
	d.Sees("In your time zone")
	d.Accessible()
	d.Click("Cancel")
	d.Click("Overview")
	d.Sees("No data for this time range")
}

func (d *desk) changeARoute(t *testing.T) {
	d.begin()
	d.find("shop", "shop route")
	d.Sees("Edit this route", "path: /shop/*", "timeout: 2m")
	for _, g := range d.nodes {
		g.WriteConfig(t, jobsConfig, map[string]any{"More": ", timeout: 2m"})
	}
	testkit.Await(t, "the page shows the change", func() bool { return strings.Count(d.Text(), "timeout: 2m") == 2 })
	d.done(t, "a route changed", 2)
	d.Accessible()
}

func (d *desk) addAnAdministrator(t *testing.T) {
	d.begin()
	d.find("admin", "Operators: admins page")
	d.Sees("Add an administrator", "roles_claim: permissions", "sluice:admin", "ann@example.com")
	d.done(t, "a new administrator", 2)
	browser.Picture(t, d.Page, "job-operators")
}

func (d *desk) findWhatIsSlow(t *testing.T) {
	d.slow.Store(true)
	testkit.Await(t, "the alert fires", func() bool {
		firing := testkit.NewClient(t, d.nodes[0].AdminURL).Get("/api/v1/alerts?state=firing", testkit.Bearer(gateways.OperatorToken))
		return strings.Contains(string(firing.Body), "GET /shop/search")
	})
	d.begin()
	d.Sees("Slower than usual", "GET /shop/search of service shop takes", "slower since")
	d.done(t, "the slow endpoint and since when", 0)
	if first := browser.Eval[string](d.Page, `document.querySelector(".tenant-lines tbody tr").innerText`); !strings.Contains(first, "GET /shop/search") {
		t.Errorf("the first endpoint is %q", first)
	}
	browser.Eval[any](d.Page, `[...document.querySelectorAll(".verdict a")].find(a => a.href.includes("search")).click()`)
	d.Has("Remove filter Endpoint GET /shop/search")
	d.Sees("IP addresses") // of the slow requests
	for name, path := range map[string]string{"route": "/ui/routes/shop", "routes": "/ui/routes", "service": "/ui/routes?service=shop", "tenant": "/ui/tenants/hooli?tab=traffic"} {
		visit(d.Page, path)
		d.Sees("slower since")
		browser.Picture(t, d.Page, "job-slow-"+name)
	}
}

func (d *desk) findADeadNode(t *testing.T) {
	d.nodes[2].Signal(syscall.SIGKILL)
	testkit.Await(t, "the node is dead", func() bool {
		nodes := testkit.NewClient(t, d.nodes[0].AdminURL).Get("/api/v1/cluster/nodes", testkit.Bearer(gateways.OperatorToken))
		return strings.Contains(string(nodes.Body), `"dead"`)
	})
	d.begin()
	d.Sees("gw-3 is down or unreachable", "at p95, usually")
	if first := browser.Eval[string](d.Page, `document.querySelector(".verdict li").innerText`); !strings.Contains(first, "gw-3") {
		t.Errorf("the first line is %q, and not the dead node", first)
	}
	d.done(t, "a dead node", 0)
	browser.Picture(t, d.Page, "job-overview")
}
