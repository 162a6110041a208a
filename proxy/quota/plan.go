package quota

import (
	"cmp"
	"time"
)

// Plan has the limits of one tenant at one moment. Its strings must stay valid as long as it is used.
type Plan struct {
	limits *Limits
	tenant string
	tier   *tier   // nil: no tenant
	own    *Tenant // nil: no policy applies to the tenant
	at     time.Time
}

// PlanOf returns the plan of a tenant with the tier that applies to it. Without a tenant, it has only routes' limits.
func (l *Limits) PlanOf(tenant, tier string, at time.Time) Plan {
	p := Plan{limits: l, tenant: tenant, at: at}
	if tenant != "" {
		p.tier = l.tiers[tier]
		p.own, _ = l.Tenants.Get(tenant)
	}
	return p
}

// quota returns the tenant's quota, unless the plan has several limits.
func (p *Plan) quota() *rateLimit {
	switch own := p.own; {
	case own == nil:
	case own.raised != nil && p.at.Before(own.raisedUntil):
		return cmp.Or(own.raised[p.tier.name], p.tier.rateLimit)
	case own.quota != nil:
		return own.quota
	case own.byTier != nil:
		return cmp.Or(own.byTier[p.tier.name], p.tier.rateLimit)
	}
	return p.tier.rateLimit
}

// hasSeveralLimits reports whether the tenant's tier or its terms make its limits more than one quota.
func (p *Plan) hasSeveralLimits() bool { return p.tier.listed || p.own.hasOwnTerms() }

// limitOf returns the limit on a route: the tenant's own, or else the route's, or nil.
func (p *Plan) limitOf(rt *Route) *routeLimit {
	if p.own != nil {
		raise := p.own.routeRaises[rt.name]
		switch own := p.own.routes[rt.name]; {
		case own == nil && rt.limit == nil:
		case raise != nil && p.at.Before(raise.until):
			return raise.limit.of(p.tier)
		case own != nil:
			return own
		case raise != nil && raise.after != nil:
			return raise.after.of(p.tier)
		}
	}
	return rt.limit.of(p.tier)
}

// onOwnTerms returns a limit of the tier, a route or an API key as it applies to the tenant. Credits and corrections
// apply only if the limit counts by tenant.
func (p *Plan) onOwnTerms(l *rateLimit, byTenant bool) *rateLimit {
	if p.own == nil || p.own.terms == nil {
		return l
	}
	t := p.own.terms
	if cached, ok := t.derived.Load(l); ok {
		d := cached.(*derivedLimit)
		if d.until.IsZero() || p.at.Before(d.until) {
			return d.limit
		}
	}
	x := p.newDerivation(l.source)
	x.terms = t
	if byTenant {
		x.account = t.account
	}
	d := &derivedLimit{limit: x.derive(l, p.tier)}
	d.until = x.until
	t.derived.Store(l, d)
	return d.limit
}

// routeLimitOnOwnTerms is onOwnTerms for a route's limit. One that tenants share stays as it is.
func (p *Plan) routeLimitOnOwnTerms(l *routeLimit) *rateLimit {
	withinTenant := l.countBy == "tenant" || l.countBy == "subject"
	if !withinTenant {
		return l.rateLimit
	}
	return p.onOwnTerms(l.rateLimit, l.countBy == "tenant")
}

// concurrencyOf returns the bound of requests in flight that belongs to the limit l. When a tenant has a limit of its
// own without one, that of its tier applies, because it protects the others.
func (p *Plan) concurrencyOf(l *rateLimit) *concurrencyLimit {
	if l.concurrent == nil && l.name == tenantLimitName {
		return p.tier.rateLimit.concurrent
	}
	return l.concurrent
}
