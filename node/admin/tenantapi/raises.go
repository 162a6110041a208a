package tenantapi

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/tenant/store"
)

// maxRaise is how long a raise can last. For a longer time, set the limit itself.
const maxRaise = 90 * 24 * time.Hour

// RaiseBody is the body of a call that raises a limit.
type RaiseBody struct {
	Limit                    store.Limit
	Name, Route, For, Reason string
	Until                    *time.Time
}

// Raise returns the raise that the body asks for. Members that the body omits, such as the window, are copied from
// usual. Otherwise a raise from 100 a minute to 200 would become 200 an hour.
func (g *Group) Raise(b *RaiseBody, usual *store.Limit) (*store.Raise, error) {
	l := b.Limit
	if l.Per == 0 || l.Per == usual.Per {
		l.Per = usual.Per
		l.TimeZone = cmp.Or(l.TimeZone, usual.TimeZone)
		l.Window = cmp.Or(l.Window, usual.Window)
	}
	l.Burst = cmp.Or(l.Burst, usual.Burst)
	l.Concurrent = cmp.Or(l.Concurrent, usual.Concurrent)
	until, faults := api.ParseEnd(b.For, b.Until, maxRaise)
	switch {
	case b.Route != "":
		g.checkRouteLimit(&faults, "#/limit", b.Route, l)
	case l.Budget != 0:
		faults.Member("#/limit/budget", "A quota counts requests. Name the limit or the route whose budget is raised.")
	default:
		faults.CheckLimit(g.CheckLimit, "#/limit", &l)
	}
	if len(faults) > 0 {
		return nil, api.Invalid(faults...)
	}
	return &store.Raise{Limit: l, Until: until, Reason: b.Reason}, nil
}

// NeverBelow keeps a raise from lowering a limit. If r has a lower average rate than usual, it gets the size and the
// window of usual, with a warning. The call does not fail, because scripts raise limits without knowing the tier.
func NeverBelow(c *api.Call, r *store.Raise, usual store.Limit) {
	size := func(l store.Limit) float64 { return cmp.Or(l.Budget, float64(l.Requests)) }
	window := func(l store.Limit) conf.Period { return cmp.Or(l.Per, conf.Period(time.Hour)) }
	l := &r.Limit
	if size(*l)*window(usual).Std().Seconds() >= size(usual)*window(*l).Std().Seconds() {
		return
	}
	c.Warn(fmt.Sprintf("A raise never lowers a limit: it stays at %v per %v, and does not become %v per %v.",
		conf.Amount(size(usual)), window(usual), conf.Amount(size(*l)), window(*l)))
	usual.Burst = l.Burst
	usual.Concurrent = l.Concurrent
	*l = copyOf(usual)
}

func (g *Group) raiseTenant(c *api.Call, id string) error {
	var body RaiseBody
	if err := c.Decode(&body); err != nil {
		return err
	}
	return g.updateTenant(c, id, func(t *store.Tenant) error {
		switch {
		case body.Name != "" && body.Route != "":
			return api.BadMember("#/name", "Give either the name of a limit or a route.")
		case body.Name != "":
			return g.raiseNamedLimit(c, id, t, &body)
		case body.Route == "":
			return g.raiseQuota(c, id, t, &body)
		}
		usual := g.limitOnRoute(t, body.Route)
		if usual == nil {
			var faults api.Faults
			faults.CheckRoute(g.RouteNames, "#/route", body.Route, false)
			const unlimited = "This route has no limit of its own; raise the tenant's quota instead."
			return cmp.Or[error](faults.Err(), api.BadMember("#/route", unlimited))
		}
		raise, err := g.Raise(&body, usual)
		if err != nil {
			return err
		}
		tier, _, err := g.tierLimits(c, id, t)
		if err != nil {
			return err
		}
		NeverBelow(c, raise, g.routeLimitOf(t, body.Route, tier))
		t.SetRouteRaise(body.Route, *raise)
		return nil
	})
}

// raiseQuota sets the raise of a tenant's quota. It has the window of the quota unless the body names another.
func (g *Group) raiseQuota(c *api.Call, id string, t *store.Tenant, body *RaiseBody) error {
	_, limits, err := g.tierLimits(c, id, t)
	if err != nil {
		return err
	}
	if t.Limit == nil {
		warnOfUnnamedLimit(c, limits, body.Limit.Per)
	}
	replaced := replacedBy(limits, body.Limit.Per)
	ofTier := LimitOf(replaced.Limit)
	ofTier.Requests = cmp.Or(t.Limits[replaced.Name].Requests, ofTier.Requests)
	usual := copyOf(*cmp.Or(t.Limit, &ofTier))
	t.Raise, err = g.Raise(body, &store.Limit{Per: usual.Per, TimeZone: usual.TimeZone, Window: usual.Window})
	if err != nil {
		return err
	}
	if body.Limit.Per != 0 && replacedBy(limits, usual.Per) != replaced { // its own quota overrides a different limit
		usual = ofTier
	}
	NeverBelow(c, t.Raise, usual)
	return nil
}

// warnOfUnnamedLimit warns that a call without a limit's name or window changes only the first of several.
func warnOfUnnamedLimit(c *api.Call, limits []conf.TierLimit, per conf.Period) {
	if per != 0 || len(limits) == 1 {
		return
	}
	c.Warn(fmt.Sprintf("This changes only the limit %s, of %d per %v. For another one, give its name (--limit): %s.",
		limits[0].Name, limits[0].Requests, limits[0].Per, api.Listed(namesOf(limits[1:]))))
}

func namesOf(limits []conf.TierLimit) []string {
	names := make([]string, len(limits))
	for i := range limits {
		names[i] = limits[i].Name
	}
	return names
}

// usualLimit returns one of the limits of a tier as the tenant has it without a raise.
func usualLimit(t *store.Tenant, limits []conf.TierLimit, l *conf.TierLimit) store.Limit {
	if t.Limit != nil && replacedBy(limits, cmp.Or(t.Limit.Per, conf.Period(time.Hour))) == l {
		return *t.Limit
	}
	usual, own := LimitOf(l.Limit), t.Limits[l.Name]
	usual.Requests = cmp.Or(own.Requests, usual.Requests)
	usual.Budget = cmp.Or(own.Budget, float64(l.Budget))
	return usual
}

// raiseNamedLimit sets the raise of one of the limits of a tenant's tier.
func (g *Group) raiseNamedLimit(c *api.Call, id string, t *store.Tenant, body *RaiseBody) error {
	tier, limits, err := g.tierLimits(c, id, t)
	if err != nil {
		return err
	}
	names := namesOf(limits)
	at := slices.Index(names, body.Name)
	if at < 0 {
		return api.BadMember("#/name", fmt.Sprintf("The tenant's tier, %s, has no limit %q; %s.",
			tier, body.Name, conf.DidYouMean(body.Name, "limits", names)))
	}
	size := store.Limit{Requests: body.Limit.Requests, Budget: body.Limit.Budget}
	until, faults := api.ParseEnd(body.For, body.Until, maxRaise)
	switch unit := limits[at].Unit; {
	case body.Limit != size:
		faults.Member("#/limit", "With a name, give only requests or a budget; the rest is as in the tier.")
	case unit != "" && size.Budget == 0:
		faults.Member("#/limit/requests", "This limit counts "+unit+", so give a budget.")
	case unit == "" && size.Budget != 0:
		faults.Member("#/limit/budget", "This limit counts requests, so give requests.")
	}
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	usual := usualLimit(t, limits, &limits[at])
	size.Per = cmp.Or(usual.Per, conf.Period(time.Hour))
	raise := store.Raise{Limit: size, Until: until, Reason: body.Reason}
	NeverBelow(c, &raise, store.Limit{Requests: usual.Requests, Budget: usual.Budget, Per: size.Per})
	if t.LimitRaises == nil {
		t.LimitRaises = map[string]store.Raise{}
	}
	t.LimitRaises[body.Name] = raise
	return nil
}

// warnOfLowRaise warns if the settings of a tenant have a raise that is below its quota. The raise is stored unchanged,
// so that the stored tenant still equals the file from which it was applied. Nodes enforce the higher of the two.
func (g *Group) warnOfLowRaise(c *api.Call, id string, t *store.Tenant) error {
	if t.Raise == nil || !t.Raise.Until.After(time.Now()) {
		return nil
	}
	_, limits, err := g.limitsOfTier(c, cmp.Or(t.Tier, g.Facts(id, "").TokenTier))
	if err != nil {
		return err
	}
	raise := *t.Raise
	NeverBelow(c, &raise, usualLimit(t, limits, replacedBy(limits, cmp.Or(raise.Limit.Per, conf.Period(time.Hour)))))
	return nil
}

// limitOnRoute returns the limit that a tenant has on a route without a raise, or nil.
func (g *Group) limitOnRoute(t *store.Tenant, route string) *store.Limit {
	if own, ok := t.Routes[route]; ok {
		return &own
	}
	for _, r := range g.Routes() {
		if r.Name == route && r.Limit != nil {
			return &r.Limit.Limit
		}
	}
	return nil
}

// endedRaiseTTL is longer than any window that still counts requests from before the end of a raise.
const endedRaiseTTL = 32 * 24 * time.Hour

// keepEndedRaises copies the route raises that an update removes from the stored tenant into t, as expired raises.
// Their expiry tells the nodes when the route's usual limit took effect again.
func keepEndedRaises(t *store.Tenant, stored store.Object) {
	was, _ := store.Parse[store.Tenant](stored) // it has been read before, or there is none
	now := time.Now().UTC().Truncate(time.Second)
	for name, r := range was.RouteRaises {
		if _, stays := t.RouteRaises[name]; stays || now.Sub(r.Until) > endedRaiseTTL {
			continue
		}
		if r.Until.After(now) {
			r.Until = now
		}
		t.SetRouteRaise(name, r)
	}
}
