package quota

import (
	"fmt"
	"log/slog"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/proxy/outcome"
	"sluice/telemetry"
)

// A request that fails takes nothing from an allowance, nor from its credits or overage. A use cannot be taken back
// from the limiter, so the cost is only held until the result is known:
//
//	Charge ──▶ held ──End with a refund──▶ free again, on every node
//	             └────End with a charge, past the bound of refunds, or held too long──▶ used
//
// Package outcome says which it is. A measured cost that has reached the client is used however the request ends: see [meter.Cost].

// isAllowance reports whether a limit that counts a tenant is something that the tenant has bought. All other limits
// only protect, and count failures like any request.
func (l *rateLimit) isAllowance() bool { return l.next != nil || l.period.Std() >= conf.Day.Std() }

// maxHold is how long a subscription holds its fixed cost. It may stay open for days, and is charged after this time.
const maxHold = 10 * time.Minute

// End says how the exchange has ended, and uses or refunds the fixed cost. Only the first call counts. Call it on the
// request's goroutine, before Settle; best before the client has the response, whose retry then finds the tokens.
func (r *Receipt) End(o outcome.Outcome) {
	if r.ended {
		return
	}
	if r.subscription && time.Since(r.at) >= maxHold {
		o.By = outcome.Response
	}
	r.ended, r.endedBy = true, o.By
	r.refunds = !o.Charged()
	r.incomplete = !o.ChargedAsMeasured()
	r.endFixedHolds()
}

// Ended reports whether End was called.
func (r *Receipt) Ended() bool { return r.ended }

// fixedHold is the hold of a fixed cost.
type fixedHold struct {
	limiter.Hold
	expiry *time.Timer // uses the cost unless it is stopped; nil: the hold lasts until End
}

// minHeldWindow is the shortest window of a limit that holds a cost although it is no allowance. Held tokens come back
// later than used ones, so such a limit holds them only for a part of its window.
const minHeldWindow, heldParts = time.Minute, 60

// beginFixedHolds makes the charges that may get their fixed cost back hold it. Measured ones have a hold already.
func (r *Receipt) beginFixedHolds() {
	for i := range r.numCharges {
		ch := &r.charges[i]
		mayReturn := r.allowances.has(i) || (r.holdsAll && ch.Rule.Window() >= minHeldWindow)
		if mayReturn && ch.Hold.ID == 0 && ch.Cost > 0 {
			ch.Hold = limiter.NewHold(0, false)
			r.fixedHolds.add(i)
		}
	}
}

// detachFixedHolds takes these holds out of the charges after the decision, so that a charge with a hold is again one
// with a measured cost.
func (r *Receipt) detachFixedHolds() {
	d := &r.decision
	r.holds = r.holds[:0]
	for i := range r.numCharges {
		r.holds = append(r.holds, fixedHold{Hold: r.charges[i].Hold})
		if !r.fixedHolds.has(i) {
			continue
		}
		r.charges[i].Hold = limiter.Hold{}
		d.Quotas[i].Held = 0
	}
	r.fixedHolds &^= chargeSet(d.WouldRefuse) // in shadow mode, a charge that did not fit holds nothing
	if !d.Admitted {
		r.fixedHolds = 0
	}
	for i := range r.numCharges {
		if r.fixedHolds.has(i) && !r.allowances.has(i) {
			r.expireHold(i, min(r.charges[i].Rule.Window()/heldParts, maxHold))
		}
	}
}

// expireHold uses the fixed cost of charge i after some time, unless the request ends before.
func (r *Receipt) expireHold(i int, after time.Duration) {
	p := r.fixedPayment(i)
	r.holds[i].expiry = time.AfterFunc(after, func() {
		p.cell.Start = time.Now().Unix()
		p.settle(limiter.Now())
	})
}

func (r *Receipt) fixedPayment(i int) payment {
	ch := r.charges[i]
	ch.Hold = r.holds[i].Hold
	p := r.payment(i, ch, ch.Cost, ch.Cost)
	p.fixed = true
	return p
}

// endFixedHolds uses or refunds the fixed costs that the request holds.
func (r *Receipt) endFixedHolds() {
	if r.fixedHolds == 0 {
		return
	}
	now := limiter.Now()
	for i := range r.numCharges {
		if !r.fixedHolds.has(i) || (r.holds[i].expiry != nil && !r.holds[i].expiry.Stop()) {
			continue
		}
		ch := r.charges[i]
		ch.Hold = r.holds[i].Hold
		switch {
		case r.returned.has(i) || (r.refunds && r.mayRefund(now, i, ch.Cost)):
			r.limiter.Settle(now, &ch, 0)
			r.showRefund(i, ch.Cost)
		case r.charged[i].reserve == nil:
			r.limiter.Settle(now, &ch, ch.Cost)
		default:
			p := r.fixedPayment(i)
			p.settle(now)
		}
	}
	r.fixedHolds = 0
}

// showRefund makes the decision show so many steps of charge i as remaining again.
func (r *Receipt) showRefund(i int, steps int64) {
	d := &r.decision
	q := &d.Quotas[i]
	q.Remaining = min(q.Remaining+steps, q.Limit)
	if i == d.Tightest {
		d.Remaining = q.Remaining
		r.record.Remaining = q.Remaining
	}
}

// mayRefund reports whether so many steps of charge i, which are not owed, go back to the tenant, and counts them for
// the bound. In a cluster it may wait for the authority.
func (r *Receipt) mayRefund(now limiter.Instant, i int, steps int64) bool {
	if !r.allowances.has(i) {
		return false
	}
	allowance := r.charged[i]
	if r.inTurns {
		allowance = r.turns[i].first
	}
	rule := allowance.refundRule()
	charges := []limiter.Charge{{Rule: rule, Key: r.limiter.KeyString(rule, r.tenant), Cost: steps}}
	abandoned := r.endedBy == outcome.Client
	if abandoned { // a client can cause any number of these, so they have their own count, and raise no alert
		charges[0].Key = r.limiter.KeyString(rule, r.tenant, "abandoned")
	}
	var d limiter.Decision
	r.limiter.Decide(now, charges, &d)
	if d.Admitted || d.Quotas[0].Unanswered { // in doubt, nobody pays
		return true
	}
	r.limits.node.noteRefundBound(r.tenant, allowance, rule.Limit(), !abandoned)
	return false
}

// The bound of refunds in any 24 hours. Without one, whoever can make a service fail would have no quota.
const (
	refundFactor = 5      // times the allowance with its credits and overage
	leastRefunds = 10_000 // steps
)

// refundRule returns the rule that bounds the refunds to the allowance l and its reserves.
func (l *rateLimit) refundRule() *limiter.Rule {
	if rule := l.refunds.Load(); rule != nil {
		return rule
	}
	var size int64
	for p := l; p != nil; p = p.next {
		size += p.size
	}
	bound := conf.Limit{
		Requests: min(max(refundFactor*size, leastRefunds), limiter.MaxRequests), Per: conf.Period(conf.Day),
	}
	count := l.plan.Count + "\x00refunds per " + l.period.String()
	l.refunds.CompareAndSwap(nil, must.Get(limiter.CompileRevision(count, bound, l.plan.Revision)))
	return l.refunds.Load()
}

// refundTroubleTime is how long a node reports that a tenant has reached the bound: long enough for an alert.
const refundTroubleTime = 10 * time.Minute

// refundTrouble is a failure that was not refunded.
type refundTrouble struct {
	err error
	at  time.Time
}

func (n *Node) noteRefundBound(tenant string, l *rateLimit, bound int64, alerts bool) {
	err := fmt.Errorf("failed requests of the tenant %s count in its limit %s, because %s were refunded within a day",
		tenant, l.name, l.unit.Text(bound))
	if alerts {
		n.unrefunded.Store(&refundTrouble{err, time.Now()})
	}
	n.refundWarnings.Warn(n.Log, "a tenant has reached the bound of refunds, so its failed requests count",
		slog.String(telemetry.KeyTenant, tenant), slog.String("limit", l.name))
}

// RefundTrouble returns the tenant that has last reached the bound of refunds, if that was lately, or nil.
func (n *Node) RefundTrouble(now time.Time) error {
	if t := n.unrefunded.Load(); t != nil && now.Sub(t.at) < refundTroubleTime {
		return t.err
	}
	return nil
}
