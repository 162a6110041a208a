package plan

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"

	"sluice/conf"
	"sluice/tenant/store"
)

// Route has the limit that the configuration gives a route, or one kind of its messages.
type Route struct {
	Name  string           // of the limit
	Limit *conf.RouteLimit // nil: only a tenant's own limit applies there

	Shadow      *conf.RouteLimit // in place of Limit; nil: none
	shadowUnit  conf.Unit
	shadowCount string

	unit      conf.Unit
	count     string
	ambiguous bool     // a route with the same name has another limit
	tenants   []string // that it serves; nil: all
	tiers     []string // likewise
}

// Namesakes describes the routes that have a limit, by their names.
type Namesakes map[string]namesakes

type namesakes struct {
	routes int
	limit  *conf.RouteLimit
	differ bool // the matches of one Kubernetes rule share their limit, and do not differ
}

// NamesakesIn returns the namesakes among routes.
func NamesakesIn(routes []conf.Route) Namesakes {
	all := Namesakes{}
	for i := range routes {
		if r := &routes[i]; r.EnforcedLimit() != nil {
			was := all[r.Name]
			differ := was.differ || (was.routes > 0 && was.limit != r.Limit)
			all[r.Name] = namesakes{routes: was.routes + 1, limit: r.Limit, differ: differ}
		}
	}
	return all
}

// Route returns the limit of one of the routes.
func (n Namesakes) Route(r *conf.Route) *Route {
	u := r.LimitCost().Counts()
	count := RoutePrefix + r.Name
	if n[r.Name].routes > 1 {
		count = countWithConditions(r)
	}
	out := &Route{
		Name: RoutePrefix + r.Name, Limit: r.EnforcedLimit(), Shadow: r.ShadowLimit(), unit: u, count: countIn(count, u),
		ambiguous: n[r.Name].differ, tenants: r.Tenants, tiers: r.Tiers,
	}
	if out.Shadow != nil {
		out.shadowUnit = r.WrittenLimitCost().Counts()
		out.shadowCount = shadowPrefix + countIn(countWithConditions(r), out.shadowUnit)
	}
	return out
}

// Routes returns the limits of all routes of a configuration.
func Routes(doc *conf.Document) []*Route {
	namesakes := NamesakesIn(doc.Routes)
	routes := make([]*Route, len(doc.Routes))
	for i := range routes {
		routes[i] = namesakes.Route(&doc.Routes[i])
	}
	return routes
}

// Message returns a limit of one kind of message on the route r, such as the calls of an MCP tool. Tenants cannot
// override it.
func Message(r *conf.Route, name string, l *conf.RouteLimit) *Route {
	return &Route{Name: name, Limit: l, count: countWithConditions(r) + "\x00" + name}
}

// countWithConditions names the count of a route that may have namesakes. Routes that differ only in headers, tenants
// or tiers have the same name by default, but each has its own count.
func countWithConditions(r *conf.Route) string {
	if len(r.Headers)+len(r.Tenants)+len(r.Tiers) == 0 {
		return RoutePrefix + r.Name
	}
	// Header values may be secret, so the name of the count has only their hash.
	conditions := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", r.Headers, r.Tenants, r.Tiers))
	return RoutePrefix + r.Name + "\x00" + hex.EncodeToString(conditions[:8])
}

// countIn adds a unit to the name of a route's count, because tokens that were used must not become dollars.
func countIn(count string, u conf.Unit) string {
	if u.Name == "" {
		return count
	}
	return count + "\x00" + StepName(u)
}

// isOfOthers reports whether the route serves only other tenants, while a route with the same name has another limit.
func (in Input) isOfOthers(r *Route) bool {
	lacks := func(list []string, name string) bool { return len(list) > 0 && !slices.Contains(list, name) }
	return r.ambiguous && (lacks(r.tenants, in.ID) || lacks(r.tiers, in.Tier.Name))
}

// sizeFor returns a route's limit in a unit for the tenants of a tier, which may be nil.
func sizeFor(written *conf.RouteLimit, u conf.Unit, tier *Tier) store.Limit {
	l := store.LimitOf(written.Limit)
	l.Budget = float64(written.Budget)
	if tier != nil && written.Tiers[tier.Name] != 0 {
		l.Budget = float64(written.Tiers[tier.Name])
	}
	if l.Budget != 0 {
		l.Requests = int64(math.Ceil(l.Budget))
	}
	if u.Name == "" {
		l.Budget = 0
	}
	return l
}
