package quota

import (
	"slices"
	"sync/atomic"
	"time"

	"sluice/internal/decimal"
	"sluice/limiter"
	"sluice/proxy/wire/header"
	"sluice/telemetry/usage"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// A limit may have reserves, which are charged in its place when it is used up:
//
//	limit ──▶ credits, the first to expire first ──▶ overage
//
// To the limiter each is a limit like any other, with a count of its own. So each has the limiter's bound, and a
// request that is rejected in the end has taken nothing from any.

// reserve describes a limit that continues another one.
type reserve struct {
	kind      string        // usage.Credits or usage.Overage
	of        string        // name of the limit that it continues
	usageUnit string        // under which usage reports count it
	credit    *store.Credit // nil: it is overage
	routes    []string      // for which the credit pays; nil: all of its limit
	spent     bool          // the database has the credit as used up

	lastTier atomic.Pointer[tierUnit] // see usageUnitIn
}

type tierUnit struct{ tier, unit string }

// reserveOf returns the description of a reserve, or nil if l is none.
func reserveOf(l *plan.Limit) *reserve {
	if l.Reserve == "" {
		return nil
	}
	out := &reserve{
		kind: l.Reserve, of: l.Of, usageUnit: usage.ReserveUnit(l.Reserve, l.Of, l.Unit.Name),
		credit: l.Credit, routes: l.Routes,
	}
	if l.Credit != nil {
		out.spent = plan.Steps(l.Credit.Saved.Before+l.Credit.Saved.Since, l.Unit) >= l.InSteps().Requests
	}
	return out
}

// turn is the progress of one charge along a limit and its reserves.
type turn struct {
	first  *rateLimit
	cost   int64
	shadow bool

	renewsAfter time.Duration // of first, once it has rejected
	soonest     *rateLimit    // of those that have rejected, the one with the shortest wait
	wait        time.Duration // of soonest
	ended       bool          // the charge stays where it is
	held        int64         // tokens that the admitted charge holds
}

// needsTurns reports whether a charge to l may take more than one decision.
func (l *rateLimit) needsTurns() bool { return l.next != nil || l.corrected != 0 || l.isClosed() }

// isClosed reports whether l is used up whatever the limiter counts. Its rule has at least one token all the same.
func (l *rateLimit) isClosed() bool {
	return l.corrected >= l.size || (l.reserve != nil && l.reserve.spent)
}

// after returns the next reserve after p that pays for the request, or nil.
func (r *Receipt) after(p *rateLimit) *rateLimit {
	for p = p.next; p != nil; p = p.next {
		if only := p.reserve.routes; only == nil || slices.Contains(only, r.route.name) {
			break
		}
	}
	return p
}

// maxRaces is how often a decision is repeated because the tokens that it lacked have come back meanwhile.
const maxRaces = 2

// decideInTurns decides about the charges, and again with the next reserve of each limit that is used up.
func (r *Receipt) decideInTurns() {
	charges, d := r.charges[:r.numCharges], &r.decision
	for i := range charges {
		r.turns[i] = turn{first: r.charged[i], cost: charges[i].Cost, shadow: charges[i].Shadow}
		if r.charged[i].needsTurns() {
			r.turnTo(i, r.charged[i])
		}
	}
	for races := 0; ; {
		r.limiter.Decide(r.now, charges, d)
		if d.Admitted {
			break
		}
		turned, waits := false, false
		for i := range charges {
			if d.Quotas[i].Wait > 0 {
				waits = true
				turned = r.nextTurn(i) || turned
			}
		}
		if !waits && races < maxRaces {
			races++
		} else if !turned {
			break
		}
	}
	for i := range charges {
		r.turns[i].held = d.Quotas[i].Held
		if kept := r.charged[i].reserve; kept != nil && kept.credit != nil {
			r.showReset(i, r.turns[i].renewsAfter) // credits never come back
		}
	}
	r.showCorrections()
}

// turnTo makes charge i one to p. Only the last reserve may be in shadow mode, so that the others pass the charge on as
// they do when they are enforced.
func (r *Receipt) turnTo(i int, p *rateLimit) {
	ch, t := &r.charges[i], &r.turns[i]
	r.charged[i] = p
	ch.Rule = p.rule.In(r.now)
	ch.Key = r.limiter.KeyString(ch.Rule, r.tenant)
	ch.Shadow = t.shadow && r.after(p) == nil
	ch.Cost = t.cost
	if p.isClosed() && t.cost > 0 {
		ch.Cost = max(t.cost, ch.Rule.Limit()+1)
	}
}

// nextTurn changes charge i, which did not fit, and reports whether that calls for another decision.
func (r *Receipt) nextTurn(i int) bool {
	ch, t := &r.charges[i], &r.turns[i]
	p, q := r.charged[i], &r.decision.Quotas[i]
	if t.ended || ch.Shadow {
		return false
	}
	if q.BurstRefused || q.Unanswered { // nobody pays for a reserve unless the limit is known to be used up
		ch.Shadow = t.shadow
		return t.shadow
	}
	if p == t.first {
		t.renewsAfter = q.ResetAfter
	}
	if t.soonest == nil || q.Wait < t.wait {
		t.soonest, t.wait = p, q.Wait
	}
	if next := r.after(p); next != nil {
		r.turnTo(i, next)
		return true
	}
	// All are used up. The rejection is that of the one that has room again first.
	t.ended = true
	if t.soonest == p {
		return false
	}
	r.turnTo(i, t.soonest)
	return true
}

// showReset replaces the time after which quota comes back for charge i.
func (r *Receipt) showReset(i int, after time.Duration) {
	d := &r.decision
	d.Quotas[i].ResetAfter = after
	if i == d.Tightest && !d.Quotas[i].BurstRefused {
		d.ResetUnixSec = header.Seconds(time.Duration(r.now.UnixNS) + after)
	}
}

// showCorrections makes the decision show limits as they were sold, with corrections as a part of the used amount.
func (r *Receipt) showCorrections() {
	d := &r.decision
	for i, p := range r.charged[:r.numCharges] {
		if p.corrected == 0 && !p.isClosed() {
			continue
		}
		q := &d.Quotas[i]
		q.Limit = p.size
		q.Remaining = min(q.Remaining, q.Limit)
		if p.isClosed() {
			q.Remaining = 0
		}
		if i == d.Tightest && !q.BurstRefused {
			d.Limit, d.Remaining = q.Limit, q.Remaining
		}
	}
}

// settleInTurns settles charge i. Its cost fills the limit and then each reserve, wherever its estimate was held.
// The rest is an overdraft of the limit, so that nobody pays for more than the overage.
func (r *Receipt) settleInTurns(now limiter.Instant, i int, ch *limiter.Charge, cost int64) {
	lim, t := r.limiter, &r.turns[i]
	known := true // so far, each limit has given all that it has
	for p := t.first; p != nil; p = r.after(p) {
		var taken int64
		if p == r.charged[i] {
			taken = min(cost, t.held)
			lim.Settle(now, ch, taken)
			t.held = 0
		}
		if known && taken < cost && !p.isClosed() {
			var more int64
			more, known = r.takeUpTo(now, p, cost-taken)
			taken += more
		}
		cost -= taken
		r.countReserve(now, t.first, p, taken, !r.failed || r.metering.cost.Delivered)
	}
	if cost > 0 {
		rule := t.first.rule.In(r.now)
		lim.Settle(now, &limiter.Charge{Rule: rule, Key: lim.KeyString(rule, r.tenant)}, cost)
	}
}

// takeUpTo takes as many of so many tokens as p has. known is false when it could not tell how many those are.
func (r *Receipt) takeUpTo(now limiter.Instant, p *rateLimit, tokens int64) (taken int64, known bool) {
	lim, rule := r.limiter, p.rule.In(r.now)
	charges := []limiter.Charge{
		{Rule: rule, Key: lim.KeyString(rule, r.tenant), Cost: 1, Hold: limiter.NewHold(tokens, false)},
	}
	var d limiter.Decision
	lim.Decide(now, charges, &d)
	q := &d.Quotas[0]
	if !d.Admitted {
		return 0, !q.Unanswered && !q.BurstRefused
	}
	lim.Settle(now, &charges[0], q.Held)
	return q.Held, true
}

// countFixedReserves counts for the invoice the tokens that a request has taken from reserves at its admission.
func (r *Receipt) countFixedReserves() {
	d := &r.decision
	for i, p := range r.charged[:r.numCharges] {
		ch := &r.charges[i]
		taken := d.Admitted && d.WouldRefuse&(1<<i) == 0 && !r.refunded.has(i)
		if taken && ch.Hold.ID == 0 {
			r.countReserve(limiter.Now(), r.turns[i].first, p, ch.Cost, !r.failed)
		}
	}
}

// countReserve counts so many steps for the invoice, if p is a reserve of the limit first. owed is false for a cost
// that the tenant does not pay, because the request has failed.
func (r *Receipt) countReserve(now limiter.Instant, first, p *rateLimit, steps int64, owed bool) {
	if p.reserve == nil || steps == 0 || r.limits.node.Usage == nil {
		return
	}
	if p.reserve.kind == usage.Overage {
		if !owed {
			return // nobody is billed for a failure, not even beyond the bound of refunds
		}
		// Nor is anybody billed for tokens that a crash has taken from the limit or from a credit.
		for before := first; before != p && steps > 0; before = r.after(before) {
			rule := before.rule.In(r.now)
			steps -= r.limiter.Waive(now, rule, r.limiter.KeyString(rule, r.tenant), steps)
		}
	}
	amount := decimal.Float(steps, p.unit.Decimals)
	r.countAmount(p.reserve.usageUnit, amount)
	if r.tier != nil {
		r.countAmount(p.reserve.usageUnitIn(r.tier.Name), amount)
	}
}

// usageUnitIn returns the unit under which reports count the reserve for a tier. It remembers the last one, because the
// tier hardly ever differs.
func (res *reserve) usageUnitIn(tier string) string {
	last := res.lastTier.Load()
	if last == nil || last.tier != tier {
		last = &tierUnit{tier, usage.TierDetail(res.kind, res.of, tier).CellUnit()}
		res.lastTier.Store(last)
	}
	return last.unit
}
