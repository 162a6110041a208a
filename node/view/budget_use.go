package view

import (
	"cmp"
	"context"
	"slices"
	"time"

	"sluice/limiter"
	"sluice/proxy/quota"
	"sluice/telemetry/lastseen"
)

// BudgetUse is how much a tenant has spent under a limit whose cost comes from responses, under a further limit of
// its tier, or of its overage.
type BudgetUse struct {
	Tenant, Limit string
	Budget        string // with its unit: 20 USD
	Share         float64

	tier string // of the tenant's credentials
}

const (
	// fullestBudgets is how many budgets alerts and metrics have.
	fullestBudgets = 200
	// tenantsPerUpdate is about how many tenants one update looks at. With more, they take turns.
	tenantsPerUpdate = 2000
)

// BudgetUse returns the budgets of which the largest shares are spent.
func (t *Tenancy) BudgetUse() []BudgetUse { return *cmp.Or(t.budgets.Load(), new([]BudgetUse)) }

// updateBudgetUse reads the fullest budgets again, and those of the next tenants that this node has seen. When that
// fails, the last numbers stay.
func (t *Tenancy) updateBudgetUse(ctx context.Context) {
	if !t.d.Gateway.HasBudgets() {
		t.budgets.Store(nil)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, quotaUseInterval)
	defer cancel()
	tiers := map[string]string{}
	for _, b := range t.BudgetUse() {
		tiers[b.Tenant] = b.tier
	}
	for n := 0; n < lastseen.Parts && len(tiers) < tenantsPerUpdate; n++ {
		t.budgetPart = (t.budgetPart + 1) % lastseen.Parts
		for _, seen := range t.d.LastSeen.Part(t.budgetPart, time.Now()) {
			tiers[seen.Name] = seen.Tier
		}
	}
	var all []BudgetUse
	var buckets []quota.Bucket
	var keys []limiter.RuleKey
	for tenant, tier := range tiers {
		for _, b := range t.d.Gateway.Buckets(tenant, tier) {
			isBudget := b.Unit.Name != "" || b.Further || b.Reserve != ""
			if isBudget && b.Credit == nil && b.Size > 0 {
				size := b.Unit.Text(b.Size)
				all = append(all, BudgetUse{Tenant: tenant, Limit: b.Name, Budget: size, tier: tier})
				buckets = append(buckets, b)
				keys = append(keys, b.RuleKey)
			}
		}
	}
	used, _, err := t.used(ctx, keys)
	if err != nil {
		return
	}
	for i := range all {
		all[i].Share = float64(buckets[i].Used(used[i])) / float64(buckets[i].Size)
	}
	slices.SortFunc(all, func(a, b BudgetUse) int { return cmp.Compare(b.Share, a.Share) })
	// Routes may share a name, and a metric must not have the same labels twice.
	listed := map[[2]string]bool{}
	all = slices.DeleteFunc(all, func(b BudgetUse) bool {
		id := [2]string{b.Tenant, b.Limit}
		twice := listed[id]
		listed[id] = true
		return twice || b.Share == 0
	})
	t.budgets.Store(new(slices.Clone(all[:min(len(all), fullestBudgets)])))
}
