package actions

import "sluice/test/internal/browser"

func acmesStatus(w *world) string { return w.status("/api/items", w.as("acme")) }

var tenantActions = []action{
	{
		name: "new tenant", source: "pages/tenants/list.tsx", calls: []string{"PUT /api/v1/tenants/{id}"},
		page: "/tenants",
		open: func(_ *world, p *browser.Page) {
			p.Click("New tenant")
			p.Fill("ID", "org_8Yx2")
			p.Fill("Name", "Initech")
		},
		submit: "Create", done: "Initech", exists: "exists already",
		meanwhile: func(w *world) { w.call("PUT", "tenants/org_8Yx2", object{"tier": "premium"}) },
	},
	{
		name: "suspend", source: "pages/tenants/change.tsx",
		calls:   []string{"POST /api/v1/tenants/{id}/suspend", "POST /api/v1/tenants/{id}/resume"},
		prepare: func(w *world) { w.call("PUT", "tenants/acme", object{"name": "Acme"}) },
		page:    "/tenants/acme",
		open: func(_ *world, p *browser.Page) {
			p.Click("Suspend")
			p.Fill("Reason", "Unpaid")
		},
		submit: "Suspend", done: "Acme suspended", probe: acmesStatus, effect: "403",
		undo: true, later: func(w *world) { w.call("POST", "tenants/acme/suspend", object{"reason": "Fraud"}) },
		meanwhile: func(w *world) { w.call("PATCH", "tenants/acme", object{"tier": "premium"}) },
	},
}

var tenantOthers = map[string][]string{}
