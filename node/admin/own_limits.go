package admin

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
	"sluice/tenant/store"
)

// A tenant's own limit replaces one of its tier or of a route. It begins as a copy of that one, so that a change of its
// number leaves its window and its burst as they are.

// tierName returns the tier that an operator or else the credentials give the tenant with the settings t.
func (c *call) tierName(id string, t *store.Tenant) string {
	if t.Tier != "" {
		return t.Tier
	}
	return c.s.tierOf(c, id)
}

// tierLimits returns the name and the limits of the tier that applies to the tenant with the settings t.
func (c *call) tierLimits(id string, t *store.Tenant) (string, []conf.TierLimit, error) {
	return c.limitsOfTier(c.tierName(id, t))
}

// limitsOfTier returns the name and the limits of a tier, or of the default tier if there is no such tier.
func (c *call) limitsOfTier(name string) (string, []conf.TierLimit, error) {
	all, err := c.tiersNow()
	if err != nil {
		return "", nil, err
	}
	tier, exists := all[name]
	if !exists {
		tier = all[c.s.deps.InForce().Limits.DefaultTier]
	}
	return tier.Name, tier.Conf().All(), nil
}

// replacedBy returns the limit of a tier that a tenant's own quota with this window replaces.
func replacedBy(limits []conf.TierLimit, per conf.Period) *conf.TierLimit {
	at := slices.IndexFunc(limits, func(l conf.TierLimit) bool { return l.IsQuota() && l.Per == per })
	return &limits[max(0, at)]
}

// copyOf returns a limit without what is the default anyway.
func copyOf(l store.Limit) store.Limit {
	if l.Window == "sliding" || l.Per.Calendar() {
		l.Window = ""
	}
	return l
}

// prepareLimits prepares a tenant and a merge patch, so that the patch changes only what it names of the limits that
// apply to the tenant.
func (c *call) prepareLimits(id string, t *store.Tenant, patch map[string]any) error {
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
	tier, limits, err := c.tierLimits(id, &next)
	if err != nil {
		return err
	}
	if len(quota) > 0 && t.Limit == nil {
		c.warnOfUnnamedLimit(limits, periodIn(quota))
		t.Limit = new(copyOf(LimitOf(replacedBy(limits, periodIn(quota)).Limit)))
		t.Limit.Concurrent = 0 // the tier's applies anyway
	}
	if len(quota) > 0 {
		prepareLimit(t.Limit, quota)
	}
	for name, change := range routes {
		if change, ok := change.(map[string]any); ok {
			c.s.prepareRouteLimit(t, name, tier, change)
		}
	}
	if _, named := patch["limit"]; named {
		next.Limit = nil
	}
	return amountsWithoutEffect(amounts, tier, limits, next.Limit).err()
}

// routeLimitOf returns the limit that a tenant of a tier has on a route without a raise. The route must have one.
func (s *Server) routeLimitOf(t *store.Tenant, route, tier string) store.Limit {
	l := *s.limitOnRoute(t, route)
	_, hasOwn := t.Routes[route]
	if !hasOwn {
		l = copyOf(l)
	}
	if rt := s.routeNamed(route); !hasOwn && rt != nil && rt.Limit != nil && rt.Limit.Tiers[tier] != 0 {
		l.Budget = float64(rt.Limit.Tiers[tier])
		l.Requests = int64(math.Ceil(l.Budget))
	}
	if !hasOwn && s.unitOnRoute(route).Name == "" {
		l.Budget = 0
	}
	return l
}

func (s *Server) prepareRouteLimit(t *store.Tenant, route, tier string, change map[string]any) {
	if s.limitOnRoute(t, route) == nil {
		return
	}
	l := s.routeLimitOf(t, route, tier)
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

// prepareLimit removes what contradicts the patch of a limit.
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

// amountsWithoutEffect returns a fault for each limit in a patch that the tier lacks, or that the tenant's own quota
// replaces.
func amountsWithoutEffect(patch map[string]any, tier string, limits []conf.TierLimit, own *store.Limit) faultList {
	var faults faultList
	names := namesOf(limits)
	for _, name := range slices.Sorted(maps.Keys(patch)) {
		change, _ := patch[name].(map[string]any)
		replaced := own != nil && replacedBy(limits, cmp.Or(own.Per, conf.Period(time.Hour))).Name == name
		switch {
		case change == nil:
		case !slices.Contains(names, name):
			faults.member(pointer("limits", name), fmt.Sprintf("The tenant's tier, %s, has no limit %q; %s.",
				tier, name, conf.DidYouMean(name, "limits", names)))
		case replaced && change["requests"] != nil:
			faults.member(pointer("limits", name), "The tenant's own quota replaces this limit. Change or remove that.")
		}
	}
	return faults
}

// routeNamed returns the route with a name, one with a limit if there are several; nil: there is none.
func (s *Server) routeNamed(name string) (found *conf.Route) {
	routes := s.deps.InForce().Routes
	for i := range routes {
		if routes[i].Name == name && (found == nil || routes[i].Limit != nil) {
			found = &routes[i]
		}
	}
	return found
}

// unitOnRoute returns what a tenant's own limit on a route counts.
func (s *Server) unitOnRoute(route string) conf.Unit {
	if rt := s.routeNamed(route); rt != nil {
		return rt.LimitCost().Counts()
	}
	return conf.Unit{}
}

// checkRouteLimit adds what is wrong with a tenant's limit on a route.
func (s *Server) checkRouteLimit(faults *faultList, at, route string, l store.Limit) {
	u := s.unitOnRoute(route)
	_, err := u.Steps(l.Budget)
	switch {
	case l.Budget == 0:
	case u.Name == "":
		faults.member(at+"/budget", "The route's own limit counts requests, so give requests. "+
			"A budget of the tenant's tier is set by its name.")
		return
	case err != nil:
		faults.member(at+"/budget", asSentence(err))
		return
	case l.Requests != 0 && l.Requests != int64(math.Ceil(l.Budget)):
		faults.member(at+"/requests", "Differs from the budget; give only one of them.")
	case l.Per == 0:
		faults.member(at+"/per", "A budget needs its window, such as month.")
	}
	s.checkLimit(faults, at, new(l.WithRequests()))
}

// checkAmounts adds what is wrong with a tenant's own numbers for the limits of tiers. Its tokens may name any tier.
func (c *call) checkAmounts(faults *faultList, t *store.Tenant) error {
	if len(t.Limits)+len(t.LimitRaises) == 0 {
		return nil
	}
	all, err := c.tiersNow()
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
			u, _ = c.s.deps.InForce().BudgetUnit(unit)
		}
		switch {
		case !exists:
			instead := conf.DidYouMean(name, "limits", slices.Sorted(maps.Keys(units)))
			faults.member(at, fmt.Sprintf("No tier has a limit %q; %s.", name, instead))
		case unit != "" && own.Requests != 0:
			faults.member(at+"/requests", "This limit counts "+unit+", so give a budget.")
		case unit == "" && own.Budget != 0:
			faults.member(at+"/budget", "This limit counts requests, so give requests.")
		default:
			checkAmount(faults, at+"/budget", own.Budget, u)
			checkAmount(faults, at+"/overage", *cmp.Or(own.Overage, new(0.0)), u)
		}
	}
	for name, own := range t.Limits {
		check(pointer("limits", name), name, own)
	}
	for name, raise := range t.LimitRaises {
		own := store.Amounts{Budget: raise.Limit.Budget}
		if own.Budget == 0 { // otherwise requests only repeats it
			own.Requests = raise.Limit.Requests
		}
		check(pointer("limit_raises", name, "limit"), name, own)
	}
	return nil
}

// checkAmount adds a fault if an amount other than 0 cannot be counted in a unit.
func checkAmount(faults *faultList, at string, amount float64, u conf.Unit) {
	if _, err := u.Steps(amount); amount != 0 && err != nil {
		faults.member(at, asSentence(err))
	}
}

// checkTierLimits adds what is wrong with the list of limits of the tier with a name.
func (c *call) checkTierLimits(faults *faultList, name string, t *store.Tier) error {
	asInResponses := reflect.DeepEqual(t.Limit, t.Limits[0].Limit)
	if t.Limit != (store.Limit{}) && !asInResponses {
		faults.member("#/limits", "Give either a list of limits, or requests and the members that go with it.")
	}
	for i, l := range t.Limits {
		at := fmt.Sprintf("#/limits/%d", i)
		l.Requests = max(1, l.Requests) // CheckPlan checks the amounts
		c.s.checkLimit(faults, at, &l.Limit)
		for j, route := range l.Routes {
			c.s.checkRoute(faults, fmt.Sprintf("%s/routes/%d", at, j), route, false)
		}
	}
	all, err := c.tiersNow()
	if err != nil {
		return err
	}
	var others []conf.TierLimit
	for _, other := range all {
		if other.Name != name {
			others = append(others, other.Conf().Limits...)
		}
	}
	for _, f := range c.s.deps.InForce().CheckPlan(t.Conf().Limits, others) {
		at := strings.TrimSuffix(fmt.Sprintf("#/limits/%d/%s", f.Index, f.Key), "/")
		faults.member(at, asSentence(fmt.Errorf("%s; %s", f.Message, f.Hint)))
	}
	return nil
}
