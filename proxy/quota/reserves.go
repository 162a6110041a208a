package quota

import (
	"slices"
	"sync/atomic"
	"time"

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

// after returns the next reserve after l that pays for the requests of a route, or nil.
func (l *rateLimit) after(route string) *rateLimit {
	for l = l.next; l != nil; l = l.next {
		if only := l.reserve.routes; only == nil || slices.Contains(only, route) {
			break
		}
	}
	return l
}

// maxRaces is how often a decision is repeated because the tokens that it lacked have come back meanwhile.
const maxRaces = 2

// decideInTurns decides about the charges, and again with the next reserve of each limit that is used up. It
// reports whether decide has come to a decision.
func (r *Receipt) decideInTurns(decide func(limiter.Instant, []limiter.Charge, *limiter.Decision) bool) bool {
	charges, d := r.charges[:r.numCharges], &r.decision
	for i := range charges {
		r.turns[i] = turn{first: r.charged[i], cost: charges[i].Cost, shadow: charges[i].Shadow}
		if r.charged[i].needsTurns() {
			r.turnTo(i, r.charged[i])
		}
	}
	for races := 0; ; {
		if !decide(r.now, charges, d) {
			return false
		}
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
	return true
}

// turnTo makes charge i one to p. Only the last reserve may be in shadow mode, so that the others pass the charge on as
// they do when they are enforced.
func (r *Receipt) turnTo(i int, p *rateLimit) {
	ch, t := &r.charges[i], &r.turns[i]
	r.charged[i] = p
	ch.Rule = p.rule.In(r.now)
	ch.Key = r.limiter.KeyString(ch.Rule, r.tenant)
	ch.Shadow = t.shadow && p.after(r.route.name) == nil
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
	if next := p.after(r.route.name); next != nil {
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
