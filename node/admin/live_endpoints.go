package admin

import (
	"cmp"
	"slices"
	"strings"

	"sluice/telemetry/series"
)

// endpointTraffic is the traffic of an operation, of a route, or of a tenant on a route.
type endpointTraffic struct {
	Service   string `json:"service,omitempty"`
	Operation string `json:"operation,omitempty"`
	Route     string `json:"route,omitempty"`
	Tenant    string `json:"tenant,omitempty"`
	Traffic
}

// liveEndpoints lists the finest parts of the traffic that are measured, the slowest first.
func (s *Server) liveEndpoints(c *call) error {
	w, err := c.liveReport()
	if err != nil {
		return err
	}
	services := map[string]string{} // by route
	routes := map[string][]Route{}  // by service
	for _, r := range s.deps.Routing.Routes() {
		services[r.Name] = r.Service
		routes[r.Service] = append(routes[r.Service], r)
	}
	var all []endpointTraffic
	described := map[string]bool{} // services with operations
	for k, p := range w.Report.Series {
		var e endpointTraffic
		switch k.Kind {
		case series.Operation:
			e.Service, e.Operation = series.Parts(k.Name)
			if strings.Contains(e.Operation, " /") { // the tools of an MCP server stand for none of its other routes
				described[e.Service] = true
			}
		case series.Route:
			e.Route, e.Service = k.Name, services[k.Name]
		case series.TenantRoute:
			e.Tenant, e.Route = series.Parts(k.Name)
			e.Service = services[e.Route]
		}
		// Left out: requests without a route, and the series for what is over a maximum.
		if _, routed := services[e.Route]; routed || e.Operation != "" {
			e.Traffic = traffic("", p, w.Report.Covered)
			all = append(all, e)
		}
	}
	tenant := c.query("tenant")
	route := c.query("route")
	service := c.query("service")
	items := slices.DeleteFunc(NotNil(all), func(e endpointTraffic) bool {
		if service != "" && e.Service != service {
			return true
		}
		var wanted bool
		switch {
		case tenant != "":
			wanted = e.Tenant == tenant && (route == "" || e.Route == route)
		case route != "":
			operationOfRoute := e.Operation != "" && s.isOperationOf(route, e.Operation, routes[e.Service])
			wanted = e.Route == route || operationOfRoute
		default:
			wanted = e.Tenant == "" && (e.Operation != "" || !described[e.Service])
		}
		return !wanted
	})
	slices.SortFunc(items, func(a, b endpointTraffic) int {
		return cmp.Or(cmp.Compare(b.P95, a.P95), cmp.Compare(a.Service, b.Service), cmp.Compare(a.Operation, b.Operation),
			cmp.Compare(a.Route, b.Route), cmp.Compare(a.Tenant, b.Tenant))
	})
	return c.ok(struct {
		Seconds float64           `json:"seconds"`
		Missing []string          `json:"missing"`
		Items   []endpointTraffic `json:"items"`
	}{w.Report.Covered.Seconds(), NotNil(w.Missing), items})
}
