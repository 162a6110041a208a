package proxy

import (
	"errors"
	"net/http"
	"net/url"

	"sluice/proxy/router"
	"sluice/waf/crs"
)

// DryRun is the result of the firewall for a request that is not sent.
type DryRun struct {
	Route     string
	Mode      string // off, detect or block
	Threshold int
	Paranoia  int
	Verdict   crs.Verdict
	Families  []string // of the rules that matched
	Refused   bool     // the request would not be forwarded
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
	t := DryRun{Route: snap.routes[i].name, Mode: "off"}
	p := snap.security.routes[i].of(tenant).requests
	if p == nil {
		return t, nil
	}
	if t.Mode = "detect"; p.blocks {
		t.Mode = "block"
	}
	route := snap.routes[i]
	req := request{r: &http.Request{Method: r.Method}, path: path, route: route, service: route.service}
	r.Formats = req.declaredFormats()
	t.Threshold, t.Paranoia = p.settings.Threshold, p.paranoia
	if isCall(r.Header) {
		call := newMessages(r.Header)
		call.add(r.Body)
		t.Verdict = p.runCall(*r, call.form, call.kept)
	} else {
		t.Verdict = p.runBody(r, r.Body)
	}
	t.Refused = p.refuses(&t.Verdict)
	for _, f := range t.Verdict.Findings {
		t.Families = append(t.Families, p.ruleSet.Family(f.Rule))
	}
	return t, nil
}
