package conf_test

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/proxy/router"
)

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

func randomPath(r *rand.Rand, segments []string, ends ...string) (path string) {
	for range r.IntN(3) {
		path += "/" + oneOf(r, segments...)
	}
	return path + "/" + oneOf(r, ends...)
}

func randomRoutes(r *rand.Rand) []conf.Route {
	routes := make([]conf.Route, 2+r.IntN(16))
	for i := range routes {
		rt := conf.Route{
			Hosts:   conf.OneHost(oneOf(r, "", "", "a.b.test", "*.b.test", "*.test")),
			Path:    randomPath(r, []string{"a", "b", "{x}"}, "*", "*", "*", "a", "%61", "{y}", ""),
			Methods: oneOf(r, nil, nil, []string{"GET"}, []string{"HEAD"}, []string{"GET", "PUT"}),
			Headers: oneOf(r, []map[string]string{nil, nil, nil, {"a": "1"}, {"B": "*"}, {"A": "*", "B": "1"}}...),
			Tenants: oneOf(r, nil, nil, []string{"acme"}),
			Tiers:   oneOf(r, nil, nil, []string{"gold"}),
		}
		if r.IntN(25) == 0 {
			rt.Hosts = conf.Hosts{"*.test", "c.b.test"}
		}
		if i > 0 && r.IntN(2) == 0 { // a variant
			rt.Hosts, rt.Path = routes[i-1].Hosts, routes[i-1].Path
		}
		routes[i] = rt
	}
	return routes
}

type routedRequest struct {
	host, path, method, tenant, tier string
	header                           http.Header
}

func randomRequest(r *rand.Rand) routedRequest {
	return routedRequest{
		host:   oneOf(r, "a.b.test", "c.b.test", "b.test", "example"),
		path:   randomPath(r, []string{"a", "b", "c"}, "a", "b", ""),
		method: oneOf(r, "GET", "HEAD", "PUT", "DELETE"),
		tenant: oneOf(r, "acme", "acme", "globex", ""),
		tier:   oneOf(r, "gold", "gold", ""),
		header: oneOf(r, nil, http.Header{"A": {"1"}, "B": {"1"}}, http.Header{"A": {"2"}, "B": {"2"}}),
	}
}

func (q routedRequest) routeIn(routes ...conf.Route) int {
	var m router.Match
	router.Compile(routes).Match(q.host, q.path, q.method, q.header, &m)
	i, _ := m.Select(q.tenant, q.tier)
	return i
}

// The router, precedence and routeIndex each order routes. The index orders only by the first host and the path, and
// does not know that GET serves HEAD.
func TestChecksAgreeWithTheRouter(t *testing.T) {
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 300, Share: 0.1}) {
		r := rand.New(rand.NewPCG(seed, 0))
		routes := randomRoutes(r)
		severalHosts := slices.ContainsFunc(routes, func(rt conf.Route) bool { return len(rt.Hosts) > 1 })
		for range 15 {
			q := randomRequest(r)
			want := q.routeIn(routes...)
			if got := conf.RouteByPrecedence(routes, q.host, q.path, q.method, q.header, q.tenant, q.tier); got != want {
				t.Fatalf("seed %d, %+v: precedence has route %d, and the router %d", seed, q, got, want)
			}
			if severalHosts || q.method == "HEAD" {
				continue
			}
			meetsOtherConditions := func(rt *conf.Route) bool {
				return q.routeIn(conf.Route{Path: "/*", Headers: rt.Headers, Tenants: rt.Tenants, Tiers: rt.Tiers}) == 0
			}
			got := conf.RouteByIndex(routes, q.host, q.path, q.method, meetsOtherConditions)
			if got != want && (min(got, want) < 0 || !areVariants(&routes[got], &routes[want])) {
				t.Fatalf("seed %d, %+v: the index has route %d, and the router %d", seed, q, got, want)
			}
		}
	}
}

func areVariants(a, b *conf.Route) bool {
	return slices.Equal(a.Hosts, b.Hosts) && conf.SplitPath(a.Path).Compare(conf.SplitPath(b.Path)) == 0
}
