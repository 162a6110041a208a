package quota

import (
	"iter"
	"time"

	"sluice/conf"
	"sluice/internal/shardmap"
	"sluice/limiter"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// Policies are the limits that operators have set at run time, apart from tiers. They do not depend on the
// configuration, so the next one can keep them.
type Policies struct {
	Tenants  shardmap.Map[*Tenant]
	Keys     shardmap.Map[*KeyLimit] // of the API keys that have one
	Bypasses []Bypass                // current and expired ones; few

	ownConcurrent bool // a limit of some tenant or key bounds the requests in flight, or did
}

// Bypass is an emergency exemption from limits, for a tenant, a route, both, or everybody if it names neither.
// Requests that would have been rejected are counted.
type Bypass struct {
	Tenant, Route string // Route is the route's name
	Until         time.Time
}

// TierNames returns the names of the tiers.
func (l *Limits) TierNames() map[string]bool {
	names := make(map[string]bool, len(l.tiers))
	for name := range l.tiers {
		names[name] = true
	}
	return names
}

// KeepPolicies takes over the policies and the tiers of limits with the same revision.
func (l *Limits) KeepPolicies(from *Limits) {
	l.Policies = from.Policies
	l.useTiers(from.tiers)
	l.OverriddenTiers = from.OverriddenTiers
	l.concurrent = l.concurrent || from.concurrent
}

// useTiers replaces the tiers. The catalog is a new one then, so the limits of tenants are compiled again.
func (l *Limits) useTiers(tiers map[string]*tier) {
	resolved := make(map[string]*plan.Tier, len(tiers))
	for name, t := range tiers {
		resolved[name] = t.Tier
	}
	l.tiers = tiers
	l.catalog = l.catalog.WithTiers(resolved)
}

// PolicyCompiler compiles the operators' policies for limits that no request sees yet.
type PolicyCompiler struct {
	Limits   *Limits
	Doc      *conf.Document
	HasRoute func(name string) bool // Doc also has routes that were removed
}

// UseTiers compiles the tiers: those of the configuration, and the operators' objects, which replace them. A tier that
// cannot be compiled is reported, and stays as in before, if that is not nil.
func (c *PolicyCompiler) UseTiers(
	objects shardmap.Map[store.Object], before *Limits, report func(store.Object, error),
) {
	// A token can move a tenant to any tier, so no tier may be older than another. After a deletion, the tier of the
	// configuration applies again, as newer than the deleted one.
	var newestMS int64
	for _, o := range objects.All() {
		newestMS = max(newestMS, o.UpdatedMS)
	}
	l, tiers := c.Limits, map[string]*tier{}
	l.OverriddenTiers = nil
	use := func(name string, settings conf.Tier) error {
		compiled, err := l.compileTier(l.catalog.NewTier(c.Doc, name, settings, newestMS))
		if err == nil {
			tiers[name] = compiled
		}
		return err
	}
	for name, settings := range c.Doc.Tiers {
		_ = use(name, settings) // [Compile] has reported its faults
	}
	for name, o := range objects.All() {
		if o.Body == nil {
			continue
		}
		inFile := tiers[name]
		t, err := store.Parse[store.Tier](o)
		if err == nil {
			c.warnOfUnusedLimits(name, t.Conf())
			err = use(name, t.Conf())
		}
		if err != nil {
			report(o, err)
		}
		if err != nil && before != nil && before.tiers[name] != nil {
			tiers[name] = before.tiers[name]
		}
		if inFile != nil && !inFile.HasLimitsOf(tiers[name].Tier) {
			l.OverriddenTiers = append(l.OverriddenTiers, name)
		}
	}
	l.useTiers(tiers)
}

// warnOfUnusedLimits logs the limits of an operator's tier whose unit or route the configuration no longer has.
func (c *PolicyCompiler) warnOfUnusedLimits(name string, t conf.Tier) {
	log := c.Limits.node.Log
	for _, l := range t.Limits {
		if _, found := c.Doc.BudgetUnit(l.Unit); l.Unit != "" && !found {
			log.Warn("a tier has a budget in a unit that no route's cost has", "tier", name, "limit", l.Name)
		}
		for _, wanted := range l.Routes {
			if !c.HasRoute(wanted) {
				log.Warn("a tier has a limit on a route that does not exist",
					"tier", name, "limit", l.Name, "route", wanted)
			}
		}
	}
}

// Tenant reads the settings t of a tenant, which were changed at a time in Unix milliseconds. account and the record of
// its deletions may be objects without a body. The result is nil if nothing changes for its requests.
func (c *PolicyCompiler) Tenant(t *store.Tenant, atMS int64, account, deletions store.Object) (*Tenant, error) {
	now := time.Now()
	settings, err := plan.NewTenant(t, atMS, account, deletions, now)
	if err != nil {
		return nil, err
	}
	if err := c.check(settings.Written); err != nil {
		return nil, err
	}
	// The change may have removed an override, and the limit that applies since then must be the newer one.
	isRecent := now.Sub(time.UnixMilli(settings.ChangedMS)) < plan.RecentChange
	if settings.IsPlain() && !isRecent && t.Tier == "" && t.Suspended == "" {
		return nil, nil
	}
	return &Tenant{settings: settings}, nil
}

// Key reads the limit of an API key that was changed at a time in Unix milliseconds. It is nil if the key has none.
func (c *PolicyCompiler) Key(k *store.Key, atMS int64) (*KeyLimit, error) {
	if k.Limit == nil {
		return nil, nil
	}
	l := &KeyLimit{settings: plan.NewKey(k, atMS)}
	if err := c.check(l.settings.Written); err != nil {
		return nil, err
	}
	return l, nil
}

// check returns why the limiter cannot count by one of the limits that operators have written.
func (c *PolicyCompiler) check(limits iter.Seq2[string, conf.Limit]) error {
	for name, l := range limits {
		if _, err := limiter.Compile(name, l); err != nil {
			return err
		}
		c.Limits.ownConcurrent = c.Limits.ownConcurrent || l.Concurrent > 0
	}
	return nil
}
