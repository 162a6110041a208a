package view

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"

	"sluice/cluster/query"
	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/configapi"
	"sluice/proxy"
	"sluice/proxy/inflight"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/tenant/store"
)

// Routing shows routes and services to operators, and applies the drains of endpoints that they start. It
// implements configapi.Routing.
type Routing struct {
	d     *Deps
	topic *query.Topic[servicesRequest, servicesResponse]
}

// servicesRequest asks for the state of all services.
type servicesRequest struct{}

type servicesResponse struct {
	Services   []upstream.ServiceStatus     `json:"services"`
	Capacities map[string]inflight.Stats    `json:"capacities,omitempty"` // of the services that have one
	Holders    map[string][]inflight.Holder `json:"holders,omitempty"`    // likewise
}

// maxHolders is how many callers a node names for each service.
const maxHolders = 5

// holdersOf returns the callers with the most slots of a service.
func (r *servicesResponse) holdersOf(service string) []configapi.Holder {
	reported := r.Holders[service]
	holders := make([]configapi.Holder, len(reported))
	for i, h := range reported {
		holders[i] = configapi.Holder(h)
	}
	return holders
}

// NewRouting returns the view of routes and services, and applies drains.
func NewRouting(d *Deps) *Routing {
	r := &Routing{d: d}
	r.topic = query.Add(d.Member, query.Options[servicesRequest, servicesResponse]{
		Name: "services",
		Local: func(context.Context, *servicesRequest) *servicesResponse {
			services := d.Upstreams.Status()
			for _, s := range services {
				for i := range s.Endpoints {
					s.Endpoints[i].Inflight += d.PredecessorInFlight(s.Name, s.Endpoints[i].URL)
				}
			}
			return &servicesResponse{services, d.Gateway.Capacities(), d.Gateway.Holders(maxHolders)}
		},
	})
	d.Drains.Watch(func(drains []configapi.Drain) {
		var list []upstream.EndpointName
		for _, d := range drains {
			list = append(list, upstream.EndpointName{Service: d.Service, URL: d.Endpoint})
		}
		d.Upstreams.Drain(list)
		d.Log.Info("drained endpoints changed", telemetry.KeyCount, len(list))
	})
	return r
}

// configLocation returns the file and line of a path in the configuration.
func configLocation(doc *conf.Document, path string) string {
	at := doc.Pos(path)
	file, err := filepath.Rel(filepath.Dir(doc.File()), at.File)
	if err != nil {
		file = at.File
	}
	return fmt.Sprintf("%s:%d", file, at.Line)
}

// routeLocation returns where a route is written: in a file, or in an object of Kubernetes.
func routeLocation(doc *conf.Document, i int) string {
	if rule := doc.Routes[i].GatewayRule; rule != nil {
		return rule.Source
	}
	return configLocation(doc, fmt.Sprintf("routes[%d]", i))
}

// Routes implements configapi.Routing.
func (r *Routing) Routes() []configapi.Route {
	doc, order := r.d.Gateway.RoutesInOrder()
	list := make([]configapi.Route, 0, len(order))
	for _, i := range order {
		list = append(list, routeOf(doc, i))
	}
	return list
}

func routeOf(doc *conf.Document, i int) configapi.Route {
	c := &doc.Routes[i]
	out := configapi.Route{
		Name: c.Name, Location: routeLocation(doc, i),
		Host: c.Hosts.String(), Path: c.Path, Methods: c.Methods,
		Headers: doc.PublicHeaders(fmt.Sprintf("routes[%d].headers", i), c.Headers),
		Tenants: c.Tenants, Tiers: c.Tiers, Service: c.Service, Auth: cmp.Or(c.Auth, "required"),
		Require: c.Require, Cost: c.QuotaCost().Each, MaxBody: int64(c.MaxBody), Strip: c.Strip, Firewall: doc.WAF.Mode,
		HTTPSOnly: c.HTTPSOnly, Authorizer: c.Authorizer, MCP: c.MCP != nil,
		Rule: doc.Written(fmt.Sprintf("routes[%d].allow", i), c.Allow),
		Deny: conf.NetPrefixes(c.IP.Deny), Allow: conf.NetPrefixes(c.IP.Allow),
		TimeoutMS: milliseconds(cmp.Or(c.Timeout, doc.Services[c.Service].Timeout.Request).Std()),
	}
	out.Answer = directResponse(c)
	if c.RefusesEverybody() {
		out.Auth = "none"
		out.Require = nil
		out.Cost = 0
	}
	if c.GatewayRule != nil && len(c.GatewayRule.Headers) > 0 {
		out.Headers = map[string]string{}
		for _, m := range c.GatewayRule.Headers {
			out.Headers[m.Name] = m.Value
		}
	}
	out.RequestChanges, out.ResponseChanges = changedParts(c)
	compress := cmp.Or(c.Compress, doc.Compress)
	out.Compress = compress != nil && compress.Mode != "off"
	if len(c.ServiceFor.Tenants)+len(c.ServiceFor.Tiers) > 0 {
		out.ServiceFor = &configapi.ServiceFor{Tenants: c.ServiceFor.Tenants, Tiers: c.ServiceFor.Tiers}
	}
	for j, s := range c.Split {
		headers := doc.PublicHeaders(fmt.Sprintf("routes[%d].split[%d].headers", i, j), s.Headers)
		out.Split = append(out.Split, configapi.Split{Service: s.Service, Share: float64(s.Weight), Headers: headers})
	}
	for _, m := range c.Mirror {
		out.Mirrors = append(out.Mirrors, m.Service)
	}
	out.CostFrom = cmp.Or(c.Cost.From, c.LimitCost().From)
	if l := c.Limit; l != nil {
		out.Limit = &configapi.RouteLimit{Limit: store.LimitOf(l.Limit), By: cmp.Or(l.By, "tenant"), Mode: l.Mode}
		out.Limit.Requests = cmp.Or(l.Requests, int64(math.Ceil(float64(l.Budget))))
		out.Limit.Budget = float64(l.Budget)
		out.Limit.Unit = c.WrittenLimitCost().Counts().Name
	}
	if c.WAF != nil {
		out.Firewall = cmp.Or(c.WAF.Mode, out.Firewall)
	}
	if cors := cmp.Or(c.CORS, doc.CORS); cors != nil {
		out.Origins = cors.Origins
	}
	return out
}

// directResponse returns the response that the gateway sends in place of a service, or nil.
func directResponse(c *conf.Route) *configapi.DirectResponse {
	switch {
	case c.Maintained != nil:
		after := c.Maintained.RetryAfter.Std().Seconds()
		return &configapi.DirectResponse{Kind: "maintenance", Status: http.StatusServiceUnavailable, RetryAfter: after}
	case c.Redirect != nil:
		status, _ := strconv.Atoi(c.Redirect.Status) // conf has checked it
		return &configapi.DirectResponse{Kind: "redirect", Status: status, To: c.Redirect.To}
	case c.SelfService:
		return &configapi.DirectResponse{Kind: "self_service", Status: http.StatusOK}
	case c.Respond != nil:
		return &configapi.DirectResponse{Kind: "respond", Status: c.Respond.Status}
	}
	return nil
}

// changedParts returns which parts of requests and responses the route changes.
func changedParts(c *conf.Route) (request, response []string) {
	to, from := cmp.Or(c.Request, new(conf.RequestChanges)), cmp.Or(c.Response, new(conf.ResponseChanges))
	return used(map[string]bool{
			"path": to.Path != nil, "query": to.Query != nil, "method": to.Method != "", "host": to.Host != "",
			"headers": to.Headers != nil || len(c.SetHeaders) > 0, "body": to.Body != nil,
		}), used(map[string]bool{
			"status": len(from.Status) > 0, "location": from.Location != nil, "headers": from.Headers != nil,
			"cookies": from.Cookies != conf.CookieChanges{}, "body": from.Body != nil,
		})
}

// used returns the names that are true, in order.
func used(names map[string]bool) []string {
	maps.DeleteFunc(names, func(_ string, is bool) bool { return !is })
	return slices.Sorted(maps.Keys(names))
}

// Which implements configapi.Routing.
func (r *Routing) Which(q *configapi.RouteQuery) configapi.RouteMatch {
	return MatchRoute(r.d.Gateway.DryRun(), q)
}

// MatchRoute returns what a dry run says about a request.
func MatchRoute(dry *proxy.DryRun, q *configapi.RouteQuery) configapi.RouteMatch {
	p, checks := dry.Explain(&proxy.DryRequest{
		Method: q.Method, Host: q.Host, Path: q.Path, Query: q.Query, Header: q.Header,
		Caller: conf.TestCaller{Tenant: q.Tenant, Tier: q.Tier, Permissions: q.Permissions},
	})
	doc := dry.Document()
	a := configapi.RouteMatch{
		Path: p.Path, Tier: p.Tier, Service: p.Service, ServiceReason: p.ServiceReason, Items: []configapi.RouteVerdict{},
	}
	switch {
	case p.Rejected:
		a.Status, a.Reason = p.Status, p.Reason
	case p.Unknown != "":
		a.Reason = "The result depends on " + p.Unknown + "."
	case p.Route < 0:
		a.Reason = fmt.Sprintf("The gateway responds itself, with %d.", p.Status)
	}
	if p.Route >= 0 {
		a.Route = doc.Routes[p.Route].Name
		if !p.Rejected {
			a.Answer = directResponse(&doc.Routes[p.Route])
		}
	}
	for _, v := range checks {
		a.Items = append(a.Items, configapi.RouteVerdict{
			Route: doc.Routes[v.Index].Name, Misses: api.NotNil(v.Misses), Location: routeLocation(doc, v.Index),
		})
	}
	return a
}

// Services returns the services as all nodes see them, and which nodes have responded and which have not.
func (r *Routing) Services(ctx context.Context) (all []configapi.Service, nodes, missing []string) {
	doc, order := r.d.Gateway.RoutesInOrder()
	responses, missing := r.topic.Ask(ctx, new(servicesRequest))
	nodes = slices.Sorted(maps.Keys(responses))
	drains := r.d.Drains.List()
	users := map[string][]string{}
	for _, i := range order {
		names := doc.Routes[i].Services()
		if a, asks := doc.Authorizers[doc.Routes[i].Authorizer]; asks {
			names = append(names, a.Service)
		}
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			users[name] = append(users[name], doc.Routes[i].Name)
		}
	}
	all = []configapi.Service{}
	for _, name := range slices.Sorted(maps.Keys(doc.Services)) {
		s := doc.Services[name]
		one := configapi.Service{
			Name: name, Location: configLocation(doc, "services."+name),
			Balance: cmp.Or(s.Balance, "least_request"), Checked: s.Health != nil,
			Routes: api.NotNil(users[name]), Endpoints: []configapi.Endpoint{},
		}
		if s.Discovered {
			one.Location = "EndpointSlices"
		}
		for _, node := range nodes {
			if c, ok := responses[node].Capacities[name]; ok {
				one.Capacity = append(one.Capacity, configapi.CapacitySeen{
					Node: node, Requests: c.Capacity, InFlight: c.InFlight, Waiting: c.Waiting, Refused: c.Full + c.Late,
					PerTenant: c.PerTenant, Holders: responses[node].holdersOf(name),
				})
			}
			for _, reported := range responses[node].Services {
				if reported.Name == name {
					for _, e := range reported.Endpoints {
						addEndpointView(&one, node, &e, drains)
					}
				}
			}
		}
		all = append(all, one)
	}
	return all, nodes, missing
}

// addEndpointView adds a node's report about an endpoint.
func addEndpointView(s *configapi.Service, node string, e *upstream.EndpointStatus, drains []configapi.Drain) {
	i := slices.IndexFunc(s.Endpoints, func(known configapi.Endpoint) bool { return known.URL == e.URL })
	if i < 0 {
		i = len(s.Endpoints)
		s.Endpoints = append(s.Endpoints, configapi.Endpoint{URL: e.URL, Weight: e.Weight, Backup: e.Backup})
		for _, d := range drains {
			if d.Service == s.Name && d.Endpoint == e.URL {
				s.Endpoints[i].Drain = &d
			}
		}
	}
	one := configapi.EndpointSeen{
		Node: node, State: e.State, Drained: e.Drained, Inflight: e.Inflight, Requests: e.Exchanges, Failures: e.Failures,
		ServerErrors: e.ServerErrors, EjectedUntil: e.EjectedUntil, LastError: e.LastError,
	}
	for _, a := range e.Addresses {
		if a.State == upstream.Healthy {
			one.Addresses = append(one.Addresses, a.Address)
		}
	}
	s.Endpoints[i].Nodes = append(s.Endpoints[i].Nodes, one)
}
