package proxy

import (
	"errors"
	"net/http"
	"net/url"

	"sluice/proxy/firewall"
	"sluice/proxy/inbound"
	"sluice/proxy/rewrite"
	"sluice/proxy/router"
	"sluice/waf/crs"
)

// DryRun is the result of the firewall for a request that is not sent.
type DryRun struct {
	Route string
	firewall.DryRun
}

// Reasons why a dry run cannot inspect a request.
var (
	ErrNoRoute   = errors.New("no route matches this method and URL")
	ErrBadTarget = errors.New("the URL has no valid path and query")
)

// DryRunFirewall inspects a request as its route would, for a tenant; "" means without one. It counts nothing and
// writes nothing.
func (g *Gateway) DryRunFirewall(r *crs.Request, tenant string) (DryRun, error) {
	snap := g.current.Load()
	u, err := url.ParseRequestURI(r.Target)
	if err != nil {
		return DryRun{}, ErrBadTarget
	}
	path, err := router.Normalize(u.EscapedPath())
	if err != nil && !errors.Is(err, router.ErrEncodedSlash) {
		return DryRun{}, ErrBadTarget
	}
	if snap == nil {
		return DryRun{}, ErrNoRoute
	}
	m := router.Match{Scope: snap.scopeFor(r.Host, path, r.Method, r.Header, u.RawQuery), Query: u.RawQuery}
	if snap.router.Match(r.Host, path, r.Method, r.Header, &m) != router.Found {
		return DryRun{}, ErrNoRoute
	}
	i, ok := m.Select(tenant, "")
	if !ok {
		return DryRun{}, ErrNoRoute
	}
	route := snap.routes[i]
	if route.service != nil {
		sent := rewrite.Request{Source: rewrite.Source{Head: &inbound.Head{HTTP: &http.Request{Method: r.Method}}}}
		sent.Head.Path = path
		sent.UseRoute(route.rewrite)
		r.Formats = route.service.openAPI.Formats(sent.Method(), sent.Path())
	}
	return DryRun{Route: route.name, DryRun: snap.firewall.Policy(i, tenant).Requests.DryRun(r)}, nil
}
