package quota

import (
	"fmt"
	"log/slog"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/telemetry"
)

// A request that fails takes nothing from an allowance, nor from its credits or overage. A use cannot be taken back
// from the limiter, so the cost is only held until the result is known:
//
//	Charge ──▶ held ──Fail, or Settle of a failure──▶ free again, on every node
//	             └────Settle, or past the bound─────▶ used
//
// A measured cost that has reached the client is used however the request ends: see [meter.Cost].

// isAllowance reports whether a limit that counts a tenant is something that the tenant has bought. All other limits
// only protect, and count failures like any request.
func (l *rateLimit) isAllowance() bool { return l.next != nil || l.period.Std() >= conf.Day.Std() }

// Fail says that the request has failed, whatever its status: it takes nothing from allowances, credits and overage,
// and is not billed. Limits that only protect keep counting it. Call it on the request's goroutine, before Settle; best
// before the client has the response, whose retry then finds the tokens. A WebSocket and the event stream of a GET have
// paid their fixed cost once they are open.
func (r *Receipt) Fail() {
	r.failed = !r.kept
	r.endFixedHolds()
}

// beginFixedHolds makes the charges to allowances hold their fixed cost. Measured ones have a hold already.
func (r *Receipt) beginFixedHolds() {
	for i := range r.numCharges {
		ch := &r.charges[i]
		if r.allowances.has(i) && ch.Hold.ID == 0 && ch.Cost > 0 {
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
		r.holds = append(r.holds, r.charges[i].Hold)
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
}

// endFixedHolds uses or refunds the fixed costs that the request holds.
func (r *Receipt) endFixedHolds() {
	if r.fixedHolds == 0 {
		return
	}
	now := limiter.Now()
	for i := range r.numCharges {
		if !r.fixedHolds.has(i) {
			continue
		}
		ch := r.charges[i]
		ch.Hold = r.holds[i]
		if !r.mayRefund(now, i, ch.Cost) {
			r.limiter.Settle(now, &ch, ch.Cost)
			continue
		}
		r.limiter.Settle(now, &ch, 0)
		r.refunded.add(i)
		r.showRefund(i, ch.Cost)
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

// mayRefund reports whether so many steps of charge i go back to the tenant, and counts them for the bound. In a
// cluster it may wait for the authority.
func (r *Receipt) mayRefund(now limiter.Instant, i int, steps int64) bool {
	if !r.failed || !r.allowances.has(i) {
		return false
	}
	allowance := r.charged[i]
	if r.inTurns {
		allowance = r.turns[i].first
	}
	rule := allowance.refundRule()
	charges := []limiter.Charge{{Rule: rule, Key: r.limiter.KeyString(rule, r.tenant), Cost: steps}}
	var d limiter.Decision
	r.limiter.Decide(now, charges, &d)
	if d.Admitted || d.Quotas[0].Unanswered { // in doubt, nobody pays
		return true
	}
	r.limits.node.noteRefundBound(r.tenant, allowance, rule.Limit())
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

func (n *Node) noteRefundBound(tenant string, l *rateLimit, bound int64) {
	err := fmt.Errorf("failed requests of the tenant %s count in its limit %s, because %s were refunded within a day",
		tenant, l.name, l.unit.Text(bound))
	n.unrefunded.Store(&refundTrouble{err, time.Now()})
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
