package quota

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/tenant/store"
)

// terms are the settings by which limits differ for one tenant. Its limits depend on its credential, the route and the
// time, so each is derived when a request first needs it.
type terms struct {
	changedMS  int64 // when the tenant or its account last changed, in Unix milliseconds
	billingDay int
	deletion   store.Deletion // that has removed a billing day lately; zero: none has
	quota      *store.Limit
	raise      *store.Raise
	amounts    map[string]store.Amounts
	raises     map[string]store.Raise // by the name of a limit of the tier
	account    store.Account

	// beyondQuota is true if there is more than a quota and a raise, which [Tenant] has for tiers without a list.
	beyondQuota bool

	derived sync.Map // *rateLimit → *derivedLimit
}

// derivedLimit is a limit on the terms of one tenant.
type derivedLimit struct {
	limit *rateLimit
	until time.Time // when a raise, a correction or a credit ends; zero: none does
}

// terms compiles the terms of a tenant with the settings t. It returns nil if no limit needs them.
func (c *PolicyCompiler) terms(
	t *store.Tenant, atMS int64, account store.Object, deletion store.Deletion,
) (*terms, error) {
	// After a deletion, too, the limits must be newer than those with the account's corrections.
	hasAccount := account.Body != nil || time.Since(time.UnixMilli(account.UpdatedMS)) < recentChange
	beyondQuota := hasAccount || t.BillingDay != 0 || deletion.BillingDay != 0 || len(t.Limits)+len(t.LimitRaises) > 0
	// The change may have removed a limit on a route, whose own limit must be the newer one then.
	renewsRoutes := c.Limits.limitedRoutes && time.Since(time.UnixMilli(atMS)) < recentChange
	if !beyondQuota && !c.Limits.listedTiers && !renewsRoutes {
		return nil, nil
	}
	if t.BillingDay < 0 || t.BillingDay > 31 {
		return nil, fmt.Errorf("billing_day: %d is outside 1 to 31", t.BillingDay)
	}
	out := &terms{
		changedMS: max(atMS, account.UpdatedMS), billingDay: t.BillingDay, deletion: deletion,
		quota: t.Limit, raise: t.Raise, amounts: t.Limits, raises: t.LimitRaises, beyondQuota: beyondQuota,
	}
	if account.Body == nil {
		return out, nil
	}
	var err error
	out.account, err = store.Parse[store.Account](account)
	if err != nil {
		return nil, fmt.Errorf("account: %w", err)
	}
	return out, nil
}

// lastWithBillingDay returns the last deletion in a record that has removed a billing day, if that is recent.
func lastWithBillingDay(record store.Object) store.Deletion {
	if record.Body == nil {
		return store.Deletion{}
	}
	for _, d := range slices.Backward(store.DeletionsIn(record.Body)) {
		if d.BillingDay >= 1 && d.BillingDay <= 31 && time.Since(d.At) < recentChange {
			return d
		}
	}
	return store.Deletion{}
}

// derivation makes one limit on the terms of a tenant.
type derivation struct {
	compiler
	plan    Plan
	terms   *terms
	account store.Account
	now     time.Time

	source  limitSource
	overage float64
	until   time.Time
}

func (p *Plan) newDerivation(s limitSource) *derivation {
	// Requests share the plan's limits, so the compiler gets others to write to.
	return &derivation{compiler: compiler{out: &Limits{node: p.limits.node}}, plan: *p, now: p.at, source: s}
}

// derive returns p for a tenant of the tier t. Its parts have been compiled before, and its numbers are capped at
// the most that the limiter can count, so this cannot fail.
func (x *derivation) derive(p *rateLimit, t *tier) *rateLimit {
	x.markAsOf(time.UnixMilli(x.terms.changedMS))
	if p.ofTier != nil {
		x.useAmounts(p.ofTier)
		x.useQuota(p, t)
		x.useRaise(p.ofTier)
	}
	corrected := x.corrections()
	out := must.Get(x.compileWithOverage(x.source, x.overage))
	out.ofTier = p.ofTier
	if corrected != 0 {
		x.correct(out, corrected)
	}
	if day := x.billingDay(); day != 0 && out.period == conf.CalendarMonth {
		for part := out; part != nil; part = part.next {
			part.rule = part.rule.FromDay(day)
			part.billingDay = uint8(day)
		}
	}
	x.addCredits(out)
	return out
}

// billingDay returns the day on which the tenant's months begin, or 0. Another day begins another count, so the month
// in which a tenant was deleted runs to its end: tokens outlive the deletion, and it must not refill their quota.
func (x *derivation) billingDay() int {
	d := x.terms.deletion
	if x.terms.billingDay != 0 || d.BillingDay == 0 {
		return x.terms.billingDay
	}
	if _, ends := x.out.node.month(x.source.limit.TimeZone, d.BillingDay, d.At); x.inForce(ends) {
		return d.BillingDay
	}
	return 0
}

// correct adds so many steps to the used amount of l. The limiter's count cannot be changed, so its limit moves
// instead.
func (x *derivation) correct(l *rateLimit, steps int64) {
	moved := l.source.limit
	moved.Requests = min(max(1, moved.Requests-steps), limiter.MaxRequests)
	l.rule = must.Get(x.out.node.compileRule(l.source.count, moved, l.source.revision))
	l.corrected = steps
}

// markAsOf makes the limit at least as new as a time, because nodes count by the newest limit that any of them knows.
func (x *derivation) markAsOf(at time.Time) {
	x.source.revision = max(x.source.revision, uint64(max(0, at.UnixMilli())))
}

// inForce reports whether something that ends at a time still applies, and notes when its end changes the limit.
func (x *derivation) inForce(until time.Time) bool {
	if !x.now.Before(until) {
		x.markAsOf(until)
		return false
	}
	if x.until.IsZero() || until.Before(x.until) {
		x.until = until
	}
	return true
}

// useAmounts applies the tenant's own numbers for a limit of its tier.
func (x *derivation) useAmounts(l *conf.TierLimit) {
	own := x.terms.amounts[l.Name]
	size := float64(own.Requests)
	if l.Unit != "" {
		size = own.Budget
	}
	if size > 0 {
		x.source.limit.Requests = countable(size, x.source.unit)
	}
	x.overage = max(0, *cmp.Or(own.Overage, new(float64(l.Overage))))
}

// useQuota applies the tenant's own quota and then its raise, if they replace the limit p of the tier t.
func (x *derivation) useQuota(p *rateLimit, t *tier) {
	replace := func(own *store.Limit, isRaise bool) {
		l := own.Conf()
		l.Per = cmp.Or(l.Per, conf.Period(time.Hour))
		l.Concurrent = cmp.Or(l.Concurrent, p.source.limit.Concurrent)
		lowers := isRaise && admitsLess(l, x.source.limit)
		if t.replacedBy(l.Per) == p && !lowers {
			x.source.limit = l
		}
	}
	if x.terms.quota != nil {
		replace(x.terms.quota, false)
	}
	if x.terms.raise != nil && x.inForce(x.terms.raise.Until) {
		replace(&x.terms.raise.Limit, true)
	}
}

// useRaise applies the raise that names the limit l of the tier. In another tier, the name may have another window.
func (x *derivation) useRaise(l *conf.TierLimit) {
	raise, found := x.terms.raises[l.Name]
	if !found || !x.inForce(raise.Until) {
		return
	}
	limit := &x.source.limit
	if raise.Limit.Per == 0 || raise.Limit.Per == limit.Per {
		size := cmp.Or(raise.Limit.Budget, float64(raise.Limit.Requests))
		limit.Requests = max(limit.Requests, countable(size, x.source.unit))
	}
}

// concerns reports whether a booking is for the limit.
func (x *derivation) concerns(b *store.Booking) bool {
	return b.Limit == x.source.name && b.Unit == x.source.unit.Name && b.Amount != 0
}

// corrections returns the sum of the corrections that are in the limit's window, in steps.
func (x *derivation) corrections() (sum int64) {
	rule := must.Get(x.compileSource(x.source)).rule.FromDay(x.billingDay())
	countsUntil := rule.In(limiter.At(x.now)).CountsUntil(x.now)
	for _, c := range x.account.Corrections {
		if !x.concerns(&c.Booking) || !x.inForce(c.Until) || !c.Corrects(x.source.limit.Per, countsUntil) {
			continue
		}
		if c.Amount > 0 {
			sum += countable(c.Amount, x.source.unit)
		} else {
			sum -= countable(-c.Amount, x.source.unit)
		}
	}
	return sum
}
