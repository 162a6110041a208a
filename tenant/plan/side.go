package plan

import (
	"cmp"
	"fmt"
	"slices"
)

// Side limits are the shadow limits and the limits for each user. A tenant has not bought them, so they have no credits,
// overage or corrections, and [Resolve] leaves them out.

// Unlimited is the size that turns a limit for each user off. The database and the admin API have it as this
// number.
const Unlimited = MaxSteps

// shadowPrefix begins the name of a shadow limit's count, so that it shares none with an enforced limit.
const shadowPrefix = "shadow\x00"

// asSideLimit completes a side limit of a tier. As with quotas, a user keeps the used amount when the tier changes.
func asSideLimit(l Limit) Limit {
	l.By = cmp.Or(l.OfTier.By, ByTenant)
	l.Shadow = l.OfTier.IsShadow()
	l.Count = l.By + "\x00" + l.OfTier.Per.String()
	if l.Shadow {
		l.Count = shadowPrefix + countIn(l.Name+"\x00"+l.Count, l.Unit)
	}
	return l
}

// IsPerUser reports whether l is a tier's limit for each user.
func (l *Limit) IsPerUser() bool { return l.OfTier != nil && l.OfTier.IsPerUser() }

// isOff reports whether l is a limit for each user that the tenant does not have.
func (l *Limit) isOff() bool { return l.IsPerUser() && l.Usual.Requests == Unlimited }

// UserLimits returns the limits that are enforced on each user of the tenant.
func (in Input) UserLimits() []Limit {
	return slices.DeleteFunc(in.SideLimits(), func(l Limit) bool { return l.Shadow || l.isOff() })
}

// UserLimitWarnings reminds an operator who gives the tenant more that its users keep their limits.
func (in Input) UserLimitWarnings() (warnings []string) {
	for _, l := range in.UserLimits() {
		warnings = append(warnings, fmt.Sprintf("Each user and API key of the tenant still has the limit %s, of %s. "+
			"sluice tenant raise or set changes it with --limit %[1]s.", l.Name, SizeText(l.Present)))
	}
	return warnings
}

// ShadowLimits returns the shadow limits of the tenant's tier.
func (in Input) ShadowLimits() []Limit {
	return slices.DeleteFunc(in.SideLimits(), func(l Limit) bool { return !l.Shadow || l.isOff() })
}

// SideLimits returns all side limits of the tenant's tier, also those that are [Unlimited].
func (in Input) SideLimits() []Limit {
	if in.Tier == nil {
		return nil
	}
	limits := slices.Clone(in.Tier.side)
	for i := range limits {
		l := &limits[i]
		if l.Shadow {
			in.overrideAsEnforced(l)
		}
		if l.TrialOf == "" {
			in.overrideByName(l, l.Name)
		}
		l.overage = 0
		in.addTerms(l, nil)
	}
	return limits
}

// overrideAsEnforced gives a shadow limit the overrides of the enforced limit that counts the same requests. It is a
// trial of another size for that one, and a tenant with its own size would keep it.
func (in Input) overrideAsEnforced(l *Limit) {
	countsSame := func(other Limit) bool {
		sameRequests := other.By == l.By && other.Unit == l.Unit && slices.Equal(other.Routes, l.Routes)
		return !other.Shadow && sameRequests && other.OfTier.Per == l.OfTier.Per
	}
	if at := slices.IndexFunc(in.Tier.limits, countsSame); at >= 0 {
		l.TrialOf = in.Tier.limits[at].Name
		in.override(l, at)
		l.Usual.Concurrent, l.Present.Concurrent = 0, 0
	}
	if at := slices.IndexFunc(in.Tier.side, countsSame); at >= 0 {
		l.TrialOf = in.Tier.side[at].Name
		in.overrideByName(l, l.TrialOf)
	}
}

// overrideByName applies to a side limit the tenant's size and raise of the limit with a name.
func (in Input) overrideByName(l *Limit, name string) {
	overrides := in.Tenant.overridesOf(name)
	for i := range overrides {
		if o := &overrides[i]; !o.IsRaise || l.inForce(o.Until, in.Now) {
			l.apply(o)
		}
	}
}

// ShadowOnRoute returns the shadow limit of a route. A tenant with its own limit there has none, because it would keep
// its own.
func (in Input) ShadowOnRoute(r *Route) (l Limit, found bool) {
	if r.Shadow == nil {
		return l, false
	}
	if _, hasOwn := in.RouteLimit(r); hasOwn {
		return l, false
	}
	size := sizeFor(r.Shadow, r.shadowUnit, in.Tier)
	l = Limit{
		Name: r.Name, Unit: r.shadowUnit, By: cmp.Or(r.Shadow.By, "address"), Shadow: true, Usual: size, Present: size,
		Source: FromRoute, Count: r.shadowCount, Revision: in.Catalog.Revision,
	}
	if l.IsWithinTenant() {
		in.addTerms(&l, nil)
	}
	return l, true
}
