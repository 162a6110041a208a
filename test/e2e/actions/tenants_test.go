package actions

import (
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

func acmesStatus(w *world) string { return w.status("/api/items", w.as("acme")) }

// acmesChat sends a POST, because a budget does not reject a GET.
func acmesChat(w *world) string {
	return strconv.Itoa(w.Client(w.t).Post("/chat", w.as("acme"), testkit.JSON(object{"max_tokens": 1})).Status)
}

// acmeHas returns a probe of whether a request of acme to a path meets a rate limit, as RateLimit-Policy begins it.
func acmeHas(path, policy string) func(*world) string {
	return func(w *world) string { return meetsPolicy(w, path, policy, w.as("acme")) }
}

func meetsPolicy(w *world, path, policy string, credential testkit.Option) string {
	return strconv.FormatBool(strings.Contains(w.Client(w.t).Get(path, credential).Header.Get("RateLimit-Policy"), policy))
}

// startWithBudgets starts a world with budgets in money: ai on the route chat, and the route draw's own.
func startWithBudgets(t *testing.T) *world {
	const cost = "cost: {from: usage, unit: USD, price: 10, per: 1_000_000}"
	return startWorld(t, strings.NewReplacer(
		"tiers:\n", `tiers:
  pro: {limits: [{requests: 1000, per: 1h}, {name: ai, budget: 20, unit: USD, per: month, routes: [chat]}]}
  prepaid: {limits: [{requests: 1000, per: 1h}, {name: ai, budget: 0, unit: USD, per: month, routes: [chat]}]}
`,
		"routes:\n", `routes:
  - {name: chat, path: /chat, service: items, `+cost+`}
  - {name: draw, path: /draw, service: items, limit: {budget: 5, per: month, `+cost+`}}
`).Replace(config))
}

func patchingAcme(patch object) func(*world) {
	return func(w *world) { w.call("PATCH", "tenants/acme", patch) }
}

func postingForAcme(action string, body object) func(*world) {
	return func(w *world) { w.call("POST", "tenants/acme/"+action, body) }
}

func raiseTo(requests int) object {
	return object{"limit": object{"requests": requests}, "for": "7d", "reason": "Launch " + strconv.Itoa(requests)}
}

func raisingAcmesKey(requests int) func(*world) {
	return func(w *world) { w.call("POST", "keys/"+w.notes["id"]+"/raise", raiseTo(requests)) }
}

func giveAcmeALimitedKey(w *world) {
	var key struct{ ID, Key string }
	w.call("POST", "keys", object{"tenant": "acme", "name": "export", "limit": object{"requests": 100, "per": "1h"}}).JSON(&key)
	w.notes["id"], w.notes["key"] = key.ID, key.Key
}

func acmesKeyHas(policy string) func(*world) string {
	return func(w *world) string { return meetsPolicy(w, "/api/items", policy, testkit.Bearer(w.notes["key"])) }
}

func openKeyRaise(_ *world, p *browser.Page) {
	p.Click("Raise temporarily")
	p.Choose("Limit", "key export")
	p.Fill("Requests", "900")
	p.Fill("Reason", "Import")
}

const (
	patchTenant = "PATCH /api/v1/tenants/{id}"
	raiseTenant = "POST /api/v1/tenants/{id}/raise"
	aiBudget    = "ai: 20 USD per calendar month"
)

var tenantActions = []action{
	{
		name: "new tenant", source: "pages/tenants/list.tsx", calls: []string{"PUT /api/v1/tenants/{id}"},
		page: "/tenants",
		open: func(_ *world, p *browser.Page) {
			p.Click("New tenant")
			p.Fill("ID", "org_8Yx2")
			p.Fill("Name", "Initech")
		},
		submit: "Create", done: "Initech", exists: "View or change this tenant",
		meanwhile: func(w *world) { w.call("PUT", "tenants/org_8Yx2", object{"tier": "premium"}) },
	},
	{
		name: "suspend", source: "pages/tenants/change.tsx", calls: []string{"POST /api/v1/tenants/{id}/suspend"},
		page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Suspend")
			p.Fill("Reason", "Unpaid")
		},
		submit: "Suspend", done: "acme suspended", probe: acmesStatus, effect: "403",
		meanwhile: patchingAcme(object{"tier": "premium"}),
	},
	{
		name: "resume", source: "pages/tenants/change.tsx",
		calls:   []string{"POST /api/v1/tenants/{id}/resume", "POST /api/v1/tenants/{id}/suspend"},
		prepare: postingForAcme("suspend", object{"reason": "Unpaid"}),
		page:    "/tenants/acme",
		submit:  "Resume", done: "acme resumed", probe: acmesStatus, effect: "200",
		undo: true, later: postingForAcme("suspend", object{"reason": "Fraud"}),
		meanwhile: postingForAcme("suspend", object{"reason": "Fraud"}),
	},
	{
		name: "change a tenant's quota", source: "pages/tenants/change.tsx", calls: []string{patchTenant},
		page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Change limits")
			p.Fill("Requests", "2,000")
			p.Sees("The quota will be 2,000 per hour.")
		},
		submit: "Save", done: "Limits updated", probe: acmeHas("/api/items", `"tenant";q=2000;`), effect: "true",
		meanwhile: patchingAcme(object{"tier": "premium"}),
	},
	{
		name: "edit a tenant's details", calls: []string{patchTenant},
		prepare: patchingAcme(object{"name": "Acme"}),
		page:    "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Edit details")
			p.Fill("Notes", "Pays yearly")
		},
		submit: "Save", done: "Details updated",
		meanwhile: patchingAcme(object{"notes": "Pays late"}),
	},
	{
		name: "give a tenant a budget on a route", calls: []string{patchTenant},
		start: startWithBudgets, page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Add route limit")
			p.Choose("Route", "draw")
			p.Fill("Budget (USD)", "7,50")
			p.Sees("The limit on route draw will be 7.5 USD per calendar month.")
		},
		submit: "Save", done: "Route limit updated", probe: acmeHas("/draw", `"route:draw";q=75000;`), effect: "true",
		meanwhile: patchingAcme(object{"routes": object{"draw": object{"budget": 9, "per": "month"}}}),
	},
	{
		name: "give a tenant its own budget", calls: []string{patchTenant},
		start: startWithBudgets, prepare: patchingAcme(object{"tier": "pro"}), page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Edit ai")
			p.Fill("Limit (USD per calendar month)", "24.50")
			p.Sees("The limit ai will be 24.5 USD per calendar month.")
		},
		submit: "Save", done: "Limit updated", probe: acmeHas("/chat", `"ai";q=245000;`), effect: "true",
		meanwhile: patchingAcme(object{"limits": object{"ai": object{"budget": 30}}}),
	},
	{
		name: "raise a tenant without settings", source: "pages/tenants/raise.tsx", calls: []string{raiseTenant},
		page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Raise temporarily")
			p.Fill("Reason", "Import")
		},
		submit: "Raise", done: "Limit raised", probe: acmeHas("/api/items", `"tenant";q=2000;`), effect: "true",
		meanwhile: postingForAcme("raise", raiseTo(1500)),
	},
	{
		name: "raise over a raise", calls: []string{raiseTenant, patchTenant},
		prepare: postingForAcme("raise", raiseTo(2000)), page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Raise temporarily")
			p.Fill("Requests", "9000")
			p.Choose("Duration", "1 day")
			p.Fill("Reason", "Import")
		},
		submit: "Raise", done: "Limit raised", probe: acmeHas("/api/items", `"tenant";q=9000;`), effect: "true",
		undo: true, later: postingForAcme("raise", raiseTo(20000)),
		meanwhile: postingForAcme("raise", raiseTo(3000)),
	},
	{
		name: "raise a budget", calls: []string{raiseTenant, patchTenant},
		start: startWithBudgets, prepare: patchingAcme(object{"tier": "pro"}), page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Raise temporarily")
			p.Choose("Limit", "ai")
			p.Fill("Budget (USD)", "20.50")
			p.Fill("Reason", "Import")
			p.Sees("The limit ai will be 20.5 USD per calendar month while it is raised")
		},
		submit: "Raise", done: "Limit raised", probe: acmeHas("/chat", `"ai";q=205000;`), effect: "true",
		undo: true, later: patchingAcme(object{"notes": "Pays late"}),
		meanwhile: postingForAcme("raise", object{"name": "ai", "limit": object{"budget": 20.25}, "for": "1h", "reason": "Launch"}),
	},
	{
		name: "raise a key", calls: []string{"POST /api/v1/keys/{id}/raise", "DELETE /api/v1/keys/{id}/raise"},
		prepare: giveAcmeALimitedKey, page: "/tenants/acme", open: openKeyRaise,
		submit: "Raise", done: "Limit raised", probe: acmesKeyHas(`"key";q=900;`), effect: "true",
		undo: true, later: raisingAcmesKey(950), meanwhile: raisingAcmesKey(200),
	},
	{
		name: "raise a raised key", calls: []string{"POST /api/v1/keys/{id}/raise"},
		prepare: func(w *world) {
			giveAcmeALimitedKey(w)
			raisingAcmesKey(200)(w)
		},
		page: "/tenants/acme", open: openKeyRaise,
		submit: "Raise", done: "Limit raised", probe: acmesKeyHas(`"key";q=900;`), effect: "true",
		undo: true, later: raisingAcmesKey(950), meanwhile: raisingAcmesKey(300),
	},
	{
		name: "end a raise", source: "pages/tenants/raise.tsx", calls: []string{patchTenant},
		prepare: postingForAcme("raise", raiseTo(2000)), page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("End raise")
			p.Sees("The quota will be 1,000 per hour.")
		},
		submit: "End now", done: "Raise ended", probe: acmeHas("/api/items", `"tenant";q=1000;`), effect: "true",
		meanwhile: postingForAcme("raise", raiseTo(3000)),
	},
	{
		name: "end a key's raise", calls: []string{"DELETE /api/v1/keys/{id}/raise"},
		prepare: func(w *world) {
			giveAcmeALimitedKey(w)
			raisingAcmesKey(200)(w)
		},
		page: "/tenants/acme", open: func(_ *world, p *browser.Page) { p.Click("End raise") },
		submit: "End now", done: "Raise ended", probe: acmesKeyHas(`"key";q=100;`), effect: "true",
		meanwhile: raisingAcmesKey(300),
	},
	{
		name: "add credit", source: "pages/tenants/bookings.tsx", calls: []string{"POST /api/v1/tenants/{id}/credits"},
		start: startWithBudgets, prepare: patchingAcme(object{"tier": "prepaid"}), page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Add credit")
			p.Choose("Limit", "ai: 0 USD per calendar month")
			p.Fill("Amount (USD)", "49,90")
			p.Fill("Reason", "Bought")
		},
		submit: "Add", done: "49.9 USD", probe: acmesChat, effect: "200",
		meanwhile: postingForAcme("credits", object{"limit": "ai", "amount": 5, "reason": "Gift"}),
	},
	{
		name: "add credit for an order", calls: []string{"POST /api/v1/tenants/{id}/credits"},
		page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Add credit")
			p.Fill("Amount (requests)", "2.000")
			p.Fill("Order number", "4711")
			p.Fill("Reason", "Bought")
		},
		submit: "Add", done: "Balance: 2,000 requests", exists: "For a further credit, enter another order number",
		meanwhile: postingForAcme("credits", object{"id": "4711", "amount": 5, "reason": "Gift"}),
	},
	{
		name: "remove credit", source: "pages/tenants/plan.tsx", calls: []string{"DELETE /api/v1/tenants/{id}/credits/{credit}"},
		start: startWithBudgets,
		prepare: func(w *world) {
			patchingAcme(object{"tier": "prepaid"})(w)
			postingForAcme("credits", object{"id": "4711", "limit": "ai", "amount": 5, "reason": "Bought"})(w)
			testkit.Await(w.t, "the credit pays", func() bool { return acmesChat(w) == "200" })
		},
		page: "/tenants/acme", open: func(_ *world, p *browser.Page) { p.Click("Remove") },
		submit: "Remove credit", done: "Credit 4711 removed", probe: acmesChat, effect: "429",
		meanwhile: postingForAcme("credits", object{"id": "4712", "limit": "ai", "amount": 9, "reason": "Gift"}),
	},
	{
		name: "correct usage", source: "pages/tenants/bookings.tsx", calls: []string{"POST /api/v1/tenants/{id}/corrections"},
		start: startWithBudgets, prepare: patchingAcme(object{"tier": "pro"}), page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Add correction")
			p.Choose("Correction", "Charge: increase usage")
			p.Choose("Limit", aiBudget)
			p.Fill("Amount (USD)", "20.25")
			p.Fill("Reason", "Batch job")
		},
		submit: "Add", done: "corrected by 20.25 USD", probe: acmesChat, effect: "429",
		meanwhile: postingForAcme("corrections", object{"limit": "ai", "amount": 1, "reason": "Another job"}),
	},
	{
		name: "reset usage", source: "pages/tenants/bookings.tsx", calls: []string{"POST /api/v1/tenants/{id}/corrections"},
		prepare: func(w *world) {
			postingForAcme("corrections", object{"amount": 1000, "reason": "Batch job"})(w)
			testkit.Await(w.t, "the quota is used up", func() bool { return acmesStatus(w) == "429" })
		},
		page: "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Reset usage")
			p.Fill("Reason", "Their load test")
		},
		submit: "Reset", done: "Usage reset", probe: acmesStatus, effect: "200",
		meanwhile: postingForAcme("corrections", object{"amount": 5, "reason": "Another job"}),
	},
}

var tenantOthers = map[string][]string{}
