package tenantapi

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/tenant/store"
)

// A limit that is set for one tenant overrides a limit of its tier or of a route. It begins as a copy of the overridden
// limit, so that changing only the number of requests keeps the window and the burst.

// tierName returns the tier that an operator or else the credentials give the tenant with the settings t.
func (g *Group) tierName(c *api.Call, id string, t *store.Tenant) string {
	if t.Tier != "" {
		return t.Tier
	}
	return g.TierOf(c, id)
}

// tierLimits returns the name and the limits of the tier that applies to the tenant with the settings t.
func (g *Group) tierLimits(c *api.Call, id string, t *store.Tenant) (string, []conf.TierLimit, error) {
	return g.limitsOfTier(c, g.tierName(c, id, t))
}

// limitsOfTier returns the name and the limits of a tier, or of the default tier if there is no such tier.
func (g *Group) limitsOfTier(c *api.Call, name string) (string, []conf.TierLimit, error) {
	all, err := g.tiersNow(c)
	if err != nil {
		return "", nil, err
	}
	tier, exists := all[name]
	if !exists {
		tier = all[g.InForce().Limits.DefaultTier]
	}
	return tier.Name, tier.Conf().All(), nil
}

// replacedBy returns the limit of a tier that a tenant's own quota with this window replaces.
func replacedBy(limits []conf.TierLimit, per conf.Period) *conf.TierLimit {
	at := slices.IndexFunc(limits, func(l conf.TierLimit) bool { return l.IsQuota() && l.Per == per })
	return &limits[max(0, at)]
}

// copyOf returns a copy of a limit that omits its window type if that is the default.
func copyOf(l store.Limit) store.Limit {
	if l.Window == "sliding" || l.Per.Calendar() {
		l.Window = ""
	}
	return l
}

// prepareLimits runs before a merge patch is applied to a tenant. It copies the inherited limits that the patch touches
// into t, so that the members which the patch omits keep their effective values. It may also change patch.
func (g *Group) prepareLimits(c *api.Call, id string, t *store.Tenant, patch map[string]any) error {
	quota, _ := patch["limit"].(map[string]any)
	routes, _ := patch["routes"].(map[string]any)
	amounts, _ := patch["limits"].(map[string]any)
	if len(quota)+len(routes)+len(amounts) == 0 {
		return nil
	}
	next := *t
	if tier, named := patch["tier"]; named {
		next.Tier, _ = tier.(string)
	}
	tier, limits, err := g.tierLimits(c, id, &next)
	if err != nil {
		return err
	}
	if len(quota) > 0 && t.Limit == nil {
		warnOfUnnamedLimit(c, limits, periodIn(quota))
		t.Limit = new(copyOf(LimitOf(replacedBy(limits, periodIn(quota)).Limit)))
		t.Limit.Concurrent = 0 // the tier's concurrency limit applies without being copied
	}
	if len(quota) > 0 {
		prepareLimit(t.Limit, quota)
	}
	for name, change := range routes {
		if change, ok := change.(map[string]any); ok {
			g.prepareRouteLimit(t, name, tier, change)
		}
	}
	if _, named := patch["limit"]; named {
		next.Limit = nil
	}
	return amountsWithoutEffect(amounts, tier, limits, next.Limit).Err()
}

// routeLimitOf returns the limit that a tenant of a tier has on a route without a raise. The route must have one.
func (g *Group) routeLimitOf(t *store.Tenant, route, tier string) store.Limit {
	l := *g.limitOnRoute(t, route)
	_, hasOwn := t.Routes[route]
	if !hasOwn {
		l = copyOf(l)
	}
	if rt := g.routeNamed(route); !hasOwn && rt != nil && rt.Limit != nil && rt.Limit.Tiers[tier] != 0 {
		l.Budget = float64(rt.Limit.Tiers[tier])
		l.Requests = int64(math.Ceil(l.Budget))
	}
	if !hasOwn && g.unitOnRoute(route).Name == "" {
		l.Budget = 0
	}
	return l
}

func (g *Group) prepareRouteLimit(t *store.Tenant, route, tier string, change map[string]any) {
	if g.limitOnRoute(t, route) == nil {
		return
	}
	l := g.routeLimitOf(t, route, tier)
	prepareLimit(&l, change)
	if t.Routes == nil {
		t.Routes = store.RouteLimits{}
	}
	t.Routes[route] = l
}

// periodIn returns the window that the patch of a limit names; 0: none that is valid.
func periodIn(change map[string]any) conf.Period {
	text, _ := change["per"].(string)
	per, _ := conf.ParsePeriod(text) // the schema reports a wrong one
	return per
}

// prepareLimit clears the members of a limit that would contradict a merge patch. For example, it clears the budget if
// the patch sets "requests".
func prepareLimit(l *store.Limit, change map[string]any) {
	if _, named := change["requests"]; named {
		l.Budget = 0
	} else if change["budget"] != nil {
		change["requests"] = nil
	}
	switch per := periodIn(change); {
	case per.Calendar():
		l.Window = ""
	case per != 0:
		*l = copyOf(*l)
		l.TimeZone = ""
	}
}

// amountsWithoutEffect returns a fault for each named limit in a patch that would have no effect, because the tier has
// no such limit, or because the tenant's own quota overrides it.
func amountsWithoutEffect(patch map[string]any, tier string, limits []conf.TierLimit, own *store.Limit) api.Faults {
	var faults api.Faults
	names := namesOf(limits)
	for _, name := range slices.Sorted(maps.Keys(patch)) {
		change, _ := patch[name].(map[string]any)
		replaced := own != nil && replacedBy(limits, cmp.Or(own.Per, conf.Period(time.Hour))).Name == name
		switch {
		case change == nil:
		case !slices.Contains(names, name):
			faults.Member(api.Pointer("limits", name), fmt.Sprintf("The tenant's tier, %s, has no limit %q; %s.",
				tier, name, conf.DidYouMean(name, "limits", names)))
		case replaced && change["requests"] != nil:
			faults.Member(api.Pointer("limits", name),
				"The tenant's own quota replaces this limit. Change or remove that.")
		}
	}
	return faults
}

// routeNamed returns the route with a name, one with a limit if there are several; nil: there is none.
func (g *Group) routeNamed(name string) (found *conf.Route) {
	routes := g.InForce().Routes
	for i := range routes {
		if routes[i].Name == name && (found == nil || routes[i].Limit != nil) {
			found = &routes[i]
		}
	}
	return found
}

// unitOnRoute returns what a tenant's own limit on a route counts.
func (g *Group) unitOnRoute(route string) conf.Unit {
	if rt := g.routeNamed(route); rt != nil {
		return rt.LimitCost().Counts()
	}
	return conf.Unit{}
}

// checkRouteLimit adds what is wrong with a tenant's limit on a route.
func (g *Group) checkRouteLimit(faults *api.Faults, at, route string, l store.Limit) {
	u := g.unitOnRoute(route)
	_, err := u.Steps(l.Budget)
	switch {
	case l.Budget == 0:
	case u.Name == "":
		faults.Member(at+"/budget", "The route's own limit counts requests, so give requests. "+
			"A budget of the tenant's tier is set by its name.")
		return
	case err != nil:
		faults.Member(at+"/budget", api.AsSentence(err))
		return
	case l.Requests != 0 && l.Requests != int64(math.Ceil(l.Budget)):
		faults.Member(at+"/requests", "Differs from the budget; give only one of them.")
	case l.Per == 0:
		faults.Member(at+"/per", "A budget needs its window, such as month.")
	}
	faults.CheckLimit(g.CheckLimit, at, new(l.WithRequests()))
}

// checkAmounts validates the amounts with which a tenant overrides or raises named limits. It accepts the limits of all
// tiers, because the tenant's tokens may name any tier.
func (g *Group) checkAmounts(c *api.Call, faults *api.Faults, t *store.Tenant) error {
	if len(t.Limits)+len(t.LimitRaises) == 0 {
		return nil
	}
	all, err := g.tiersNow(c)
	if err != nil {
		return err
	}
	units := map[string]string{}
	for _, tier := range all {
		for _, l := range tier.Conf().All() {
			units[l.Name] = l.Unit
		}
	}
	check := func(at, name string, own store.Amounts) {
		unit, exists := units[name]
		var u conf.Unit
		if unit != "" {
			u, _ = g.InForce().BudgetUnit(unit)
		}
		switch {
		case !exists:
			instead := conf.DidYouMean(name, "limits", slices.Sorted(maps.Keys(units)))
			faults.Member(at, fmt.Sprintf("No tier has a limit %q; %s.", name, instead))
		case unit != "" && own.Requests != 0:
			faults.Member(at+"/requests", "This limit counts "+unit+", so give a budget.")
		case unit == "" && own.Budget != 0:
			faults.Member(at+"/budget", "This limit counts requests, so give requests.")
		default:
			checkAmount(faults, at+"/budget", own.Budget, u)
			checkAmount(faults, at+"/overage", *cmp.Or(own.Overage, new(0.0)), u)
		}
	}
	for name, own := range t.Limits {
		check(api.Pointer("limits", name), name, own)
	}
	for name, raise := range t.LimitRaises {
		own := store.Amounts{Budget: raise.Limit.Budget}
		if own.Budget == 0 { // with a budget, Requests is only derived from it
			own.Requests = raise.Limit.Requests
		}
		check(api.Pointer("limit_raises", name, "limit"), name, own)
	}
	return nil
}

// checkAmount adds a fault if an amount other than 0 cannot be counted in a unit.
func checkAmount(faults *api.Faults, at string, amount float64, u conf.Unit) {
	if _, err := u.Steps(amount); amount != 0 && err != nil {
		faults.Member(at, api.AsSentence(err))
	}
}

// checkTierLimits adds what is wrong with the list of limits of the tier with a name.
func (g *Group) checkTierLimits(c *api.Call, faults *api.Faults, name string, t *store.Tier) error {
	asInResponses := reflect.DeepEqual(t.Limit, t.Limits[0].Limit)
	if t.Limit != (store.Limit{}) && !asInResponses {
		faults.Member("#/limits", "Give either a list of limits, or requests and the members that go with it.")
	}
	for i, l := range t.Limits {
		at := fmt.Sprintf("#/limits/%d", i)
		l.Requests = max(1, l.Requests) // CheckPlan checks the amounts
		faults.CheckLimit(g.CheckLimit, at, &l.Limit)
		for j, route := range l.Routes {
			faults.CheckRoute(g.RouteNames, fmt.Sprintf("%s/routes/%d", at, j), route, false)
		}
	}
	all, err := g.tiersNow(c)
	if err != nil {
		return err
	}
	var others []conf.TierLimit
	for _, other := range all {
		if other.Name != name {
			others = append(others, other.Conf().Limits...)
		}
	}
	for _, f := range g.InForce().CheckPlan(t.Conf().Limits, others) {
		at := strings.TrimSuffix(fmt.Sprintf("#/limits/%d/%s", f.Index, f.Key), "/")
		faults.Member(at, api.AsSentence(fmt.Errorf("%s; %s", f.Message, f.Hint)))
	}
	return nil
}

// warnOfHourlyLimits warns of each limit of a tenant that omits "per", and so defaults to an hour, although the limit
// that it overrides has another window.
func (g *Group) warnOfHourlyLimits(c *api.Call, id string, t *store.Tenant) error {
	for name, l := range t.Routes {
		if usual := g.limitOnRoute(new(store.Tenant), name); usual != nil {
			warnIfHourly(c, fmt.Sprintf("The limit of the tenant %s on the route %+q", id, name), l.Per, usual.Per)
		}
	}
	if t.Limit == nil || t.Limit.Per != 0 {
		return nil
	}
	tier := t.Tier
	if tier == "" {
		tier = g.Facts(id, "").TokenTier
	}
	_, limits, err := g.limitsOfTier(c, tier)
	if err != nil {
		return err
	}
	warnIfHourly(c, "The limit of the tenant "+id, 0, replacedBy(limits, conf.Period(time.Hour)).Per)
	return nil
}

// warnIfHourly warns if a limit has no window, and replaces one whose window is not an hour.
func warnIfHourly(c *api.Call, limit string, given, replaced conf.Period) {
	if given == 0 && replaced != 0 && replaced != conf.Period(time.Hour) {
		c.Warn(fmt.Sprintf("%s has no per, so it is hourly. It replaces a limit per %v: "+
			"write per: %[2]v, or per: 1h if you mean that.", limit, replaced))
	}
}
