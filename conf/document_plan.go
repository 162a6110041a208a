package conf

import (
	"cmp"
	"slices"
)

// Tiers and their limits. docs/guides/plans.md has examples.

// Tier has one quota, or a list of limits.
type Tier struct {
	Limit `yaml:",inline"`

	// Up to 6 limits, instead of requests and its related keys. A request must fit all of them. The first is the
	// tenant's quota, which counts requests on all routes. Absent: only the quota.
	Limits []TierLimit `yaml:"limits" json:",omitempty" empty:"add a limit, such as {requests: 1000, per: 1h}"`
}

// TierLimit is one of the limits of a tier. It counts each tenant separately, or each of its users.
type TierLimit struct {
	// Name in headers, logs, usage reports and commands: up to 32 lowercase letters, digits, dashes and underscores.
	// Only the first limit may have the name tenant. Absent: tenant.
	Name string `yaml:"name"`

	Limit `yaml:",inline" min:"0"`

	// Amount that may be spent per window, in the unit; use it instead of requests. If budget or requests is 0, only
	// credits and overage can be used.
	Budget Amount `yaml:"budget"`

	// Unit of the budget, such as USD or tokens. The budget counts the routes whose cost has this unit. Absent:
	// requests.
	Unit string `yaml:"unit"`

	// Names of the routes that share this limit. Absent: all.
	Routes []string `yaml:"routes" empty:"name a route, or remove the key for all routes"`

	// Extra amount that may be used per window after the limit and the tenant's credits are used up. Usage reports list
	// it separately. Absent: none.
	Overage Amount `yaml:"overage"`

	// tenant counts all callers of a tenant together. subject counts each user and each API key within its tenant, on
	// all routes. Absent: tenant.
	By string `yaml:"by" json:",omitempty" enum:"tenant|subject"`

	// shadow rejects nothing, and reports whom the limit would have rejected. Absent: enforce.
	Mode string `yaml:"mode" json:",omitempty" enum:"enforce|shadow"`
}

const (
	// MaxTierLimits is the greatest number of limits in a tier.
	MaxTierLimits = 6
	// QuotaName is the name of a tier's first limit, unless it has another.
	QuotaName = "tenant"
	// ModeShadow is the mode of a limit that rejects nothing.
	ModeShadow = "shadow"
)

// All returns the limits that are enforced on a tenant as a whole, each with its name. The first is the quota.
func (t Tier) All() []TierLimit {
	if len(t.Limits) == 0 {
		return []TierLimit{{Name: QuotaName, Limit: t.Limit}}
	}
	all := slices.Clone(t.Limits)
	all[0].Name = cmp.Or(all[0].Name, QuotaName)
	return slices.DeleteFunc(all, func(l TierLimit) bool { return l.IsSide() })
}

// Side returns the side limits of the tier, which [Tier.All] leaves out.
func (t Tier) Side() []TierLimit {
	return slices.DeleteFunc(slices.Clone(t.Limits), func(l TierLimit) bool { return !l.IsSide() })
}

// enforced returns the limits of the tier that can reject a request.
func (t Tier) enforced() []TierLimit {
	return slices.DeleteFunc(append(t.All(), t.Side()...), func(l TierLimit) bool { return l.IsShadow() })
}

// IsSide reports whether l is a side limit: a shadow limit or a limit for each user. The tenant has not bought it.
func (l *TierLimit) IsSide() bool { return l.IsShadow() || l.IsPerUser() }

// IsShadow reports whether the limit only reports whom it would reject.
func (l *TierLimit) IsShadow() bool { return l.Mode == ModeShadow }

// IsPerUser reports whether the limit counts each user and each API key of a tenant.
func (l *TierLimit) IsPerUser() bool { return l.By == "subject" }

// Covers reports whether the limit is for the route with this name.
func (l *TierLimit) Covers(route string) bool {
	return len(l.Routes) == 0 || slices.Contains(l.Routes, route)
}

// SizeKey returns the key that has the size of the limit, also if that is 0.
func (l *TierLimit) SizeKey() string {
	if l.Unit != "" {
		return "budget"
	}
	return "requests"
}

// IsQuota reports whether the limit counts requests on all routes.
func (l *TierLimit) IsQuota() bool { return l.Unit == "" && len(l.Routes) == 0 }

// BudgetUnit returns how budgets count the unit with this name: with the most decimals that a route's cost has in it.
// found is false if no cost has the unit.
func (d *Document) BudgetUnit(name string) (u Unit, found bool) {
	for i := range d.Routes {
		if of := d.Routes[i].MeteredCost().Counts(); of.Name == name {
			u = Unit{Name: name, Decimals: max(u.Decimals, of.Decimals)}
			found = true
		}
	}
	if !found {
		u = (&Cost{From: FromUsage, Unit: name}).Counts()
	}
	return u, found
}
