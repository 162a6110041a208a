package quota

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"time"

	"sluice/conf"
	"sluice/internal/shardmap"
	"sluice/tenant/store"
)

// Policies are the limits that operators have set at run time.
type Policies struct {
	Tenants  shardmap.Map[*Tenant]
	Keys     shardmap.Map[*KeyLimit] // of the API keys that have one
	Bypasses []Bypass                // current and expired ones; few

	tiers          map[string]*tier // those of the configuration, and the operators', which replace them
	raisesOnRoutes bool             // some tenant has a raise on a route, or had one
}

// Tenant has the limits that apply to one tenant instead of the configuration's. Absent parts change nothing.
type Tenant struct {
	quota       *rateLimit            // instead of the tier's
	byTier      map[string]*rateLimit // the tiers' quotas, as newer limits than those that applied before
	raised      map[string]*rateLimit // the quota during a raise, by tier
	raisedUntil time.Time
	routes      map[string]*routeLimit // by the route's name
	routeRaises map[string]*routeRaise // likewise
	terms       *terms                 // nil: no limit needs them
}

// Bypass is an emergency exemption from limits, for a tenant, a route, both, or everybody if it names neither.
// Requests that would have been rejected are counted.
type Bypass struct {
	Tenant, Route string // Route is the route's name
	Until         time.Time
}

// TierNames returns the names of the tiers.
func (p *Policies) TierNames() map[string]bool {
	names := make(map[string]bool, len(p.tiers))
	for name := range p.tiers {
		names[name] = true
	}
	return names
}

// HasRaisesOnRoutes reports whether some tenant has a raise on a route, or had one.
func (p *Policies) HasRaisesOnRoutes() bool { return p.raisesOnRoutes }

// KeepPolicies takes over the policies of limits with the same revision.
func (l *Limits) KeepPolicies(from *Limits) {
	l.Policies = from.Policies
	l.listedTiers = l.listedTiers || from.listedTiers
	l.concurrent = l.concurrent || from.concurrent
}

// PolicyCompiler compiles the operators' policies for limits that no request sees yet.
type PolicyCompiler struct {
	Limits *Limits
	Doc    *conf.Document
	Routes iter.Seq[*conf.Route] // of Doc, without removed ones
}

// UseTiers compiles the tiers: those of the configuration, and the operators' objects, which replace them. A tier that
// cannot be compiled is reported, and stays as in before, if that is not nil.
func (c *PolicyCompiler) UseTiers(
	objects shardmap.Map[store.Object], before *Limits, report func(store.Object, error),
) {
	l := c.Limits
	l.tiers = maps.Clone(l.fileTiers)
	use := func(name string, o store.Object) {
		err := c.useTier(name, o)
		if err == nil {
			return
		}
		report(o, err)
		if before != nil && before.tiers[name] != nil {
			l.tiers[name] = before.tiers[name]
		}
	}
	// A token can move a tenant to any tier, so no tier may be older than another.
	var newestMS int64
	for _, o := range objects.All() {
		newestMS = max(newestMS, o.UpdatedMS)
	}
	if newestMS > 0 {
		for name := range l.fileTiers {
			use(name, store.Object{UpdatedMS: newestMS})
		}
	}
	for name, o := range objects.All() {
		o.UpdatedMS = newestMS
		use(name, o)
	}
	for _, t := range l.tiers {
		l.listedTiers = l.listedTiers || t.listed
	}
}

func (c *PolicyCompiler) useTier(name string, o store.Object) error {
	settings, inFile := c.Doc.Tiers[name] // after a deletion it applies again, as newer than the deleted one
	if o.Body != nil {
		t, err := store.Parse[store.Tier](o)
		if err != nil {
			return err
		}
		settings = t.Conf()
		c.warnOfUnusedLimits(name, settings)
	} else if !inFile {
		return nil
	}
	settings.Per = cmp.Or(settings.Per, conf.Period(time.Hour))
	compiled, err := c.Limits.asOf(o.UpdatedMS).compileTier(c.Doc, name, settings)
	if err != nil {
		return err
	}
	compiled.atMS = o.UpdatedMS
	c.Limits.tiers[name] = compiled
	return nil
}

// warnOfUnusedLimits logs the limits of an operator's tier whose unit or route the configuration no longer has.
func (c *PolicyCompiler) warnOfUnusedLimits(name string, t conf.Tier) {
	log := c.Limits.node.Log
	for _, l := range t.Limits {
		if _, found := c.Doc.BudgetUnit(l.Unit); l.Unit != "" && !found {
			log.Warn("a tier has a budget in a unit that no route's cost has", "tier", name, "limit", l.Name)
		}
		for _, wanted := range l.Routes {
			if !c.hasRoute(wanted) {
				log.Warn("a tier has a limit on a route that does not exist",
					"tier", name, "limit", l.Name, "route", wanted)
			}
		}
	}
}

func (c *PolicyCompiler) hasRoute(name string) bool {
	for rt := range c.Routes {
		if rt.Name == name {
			return true
		}
	}
	return false
}

// limit compiles a limit that was set at the given time, in Unix milliseconds. Nodes count by the newest limit
// that any of them knows.
func (c *PolicyCompiler) limit(id string, l conf.Limit, atMS int64) (*rateLimit, error) {
	if l.Per == 0 {
		l.Per = conf.Period(time.Hour)
	}
	return c.Limits.asOf(atMS).compileLimit(id, l)
}

// limitOnRoute is limit for a tenant's own limit on a route, which may be a budget with decimals.
func (c *PolicyCompiler) limitOnRoute(route string, own store.Limit, atMS int64) (*rateLimit, error) {
	id, l := routeLimitPrefix+route, own.Conf()
	if own.Budget <= 0 {
		return c.limit(id, l, atMS)
	}
	u := c.Limits.units[id]
	l.Requests = countable(own.Budget, u)
	l.Per = cmp.Or(l.Per, conf.Period(time.Hour))
	return c.Limits.asOf(atMS).compileLimitCountedAs(id, id, l, u)
}

// recentChange is how long a changed limit must be marked as the newer one: longer than any window that still
// counts requests from before the change.
const recentChange = 32 * 24 * time.Hour

// Tenant compiles the settings t of a tenant, which were changed at a time in Unix milliseconds. account and the
// record of its deletions may be objects without a body. The result is nil if nothing changes for its requests.
func (c *PolicyCompiler) Tenant(t *store.Tenant, atMS int64, account, deletions store.Object) (*Tenant, error) {
	out := new(Tenant)
	if err := c.quotas(out, t, atMS); err != nil {
		return nil, err
	}
	for name, l := range t.Routes {
		p, err := c.limitOnRoute(name, l, max(atMS, t.RouteRaises[name].Until.UnixMilli()))
		if err != nil {
			return nil, fmt.Errorf("routes.%s: %w", name, err)
		}
		if out.routes == nil {
			out.routes = make(map[string]*routeLimit, len(t.Routes))
		}
		out.routes[name] = &routeLimit{rateLimit: p, countBy: "tenant"}
	}
	if err := c.routeRaises(out, t, atMS); err != nil {
		return nil, err
	}
	var err error
	out.terms, err = c.terms(t, atMS, account, lastWithBillingDay(deletions))
	if err != nil {
		return nil, err
	}
	hasQuota := out.quota != nil || out.byTier != nil || out.raised != nil
	hasRoutes := out.routes != nil || out.routeRaises != nil
	if !hasQuota && !hasRoutes && !out.hasOwnTerms() && t.Suspended == "" {
		return nil, nil
	}
	return out, nil
}

// hasOwnTerms reports whether the tenant has more than a quota and a raise. t may be nil.
func (t *Tenant) hasOwnTerms() bool { return t != nil && t.terms != nil && t.terms.beyondQuota }

// quotas compiles the replacements of the tier's quota: a raise, another tier or the tenant's own limit. at is
// when the object was changed, in Unix milliseconds.
//
// Nodes count by the newest limit that any of them knows. So the limit that applies next must always be the newer
// one: after a raise the limits from before, and after a change that removed a limit the quotas of the tiers.
func (c *PolicyCompiler) quotas(out *Tenant, t *store.Tenant, at int64) (err error) {
	base := at // the time of the limits that apply when no raise does
	if t.Raise != nil {
		base = max(at, t.Raise.Until.UnixMilli())
		if err := c.quotaRaise(out, t, at); err != nil {
			return err
		}
	}
	switch {
	case t.Limit != nil:
		if out.quota, err = c.limit(tenantLimitName, t.Limit.Conf(), base); err != nil {
			return fmt.Errorf("limit: %w", err)
		}
	case t.Tier != "":
		// A tier that no longer exists means the default tier, as in a token.
		tier := cmp.Or(c.Limits.tiers[t.Tier], c.Limits.tiers[c.Doc.Limits.DefaultTier])
		if out.quota, err = c.limit(tenantLimitName, tier.limit, max(base, tier.atMS)); err != nil {
			return fmt.Errorf("tier: %w", err)
		}
	case t.Raise != nil || time.Since(time.UnixMilli(at)) < recentChange:
		out.byTier = make(map[string]*rateLimit, len(c.Limits.tiers))
		for name, of := range c.Limits.tiers {
			if out.byTier[name], err = c.limit(tenantLimitName, of.limit, max(base, of.atMS)); err != nil {
				return fmt.Errorf("tier %s: %w", name, err)
			}
		}
	}
	return nil
}
