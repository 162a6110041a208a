package proxy

import (
	"errors"
	"net/url"

	"sluice/conf"
	"sluice/proxy/firewall"
	"sluice/waf/crs"
)

// RouteCheck is the result of one route for a request.
type RouteCheck struct {
	Index  int      // in the configuration
	Misses []string // conditions of the route that the request does not meet
}

// Explain is [DryRun.Predict] with the results of all routes, in order of precedence.
func (d *DryRun) Explain(q *DryRequest) (p Prediction, checks []RouteCheck) {
	p = d.run(q, "", func(req *request) {
		if req.head.Path == "" { // it is malformed
			return
		}
		routes := d.snapshot.router
		host := req.head.Origin.Host
		method := req.head.HTTP.Method
		tenant, tier := req.caller.Proven()
		header := q.httpRequest().Header // stages have changed the request's own
		for _, i := range routes.Order(host, method) {
			misses := routes.FailedConditions(i, host, req.head.Path, method, header, &req.match, tenant, tier)
			checks = append(checks, RouteCheck{i, misses})
		}
	})
	return p, checks
}

// Reasons why a dry run cannot inspect a request.
var (
	ErrNoRoute   = errors.New("no route matches this method and URL")
	ErrBadTarget = errors.New("the URL has no valid path and query")
)

// Inspect returns the route of a tenant's request, and the result of its firewall, whether or not the route admits the
// caller. tenant may be empty.
func (d *DryRun) Inspect(r *crs.Request, tenant string) (route string, found firewall.DryRun, err error) {
	target, err := url.ParseRequestURI(r.Target)
	if err != nil {
		return "", found, ErrBadTarget
	}
	err = ErrNoRoute
	q := &DryRequest{
		Method: r.Method, Host: r.Host, Path: target.EscapedPath(), Query: target.RawQuery, Header: r.Header,
		Caller: conf.TestCaller{Tenant: tenant},
	}
	d.run(q, "auth", func(req *request) {
		switch {
		case req.route != nil:
			route = req.route.name
			found = req.dryRunFirewall(r)
			err = nil
		case req.head.Path == "":
			err = ErrBadTarget
		}
	})
	return route, found, err
}
