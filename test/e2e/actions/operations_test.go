package actions

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/gateways"
)

const (
	alertRulesPage  = "/alerts?tab=rules"
	putAlertRule    = "PUT /api/v1/alert-rules/{name}"
	deleteAlertRule = "DELETE /api/v1/alert-rules/{name}"
	ownCondition    = "p99 of route api > 1s for 5m"
)

// storeAlertRule sets a rule to each of the conditions in turn.
func storeAlertRule(name string, conditions ...string) func(*world) {
	return func(w *world) {
		for _, condition := range conditions {
			var options []testkit.Option
			if w.state()["alert-rules/"+name+"/name"] != "" {
				options = append(options, anyRevision)
			}
			w.call("PUT", "alert-rules/"+name, object{"condition": condition, "reason": "For " + condition}, options...)
		}
	}
}

// inForce returns a probe for the condition that the evaluator has for a rule, since no rule changes a request.
func inForce(name string) func(*world) string {
	return func(w *world) string {
		var rules struct {
			Items []struct{ Name, Condition string }
		}
		w.call("GET", "alerts/rules", nil).JSON(&rules)
		for _, r := range rules.Items {
			if r.Name == name {
				return r.Condition
			}
		}
		return "no rule"
	}
}

func clickInTurn(buttons ...string) func(*world, *browser.Page) {
	return func(_ *world, p *browser.Page) {
		for _, button := range buttons {
			p.Click(button)
		}
	}
}

func silenceRule(rule string) func(*world) {
	return func(w *world) { w.call("POST", "silences", object{"rule": rule, "for": "4h", "reason": "Known"}) }
}

// startServer starts a server that ends with the test, and returns its URL.
func startServer(t *testing.T, h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

// withTeapot gives the service a second upstream, which returns 418.
func withTeapot(t *testing.T) *world {
	teapot := startServer(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	w := startWorld(t, strings.NewReplacer(
		`"{{.Upstream}}"`, `"{{.Upstream}}", "`+teapot+`"`, "auth: none", "auth: none, cost: 0",
	).Replace(config))
	w.notes["teapot"] = teapot
	return w
}

func upstreamStatuses(w *world) string {
	seen := map[string]bool{}
	for range 40 {
		seen[w.status("/public/info")] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(seen)), " ")
}

func drainTeapot(reason string) func(*world) {
	return func(w *world) {
		w.call("POST", "drains", object{"service": "items", "endpoint": w.notes["teapot"], "reason": reason})
	}
}

func fillInDrain(w *world, p *browser.Page) {
	p.Click("Drain " + w.notes["teapot"])
	p.Fill("Reason", "A new kernel")
}

// captureRoute starts or replaces a capture.
func captureRoute(w *world, name, route, reason string) {
	w.call("POST", "captures", object{"name": name, "route": route, "for": "1h", "reason": reason})
}

// acmesPayload says whether a request is captured. A later request, which always is, shows that the log is written.
func acmesPayload(w *world) string {
	captureRoute(w, "marker", "public", "A test")
	defer w.call("DELETE", "captures/marker", nil)
	w.notes["probes"] += "."
	client, id := w.Client(w.t), fmt.Sprintf("probe%04d", len(w.notes["probes"])) // a random text would be redacted
	client.Get("/api/"+id, w.as("acme")).Want(200)
	var log string
	testkit.Await(w.t, "the payload log has the marker", func() bool {
		client.Get("/public/" + id)
		log = string(w.call("GET", "logs/payload?grep="+id, nil).Body)
		return strings.Contains(log, "/public/"+id)
	})
	return fmt.Sprint("captured: ", strings.Contains(log, "/api/"+id))
}

// withOldStream upgrades a gateway while a client reads a stream.
func withOldStream(t *testing.T) *world {
	events := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/public/events" {
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprint(w, "data: 1\n\n")
			http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	})
	w := startWorld(t, strings.Replace(config, "{{.Upstream}}", events, 1))
	r, _ := http.NewRequestWithContext(t.Context(), "GET", w.URL+"/public/events", nil)
	stream, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stream.Body.Close() })
	gateways.Upgrade(t, w.Gateway)
	return w
}

var operationActions = []action{
	{
		name: "new alert rule", source: "pages/alerts/rules.tsx", calls: []string{putAlertRule},
		page: alertRulesPage,
		open: func(_ *world, p *browser.Page) {
			p.Click("New rule")
			p.Fill("Name", "slow")
			p.Fill("Fires when", ownCondition)
			p.Fill("Reason", "Promised")
		},
		submit: "Save", done: "slow saved", exists: "exists already", probe: inForce("slow"), effect: ownCondition,
		meanwhile: storeAlertRule("slow", "p95 > 2s"),
	},
	{
		name: "edit built-in alert rule", source: "pages/alerts/rules.tsx", calls: []string{putAlertRule},
		page: alertRulesPage,
		open: func(_ *world, p *browser.Page) {
			p.Click("Edit disk")
			p.Fill("Fires when", "> 95%")
			p.Fill("Reason", "Large disks")
		},
		submit: "Save", done: "disk saved", probe: inForce("disk"), effect: "> 95%",
		meanwhile: storeAlertRule("disk", "> 99%"),
	},
	{
		name: "disable alert rule", calls: []string{putAlertRule},
		prepare: storeAlertRule("slow", ownCondition), page: alertRulesPage,
		open: func(_ *world, p *browser.Page) {
			p.Click("Edit slow")
			p.Click("Disable this rule")
			p.Fill("Reason", "Too loud")
		},
		submit: "Save", done: "slow disabled", probe: inForce("slow"), effect: "no rule",
		meanwhile: storeAlertRule("slow", "p95 > 2s"),
	},
	{
		name: "enable own alert rule", source: "pages/alerts/rules.tsx", calls: []string{putAlertRule},
		prepare: storeAlertRule("slow", ownCondition, "off"), page: alertRulesPage,
		submit: "Enable", done: "slow enabled", probe: inForce("slow"), effect: ownCondition,
		undo: true, later: storeAlertRule("slow", "p95 > 2s"), meanwhile: storeAlertRule("slow", "p95 > 2s"),
	},
	{
		name: "enable built-in alert rule", calls: []string{deleteAlertRule, putAlertRule},
		prepare: storeAlertRule("bypass", "off"), page: alertRulesPage,
		submit: "Enable", done: "bypass enabled", probe: inForce("bypass"), effect: "> 1h severity ticket",
		undo: true, later: storeAlertRule("bypass", "> 2h"), meanwhile: storeAlertRule("bypass", "> 2h"),
	},
	{
		name: "reset alert rule", source: "pages/alerts/rules.tsx", calls: []string{deleteAlertRule},
		prepare: storeAlertRule("bypass", "> 3h"), page: alertRulesPage, open: clickInTurn("Edit bypass", "Reset to default"),
		submit: "Reset", done: "bypass reset to its default", probe: inForce("bypass"), effect: "> 1h severity ticket",
		meanwhile: storeAlertRule("bypass", "> 2h"),
	},
	{
		name: "silence", source: "pages/alerts/silence_form.tsx",
		calls: []string{"POST /api/v1/silences", "DELETE /api/v1/silences/{id}"},
		page:  "/alerts?tab=silences",
		open: func(_ *world, p *browser.Page) {
			p.Click("New silence")
			p.Choose("Rule", "disk")
			p.Fill("Reason", "A backup")
		},
		submit: "Silence", done: "Silence created",
		undo: true, later: silenceRule("disk"), meanwhile: silenceRule("disk"),
	},
	{
		name: "end silence", source: "pages/alerts/silences.tsx", calls: []string{"DELETE /api/v1/silences/{id}"},
		prepare: silenceRule("disk"), page: "/alerts?tab=silences", open: clickInTurn("End"),
		submit: "End silence", done: "Silence ended", meanwhile: silenceRule("disk"),
	},
	{
		name: "test notification", source: "pages/alerts/receivers.tsx", calls: []string{"POST /api/v1/alerts:test"},
		start: func(t *testing.T) *world {
			return startWorld(t, config+`alerts: {webhooks: [{name: ops, url: "{{.Upstream}}"}]}`)
		},
		page: "/alerts?tab=receivers", submit: "Send test notification", done: "test delivered",
		stateless: "it only sends a message",
	},
	{
		name: "drain", source: "pages/routes/services.tsx", calls: []string{"POST /api/v1/drains"},
		start: withTeapot, page: "/routes", open: fillInDrain,
		submit: "Drain", done: "Draining", exists: "is drained already", probe: upstreamStatuses, effect: "200",
		meanwhile: drainTeapot("A broken disk"),
	},
	{
		name: "replace drain", calls: []string{"POST /api/v1/drains"},
		start: withTeapot, page: "/routes",
		open: func(w *world, p *browser.Page) {
			fillInDrain(w, p)
			drainTeapot("A broken disk")(w)
			p.Click("Drain")
			p.Click("Change that drain")
		},
		submit: "Replace drain", done: "Draining", meanwhile: drainTeapot("A fire"),
	},
	{
		name: "end drain", source: "pages/routes/services.tsx", calls: []string{"DELETE /api/v1/drains/{id}"},
		start: withTeapot, prepare: drainTeapot("A new kernel"), page: "/routes", open: clickInTurn("End drain"),
		submit: "End drain", done: "is back in rotation", probe: upstreamStatuses, effect: "200 418",
		meanwhile: drainTeapot("A broken disk"),
	},
	{
		name: "reload", source: "pages/routes/configure.tsx", calls: []string{"POST /api/v1/config:reload"},
		page: "/routes", submit: "Reload this node", done: "already up to date",
		stateless: "it applies the file, as the node does by itself",
	},
	{
		name: "close streams", source: "pages/cluster/index.tsx", calls: []string{"POST /api/v1/generations/{generation}/drain"},
		start: withOldStream, page: "/cluster", open: clickInTurn("Close streams now"),
		submit: "Close streams", done: "is closing its streams", stateless: "it ends a process",
		probe: func(w *world) string {
			return fmt.Sprint("draining: ", strings.Contains(string(w.call("GET", "status", nil).Body), `"predecessor"`))
		},
		effect: "draining: false",
	},
	{
		name: "start capture", source: "pages/captures/start.tsx",
		calls: []string{"POST /api/v1/captures", "DELETE /api/v1/captures/{name}"},
		page:  "/captures",
		open: func(_ *world, p *browser.Page) {
			p.Click("Start capture")
			p.Choose("Route", "api")
			p.Fill("Status", "2XX")
			p.Fill("Reason", "Ticket 7")
		},
		submit: "Capture", done: "Capture started", probe: acmesPayload, effect: "captured: true",
		undo: true,
		later: func(w *world) {
			var captures struct{ Items []struct{ Name string } }
			w.call("GET", "captures", nil).JSON(&captures)
			captureRoute(w, captures.Items[0].Name, "api", "For longer")
		},
		meanwhile: func(w *world) { captureRoute(w, "theirs", "api", "Ticket 8") },
	},
	{
		name: "end capture", source: "pages/captures/index.tsx", calls: []string{"DELETE /api/v1/captures/{name}"},
		prepare: func(w *world) { captureRoute(w, "orders", "api", "Ticket 7") },
		page:    "/captures", open: clickInTurn("End"),
		submit: "End capture", done: "Capture ended", probe: acmesPayload, effect: "captured: false",
		meanwhile: func(w *world) { captureRoute(w, "orders", "api", "Ticket 8") },
	},
}

var operationOthers = map[string][]string{"pages/routes/tester.tsx": {"asks which route matches a request"}}
