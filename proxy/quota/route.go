package quota

import (
	"iter"
	"reflect"

	"sluice/conf"
	"sluice/proxy/meter"
	"sluice/tenant/plan"
)

// Route has the limit of one route, and the cost of its requests.
type Route struct {
	name, path  string
	limit       *routeLimit
	cost        price       // under the quotas
	limitCost   price       // under the route's limit
	meter       *routeMeter // nil: neither comes from the response
	unbilled    bool        // its requests are not usage
	selfService bool
	namespace   string // of a rule of the Gateway API; "": a route of the file

	shadow     *routeLimit // nil: the route has no shadow limit
	shadowCost price

	// See [Message].
	messageLimit *routeLimit // nil: none
	messageWords string
	unlimited    bool // no limit of the route applies
}

// routeLimit is the limit that the configuration gives a route.
type routeLimit struct {
	*plan.Route
	resolve resolver
	usual   *rateLimit            // nil: none
	byTier  map[string]*rateLimit // in its place for tenants of these tiers
}

// resolver returns the enforced limit or the shadow limit of a route, and whether a tenant has it.
type resolver func(plan.Input, *plan.Route) (plan.Limit, bool)

// price is the cost that a request takes from a limit when it is admitted.
type price struct {
	tokens  int64
	metered bool // tokens is the least that must be left; the response reports the cost
}

func priceOf(c *conf.Cost) price {
	if c.From != "" {
		return price{tokens: 1, metered: true}
	}
	return price{tokens: c.Each}
}

// CompileRoute compiles a route. A meter that has not changed is taken from the previous routes, with the estimates
// that it has learned.
func (l *Limits) CompileRoute(r *conf.Route, namesakes plan.Namesakes, previous iter.Seq[*Route]) (*Route, error) {
	out := &Route{name: r.Name, path: r.Path, unbilled: r.SelfService, selfService: r.SelfService}
	if r.GatewayRule != nil {
		out.namespace = r.GatewayRule.Namespace
	}
	if !r.RefusesEverybody() {
		out.cost, out.limitCost = priceOf(r.QuotaCost()), priceOf(r.LimitCost())
		out.shadowCost = priceOf(r.WrittenLimitCost())
		out.meter = meterOf(r, previous)
	}
	var err error
	planned := namesakes.Route(r)
	out.limit, err = l.compileRouteLimit(planned, planned.Limit, plan.Input.RouteLimit)
	if err == nil && planned.Shadow != nil {
		out.shadow, err = l.compileRouteLimit(planned, planned.Shadow, plan.Input.ShadowOnRoute)
	}
	return out, err
}

// meterOf returns the meter of a route, or nil if its cost does not come from responses.
func meterOf(r *conf.Route, previous iter.Seq[*Route]) *routeMeter {
	cost := r.MeteredCost()
	if cost.From == "" {
		return nil
	}
	for was := range previous {
		if was.meter != nil && was.name == r.Name && reflect.DeepEqual(was.meter.cost, cost) {
			return was.meter
		}
	}
	return &routeMeter{Meter: meter.New(cost), cost: cost, unit: cost.Counts()}
}

// compileRouteLimit compiles a route's limit, and those of its tiers.
func (l *Limits) compileRouteLimit(r *plan.Route, written *conf.RouteLimit, resolve resolver) (*routeLimit, error) {
	out := &routeLimit{Route: r, resolve: resolve}
	if written == nil {
		return out, nil
	}
	compile := func(tier *plan.Tier) (*rateLimit, error) {
		limit, _ := resolve(plan.Input{Catalog: l.catalog, Tier: tier}, r)
		return l.compileShared(limit)
	}
	var err error
	out.usual, err = compile(nil)
	for name := range written.Tiers {
		if out.byTier == nil {
			out.byTier = make(map[string]*rateLimit)
		}
		if err == nil {
			out.byTier[name], err = compile(&plan.Tier{Name: name})
		}
	}
	return out, err
}

// priceUnder returns the cost of a request under a limit of a tier.
func (rt *Route) priceUnder(l *conf.TierLimit) price {
	switch {
	case l.Unit == "":
		return rt.cost
	case rt.meter != nil && rt.meter.unit.Name == l.Unit:
		return price{tokens: 1, metered: true}
	}
	return price{}
}
