package plan

import (
	"cmp"
	"slices"
	"time"

	"sluice/conf"
)

// Input has everything on which the limits of a tenant depend.
type Input struct {
	Catalog *Catalog
	ID      string          // of the tenant
	Tier    *Tier           // nil: the caller has no tenant
	Tenant  *Tenant         // nil: it has no settings
	Routes  []*Route        // only for Resolve, Set and Raise
	Zones   conf.MonthZones // of months whose limit names no time zone
	Now     time.Time
}

// Resolve returns the limits that apply to a tenant: those of its tier, beginning with the quota, then those on the
// routes, and then those of the keys.
func Resolve(in Input, keys ...*Key) []Limit {
	limits := in.TierLimits()
	for _, r := range in.Routes {
		if l, limited := in.RouteLimit(r); limited && !in.isOfOthers(r) {
			limits = append(limits, l)
		}
	}
	for _, k := range keys {
		limits = append(limits, in.KeyLimit(k))
	}
	return limits
}

// TierLimits returns the limits of the tenant's tier, beginning with the quota.
func (in Input) TierLimits() []Limit {
	if in.Tier == nil {
		return nil
	}
	limits := slices.Clone(in.Tier.limits)
	for i := range limits {
		in.override(&limits[i], i)
	}
	homes := in.homesIn(limits)
	for i := range limits {
		in.addTerms(&limits[i], homes)
	}
	return limits
}

// override applies to l the tenant's overrides of the limit with an index in the tier.
func (in Input) override(l *Limit, index int) {
	ofQuota := in.Tenant.overridesOf("")
	ofName := in.Tenant.overridesOf(in.Tier.limits[index].Name)
	// A whole quota replaces a size by name, and a raise by name builds on the raise of the quota.
	in.applyInTier(l, index, ofName, false)
	in.applyInTier(l, index, ofQuota, false)
	in.applyInTier(l, index, ofQuota, true)
	in.applyInTier(l, index, ofName, true)
}

// applyInTier applies either the raises or the other overrides to the limit with an index in the tier. The end of a
// quota's raise renews all limits, because it may have raised any of them while the tenant had another tier.
func (in Input) applyInTier(l *Limit, index int, overrides []Override, raises bool) {
	for i := range overrides {
		o := &overrides[i]
		if o.IsRaise != raises || (o.IsRaise && !l.inForce(o.Until, in.Now)) {
			continue
		}
		if o.Kind == OfName || (o.Kind == OfQuota && in.Tier.quotaPer(Window(o.Limit)) == index) {
			l.apply(o)
		}
	}
}

// RouteLimit returns the limit on a route: the tenant's own, or else that of the route, if there is one.
func (in Input) RouteLimit(r *Route) (l Limit, limited bool) {
	l = Limit{Name: r.Name, Unit: r.unit, Source: FromRoute, Count: r.count, Revision: in.Catalog.Revision}
	if r.Limit != nil {
		l.By = cmp.Or(r.Limit.By, "address")
		l.Usual = sizeFor(r.Limit, r.unit, in.Tier)
		l.Present = l.Usual
	}
	overrides := in.Tenant.overridesOf(r.Name)
	for i := range overrides {
		if o := &overrides[i]; o.Kind == OfRoute {
			in.applyOnRoute(&l, r, o)
		}
	}
	if l.IsWithinTenant() {
		in.addTerms(&l, nil)
	}
	return l, l.By != ""
}

// IsWithinTenant reports whether l counts the requests of only one tenant together.
func (l *Limit) IsWithinTenant() bool { return l.By == ByTenant || l.By == BySubject }

// applyOnRoute applies an override to the limit on a route. If that limit counts by address, or all callers together,
// the tenant gets a count of its own, because the other callers must not get its size.
func (in Input) applyOnRoute(l *Limit, r *Route, o *Override) {
	if o.IsRaise && l.By == "" { // there is nothing to raise
		return
	}
	keepsBy := o.IsRaise && l.IsWithinTenant() && !r.ambiguous
	applies := !o.IsRaise || in.Now.Before(o.Until)
	if applies || keepsBy {
		l.Unit = in.Catalog.Unit(r.Name)
		l.Count = countIn(r.Name, l.Unit)
	}
	if applies && !keepsBy {
		l.By = ByTenant
	}
	if !o.IsRaise || (l.IsWithinTenant() && l.inForce(o.Until, in.Now)) {
		l.apply(o)
	}
}

// KeyLimit returns the limit of an API key.
func (in Input) KeyLimit(k *Key) Limit {
	l := in.Catalog.Limit(KeyName, k.limit)
	l.By = ByKey
	l.Source = FromKey
	l.markAsOf(k.changedMS)
	if k.raise != nil && l.inForce(k.raise.Until, in.Now) {
		l.apply(k.raise)
	}
	in.addTerms(&l, nil)
	return l
}

// addTerms completes a limit with what follows from the tenant's settings and account. homes has the places of the
// credits among the tier's limits.
func (in Input) addTerms(l *Limit, homes []home) {
	if in.Tenant != nil {
		l.markAsOf(in.Tenant.ChangedMS)
		if day := in.billingDay(l); l.Present.Per == conf.CalendarMonth {
			l.BillingDay = day
		}
	}
	if in.Tenant != nil && in.Tenant.account != nil && l.By == ByTenant && !l.Shadow {
		in.correct(l)
		in.addCredits(l, homes)
	}
	if l.overage > 0 {
		l.Reserves = append(l.Reserves, l.overageLimit())
	}
}

// billingDay returns the day on which the tenant's months begin, or 0. Another day begins another count, so the month
// in which a tenant was deleted runs to its end: tokens outlive the deletion, and it must not refill their quota.
func (in Input) billingDay(l *Limit) int {
	d := in.Tenant.deletion
	if in.Tenant.BillingDay != 0 || d == nil {
		return in.Tenant.BillingDay
	}
	if _, ends := Month(in.Zones, l.Present.TimeZone, d.BillingDay, d.At); l.inForce(ends, in.Now) {
		return d.BillingDay
	}
	return 0
}
