package quota

import (
	"strings"

	"sluice/limiter"
	"sluice/proxy/body"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/telemetry"
	"sluice/tenant/plan"
)

// Request has the parts of a request from which its cost is estimated.
type Request struct {
	Head   *inbound.Head
	Body   *body.Request
	Method string // as the service gets it
}

// ChargeAddress charges the limit by address. Unlike the quotas, it is charged before credentials are checked, because
// it limits guessing.
func (r *Receipt) ChargeAddress() *reject.Rejection {
	p := r.limits.perAddress
	if p == nil {
		return nil
	}
	rule := p.rule.In(r.now)
	r.add(p, rule, r.limiter.KeyAddr(rule, r.caller.Address), 1)
	if rej := r.countInFlight(); rej != nil || r.unlimited {
		return rej
	}
	rej := r.decide()
	if rej == nil {
		r.numCharges = 0 // the response shows the numbers of the quota
	}
	return rej
}

// Charge takes the request's cost from every limit that applies, or from none.
func (r *Receipt) Charge(req Request) *reject.Rejection {
	if r.free {
		return nil
	}
	if r.route.meter != nil {
		if rej := r.beginMetering(req); rej != nil {
			return rej
		}
	}
	if r.caller.IsSuperAdmin() {
		r.record.Limit = exemptName
		r.record.LimitResult, r.record.Zone = telemetry.LimitExempt, telemetry.ZoneGreen
		r.limits.exempt.Decided(telemetry.LimitExempt, telemetry.ZoneGreen)
		return nil
	}
	if r.unlimited {
		return nil
	}
	if !r.collected {
		r.collect()
	}
	r.record.Cost = r.route.cost.tokens
	if r.numCharges == 0 {
		return nil
	}
	if r.metering == nil {
		return r.decide()
	}
	r.addHolds()
	rej := r.decide()
	r.metering.admitted = rej == nil
	return rej
}

// exemptName is the name under which exempt requests are counted.
const exemptName = "exempt"

// isLimited reports whether the quotas apply to the request.
func (r *Receipt) isLimited() bool { return !r.free && !r.caller.IsSuperAdmin() && !r.unlimited }

// Limits returns the limits that [Receipt.Charge] would charge. It charges nothing.
func (r *Receipt) Limits() (limits []*plan.Limit) {
	if r.route == nil || !r.isLimited() {
		return nil
	}
	r.collect()
	for _, p := range r.charged[:r.numCharges] {
		limits = append(limits, p.plan)
	}
	return limits
}

// IsSpent reports whether a limit is known to be used up with all its reserves, so that the request need not be read or
// queued to learn that. It charges nothing.
func (r *Receipt) IsSpent(req Request) bool {
	if !r.isLimited() || (r.route.meter != nil && r.route.meter.MayBeFree(r.meterRequest(req))) {
		return false
	}
	if !r.collected {
		r.collect()
	}
	for i, p := range r.charged[:r.numCharges] {
		if r.route.priceUnder(p).metered {
			r.charges[i].Hold = limiter.NewHold(1, false)
		}
	}
	if r.decideInTurns(r.limiter.Refuses) {
		return true
	}
	r.forgetCharges()
	r.decision.Forget()
	return false
}

// RejectSpent rejects a request for which IsSpent holds.
func (r *Receipt) RejectSpent() *reject.Rejection { return r.recordDecision() }

// Waited tells the receipt that the request has waited before it is charged. Quota may have come back meanwhile, or a
// new month begun.
func (r *Receipt) Waited() {
	r.now = limiter.Now()
	r.forgetCharges()
}

// forgetCharges makes a later step collect the charges again.
func (r *Receipt) forgetCharges() {
	r.numCharges = 0
	r.allowances = 0
	r.ofMaker = 0
	r.ofMessage = 0
	r.collected = false
}

// collect lists a charge for every limit that applies to the request.
func (r *Receipt) collect() {
	r.Plan = r.limits.PlanOf(r.caller.Tenant, r.caller.Tier, r.at)
	r.collected = true
	cost := r.route.cost.tokens
	switch {
	case r.tier != nil && r.chargedTenant() != "":
		r.collectTier()
	case cost == 0: // the route is free: no quota applies, and none is shown
	case r.limits.anonymous != nil:
		rule := r.limits.anonymous.rule.In(r.now)
		r.add(r.limits.anonymous, rule, r.anonymousKey(rule), cost)
	}
	if r.route.messageLimit != nil {
		r.collectMessage()
	}
	if p := r.limitOn(r.route.limit); p != nil && !r.route.unlimited {
		r.addByRoute(p, r.route.limitCost.tokens)
		r.inTurns = r.inTurns || p.needsTurns()
		if p.plan.By == plan.ByTenant && r.tenant != "" && !r.route.selfService {
			r.noteAllowance(p)
		}
	}
	key := r.caller.Key
	if key == nil || cost == 0 {
		return
	}
	if key.Maker.Key != "" && r.collectKey(key.Maker.Key) { // so that a key cannot multiply its limit by making more
		r.ofMaker.add(r.numCharges - 1)
	}
	if r.numCharges < limiter.MaxCharges { // only the longest plan leaves no room for the limits of two keys
		r.collectKey(key.ID)
	}
}

// collectTier lists a charge for each limit of the tenant's tier that applies to the request.
func (r *Receipt) collectTier() {
	for _, p := range r.tierLimits() {
		// A service may read the request as one of the other route.
		onRoute := p.ofTier.Covers(r.route.name) || (r.otherRoute != nil && p.ofTier.Covers(r.otherRoute.name))
		cost := r.route.priceUnder(p).tokens
		if !onRoute || cost == 0 {
			continue
		}
		rule := p.rule.In(r.now)
		r.add(p, rule, r.limiter.KeyString(rule, r.tenant), cost)
		r.inTurns = r.inTurns || p.needsTurns()
		r.noteAllowance(p)
	}
}

// collectKey lists a charge for the limit of an API key, and reports whether it has one.
func (r *Receipt) collectKey(id string) bool {
	l, limited := r.limits.Keys.Get(id)
	if !limited {
		return false
	}
	p := r.limitOfKey(l)
	rule := p.rule.In(r.now)
	r.add(p, rule, r.limiter.KeyString(rule, id), r.route.cost.tokens)
	return true
}

// makerOf returns the id of the key that has made the caller's key if charge i is to its limit, or else "".
func (r *Receipt) makerOf(i int) string {
	if !r.ofMaker.has(i) {
		return ""
	}
	return r.caller.Key.Maker.Key
}

func (r *Receipt) add(p *rateLimit, rule *limiter.Rule, key limiter.Key, cost int64) {
	shadow := r.limits.shadow || r.isBypassed()
	r.charges = append(r.charges[:r.numCharges], limiter.Charge{Rule: rule, Key: key, Cost: cost, Shadow: shadow})
	r.turns = append(r.turns[:r.numCharges], turn{})
	r.charged[r.numCharges] = p
	r.numCharges++
}

// noteAllowance notes whether the last charge, to a limit p that counts the tenant, is one to an allowance.
func (r *Receipt) noteAllowance(p *rateLimit) {
	if p.isAllowance() {
		r.allowances.add(r.numCharges - 1)
	}
}

// isBypassed reports whether an emergency bypass applies to the request.
func (r *Receipt) isBypassed() bool {
	for i := range r.limits.Bypasses {
		b := &r.limits.Bypasses[i]
		forTenant := b.Tenant == "" || b.Tenant == r.caller.Tenant
		forRoute := b.Route == "" || (r.route != nil && b.Route == r.route.name)
		if forTenant && forRoute && r.at.Before(b.Until) {
			return true
		}
	}
	return false
}

// chargedTenant returns the tenant for whose quota and usage the request counts, or "". Any namespace can write a rule
// for a tenant's domain and send requests to it, so the domain alone charges nobody there.
func (r *Receipt) chargedTenant() string {
	if rule := r.route.rule; rule != nil && !rule.chargesDomains && r.caller.Identity.Anonymous() {
		return ""
	}
	return r.caller.Tenant
}

// anonymousKey returns the key under which limits.anonymous counts the client. Each namespace has its own count,
// because each sets the cost of its rules.
func (r *Receipt) anonymousKey(rule *limiter.Rule) limiter.Key {
	if r.route.rule == nil {
		return r.limiter.KeyAddr(rule, r.caller.Address)
	}
	client := r.client()
	return r.limiter.KeyString(rule, r.route.rule.namespace, string(client[:]))
}

// client returns the part of the caller's address that limits count.
func (r *Receipt) client() [16]byte {
	address := r.caller.Address.As16()
	if r.caller.Address.Unmap().Is6() {
		clear(address[8:]) // a /64 is one client
	}
	return address
}

// routeKey returns the key under which a route's limit counts the caller. A caller without the tenant, subject or value
// is counted by address, and never passes uncounted. Two tenants at one address then have a count each.
func (r *Receipt) routeKey(rule *limiter.Rule, by string) limiter.Key {
	switch {
	case by == "route":
		return r.limiter.KeyString(rule, "")
	case by == "subject" && r.caller.Key != nil && r.caller.Key.Maker.Subject != "":
		return r.limiter.KeyString(rule, r.caller.Key.Maker.Issuer, r.caller.Key.Maker.Subject)
	case by == "subject" && r.caller.Identity != nil && r.caller.Identity.Subject != "":
		return r.limiter.KeyString(rule, r.caller.Identity.Issuer, r.caller.Identity.GlobalSubject())
	case by == "tenant" && r.tenant != "":
		if count := r.selfServiceCount(); count != "" {
			return r.limiter.KeyString(rule, r.tenant, count)
		}
		return r.limiter.KeyString(rule, r.tenant)
	case by == "subject" && r.tenant != "" && !r.caller.Identity.Anonymous(), // a visitor chooses the domain
		strings.Contains(by, ":") && r.tenant != "":
		client := r.client()
		return r.limiter.KeyValue(rule, r.tenant, "", string(client[:])) // the key of a value has only two parts
	}
	return r.limiter.KeyAddr(rule, r.caller.Address)
}

// selfServiceCount names a further count of the tenant in the rate limit of self-service, or returns "". Whoever can
// revoke a key has another count than that key, which could otherwise prevent its own revocation.
func (r *Receipt) selfServiceCount() string {
	switch {
	case !r.route.selfService || !r.caller.Identity.HasAll(r.limits.selfService.Keys.Require):
		return ""
	case r.caller.Key == nil:
		return "people who manage keys"
	case r.caller.Key.Maker.Key == "":
		return "keys that manage keys"
	}
	return ""
}

// decide charges the limits, and returns the rejection if one is used up.
func (r *Receipt) decide() *reject.Rejection {
	if r.allowances != 0 || r.holdsAll {
		r.beginFixedHolds()
	}
	if r.inTurns {
		r.decideInTurns(func(now limiter.Instant, charges []limiter.Charge, d *limiter.Decision) bool {
			r.limiter.Decide(now, charges, d)
			return true
		})
	} else {
		r.limiter.Decide(r.now, r.charges[:r.numCharges], &r.decision)
	}
	if r.fixedHolds != 0 {
		r.detachFixedHolds()
	}
	return r.recordDecision()
}

// recordDecision records the limiter's decision, and returns the rejection if it is one.
func (r *Receipt) recordDecision() *reject.Rejection {
	d := &r.decision
	p := r.charged[d.Tightest]
	rec := r.record
	rec.Limit, rec.Remaining = p.name, d.Remaining
	rec.LimitKey = r.makerOf(d.Tightest)
	rec.Zone = d.Zone.String()
	rec.Decimals = p.shownUnit(d).Decimals
	switch {
	case !d.Admitted:
		rec.LimitResult = telemetry.LimitRefuse
	case d.WouldRefuse != 0 && r.isBypassed():
		rec.LimitResult = telemetry.LimitBypass
	case d.WouldRefuse != 0:
		rec.LimitResult = telemetry.LimitShadow
	default:
		rec.LimitResult = telemetry.LimitAdmit
	}
	p.metrics.Decided(rec.LimitResult, rec.Zone)
	if d.Admitted {
		return nil
	}
	return r.reject()
}
