package liveapi

import (
	"cmp"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"sluice/node/admin/api"
	"sluice/node/admin/configapi"
	"sluice/telemetry/series"
)

// EndpointTraffic is the traffic of an operation, of a route, or of a tenant on a route.
type EndpointTraffic struct {
	Service   string `json:"service,omitempty"`
	Operation string `json:"operation,omitempty"`
	Route     string `json:"route,omitempty"`
	Tenant    string `json:"tenant,omitempty"`
	Shared    bool   `json:"shared,omitempty"` // of a route's operation: other routes' requests may be included
	Traffic
}

// liveEndpoints lists the traffic per API operation or, where a service has none, per route. With the parameter
// "tenant", it lists that tenant's traffic per route. The highest p95 latency comes first.
func (g *Group) liveEndpoints(c *api.Call) error {
	w, err := g.liveReport(c)
	if err != nil {
		return err
	}
	route := c.Query("route")
	services := map[string]string{}          // by route
	routes := map[string][]configapi.Route{} // by service
	reached := map[string]bool{}             // services that a route other than the selected one leads to
	for _, r := range g.Routing.Routes() {
		if route != "" && r.Name != route {
			for _, service := range servicesOf(&r) {
				reached[service] = true
			}
		}
		services[r.Name] = r.Service
		routes[r.Service] = append(routes[r.Service], r)
	}
	var all []EndpointTraffic
	described := map[string]bool{} // services with operations
	for k, p := range w.Report.Series {
		var e EndpointTraffic
		switch k.Kind {
		case series.Operation:
			e.Service, e.Operation = series.Parts(k.Name)
			e.Shared = reached[e.Service]
			if strings.Contains(e.Operation, " /") { // HTTP operations replace a service's routes; MCP tools do not
				described[e.Service] = true
			}
		case series.Route:
			e.Route, e.Service = k.Name, services[k.Name]
		case series.TenantRoute:
			e.Tenant, e.Route = series.Parts(k.Name)
			e.Service = services[e.Route]
		}
		// Skip requests that matched no route, and the overflow series that collect traffic beyond the series limit.
		if _, routed := services[e.Route]; routed || e.Operation != "" {
			e.Traffic = traffic("", p, w.Report.Covered)
			all = append(all, e)
		}
	}
	tenant := c.Query("tenant")
	service := c.Query("service")
	items := slices.DeleteFunc(api.NotNil(all), func(e EndpointTraffic) bool {
		if service != "" && e.Service != service {
			return true
		}
		var wanted bool
		switch {
		case tenant != "":
			wanted = e.Tenant == tenant && (route == "" || e.Route == route)
		case route != "":
			operationOfRoute := e.Operation != "" && g.isOperationOf(route, e.Operation, routes[e.Service])
			wanted = e.Route == route || operationOfRoute
		default:
			wanted = e.Tenant == "" && (e.Operation != "" || !described[e.Service])
		}
		return !wanted
	})
	slices.SortFunc(items, func(a, b EndpointTraffic) int {
		return cmp.Or(cmp.Compare(b.P95, a.P95), cmp.Compare(a.Service, b.Service), cmp.Compare(a.Operation, b.Operation),
			cmp.Compare(a.Route, b.Route), cmp.Compare(a.Tenant, b.Tenant))
	})
	return c.OK(struct {
		Seconds float64           `json:"seconds"`
		Missing []string          `json:"missing"`
		Items   []EndpointTraffic `json:"items"`
	}{w.Report.Covered.Seconds(), api.NotNil(w.Missing), items})
}

// servicesOf returns all services that may respond to a route's requests.
func servicesOf(r *configapi.Route) []string {
	services := []string{r.Service}
	for _, s := range r.Split {
		services = append(services, s.Service)
	}
	if r.ServiceFor != nil {
		services = slices.AppendSeq(services, maps.Values(r.ServiceFor.Tenants))
		services = slices.AppendSeq(services, maps.Values(r.ServiceFor.Tiers))
	}
	return services
}

// pathParameter is a parameter in the path of an operation, such as {id}.
var pathParameter = regexp.MustCompile(`\{[^}]*\}`)

// isOperationOf reports whether the requests for an operation, such as GET /items/{id}, take the route with that name.
// routes are the routes of the operation's service. Operations are measured per service, not per route, so the router
// has to be asked. If no route leads to the operation, as when the path is rewritten, all of them count as a match.
func (g *Group) isOperationOf(name, operation string, routes []configapi.Route) bool {
	at := slices.IndexFunc(routes, func(r configapi.Route) bool { return r.Name == name })
	if at < 0 {
		return false
	}
	leads := func(r configapi.Route) bool { return g.leadsTo(&r, operation) }
	return leads(routes[at]) || !slices.ContainsFunc(routes, leads)
}

// leadsTo reports whether the route has the method and path of an operation, and no earlier route takes its requests.
func (g *Group) leadsTo(r *configapi.Route, operation string) bool {
	if slices.Contains(r.RequestChanges, "path") {
		return false
	}
	method, path, _ := strings.Cut(operation, " ")
	host, _, _ := strings.Cut(r.Host, ",")
	match := g.Routing.Which(&configapi.RouteQuery{
		Method: method,
		Host:   strings.Replace(host, "*", "any", 1),
		Path:   strings.TrimSuffix(r.Strip, "/") + pathParameter.ReplaceAllString(path, "1"),
		Header: http.Header{},
	})
	for _, verdict := range match.Items {
		if verdict.Route == r.Name {
			return !slices.Contains(verdict.Misses, "path") && !slices.Contains(verdict.Misses, "methods")
		}
		if len(verdict.Misses) == 0 {
			return false
		}
	}
	return false
}
