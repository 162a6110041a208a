package life

import (
	"testing"

	"sluice/loadtest/limits/life/excuse"
)

// The tier has a limit of 2,000. So 1 % is 20, and a lease is 20 and 24 for a page load.
func TestAnInvoiceMayLackOnlyWhatItsFaultExplains(t *testing.T) {
	for _, c := range []struct {
		fault                Kind
		strict               bool
		lostByKills, mayLack int64
	}{
		{fault: Upgrade},
		{fault: KillRedis, strict: true},
		{fault: KillNode, mayLack: 20},
		{fault: KillNode, strict: true, mayLack: 44},
		{fault: KillNode, strict: true, lostByKills: 7, mayLack: 51},
	} {
		const above = 400
		g := newLedger(Life{Nodes: 3, Redis: true, Strict: c.strict, Tenants: []Tenant{{Tier: "metered"}}})
		g.run = excuse.NewTally("invented invoices").Begin()
		g.begin(Change{Kind: c.fault, Nodes: []int{0}})
		g.settle()
		g.accounts[0].served = 2000 + above
		for lacks, want := range map[int64]bool{-1: false, c.mayLack: true, c.mayLack + 1: false} {
			err := g.judgeBill(0, Invoice{Overage: above - lacks, LostByKills: c.lostByKills})
			if (err == nil) != want {
				t.Errorf("%+v: an invoice that lacks %d gets %v; should it pass: %v", c, lacks, err, want)
			}
		}
	}
}
