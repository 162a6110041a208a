package quota

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
	"reflect"

	"sluice/conf"
	"sluice/proxy/meter"
)

// Route has the limit of one route, and the cost of its requests.
type Route struct {
	name, path  string
	limit       *routeLimit // nil: none
	cost        price       // under the quotas
	limitCost   price       // under the route's limit
	meter       *routeMeter // nil: neither comes from the response
	unbilled    bool        // its requests are not usage
	selfService bool
	rule        *ruleOwner // nil: a route of the file

	// See [Message].
	messageLimit *messageLimit // nil: none
	unlimited    bool          // no limit of the route applies
}

// ruleOwner keeps the rules of one Kubernetes namespace from using up the quotas of others.
type ruleOwner struct {
	namespace      string
	chargesDomains bool
}

// routeLimit is a limit of one route.
type routeLimit struct {
	*rateLimit
	countBy string                 // tenant, subject, address, route
	byTier  map[string]*routeLimit // in its place for tenants of these tiers
}

// of returns the limit for tenants of the tier t. Both may be nil.
func (l *routeLimit) of(t *tier) *routeLimit {
	if l != nil && l.byTier != nil && t != nil {
		return cmp.Or(l.byTier[t.name], l)
	}
	return l
}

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

// CompileRoute compiles a route. limited is the result of [CountLimited]. A meter that has not changed is taken from
// the previous routes, with the estimates that it has learned.
func (l *Limits) CompileRoute(r *conf.Route, limited map[string]int, previous iter.Seq[*Route]) (*Route, error) {
	out := &Route{name: r.Name, path: r.Path, unbilled: r.SelfService, selfService: r.SelfService}
	if r.Rule != nil {
		out.rule = &ruleOwner{namespace: r.Rule.Namespace, chargesDomains: r.Rule.ChargesDomains}
	}
	if !r.RefusesEverybody() {
		out.cost, out.limitCost = priceOf(r.QuotaCost()), priceOf(r.LimitCost())
		out.meter = meterOf(r, previous)
	}
	if r.Limit == nil {
		return out, nil
	}
	l.limitedRoutes = true
	var err error
	out.limit, err = l.asOf(0).compileRouteLimit(r, countOfRoute(r, limited[r.Name]))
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

// CountLimited returns how many of the routes with a name have a limit.
func CountLimited(routes []conf.Route) map[string]int {
	counts := make(map[string]int)
	for i := range routes {
		if r := &routes[i]; r.Limit != nil {
			counts[r.Name]++
		}
	}
	return counts
}

// countOfRoute names the count of a route's limit. Routes that differ only in headers, tenants or tiers have the same
// name by default, but each has its own count.
func countOfRoute(r *conf.Route, namesakes int) string {
	id := routeLimitPrefix + r.Name
	if namesakes == 1 || len(r.Headers)+len(r.Tenants)+len(r.Tiers) == 0 {
		return id
	}
	// Header values may be secret, so the name of the count has only their hash.
	conditions := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", r.Headers, r.Tenants, r.Tiers))
	return id + "\x00" + hex.EncodeToString(conditions[:8])
}

// compileRouteLimit compiles a route's limit, and those of its tiers, with one count.
func (c *compiler) compileRouteLimit(r *conf.Route, count string) (*routeLimit, error) {
	return c.compileTieredLimit(routeLimitPrefix+r.Name, count, r.Limit, r.LimitCost().Counts())
}

func (c *compiler) compileTieredLimit(name, count string, l *conf.RouteLimit, u conf.Unit) (*routeLimit, error) {
	compile := func(tier string) (*routeLimit, error) {
		p, err := c.compileLimitCountedAs(name, count, l.InSteps(tier, u), u)
		return &routeLimit{rateLimit: p, countBy: l.By}, err
	}
	out, err := compile("")
	for tier := range l.Tiers {
		if out.byTier == nil {
			out.byTier = make(map[string]*routeLimit)
		}
		if err == nil {
			out.byTier[tier], err = compile(tier)
		}
	}
	return out, err
}

// priceUnder returns the cost of a request under a limit that is no reserve.
func (rt *Route) priceUnder(p *rateLimit) price {
	switch {
	case p.ofRoute:
		return rt.limitCost
	case p.ofTier == nil || p.ofTier.Unit == "":
		return rt.cost
	case rt.meter != nil && rt.meter.unit.Name == p.ofTier.Unit:
		return price{tokens: 1, metered: true}
	}
	return price{}
}
