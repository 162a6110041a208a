package actions

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/issuer/providertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

// limitsOfAcme returns the limits that a response to acme names.
func limitsOfAcme(w *world) string {
	return w.Client(w.t).Get("/api/items", w.as("acme")).Header.Get("RateLimit-Policy")
}

// setStandard returns a change that gives the tier of acme these limits after its quota.
func setStandard(limits ...object) func(*world) {
	return func(w *world) {
		seen := testkit.Header("If-None-Match", "*")
		if w.call("GET", "tiers/standard", nil).Header.Get("ETag") != "" {
			seen = anyRevision
		}
		w.call("PUT", "tiers/standard", object{"limits": append([]object{{"requests": 900}}, limits...)}, seen)
		awaitLimitOfAcme(w, "q=900;")
		for _, l := range limits {
			awaitLimitOfAcme(w, l["name"].(string))
		}
	}
}

var (
	userLimit  = object{"name": "user", "by": "subject", "requests": 50}
	otherLimit = object{"name": "daily", "per": "day", "requests": 7000}
)

func useUpAcmesQuota(w *world) {
	w.call("PUT", "tenants/acme", object{"limit": object{"requests": 1}})
	testkit.Await(w.t, "acme is rejected", func() bool { return acmesStatus(w) == "429" })
}

func bypassGlobex(w *world) {
	w.call("POST", "bypasses", object{"tenant": "globex", "for": "1h", "reason": "Their launch"})
}

func bypassAcme(w *world) {
	useUpAcmesQuota(w)
	w.call("POST", "bypasses", object{"tenant": "acme", "for": "15m", "reason": "Incident 6"})
	testkit.Await(w.t, "acme is served", func() bool { return acmesStatus(w) == "200" })
}

func fillInBypass(_ *world, p *browser.Page) {
	p.Click("Start bypass")
	p.Fill("Tenant", "acme")
	p.Fill("Reason", "Incident 7")
}

func clicking(names ...string) func(*world, *browser.Page) {
	return func(_ *world, p *browser.Page) {
		for _, name := range names {
			p.Click(name)
		}
	}
}

func cookieOf(r *testkit.Response) string {
	pair, _, _ := strings.Cut(r.Header.Get("Set-Cookie"), ";")
	return pair
}

// startWithUser starts a gateway at which ada of acme is logged in.
func startWithUser(t *testing.T) *world {
	login := `auth: {logins: {shop: {issuer: "` + providertest.Start(t).URL() + `", client_id: web, client_secret: secret}}, `
	w := startWorld(t, strings.Replace(config, "auth: {", login, 1))
	w.notes["cookie"] = logInUser(w, "ada", "acme")
	return w
}

func logInUser(w *world, user, tenant string) (cookie string) {
	begun := w.Client(w.t).Get("/oauth2/login?organization=" + tenant).Want(http.StatusFound)
	granted := testkit.NewClient(w.t, begun.Header.Get("Location")).Get("&username=" + user).Want(http.StatusFound)
	back := must.Get(url.Parse(granted.Header.Get("Location")))
	return cookieOf(w.Client(w.t).Get(back.RequestURI(), testkit.Header("Cookie", cookieOf(begun))).Want(http.StatusFound))
}

func usersStatus(w *world) string {
	return w.status("/api/items", testkit.Header("Cookie", w.notes["cookie"]))
}

func signInOperator(w *world) (cookie string) {
	admin := testkit.NewClient(w.t, w.AdminURL)
	return cookieOf(admin.Post("/api/v1/session", testkit.JSON(object{"token": w.token}), testkit.Header("Origin", w.AdminURL)).Want(http.StatusOK))
}

// exports counts the calls that the billing system of the row "export usage" has got.
var exports atomic.Int64

func startWithExport(t *testing.T) *world {
	exports.Store(0)
	billing := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { exports.Add(1) }))
	t.Cleanup(billing.Close)
	w := startWorld(t, config+`usage: {exports: {billing: {type: openmeter, url: "`+billing.URL+`", every: 1h}}}`)
	w.call("PUT", "tenants/acme", object{"billing_id": "customer-7"})
	return w
}

var tierActions = []action{
	{
		name: "new tier", source: "pages/tiers/index.tsx", calls: []string{"PUT /api/v1/tiers/{name}"},
		page: "/tiers",
		open: func(_ *world, p *browser.Page) {
			p.Click("New tier")
			p.Fill("Name", "gold")
			p.Fill("Requests", "5")
		},
		submit: "Create", done: "gold created", exists: "gold has 5 per hour",
		meanwhile: func(w *world) { w.call("PUT", "tiers/gold", object{"requests": 9}) },
	},
	{
		name: "edit a tier of the file", calls: []string{"PUT /api/v1/tiers/{name}"},
		page: "/tiers",
		open: func(_ *world, p *browser.Page) {
			p.Click("Edit standard")
			p.Fill("Requests", "2,000")
		},
		submit: "Save", done: "standard updated", probe: limitsOfAcme, effect: `"tenant";q=2000;w=3600`,
		meanwhile: setStandard(otherLimit),
	},
	{
		name: "add a limit to a tier", source: "pages/tiers/plan.tsx", calls: []string{"PUT /api/v1/tiers/{name}"},
		prepare: setStandard(), page: "/tiers",
		open: func(_ *world, p *browser.Page) {
			p.Click("Add limit to standard")
			p.Fill("Name", "user")
			p.Choose("Counts", "Each user and API key")
			p.Fill("Requests", "50")
		},
		submit: "Save", done: "standard updated", exists: "Somebody has changed this",
		probe: limitsOfAcme, effect: `"user";q=50;w=3600, "tenant";q=900;w=3600`,
		meanwhile: setStandard(otherLimit),
	},
	{
		name: "remove a limit of a tier", source: "pages/tiers/plan.tsx", calls: []string{"PUT /api/v1/tiers/{name}"},
		prepare: setStandard(userLimit), page: "/tiers", open: clicking("Edit user of standard", "Remove this limit"),
		submit: "Remove", done: "standard updated", probe: limitsOfAcme, effect: `"tenant";q=900;w=3600`,
		meanwhile: setStandard(userLimit, otherLimit),
	},
	{
		name: "remove a tier", source: "pages/tiers/index.tsx", calls: []string{"DELETE /api/v1/tiers/{name}"},
		prepare: setStandard(), page: "/tiers",
		open: func(_ *world, p *browser.Page) {
			p.Click("Remove standard")
			p.Sees("applies again: 1,000 per hour")
		},
		submit: "Remove", done: "standard removed", probe: limitsOfAcme, effect: `"tenant";q=1000;w=3600`,
		meanwhile: setStandard(otherLimit),
	},
	{
		name: "own limit for each user", source: "pages/tenants/side-limits.tsx", calls: []string{"PATCH /api/v1/tenants/{id}"},
		prepare: setStandard(userLimit), page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Edit user")
			p.Choose("Each user gets", "A custom limit")
			p.Fill("Requests per hour", "77")
		},
		submit: "Save", done: "Limit for each user updated",
		probe: limitsOfAcme, effect: `"user";q=77;w=3600, "tenant";q=900;w=3600`,
		meanwhile: func(w *world) {
			w.call("PUT", "tenants/acme", object{"limits": object{"user": object{"requests": 60}}})
			awaitLimitOfAcme(w, "q=60;")
		},
	},
	{
		name: "start a bypass", source: "pages/bypasses/start.tsx",
		calls:   []string{"POST /api/v1/bypasses", "DELETE /api/v1/bypasses/{id}"},
		prepare: useUpAcmesQuota, page: "/bypasses", open: fillInBypass,
		submit: "Bypass", done: "Bypass started", exists: "To extend it", probe: acmesStatus, effect: "200",
		undo: true, later: bypassGlobex, meanwhile: bypassGlobex,
	},
	{
		name: "start a second bypass", source: "pages/bypasses/start.tsx",
		calls:   []string{"POST /api/v1/bypasses", "DELETE /api/v1/bypasses/{id}"},
		prepare: bypassAcme, page: "/bypasses",
		open: func(w *world, p *browser.Page) {
			fillInBypass(w, p)
			p.Click("Bypass")
			p.Sees("To extend it")
		},
		submit: "Start a second bypass", done: "Bypass started", probe: acmesStatus,
		undo: true, later: bypassGlobex, meanwhile: bypassGlobex,
	},
	{
		name: "end a bypass", source: "pages/bypasses/start.tsx", calls: []string{"DELETE /api/v1/bypasses/{id}"},
		prepare: bypassAcme, page: "/bypasses", open: clicking("End"),
		submit: "End now", done: "Bypass ended", probe: acmesStatus, effect: "429",
		meanwhile: bypassGlobex,
	},
	{
		name: "end a session of a user", source: "pages/sessions/index.tsx", calls: []string{"DELETE /api/v1/sessions/{id}"},
		start: startWithUser, page: "/sessions", open: clicking("End"),
		submit: "End session", done: "Session ended", probe: usersStatus, effect: "401",
		meanwhile: func(w *world) { logInUser(w, "ada", "acme") },
	},
	{
		name: "end the sessions of a tenant", source: "pages/tenants/sessions.tsx", calls: []string{"POST /api/v1/sessions:end"},
		start: startWithUser, page: "/tenants/acme?tab=sessions", open: clicking("End all sessions"),
		submit: "End sessions", done: "1 session ended", probe: usersStatus, effect: "401",
		meanwhile: func(w *world) { logInUser(w, "bob", "acme") }, overrides: "it logs out all users of the tenant",
	},
	{
		name: "end a session of an operator", source: "pages/tenants/sessions.tsx",
		calls:   []string{"DELETE /api/v1/operator-sessions/{id}"},
		prepare: func(w *world) { w.notes["cookie"] = signInOperator(w) },
		page:    "/operators", open: clicking("End"),
		submit: "End session", done: "Session ended", effect: "401",
		probe: func(w *world) string {
			r := testkit.NewClient(w.t, w.AdminURL).Get("/api/v1/tiers", testkit.Header("Cookie", w.notes["cookie"]))
			return strconv.Itoa(r.Status)
		},
		meanwhile: func(w *world) { signInOperator(w) },
	},
	{
		name: "export usage", source: "pages/tenants/export.tsx", calls: []string{"POST /api/v1/usage:send"},
		start: startWithExport, page: "/tenants/acme?tab=usage", open: clicking("Export now"),
		submit: "Export", done: "Usage exported", stateless: "it sends usage to a billing system",
		probe: func(*world) string { return strconv.FormatInt(exports.Load(), 10) }, effect: "1",
	},
}

func awaitLimitOfAcme(w *world, part string) {
	testkit.Await(w.t, "acme has the limit "+part, func() bool { return strings.Contains(limitsOfAcme(w), part) })
}

var tierOthers = map[string][]string{
	"pages/tenants/usage.tsx":   {"downloads the report"},
	"pages/signin/index.tsx":    {"signs in with a token", "signs in at the identity provider"},
	"pages/signin/terminal.tsx": {"signs a terminal in"},
}
