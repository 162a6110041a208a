package quota

import (
	"time"

	"sluice/internal/decimal"
	"sluice/limiter"
	"sluice/telemetry/usage"
)

// transfer carries out the split of a debt. It does not refer to its request, which it may outlast.
type transfer struct {
	debt  debt
	hold  limiter.Charge // at holder
	fixed bool           // the cost equals its hold, and one limit or reserve pays all of it
	owed  bool           // false: the request has failed, and counts only because of the bound of refunds

	node         *Node
	tenant, tier string
	admitted     limiter.Instant // selects the period of a calendar
	cell         usage.Cell      // without unit and numbers

	postponedAt time.Time // zero: it was not postponed
	retry       *retry    // nil: its request runs it
}

// transfer returns the transfer of a cost for a line.
func (p *Payment) transfer(l *line, cost int64, owed bool) transfer {
	r := p.request
	return transfer{
		debt: debt{cost: cost, limit: l.limit, route: r.route.name, holder: l.payer, held: l.held},
		hold: l.charge, fixed: !l.price.metered, owed: owed,
		node: r.limits.node, tenant: r.plan.tenant, tier: r.caller.Tier, admitted: r.now, cell: r.usageCell(""),
	}
}

// run moves the tokens and counts them for the invoice, or postpones that.
func (t *transfer) run(now limiter.Instant) {
	take := func(l *rateLimit, wanted int64) (int64, supply) { return t.take(now, l, wanted) }
	t.debt.split(take, func(l *rateLimit, steps int64, from source) {
		switch from {
		case fromHold:
			t.node.Limiter.Settle(now, &t.hold, steps)
		case fromOverdraft:
			rule, key := t.bucket(l)
			t.node.Limiter.Settle(now, &limiter.Charge{Rule: rule, Key: key}, steps)
		}
		t.count(now, l, steps)
	})
}

func (t *transfer) bucket(l *rateLimit) (*limiter.Rule, limiter.Key) {
	rule := l.rule.In(t.admitted)
	return rule, t.node.Limiter.KeyString(rule, t.tenant)
}

// take uses as many of the wanted steps as l has free.
func (t *transfer) take(now limiter.Instant, l *rateLimit, wanted int64) (steps int64, left supply) {
	rule, key := t.bucket(l)
	steps = collect(wanted, func(most int64) int64 {
		if t.fixed && !t.mayAsk(rule, key) {
			return 0
		}
		ch := limiter.Charge{Rule: rule, Key: key, Cost: 1, Hold: limiter.NewHold(most, t.fixed)}
		q, fits := t.node.chargeAlone(now, ch)
		if !fits {
			if q.Unanswered || q.BurstRefused {
				left = unknown
			}
			if t.retry != nil {
				t.retry.refused[key] = true
			}
			return 0
		}
		t.node.Limiter.Settle(now, &ch, q.Held)
		if q.Held == 0 { // a handover has released the hold
			left = unknown
		}
		return q.Held
	})
	if t.fixed && steps == 0 && l.after(t.debt.route) != nil && t.postpone(rule, key) {
		left = awaited
	}
	return steps, left
}

// collect calls get until it has the wanted steps, or gets none. A part is only what was at hand, and does not say that
// the limit has no more. A node that stops keeps nothing at hand, and gets a single step whenever it asks for too many.
// So collect searches for an amount that fits.
func collect(wanted int64, get func(most int64) int64) (steps int64) {
	most := wanted
	for steps < wanted {
		got := get(most)
		if got == 0 {
			break
		}
		steps += got
		if got < most {
			most /= 2
		} else {
			most *= 2
		}
		most = min(most, wanted-steps)
	}
	return steps
}

// chargeAlone makes one charge outside a transaction. In a cluster it may wait for the authority.
func (n *Node) chargeAlone(now limiter.Instant, ch limiter.Charge) (q limiter.Quota, fits bool) {
	var d limiter.Decision
	n.Limiter.Decide(now, []limiter.Charge{ch}, &d)
	return d.Quotas[0], d.Admitted
}

// count counts so many steps for the invoice if l is a reserve.
func (t *transfer) count(now limiter.Instant, l *rateLimit, steps int64) {
	if l.Reserve == "" || t.node.Usage == nil {
		return
	}
	if l.Reserve == usage.Overage {
		if !t.owed {
			return // nobody is billed for a failure, not even beyond the bound of refunds
		}
		// Nor is anybody billed for tokens that a crash has taken from the limit or from a credit.
		for before := t.debt.limit; before != l && steps > 0; before = before.after(t.debt.route) {
			rule, key := t.bucket(before)
			steps -= t.node.Limiter.Waive(now, rule, key, steps)
		}
	}
	if steps == 0 {
		return
	}
	for _, unit := range l.unitsIn(t.tier) {
		c := t.cell
		c.Unit, c.Cost = unit, usage.AmountOf(decimal.Float(steps, l.Unit.Decimals))
		t.node.Usage.Add(&c)
	}
}

type reserveUnits struct {
	tier  string
	units [2]string
}

// unitsIn returns the units under which reports count the reserve l: in total, and for a tier. It caches the last ones,
// because the tier hardly ever differs.
func (l *rateLimit) unitsIn(tier string) [2]string {
	last := l.usageUnits.Load()
	if last == nil || last.tier != tier {
		total, inTier := usage.ReserveUnit(l.Reserve, l.Of, l.Unit.Name), usage.TierDetail(l.Reserve, l.Of, tier)
		last = &reserveUnits{tier, [2]string{total, inTier.CellUnit()}}
		l.usageUnits.Store(last)
	}
	return last.units
}
