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

// refunds reports whether the line gives back the cost of a request that is not charged. The service still works for
// an abandoned request, so a short limit counts those that it holds itself, even if reserves continue it.
func (l *line) refunds(o outcome.Outcome) bool {
	heldByShortLimit := l.payer == l.limit && !l.limit.isLong()
	if o.By == outcome.Client && heldByShortLimit {
		return false
	}
	return l.role == allowance
}

// mayRefund reports whether so many steps, which are not owed, go back to the allowance l or its reserves, and counts
// them for the bound.
func (p *Payment) mayRefund(now limiter.Instant, l *rateLimit, steps int64) bool {
	r, n := p.request, p.request.limits.node
	rule := l.refundRule()
	ch := limiter.Charge{Rule: rule, Key: r.tenantKey(rule), Cost: steps}
	abandoned := p.outcome.By == outcome.Client
	if abandoned { // a client can cause any number of these, so they have their own count, and raise no alert
		ch.Key = r.limiter.KeyString(rule, r.plan.tenant, "abandoned")
	}
	if q, fits := n.chargeAlone(now, ch); fits || q.Unanswered { // in doubt, nobody pays
		return true
	}
	if !abandoned {
		err := fmt.Errorf(
			"failed requests of the tenant %s count in its limit %s, because %s were refunded within a day",
			r.plan.tenant, l.Name, l.Unit.Text(rule.Limit()))
		n.unrefunded.Store(&refundTrouble{err, time.Now()})
	}
	n.refundWarnings.Warn(n.Log, "a tenant has reached the bound of refunds, so its failed requests count",
		slog.String(telemetry.KeyTenant, r.plan.tenant), slog.String("limit", l.Name))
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
	count := l.Count + "\x00refunds per " + l.period.String()
	l.refunds.CompareAndSwap(nil, must.Get(limiter.CompileRevision(count, bound, l.Revision)))
	return l.refunds.Load()
}

// refundTroubleTime is how long a node reports that a tenant has reached the bound: long enough for an alert.
const refundTroubleTime = 10 * time.Minute

// refundTrouble is a failure that was not refunded.
type refundTrouble struct {
	err error
	at  time.Time
}

// RefundTrouble returns the tenant that has last reached the bound of refunds, if that was lately, or nil.
func (n *Node) RefundTrouble(now time.Time) error {
	if t := n.unrefunded.Load(); t != nil && now.Sub(t.at) < refundTroubleTime {
		return t.err
	}
	return nil
}
