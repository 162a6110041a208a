package quota

import (
	"time"

	"sluice/conf"
	"sluice/limiter"
	"sluice/proxy/meter"
	"sluice/telemetry"
	"sluice/tenant/plan"
)

// transaction lists what a request takes from each of its limits. The slice grows to the most lines that a request has
// had, mostly one or two, because every open stream keeps it.
type transaction struct {
	request *request
	lines   []line
	listed  bool // the lines are those of the quotas, even if there are none
}

// line is the part of a transaction that concerns one limit.
type line struct {
	price  price
	limit  *rateLimit
	role   role
	lifted bool // the limit is not enforced, because of shadow mode or a bypass

	payer       *rateLimit    // limit, or the reserve that is charged in its place
	renewsAfter time.Duration // of limit, if that is used up

	charge      limiter.Charge // at payer
	quota       limiter.Quota  // of payer, after the last decision
	wouldReject bool           // the request exceeds the limit, and passes only because that is lifted

	held   int64       // tokens that an open payment holds at payer
	expiry *time.Timer // settles a fixed cost unless it is stopped; nil: the hold lasts until the end
}

// role is what a limit is to a request.
type role uint8

const (
	protection role = iota // it counts failures like any request
	allowance              // the tenant has bought it, so failures are refunded
	ofMaker                // it is that of the API key that has made the caller's key
	ofMessage              // it is that of the kind of message
)

// roleForTenant returns the role of a limit that counts a tenant.
func (l *rateLimit) roleForTenant() role {
	if l.next != nil || l.isLong() {
		return allowance
	}
	return protection
}

// isLong reports whether the window of l is a day or longer.
func (l *rateLimit) isLong() bool { return l.period.Std() >= conf.Day.Std() }

func (t *transaction) clear() {
	*t = transaction{request: t.request, lines: t.lines[:0]}
}

// list adds a line for every quota that applies to the request, unless they are there.
func (t *transaction) list() {
	if t.listed {
		return
	}
	t.listed = true
	req := t.request
	req.plan = req.limits.PlanOf(req.caller.Tenant, req.caller.Tier, req.start)
	cost := req.route.cost
	switch {
	case req.countsInTier():
		t.addUserLimits()
		for _, l := range req.plan.ofTier().whole {
			t.addOfTier(l)
		}
	case cost.tokens == 0: // the route is free: no quota applies, and none is shown
	case req.limits.anonymous != nil:
		t.add(req.limits.anonymous, cost, protection, req.anonymousKey)
	}
	t.addMessage(req.route)
	t.addOfRoute(req.route.limit, req.route.limitCost)
	if key := req.caller.Key; key != nil && cost.tokens > 0 {
		t.addKey(key.Maker.Key, ofMaker) // so that a key cannot multiply its limit by making more
		t.addKey(key.ID, protection)
	}
}

// addOfTier adds a limit of the tenant's tier, if it applies to the request.
func (t *transaction) addOfTier(l *rateLimit) {
	req := t.request
	// A service may read the request as one of the other route.
	onRoute := l.OfTier.Covers(req.route.name) || (req.otherRoute != nil && l.OfTier.Covers(req.otherRoute.name))
	cost := req.route.priceUnder(l.OfTier)
	switch {
	case !onRoute || cost.tokens == 0:
	case !l.IsPerUser():
		t.add(l, cost, l.roleForTenant(), req.tenantKey)
	case l.Shadow || req.enroll(&req.limits.node.users, l): // a shadow limit enrolls its users after the response
		t.add(l, cost, protection, req.userKey)
	}
}

// addOfRoute adds the limit of the route, if the caller has one there.
func (t *transaction) addOfRoute(r *routeLimit, cost price) {
	req := t.request
	l := req.plan.limitOn(r)
	if l == nil || req.route.unlimited {
		return
	}
	role := protection
	if l.By == plan.ByTenant && req.plan.tenant != "" && !req.route.selfService {
		role = l.roleForTenant()
	}
	t.addByRoute(l, cost, role)
}

// addKey adds the limit of an API key, if it has one. Only the longest plan leaves no room for those of two keys.
func (t *transaction) addKey(id string, role role) {
	req := t.request
	if id == "" || len(t.lines) == limiter.MaxCharges {
		return
	}
	if l, limited := req.limits.Keys.Get(id); limited {
		key := func(r *limiter.Rule) limiter.Key { return req.limiter.KeyString(r, id) }
		t.add(req.plan.limitOfKey(l), req.route.cost, role, key)
	}
}

func (t *transaction) add(l *rateLimit, cost price, role role, key func(*limiter.Rule) limiter.Key) {
	req := t.request
	rule, lifted := l.rule.In(req.now), req.resultIfOver() != telemetry.LimitRefuse
	t.lines = append(t.lines, line{
		price: cost, limit: l, role: role, lifted: lifted, payer: l,
		charge: limiter.Charge{Rule: rule, Key: key(rule), Cost: cost.tokens, Shadow: lifted},
	})
}

// minHeldWindow is the shortest window of a limit that holds a cost although it is no allowance. Held tokens come back
// later than used ones, so such a limit holds them only for a part of its window.
const minHeldWindow, heldParts = time.Minute, 60

// addHolds makes the lines whose cost is not final hold it, because a use cannot be taken back from the limiter. A
// measured cost holds an estimate, or the least while there is no reading.
func (t *transaction) addHolds(reading *meter.Reading) {
	req := t.request
	for i := range t.lines {
		l := &t.lines[i]
		ch := &l.charge
		mayReturn := l.role == allowance || (req.terms == Returnable && ch.Rule.Window() >= minHeldWindow)
		switch {
		case l.price.metered && reading == nil:
			ch.Hold = limiter.NewHold(l.price.tokens, false)
		case l.price.metered && reading.Free(): // it needs no tokens, so a spent budget admits it
			l.price.tokens, ch.Cost = 0, 0
			ch.Hold = limiter.NewHold(0, false)
		case l.price.metered:
			steps, whole := reading.Hold(ch.Rule.Limit() / req.route.meter.stepsUnder(l.limit, 1))
			ch.Hold = limiter.NewHold(req.route.meter.stepsUnder(l.limit, steps), whole)
		case mayReturn && l.price.tokens > 0:
			ch.Hold = limiter.NewHold(0, false)
		}
	}
}
