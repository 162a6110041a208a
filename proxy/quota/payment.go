package quota

import (
	"context"
	"sync"
	"time"

	"sluice/internal/decimal"
	"sluice/internal/wait"
	"sluice/limiter"
	"sluice/telemetry/usage"
)

// Where a cost goes is decided when it is settled, wherever it was held: it fills the limit, and then each reserve.
// Requests in flight may hold the rest of the limit, and then fail. So a fixed cost that would fit without them is
// postponed until they have ended. That works across nodes, and no more is postponed than they hold.
//
// A measured cost is never postponed, because its hold is only an estimate: too large a one would keep tokens from
// other requests, and too small a one would let them spend what is owed.

// payment is a cost on its way to a limit and its reserves. It does not refer to its request, which it may outlast.
type payment struct {
	node          *Node
	tenant, route string
	tier          string
	admitted      limiter.Instant // selects the period of a calendar
	cell          usage.Cell      // without unit and numbers

	first  *rateLimit
	holder *rateLimit     // has the hold; nil: that has ended
	hold   limiter.Charge // at holder
	held   int64

	cost  int64 // steps that have no place yet
	fixed bool  // the cost equals its hold, and is not split
	owed  bool  // false: the request has failed, and counts only because of the bound of refunds

	postponedAt time.Time // zero: it was not postponed
	retry       *retry    // nil: its request settles it
}

// retry is one pass over the postponed payments.
type retry struct {
	ctx     context.Context // once it has ended, no authority is asked
	refused map[limiter.Key]bool
}

// payment returns the payment of charge i, which ch holds.
func (r *Receipt) payment(i int, ch limiter.Charge, held, cost int64) payment {
	p := payment{
		node: r.limits.node, tenant: r.tenant, route: r.route.name, admitted: r.now, cell: r.usageCell(""),
		first: r.charged[i], holder: r.charged[i], hold: ch, held: held, cost: cost, owed: !r.refunds,
	}
	if r.inTurns {
		p.first = r.turns[i].first
	}
	if r.tier != nil {
		p.tier = r.tier.Name
	}
	return p
}

// settle places the cost, or postpones it. What fits nowhere is an overdraft of the limit, so that nobody pays for more
// than the overage.
func (p *payment) settle(now limiter.Instant) {
	lim := p.node.Limiter
	known := true // so far, each limit has given all that it has
	for l := p.first; l != nil; l = l.after(p.route) {
		if l == p.holder {
			taken := min(p.cost, p.held)
			lim.Settle(now, &p.hold, taken)
			p.holder = nil
			p.count(now, l, taken)
		}
		if !known || p.cost == 0 || l.isClosed() {
			continue
		}
		rule, key := p.bucket(l)
		if !p.fixed || p.mayAsk(rule, key) {
			var taken int64
			taken, known = p.take(now, rule, key)
			p.count(now, l, taken)
		}
		if p.fixed && p.cost > 0 && l.after(p.route) != nil && p.postpone(rule, key) {
			return
		}
	}
	if p.cost > 0 {
		rule, key := p.bucket(p.first)
		lim.Settle(now, &limiter.Charge{Rule: rule, Key: key}, p.cost)
	}
}

// mayAsk reports whether to ask a limit for a fixed cost, as the admission has done already. To ask for tokens that
// another node holds takes a recall, for which no request waits, and a retry only once for each limit.
func (p *payment) mayAsk(rule *limiter.Rule, key limiter.Key) bool {
	if free, _ := p.node.Limiter.Unspent(rule, key); free >= p.cost {
		return true
	}
	return p.retry != nil && !p.retry.refused[key] && p.retry.ctx.Err() == nil
}

func (p *payment) bucket(l *rateLimit) (*limiter.Rule, limiter.Key) {
	rule := l.rule.In(p.admitted)
	return rule, p.node.Limiter.KeyString(rule, p.tenant)
}

// take takes as much of the cost as a limit has. known is false when it could not tell how much that is.
func (p *payment) take(now limiter.Instant, rule *limiter.Rule, key limiter.Key) (taken int64, known bool) {
	charges := []limiter.Charge{{Rule: rule, Key: key, Cost: 1, Hold: limiter.NewHold(p.cost, p.fixed)}}
	var d limiter.Decision
	p.node.Limiter.Decide(now, charges, &d)
	q := &d.Quotas[0]
	if !d.Admitted {
		if p.retry != nil {
			p.retry.refused[key] = true
		}
		return 0, !q.Unanswered && !q.BurstRefused
	}
	p.node.Limiter.Settle(now, &charges[0], q.Held)
	return q.Held, true
}

// count notes that l has taken so many steps of the cost, and counts them for the invoice if l is a reserve.
func (p *payment) count(now limiter.Instant, l *rateLimit, steps int64) {
	p.cost -= steps
	if l.reserve == nil || p.node.Usage == nil {
		return
	}
	if l.reserve.kind == usage.Overage {
		if !p.owed {
			return // nobody is billed for a failure, not even beyond the bound of refunds
		}
		// Nor is anybody billed for tokens that a crash has taken from the limit or from a credit.
		for before := p.first; before != l && steps > 0; before = before.after(p.route) {
			rule, key := p.bucket(before)
			steps -= p.node.Limiter.Waive(now, rule, key, steps)
		}
	}
	if steps == 0 {
		return
	}
	c := p.cell
	c.Unit, c.Cost = l.reserve.usageUnit, usage.AmountOf(decimal.Float(steps, l.unit.Decimals))
	p.node.Usage.Add(&c)
	if p.tier != "" {
		c.Unit = l.reserve.usageUnitIn(p.tier)
		p.node.Usage.Add(&c)
	}
}

const (
	postponeEvery = 250 * time.Millisecond // how often postponed payments are tried again
	maxPostponed  = 10_000
)

// postponed has the payments that wait for requests in flight.
type postponed struct {
	mu       sync.Mutex  // guards the fields below
	added    wait.Signal // nil: SettlePostponed does not run
	payments []payment
	steps    map[limiter.Key]int64 // that wait for each limit
}

// postpone keeps a copy of p if the unspent tokens of a limit would pay for it, after those that wait already.
func (p *payment) postpone(rule *limiter.Rule, limit limiter.Key) bool {
	free, held := p.node.Limiter.Unspent(rule, limit)
	unspent := free + held
	if p.postponedAt.IsZero() {
		p.postponedAt = time.Now()
	}
	if unspent < p.cost || time.Since(p.postponedAt) > maxHold {
		return false
	}
	q := &p.node.postponed
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.added == nil || len(q.payments) >= maxPostponed || unspent-q.steps[limit] < p.cost {
		return false
	}
	q.payments = append(q.payments, *p)
	q.steps[limit] += p.cost
	q.added.Send()
	return true
}

// SettlePostponed settles postponed payments until ctx ends, and then all that are left. While it does not run, none
// is postponed.
func (n *Node) SettlePostponed(ctx context.Context) error {
	added := wait.NewSignal()
	for {
		n.retryPostponed(ctx, added)
		if wait.For(ctx, added) != nil || wait.Sleep(ctx, postponeEvery) != nil {
			break
		}
	}
	last, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	n.retryPostponed(last, nil)
	return nil
}

// retryPostponed settles each postponed payment, or postpones it again if there is a signal for that.
func (n *Node) retryPostponed(ctx context.Context, added wait.Signal) {
	q := &n.postponed
	q.mu.Lock()
	payments := q.payments
	q.payments, q.steps = nil, map[limiter.Key]int64{}
	q.added = added
	q.mu.Unlock()
	pass := &retry{ctx, map[limiter.Key]bool{}}
	for i := range payments {
		payments[i].retry = pass
		payments[i].settle(limiter.Now())
	}
}
