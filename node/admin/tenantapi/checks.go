package tenantapi

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/tenant/store"
)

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
		faults.Member(at+"/requests", "Give either requests or budget. Here they differ.")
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
	hasOverage := map[string]bool{}
	for _, tier := range all {
		settings := tier.Conf()
		for _, l := range append(settings.All(), settings.Side()...) {
			units[l.Name] = l.Unit
			hasOverage[l.Name] = hasOverage[l.Name] || !l.IsSide()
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
		case own.Overage != nil && !hasOverage[name]:
			faults.Member(at+"/overage", "A shadow limit or a limit for each user has no overage.")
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
	listed := t.Listed()
	asInResponses := reflect.DeepEqual(t.Limit, listed[0].Limit)
	if t.Limit != (store.Limit{}) && !asInResponses {
		faults.Member("#/limits", "Give either a list of limits, or requests and the members that go with it.")
	}
	for i, l := range listed {
		at := pointerToLimit(t, i)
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
		at := strings.TrimSuffix(pointerToLimit(t, f.Index)+"/"+f.Key, "/")
		faults.Member(at, api.AsSentence(fmt.Errorf("%s; %s", f.Message, f.Hint)))
	}
	return nil
}

// pointerToLimit returns where the body of a tier has the limit with an index in [store.Tier.Listed].
func pointerToLimit(t *store.Tier, index int) string {
	switch {
	case index < len(t.Limits):
		return fmt.Sprintf("#/limits/%d", index)
	case index == 0:
		return "#"
	}
	return fmt.Sprintf("#/side_limits/%d", index-max(1, len(t.Limits)))
}

// checkKindsAreMeant rejects a body that turns a side limit into a quota of the tenant without saying so. A client that
// ignores side_limits sends such a body when it is told to change one of them.
func checkKindsAreMeant(was, next *store.Tier) error {
	if next.SideLimits != nil {
		return nil
	}
	for i, l := range next.Limits {
		wasSide := slices.ContainsFunc(was.SideLimits, func(side store.TierLimit) bool { return side.Name == l.Name })
		if wasSide && l.By == "" && l.Mode == "" {
			return api.BadMember(pointerToLimit(next, i), "The limit "+l.Name+" is a shadow limit or counts each user, "+
				"and this would enforce it on the whole tenant. Give its mode and by, or send side_limits to confirm.")
		}
	}
	return nil
}
