//go:build integration

package test

import (
	"strings"
	"testing"
)

func TestUIShowsAndChangesAPlan(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, "standard: {requests: 1000, per: 1h}", `standard:
    limits:
      - {requests: 1000, per: 1h}
      - {name: monthly, requests: 200000, per: month, overage: 100000}`, 1))
	p := u.open(t, "/ui/tenants/acme")
	p.Sees("monthly", "200\u202f000")

	p.Click("Credit")
	p.Fill("Amount, in requests", "4321")
	p.Fill("Reason", "bought in the shop")
	p.Accessible()
	p.Click("Add")
	p.Sees("4\u202f321", "bought in the shop")

	p.Click("Correct use")
	p.Choose("Correction", "Charge: it has used more")
	p.Fill("Amount, in requests", "1000")
	p.Fill("Reason", "batch job")
	p.Click("Correct")
	p.Sees("1\u202f020", "batch job")
	p.Accessible()
	picture(t, p, "tenant-plan")

	visit(p, "/ui/tiers")
	p.Click("Add limit to premium")
	p.Fill("Name", "extra")
	p.Fill("Requests", "7000")
	p.Accessible()
	p.Click("Apply")
	p.Sees("extra", "7\u202f000 per calendar month", "5\u202f000 per hour")
	picture(t, p, "tiers-plan")
}
