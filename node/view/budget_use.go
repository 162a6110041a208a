package view

import (
	"context"

	"sluice/internal/decimal"
	"sluice/limiter"
	"sluice/telemetry"
)

// BudgetUse is how much a tenant has spent under a limit whose cost comes from answers.
type BudgetUse struct {
	Tenant, Limit string
	Budget        string // with its unit: 20 USD
	Share         float64
}

// BudgetUse returns the budgets of which active tenants had spent something at the last update.
func (t *Tenancy) BudgetUse() []BudgetUse {
	if list := t.budgets.Load(); list != nil {
		return *list
	}
	return nil
}

// updateBudgetUse reads the budgets once. When that fails, the last numbers stay.
func (t *Tenancy) updateBudgetUse(ctx context.Context, live *telemetry.Live) {
	ctx, cancel := context.WithTimeout(ctx, quotaUseInterval)
	defer cancel()
	var all, spent []BudgetUse
	var buckets []limiter.RuleKey
	for _, c := range live.ActiveTenants() {
		for _, b := range t.gateway.Budgets(c.Tenant, c.Tier) {
			size := decimal.String(b.Rule.Limit(), b.Unit.Decimals) + " " + b.Unit.Name
			all = append(all, BudgetUse{Tenant: c.Tenant, Limit: b.Name, Budget: size})
			buckets = append(buckets, limiter.RuleKey{Rule: b.Rule, Key: b.Key})
		}
	}
	used, _, _, err := t.used(ctx, buckets)
	if err != nil {
		return
	}
	for i, b := range all {
		if b.Share = float64(used[i]) / float64(buckets[i].Rule.Limit()); b.Share > 0 {
			spent = append(spent, b)
		}
	}
	t.budgets.Store(&spent)
}
