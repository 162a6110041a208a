package ui

import (
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

func TestUIShowsAndChangesAPlan(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, "standard: {requests: 1000, per: 1h}", `standard:
    limits:
      - {requests: 1000, per: 1h}
      - {name: monthly, requests: 200000, per: month, overage: 100000}`, 1))
	p := u.open(t, "/ui/tenants/acme")
	p.Sees("monthly", "200,000")

	p.Click("Add credit")
	p.Choose("Limit", "monthly: 200,000 per calendar month")
	p.Fill("Amount (requests)", "4321")
	p.Fill("Reason", "bought in the shop")
	p.Accessible()
	p.Click("Add")
	p.Sees("4,321", "bought in the shop")

	p.Click("Add correction")
	p.Choose("Limit", "monthly: 200,000 per calendar month")
	p.Choose("Correction", "Charge: increase usage")
	p.Fill("Amount (requests)", "1000")
	p.Fill("Reason", "batch job")
	p.Click("Add")
	p.Sees("1,020", "batch job")
	p.Accessible()
	browser.Picture(t, p, "tenant-plan")

	visit(p, "/ui/tiers")
	p.Click("Add limit to premium")
	p.Fill("Name", "extra")
	p.Fill("Requests", "7000")
	p.Accessible()
	p.Click("Save")
	p.Sees("extra", "7,000 per calendar month", "5,000 per hour")
	browser.Picture(t, p, "tiers-plan")
}

func TestUIEditsLimitsThatAreBilled(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.NewReplacer(
		"premium: {requests: 5000, per: 1h}", `premium:
    limits:
      - {requests: 5000, per: 1h, window: fixed}
      - {name: daily, requests: 0, overage: 10, per: day, time_zone: Asia/Tokyo, routes: [chat], burst: {rate: 3/s, size: 7}}
      - {name: ai, budget: 10, unit: USD, per: month}`,
		"routes:\n", "routes:\n  - {name: chat, path: /chat, service: items, cost: {from: usage, unit: USD, price: 1}}\n",
	).Replace(uiConfig))
	p := u.open(t, "/ui/tiers")
	p.Click("Edit daily of premium")
	p.Fill("Overage", "100,000")
	p.Click("Save")
	p.Sees("0 per calendar day, burst 3/s, on chat, up to 100,000 overage")
	cli.Says(t, 0, []string{`"fixed"`, `"Asia/Tokyo"`, `"size": 7`}, "tier", "get", "premium", "-o", "json", "-c", u.Config)

	p.Click("Add limit to standard")
	p.Fill("Name", "metered")
	p.Fill("Requests", "0")
	p.Fill("Overage", "5.000")
	p.Click("Save")
	p.Sees("0 per calendar month, up to 5,000 overage")

	p.Click("Add limit to standard")
	p.Fill("Name", "ai")
	p.Fill("Unit", "USD")
	p.Fill("Budget (USD)", "1,200.50")
	p.Fill("Overage", "0,5")
	p.Click("Save")
	p.Sees("1,200.5 USD per calendar month, up to 0.5 USD overage")

	// The session ends in a question that covers a dialog. After the sign-in, the question is on top again.
	p.Click("Edit ai of standard")
	p.Click("Remove this limit")
	browser.Eval[int](p, `fetch("/api/v1/session", {method: "DELETE"}).then(r => r.status)`)
	p.Sees("Your session has ended")
	p.Fill("Token", u.token)
	p.Click("Sign in")
	p.Click("Remove")
	p.Sees("The tier standard loses its limit ai")

	cli.Says(t, 0, []string{"Before this change: ", "metered"}, "tier", "set", "standard", "--requests", "9", "-c", u.Config)
}

// A tenant's own quota replaces the limit with its window, which need not be the first.
func TestUIRaisesTheLimitThatRejects(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, "standard: {requests: 1000, per: 1h}", `standard:
    limits:
      - {requests: 10, per: 1h}
      - {name: monthly, requests: 200000, per: month}`, 1))
	if out, code := cli.Combined(t, "tenant", "set", "acme", "--requests", "500000", "--per", "month", "-c", u.Config); code != 0 {
		t.Fatal(out)
	}
	acme := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "acme"}))
	u.Client(t).Get("/api/items", acme).Want(http.StatusTooManyRequests)

	p := u.open(t, "/ui/tenants/acme")
	p.Sees("rejected by the quota", "is now 10 per hour", "500,000", "custom limit")
	p.Click("Raise the quota")
	p.Sees("Currently 10 per hour.")
	p.Fill("Reason", "launch day")
	browser.Picture(t, p, "tenant-raise")
	p.Click("Raise")
	p.Sees("is now raised to", "20 per hour", "launch day")
	if r := u.Client(t).Get("/api/items", acme); r.Status == http.StatusTooManyRequests {
		t.Errorf("after the raise: %s", r.Body)
	}
	browser.Picture(t, p, "tenant-raised")
}

func TestUINamesTheBurstThatRejects(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, "premium: {", "slow: {requests: 1000, per: 1h, burst: {rate: 1/h, size: 1}}\n  premium: {", 1))
	u.command(t, "tenant set org_a --tier slow")
	testkit.Await(t, "the burst rejects", func() bool { return u.getAs(t, "a", "/api").Status == http.StatusTooManyRequests })
	p := u.open(t, "/ui/tenants/org_a")
	p.Sees("1 rejected by the burst rate of the quota")
	p.Click("Raise the burst rate of the quota")
	p.Fill("Reason", "launch day")
	p.Click("Raise")
	p.Sees("Limit raised", "raised to a burst rate of 2/h")
}
