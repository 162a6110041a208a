package proxy

import (
	"cmp"
	"net/http"

	"sluice/conf"
	"sluice/proxy/mcp"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/router"
)

// addGuard compiles the guard of a route to an MCP server.
func (c *compiler) addGuard(path string, r *conf.Route, out *route) {
	o := mcp.Options{
		Node: c.g.deps.MCP, Issuers: c.doc.Auth.Issuers, Limits: &c.out.limits, Quota: out.quota, CORS: out.access.CORS,
	}
	if out.access.ByAuthorizer {
		o.Issuers = nil // their tokens do not count here
	}
	if was := c.g.live().findRoute(func(rt *route) bool { return rt.mcp != nil && rt.name == r.Name }); was != nil {
		o.Previous = was.mcp
	}
	var err error
	out.mcp, err = mcp.Compile(r, o)
	c.fault(path+".mcp", err)
}

// guardMCP checks the message of a request to an MCP server, and selects its limits and its endpoint.
func (req *request) guardMCP() *reject.Rejection {
	if req.route.mcp == nil || req.service() == nil {
		return nil
	}
	x := req.beginMCP(req.route.mcp)
	counted, rej := x.Admit()
	if counted != nil {
		req.useQuota(counted)
	}
	if rej != nil {
		return rej
	}
	if endpoint, inSession := x.Endpoint(); inSession && !req.exchange.Pin(endpoint) {
		return mcp.EndpointGone
	}
	return nil
}

// beginMCP makes MCP the protocol of the request.
func (req *request) beginMCP(guard *mcp.Guard) *mcp.Exchange {
	x := guard.Begin(mcp.Request{
		Head: &req.head, Body: &req.body, Caller: &req.caller.Caller,
		Quota: &req.quota, Payment: &req.payment, Record: &req.record, ResponseHeader: req.response.Header(),
	})
	req.protocol = x
	return x
}

// mcpGuard returns the guard of the route or, until the caller has selected that, of the best candidate; or nil.
func (req *request) mcpGuard() *mcp.Guard {
	if req.route != nil {
		return req.route.mcp
	}
	if candidates := req.match.Candidates(); len(candidates) > 0 {
		return req.snapshot.routes[candidates[0]].mcp
	}
	return nil
}

// mayHaveWrongHost reports whether an MCP server has responded as the official ones do to a public Host: that of Python
// with 421, and those of TypeScript and Go with 403, which may have other causes.
func (req *request) mayHaveWrongHost() bool {
	if req.route == nil || req.route.mcp == nil {
		return false
	}
	status := req.exchange.In.Status
	return status == http.StatusMisdirectedRequest || (status == http.StatusForbidden && req.service().Host == "")
}

// serveMCPMetadata serves the metadata of an MCP server, and reports whether the request was for that. It is public,
// also for pages of any origin.
func (req *request) serveMCPMetadata() bool {
	head, snap := &req.head, req.snapshot
	method := head.HTTP.Method
	path, ok := mcp.ResourcePath(head.Path)
	if !ok || (method != http.MethodGet && method != http.MethodHead && method != http.MethodOptions) {
		return false
	}
	m := req.match.Fresh()
	if snap.router.Match(head.Origin.Host, cmp.Or(path, "/"), http.MethodPost, head.HTTP.Header, &m) != router.Found {
		return false
	}
	rt := snap.routes[m.Candidates()[0]]
	if rt.mcp == nil {
		return false
	}
	document := rt.mcp.Metadata(&head.Origin, path)
	if document == nil {
		return false
	}
	req.cors, req.record.Route = nil, rt.name
	req.response.Set("Access-Control-Allow-Origin", "*")
	if method == http.MethodOptions {
		req.response.Set("Access-Control-Allow-Headers", "*")
		req.sendHead(http.StatusNoContent, response.FromEndpoint)
	} else {
		req.sendText(http.StatusOK, "application/json", document)
	}
	return true
}
