package quota

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/must"
	"sluice/tenant/plan"
)

// Package plan says which limits apply. This file compiles them when a request first needs them, and caches them until
// one of their inputs changes. It cannot fail, because [PolicyCompiler] has checked the overrides.

// Plan has the limits of one tenant at one moment. Its strings must stay valid as long as it is used.
type Plan struct {
	limits *Limits
	tenant string
	tier   *tier   // nil: no tenant
	own    *Tenant // nil: it shares the limits of its tier and of the routes
	at     time.Time
}

// Tenant has the settings of a tenant, and its compiled limits.
type Tenant struct {
	settings plan.Tenant
	cached   atomic.Pointer[tenantLimits] // nil: it has sent no request
}

// tenantLimits are the limits of a tenant with one catalog and tier.
type tenantLimits struct {
	catalog  *plan.Catalog
	tier     *tier
	ofTier   tierLimits
	onRoutes sync.Map // *routeLimit → *rateLimit
}

// tierLimits are the compiled limits of a tier, by their kind.
type tierLimits struct {
	whole   []*rateLimit // enforced on the tenant as a whole, beginning with the quota
	perUser []*rateLimit // enforced on each of its users
	shadows []*rateLimit
}

// KeyLimit has the limit of an API key.
type KeyLimit struct {
	settings plan.Key
	cached   atomic.Pointer[keyLimit] // nil: it has sent no request
}

// keyLimit is the limit of an API key with one catalog and one version of its tenant.
type keyLimit struct {
	catalog *plan.Catalog
	tenant  *Tenant
	limit   *rateLimit
}

// PlanOf returns the plan of a tenant with the tier that applies to it. Without a tenant, it has only routes' limits.
func (l *Limits) PlanOf(tenant, tier string, at time.Time) Plan {
	p := Plan{limits: l, tenant: tenant, at: at}
	if tenant == "" {
		return p
	}
	p.tier = l.tiers[tier]
	own, found := l.Tenants.Get(tenant)
	if found && (!own.settings.IsPlain() || own.settings.ChangedMS > int64(l.Revision())) {
		p.own = own
	}
	return p
}

// input returns what the plan is resolved from, apart from the routes.
func (p *Plan) input() plan.Input {
	in := plan.Input{Catalog: p.limits.catalog, ID: p.tenant, Now: p.at}
	if p.tier != nil {
		in.Tier = p.tier.Tier
	}
	if p.own != nil {
		in.Tenant = &p.own.settings
	}
	if zones := p.limits.node.monthZones.Load(); zones != nil {
		in.Zones = *zones
	}
	return in
}

// ofTier returns the limits of the tenant's tier, with its own sizes.
func (p *Plan) ofTier() *tierLimits {
	if p.own == nil {
		return &p.tier.limits
	}
	return &p.ownLimits().ofTier
}

func (p *Plan) ownLimits() *tenantLimits {
	c := p.own.cached.Load()
	if c != nil && c.catalog == p.limits.catalog && c.tier == p.tier && c.ofTier.holdAt(p.at) {
		return c
	}
	c = &tenantLimits{catalog: p.limits.catalog, tier: p.tier}
	c.ofTier = p.limits.node.compileTierLimits(p.input())
	p.own.cached.Store(c)
	return c
}

// holdAt reports whether the limits of the tier are still right at a time.
func (c *tierLimits) holdAt(t time.Time) bool {
	hasEnded := func(l *rateLimit) bool { return !l.HoldsAt(t) }
	return !slices.ContainsFunc(c.whole, hasEnded) && !slices.ContainsFunc(c.perUser, hasEnded) &&
		!slices.ContainsFunc(c.shadows, hasEnded)
}

func (n *Node) compileTierLimits(in plan.Input) tierLimits {
	return tierLimits{
		whole:   n.compileChecked(in.TierLimits()),
		perUser: n.compileChecked(in.UserLimits()),
		shadows: n.compileChecked(in.ShadowLimits()),
	}
}

// compileChecked compiles limits whose settings the limiter is known to accept.
func (n *Node) compileChecked(limits []plan.Limit) (compiled []*rateLimit) {
	for _, l := range limits {
		compiled = append(compiled, must.Get(n.compile(l)))
	}
	return compiled
}

// limitOn returns the limit on a route or on a kind of its messages, or nil.
func (p *Plan) limitOn(r *routeLimit) *rateLimit {
	shared := r.usual
	if r.byTier != nil && p.tier != nil {
		shared = cmp.Or(r.byTier[p.tier.Name], shared)
	}
	if p.own == nil || p.tier == nil {
		return shared
	}
	if !p.own.settings.Overrides(r.Name) && (shared == nil || !shared.IsWithinTenant()) {
		return shared
	}
	own := &p.ownLimits().onRoutes
	if cached, found := own.Load(r); found && cached.(*rateLimit).HoldsAt(p.at) {
		return cached.(*rateLimit)
	}
	resolved, limited := r.resolve(p.input(), r.Route)
	if !limited {
		return nil
	}
	l := must.Get(p.limits.node.compile(resolved))
	own.Store(r, l)
	return l
}

// limitOfKey returns the limit of an API key of the tenant.
func (p *Plan) limitOfKey(k *KeyLimit) *rateLimit {
	c := k.cached.Load()
	if c == nil || c.catalog != p.limits.catalog || c.tenant != p.own || !c.limit.HoldsAt(p.at) {
		l := must.Get(p.limits.node.compile(p.input().KeyLimit(&k.settings)))
		c = &keyLimit{catalog: p.limits.catalog, tenant: p.own, limit: l}
		k.cached.Store(c)
	}
	return c.limit
}
