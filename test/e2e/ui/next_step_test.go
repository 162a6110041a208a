package ui

import (
	"slices"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/issuers"
)

// TestUIOffersTheNextStep follows rejected requests to their pages. Each has the buttons that help against its cause,
// and no others.
func TestUIOffersTheNextStep(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, "standard: {requests: 1000,", "standard: {requests: 20,", 1))
	acme := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "acme"}))
	admin, asOperator := testkit.NewClient(t, u.AdminURL), testkit.Bearer(u.token)
	p := u.open(t, "/ui/tiers")
	open := func(status int, text string, buttons []string, options ...testkit.Option) {
		t.Helper()
		var id string
		testkit.Await(t, text, func() bool {
			r := u.Client(t).Get("/api/items", options...)
			id = r.Header.Get("X-Request-Id")
			return r.Status == status
		})
		visit(p, "/ui/requests/"+id)
		p.Sees(text)
		got := browser.Eval[[]string](p, `[...document.querySelectorAll("main button")].map(b => b.innerText).filter(Boolean)`)
		if !slices.Equal(got, buttons) {
			t.Errorf("the page of a %d has the buttons %q, want %q", status, got, buttons)
		}
	}

	open(429, "acme exceeded the quota. At that time, the ", []string{"Raise limit…"}, acme)
	p.Accessible()
	browser.Picture(t, p, "request-429")
	p.Click("Raise limit…")
	p.Fill("Requests", "10")
	p.Fill("Reason", "A mistake")
	p.Click("Raise")
	p.Sees("“Requests” must allow more than the present 20 per 1h.")
	browser.Picture(t, p, "request-refused")
	p.Click("Cancel")
	p.Click("Raise limit…") // proposes twice the quota
	p.Fill("Reason", "Import of orders")
	browser.Picture(t, p, "request-raise")
	p.Click("Raise")
	p.Sees("The limit is now raised to 40 per hour until")
	u.answers(t, acme, served)

	ban := map[string]string{"target": "tenant=acme", "for": "1h", "reason": "ticket: 7"}
	admin.Post("/api/v1/bans", testkit.JSON(ban), asOperator).Want(201)
	open(403, "tenant=acme is banned until", []string{"Lift ban…"}, acme)
	browser.Picture(t, p, "request-ban")
	p.Click("Lift ban…")
	p.Click("Lift ban")
	p.Sees("This ban has ended")
	u.answers(t, acme, served)

	admin.Post("/api/v1/tenants/acme/suspend", testkit.JSON(map[string]string{"reason": "Unpaid"}), asOperator).Want(200)
	open(403, "The tenant is suspended", []string{"Resume tenant"}, acme)
	p.Click("Resume tenant")
	p.Sees("no longer suspended")
	u.answers(t, acme, served)

	open(401, "must send a valid token or API key", nil)
}
