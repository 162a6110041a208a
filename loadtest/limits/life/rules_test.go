package life

import "testing"

// after returns the ledger of three nodes and one tenant after some changes. The last one is still in progress, unless
// atRest is true.
func after(strict bool, tier string, atRest bool, kinds ...Kind) *ledger {
	g := newLedger(Life{Nodes: 3, Strict: strict, Tenants: []Tenant{{Name: "acme", Tier: tier}}})
	for i, kind := range kinds {
		g.begin(Change{Kind: kind, Nodes: []int{0}})
		if atRest || i < len(kinds)-1 {
			g.settle()
		}
	}
	return g
}

// The quota is 1,000, so a lease is 30, and the error of one fault on three nodes is 90.
func TestTheBoundsOfACount(t *testing.T) {
	for _, c := range []struct {
		strict, atRest bool
		kinds          []Kind
		least, most    int64
	}{
		{kinds: []Kind{Upgrade}, least: 1000, most: 1000},
		{kinds: []Kind{KillNode}, least: 910, most: 2090},
		{kinds: []Kind{KillNode}, atRest: true, least: 1000, most: 1090},
		{kinds: []Kind{KillNode, KillNode, Upgrade}, least: 1000, most: 1180},
		{kinds: []Kind{KillNode}, strict: true, least: 910, most: 1000},
		{kinds: []Kind{KillNode, KillNode}, strict: true, atRest: true, least: 820, most: 1000},
		{kinds: []Kind{KillAll}, strict: true, atRest: true, least: 910, most: 1010},
	} {
		passes := func(served int64, status Status) bool {
			g := after(c.strict, "standard", c.atRest, c.kinds...)
			g.accounts[0].quota.served = served
			return g.history.judgeDecision(g.accounts[0], 1, Response{Status: status}) == nil
		}
		if passes(c.least-1, Exceeded) || !passes(c.least, Exceeded) {
			t.Errorf("%+v: rejections must be right from %d requests on, and no sooner", c, c.least)
		}
		if !passes(c.most-1, Admitted) || passes(c.most, Admitted) {
			t.Errorf("%+v: admissions must be right up to %d requests, and no further", c, c.most)
		}
	}
}

func TestATenantWithQuotaLeftSpendsNoReserve(t *testing.T) {
	g := after(false, "metered", true, KillNode)
	g.accounts[0].quota.served = 1999
	if g.history.judgeDecision(g.accounts[0], 1, Response{Status: Admitted, FromReserve: true}) == nil {
		t.Error("overage has paid for request 2,000 of 2,000, and that has passed")
	}
}

func TestABillIsNeverTooHighAndIsExactWithoutFaults(t *testing.T) {
	for _, c := range []struct {
		kind   Kind
		billed int64
		passes bool
	}{
		{Upgrade, 399, false}, {Upgrade, 400, true}, {Upgrade, 401, false},
		{KillNode, 399, true}, {KillNode, 401, false},
	} {
		g := after(false, "metered", true, c.kind)
		a := g.accounts[0]
		a.quota.served = 2000
		a.reserve.served = 400
		if err := g.history.judgeBill(a, c.billed); (err == nil) != c.passes {
			t.Errorf("%+v: the bill for 400 requests of overage gets %v", c, err)
		}
	}
}
