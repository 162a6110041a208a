package quota

import (
	"cmp"
	"fmt"
	"time"

	"sluice/conf"
	"sluice/tenant/store"
)

// Nodes count by the newest limit that any of them knows. So the limit that follows a raise is compiled with the time
// at which the raise ends.

// admitsLess reports whether the limit a admits less than b in the long run. A raise never replaces a higher limit,
// whether that was higher when the raise was written or has risen since.
func admitsLess(a, b conf.Limit) bool {
	seconds := func(l conf.Limit) float64 { return cmp.Or(l.Per.Std(), time.Hour).Seconds() }
	return float64(a.Requests)*seconds(b) < float64(b.Requests)*seconds(a)
}

// higher returns a raise, or the usual limit if that is higher.
func higher(raise, usual *rateLimit) *rateLimit {
	if admitsLess(raise.source.limit, usual.source.limit) {
		return usual
	}
	return raise
}

// quotaRaise compiles the raise of a tenant's quota, for each tier that its credentials may name.
func (c *PolicyCompiler) quotaRaise(out *Tenant, t *store.Tenant, atMS int64) (err error) {
	out.raised = make(map[string]*rateLimit, len(c.Limits.tiers))
	out.raisedUntil = t.Raise.Until
	for name, tier := range c.Limits.tiers {
		l, usual := t.Raise.Limit.Conf(), tier.limit
		if t.Limit != nil {
			usual = t.Limit.Conf()
		}
		if admitsLess(l, usual) {
			l = usual
		}
		out.raised[name], err = c.limit(tenantLimitName, l, max(atMS, tier.atMS))
		if err != nil {
			return fmt.Errorf("raise: %w", err)
		}
	}
	return nil
}

// routeRaise replaces a tenant's limit on a route for a while.
type routeRaise struct {
	limit *routeLimit
	until time.Time
	after *routeLimit // the route's own limit, if it shares its counts with the raise; otherwise nil
}

// routeRaises compiles a tenant's raises on routes. A raise of a limit that counts by address, or all callers
// together, gives the tenant a count of its own, because other callers must not get the higher limit.
func (c *PolicyCompiler) routeRaises(out *Tenant, t *store.Tenant, atMS int64) error {
	for name, raise := range t.RouteRaises {
		c.Limits.raisesOnRoutes = true
		made := &routeRaise{limit: &routeLimit{countBy: "tenant"}, until: raise.Until}
		var err error
		made.limit.rateLimit, err = c.limitOnRoute(name, raise.Limit, atMS)
		_, own := t.Routes[name]
		rt := c.onlyLimited(name)
		if err == nil && !own && rt != nil && (rt.Limit.By == "tenant" || rt.Limit.By == "subject") {
			made.limit.countBy = rt.Limit.By
			afterRaise := c.Limits.asOf(max(atMS, raise.Until.UnixMilli()))
			made.after, err = afterRaise.compileRouteLimit(rt, routeLimitPrefix+name)
		}
		if err == nil {
			err = c.keepHigherOnRoute(made.limit, t, name, atMS)
		}
		if err != nil {
			return fmt.Errorf("route_raises.%s: %w", name, err)
		}
		if out.routeRaises == nil {
			out.routeRaises = make(map[string]*routeRaise, len(t.RouteRaises))
		}
		out.routeRaises[name] = made
	}
	return nil
}

// keepHigherOnRoute gives the raise on a route the usual limit there, for the tiers for which that is higher.
func (c *PolicyCompiler) keepHigherOnRoute(raise *routeLimit, t *store.Tenant, name string, atMS int64) (err error) {
	usual := new(routeLimit)
	own, hasOwn := t.Routes[name]
	switch rt := c.onlyLimited(name); {
	case hasOwn:
		usual.rateLimit, err = c.limitOnRoute(name, own, atMS)
	case rt != nil:
		usual, err = c.Limits.asOf(atMS).compileRouteLimit(rt, routeLimitPrefix+name)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	raise.byTier = make(map[string]*routeLimit, len(usual.byTier))
	for tier, l := range usual.byTier {
		raise.byTier[tier] = &routeLimit{rateLimit: higher(raise.rateLimit, l.rateLimit), countBy: raise.countBy}
	}
	raise.rateLimit = higher(raise.rateLimit, usual.rateLimit)
	return nil
}

// onlyLimited returns the route with this name that has a limit; nil when there is none, or several.
func (c *PolicyCompiler) onlyLimited(name string) (found *conf.Route) {
	for rt := range c.Routes {
		if rt.Name != name || rt.Limit == nil {
			continue
		}
		if found != nil && found.Limit != rt.Limit { // the matches of one rule share theirs
			return nil
		}
		found = rt
	}
	return found
}

// KeyLimit is the limit of an API key.
type KeyLimit struct {
	usual, raised *rateLimit
	until         time.Time // when the raise ends; zero: there is none
}

func (l *KeyLimit) at(now time.Time) *rateLimit {
	if now.Before(l.until) {
		return l.raised
	}
	return l.usual
}

// Key compiles the limit of an API key that was changed at a time in Unix milliseconds. It is nil if the key has none.
func (c *PolicyCompiler) Key(k *store.Key, atMS int64) (l *KeyLimit, err error) {
	if k.Limit == nil {
		return nil, nil
	}
	l = new(KeyLimit)
	if k.Raise != nil {
		raised := k.Raise.Limit.Conf()
		if admitsLess(raised, k.Limit.Conf()) {
			raised = k.Limit.Conf()
		}
		l.raised, err = c.limit(keyLimitName, raised, atMS)
		if err != nil {
			return nil, fmt.Errorf("limit: %w", err)
		}
		l.until = k.Raise.Until
	}
	l.usual, err = c.limit(keyLimitName, k.Limit.Conf(), max(atMS, l.until.UnixMilli()))
	if err != nil {
		return nil, fmt.Errorf("limit: %w", err)
	}
	return l, nil
}
