package ui

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

const overviewConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
services: {orders: {upstreams: ["{{.Upstream}}"]}}
routes: [{name: shop, path: /*, service: orders, auth: none}]
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// openOverview opens the overview of a gateway whose service hangs on /hang, and fails on /fail.
func openOverview(t *testing.T) (*ui, *browser.Page) {
	t.Helper()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/hang":
			<-r.Context().Done()
		case "/fail":
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(up.Close)
	u := &ui{Gateway: testkit.StartGateway(t, overviewConfig, object{"Upstream": up.URL})}
	u.readToken(t)
	return u, u.open(t, "/ui/")
}

// editResponses lets a JavaScript function edit the JSON that the page gets from a path, and opens the overview anew.
// It stands in for states that a node reaches only after minutes. The function gets the body and the URL.
func editResponses(p *browser.Page, path, function string) {
	visit(p, "/ui/operators")
	browser.Eval[any](p, fmt.Sprintf(`{
		const before = window.fetch;
		window.fetch = async (request, ...more) => {
			const response = await before(request, ...more), url = new URL(request.url ?? request, location);
			return url.pathname === %q ? Response.json((%s)(await response.json(), url)) : response;
		};
	}; 0`, path, function))
	visit(p, "/ui/")
}

// verdictLines returns the lines at the top of the overview.
func verdictLines(p *browser.Page) []string {
	return browser.Eval[[]string](p, `[...document.querySelectorAll(".verdict li")].map(li => li.innerText)`)
}

func TestUIShowsClientsThatGaveUp(t *testing.T) {
	t.Parallel()
	u, p := openOverview(t)
	u.Client(t).Get("/works").Want(200)
	impatient := u.Client(t)
	impatient.HTTP.Timeout = 3 * time.Second
	var clients sync.WaitGroup
	for range 3 {
		clients.Go(func() {
			if _, err := impatient.Try("GET", "/hang"); err == nil {
				t.Error("the service has responded")
			}
		})
	}
	clients.Wait()
	p.Sees("Clients give up waiting", "3 of 4 requests in the last minute got no response", "75% gave up", "0% 5xx")
	link := browser.Eval[string](p, `document.querySelector(".overview-errors a").getAttribute("href")`)
	if strings.Contains(p.Text(), "Most requests are rejected") {
		t.Error("the clients that gave up count as rejected")
	}
	p.Sees("gave up (499)")
	p.Accessible()
	browser.Picture(t, p, "overview-gave-up")
	visit(p, link)
	p.Sees("/hang")
	p.Gone("/works")
}

func TestUIEndpointsShowTheLastMinute(t *testing.T) {
	t.Parallel()
	u, p := openOverview(t)
	editResponses(p, "/api/v1/live/endpoints", `(body, url) => url.searchParams.get("window") === "1m" ? body :
		{...body, items: body.items.map(e => ({...e, requests: 900, error_ratio: 0}))}`) // a good hour
	var failed time.Time
	wantRow := func(pattern string) {
		t.Helper()
		row := regexp.MustCompile(pattern)
		testkit.Await(t, "a row is "+pattern, func() bool {
			if time.Since(failed) > 5*time.Second { // every minute has a failure, and the quota lasts
				u.Client(t).Get("/fail").Want(500)
				failed = time.Now()
			}
			return row.MatchString(strings.Join(strings.Fields(p.Text()), " "))
		})
	}
	wantRow(`shop \d+ 100%`)
	p.Sees("Endpoints in the last minute")
	p.Click("Whole range")
	wantRow("shop 900 0%")
	p.Gone("Endpoints in the last minute")
}

func TestUIPutsAnOutageFirstAndMergesSlowEndpoints(t *testing.T) {
	t.Parallel()
	u, p := openOverview(t)
	u.Client(t).Get("/works").Want(200)
	p.Sees("All systems operational") // the request is counted
	var alerts []object
	add := func(kind, severity, title, summary string, value float64, labels object) object {
		a := object{
			"id": fmt.Sprint(len(alerts)), "rule": kind, "kind": kind, "severity": severity, "state": "firing", "value": value,
			"since": time.Now().Add(-time.Minute), "title": title, "summary": summary, "labels": labels,
		}
		alerts = append(alerts, a)
		return a
	}
	slow := func(subject string, times int, labels object) {
		summary := fmt.Sprintf("%s takes %d s at p95, usually 1 s", subject, times)
		add("latency_rise", "ticket", "Slower than usual", summary, float64(times), labels)
	}
	for i := range 5 {
		operation := fmt.Sprintf("GET /orders/%d", i)
		slow(operation+" of service orders", 3+i, object{"service": "orders", "operation": operation})
	}
	slow("GET /items of service items", 9, object{"service": "items", "operation": "GET /items"})
	show := func() []string {
		editResponses(p, "/api/v1/alerts", fmt.Sprintf(`() => ({items: %s})`, must.JSON(alerts)))
		return verdictLines(p)
	}
	lines := show()
	if len(lines) != 2 || !strings.Contains(lines[0], "5 endpoints are slower. GET /orders/4 of service orders takes 7 s") {
		t.Errorf("the lines are %q, want one for the service orders with its slowest endpoint, and one for items", lines)
	}
	visit(p, "/ui/alerts")
	browser.Eval[any](p, `document.querySelector(".alerts-one button").click()`)
	p.Sees("operation GET /orders/0")
	p.Fill("Reason", "Known")
	p.Press("\r")
	p.Sees("Silence created")
	visit(p, "/ui/alerts?tab=silences")
	p.Sees("latency_rise operation GET /orders/0, service orders")

	for member, value := range (object{"silenced": true, "cause": "a_pending_rule"}) {
		for _, a := range alerts {
			a[member] = value
		}
		if lines := show(); len(lines) == 0 || strings.Contains(lines[0], "silenced") != (member == "silenced") {
			t.Errorf("the lines are %q while all alerts have %s", lines, member)
		}
		p.Gone("No alerts are firing")
		for _, a := range alerts {
			delete(a, member)
		}
	}
	slow("route shop", 3, object{"route": "shop"})
	show()
	p.Sees("6 endpoints, routes or tenants are slower")

	const summary = "8 of 9 customers that are usually answered get no answer: they give up waiting for the service orders"
	const line = "8 of 9 customers that are usually answered get no answer They give up waiting for the service orders"
	outage := add("outage", "page", "Customers get no answer", summary, 8./9, nil)
	delete(outage, "labels")
	outage["command"] = `sluice logs --since 15m --status '>=400' --grep '"service":"orders"'`
	show()
	const filters = `(q => q.get("status") + " " + q.get("q"))(new URL(document.querySelector(".verdict a").href).searchParams)`
	if got := browser.Eval[string](p, filters); got != `>=400 "service":"orders"` {
		t.Errorf("the outage links to the requests with %s, want those of its command", got)
	}
	p.Accessible()
	browser.Picture(t, p, "overview-outage")
	outage["command"] = "sluice status" // as when handshakes fail
	show()
	if got := browser.Eval[string](p, `document.querySelector(".verdict a").pathname`); got != "/ui/cluster" {
		t.Errorf("an outage without requests links to %s, want the cluster", got)
	}

	for i := range 8 {
		add("disk", "page", "Low on disk space", fmt.Sprint("disk ", i, " is full"), 1, object{})
	}
	slices.Reverse(alerts) // the API lists the newest first
	outage["silenced"] = true
	editResponses(p, "/api/v1/cluster/nodes", `(body) => ({nodes: [...body.nodes, {name: "gw-2", state: "dead", degraded: []}]})`)
	if lines := show(); !strings.Contains(lines[0], line) || !strings.Contains(lines[1], "gw-2") {
		t.Errorf("the lines are %q, want the outage first although it is silenced, and then the dead node", lines)
	}
	visit(p, "/ui/alerts")
	if first := browser.Eval[string](p, `document.querySelector(".alerts-one").innerText`); !strings.Contains(first, summary) {
		t.Errorf("the first alert is %q, want the outage", first)
	}
}

func TestUIGivesNoAllClearWithoutTraffic(t *testing.T) {
	t.Parallel()
	u, p := openOverview(t)
	p.Sees("No requests", "The nodes have seen none since", "No alerts are firing")
	u.Client(t).Get("/works").Want(200)
	p.Sees("All systems operational")

	editResponses(p, "/api/v1/live", `(body) => ({...body, total: {...body.total, requests: 0, rate: 0, status: {}}})`)
	now := time.Now().UTC().Truncate(time.Minute)
	for name, c := range map[string]struct {
		minutesAgo []int // of the steps with requests
		requests   int   // in each
		want       string
	}{
		"a busy site":         {[]int{9, 8, 7, 6, 5}, 600, "Traffic has stopped"},
		"a quiet site":        {[]int{50, 31, 12, 5}, 2, "No requests"},
		"a job every quarter": {[]int{50, 35, 20, 5}, 600, "No requests"},
		"since last night":    {[]int{320, 310, 300}, 6000, "Traffic has stopped"},
	} {
		var steps []object
		last := now
		for _, ago := range c.minutesAgo {
			last = now.Add(-time.Duration(ago) * time.Minute)
			steps = append(steps, object{"time": last, "requests": c.requests, "status": object{}})
		}
		editResponses(p, "/api/v1/live/history", fmt.Sprintf(`(body, url) => !url.searchParams.get("window").endsWith("h") ? body :
			{...body, steps: %s.filter(s => Date.now() - Date.parse(s.time) < parseInt(url.searchParams.get("window")) * 3.6e6)}`,
			must.JSON(steps)))
		testkit.Await(t, name+" has a time", func() bool { return len(verdictTimes(p)) == 1 })
		lines, since := verdictLines(p), verdictTimes(p)[0]
		if len(lines) != 1 || !strings.HasPrefix(lines[0], c.want) || !since.Equal(last) {
			t.Errorf("%s: got %q since %v, want %q since %v", name, lines, since, c.want, last)
		}
		p.Gone("All systems operational")
	}
	p.Accessible()
}

func TestUIGivesNoAllClearWhenOnlyAnonymousRequestsRemain(t *testing.T) {
	t.Parallel()
	u, p := openOverview(t)
	u.Client(t).Get("/works").Want(200)
	p.Sees("All systems operational") // no tenant has ever called

	now := time.Now().UTC().Truncate(time.Minute)
	ago := func(minutes int) time.Time { return now.Add(-time.Duration(minutes) * time.Minute) }
	steps := func(requests int, minutesAgo ...int) (list []object) {
		for _, minutes := range minutesAgo {
			list = append(list, object{"time": ago(minutes), "requests": requests, "status": object{}})
		}
		return list
	}
	busy := steps(600, 12, 11, 10, 9)
	for name, c := range map[string]struct {
		tenants [][]object // the busiest first
		want    string
		since   time.Time
	}{
		"a busy tenant":           {[][]object{busy}, "Traffic from tenants has stopped No request from tenants", ago(9)},
		"one batch":               {[][]object{steps(600, 7)}, "No requests from tenants", ago(7)},
		"a rare tenant":           {[][]object{steps(2, 50, 31, 5)}, "No requests from tenants", ago(5)},
		"a small one called last": {append(slices.Repeat([][]object{busy}, 7), steps(1, 6)), "Traffic from tenants has stopped", ago(6)},
	} {
		tenants := must.JSON(c.tenants)
		editResponses(p, "/api/v1/live/history", fmt.Sprintf(`(body, url) =>
			url.searchParams.get("kind") === "tenant" ? {...body, steps: %s[url.searchParams.get("name")]} : body`, tenants))
		editResponses(p, "/api/v1/live", fmt.Sprintf(`(body, url) => {
			const span = url.searchParams.get("window"), ms = parseInt(span) * {s: 1e3, m: 6e4, h: 3.6e6}[span.at(-1)];
			const tenants = %s.flatMap((steps, i) =>
				Date.now() - Date.parse(steps.at(-1).time) < ms ? [{...body.total, name: String(i)}] : []);
			return {...body, total: {...body.total, requests: 2}, tenants: tenants.slice(0, url.searchParams.get("top"))};
		}`, tenants))
		testkit.Await(t, name+" has a time", func() bool { return len(verdictTimes(p)) == 1 })
		lines, since := verdictLines(p), verdictTimes(p)[0]
		if len(lines) != 1 || !strings.HasPrefix(lines[0], c.want) || !since.Equal(c.since) {
			t.Errorf("%s: got %q since %v, want %q since %v", name, lines, since, c.want, c.since)
		}
		p.Gone("All systems operational")
	}
}

// verdictTimes returns the times in the lines at the top of the overview.
func verdictTimes(p *browser.Page) []time.Time {
	return browser.Eval[[]time.Time](p, `[...document.querySelectorAll(".verdict time")].map(t => t.dateTime)`)
}

func TestUISaysOnceWhatIsWrongAndWhenItBegan(t *testing.T) {
	t.Parallel()
	u, p := openOverview(t)
	u.Client(t).Get("/works").Want(200)
	fired := time.Now().UTC().Truncate(time.Second).Add(-10 * time.Minute)
	for _, c := range []struct {
		kind, condition, title, summary, want string
		before                                time.Duration
	}{
		{
			"outage", "> 50% for 2m until < 25% for 9m", "Customers get no answer",
			"8 of 9 customers that are usually answered get no answer: sluice rejects them with 401",
			"8 of 9 customers that are usually answered get no answer sluice rejects them with 401. Since", 2 * time.Minute,
		},
		{
			"certificate", "< 7d for 1h30m", "Certificate expires soon", "the certificate of api.example expires in 3 days",
			"The certificate of api.example expires in 3 days Since", 90 * time.Minute,
		},
		{
			"error_rate", "by route > 5% until < 2% for 5m", "High error rate", "route shop fails with 5xx for 9% of requests",
			"High error rate Route shop fails with 5xx for 9% of requests. Since", 0,
		},
	} {
		alert := object{
			"id": "1", "rule": c.kind, "kind": c.kind, "severity": "page", "state": "firing", "condition": c.condition,
			"title": c.title, "summary": c.summary, "fired": fired, "since": fired.Add(time.Minute), // it was recovering
		}
		editResponses(p, "/api/v1/alerts", fmt.Sprintf(`() => ({items: [%s]})`, must.JSON(alert)))
		p.Sees(c.want)
		if got, want := verdictTimes(p)[0], fired.Add(-c.before); !got.Equal(want) {
			t.Errorf("%s: got the time %v, want %v", c.kind, got, want)
		}
	}
}

func TestUIShowsARejectedPreflight(t *testing.T) {
	t.Parallel()
	u, p := openOverview(t)
	preflight := u.Client(t).Do("OPTIONS", "/items", testkit.Header("Origin", "https://<b>console.example"),
		testkit.Header("Access-Control-Request-Method", "GET")).Want(200)
	visit(p, "/ui/requests/"+preflight.Header.Get("X-Request-Id"))
	p.Sees("Preflight rejected", "the origin https://<b>console.example is not allowed")
}
