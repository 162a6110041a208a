package nginx

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// content returns the routes of a request that has found its location: nginx checks the caller, looks for files, and
// then proxies to the service.
func (m *migration) content(r request) []*draft.Route {
	checked := new(draft.Route)
	m.access(&r, checked)
	if draft.RefusesAll(checked.Value.IP) {
		if r.scope == r.at.scope && r.at.block != r.server.block {
			m.hidden = append(m.hidden, r.at.block)
		}
		return m.respond(r, 403)
	}
	to := pass(r.scope)
	if routes := m.withoutFile(r, to != nil); routes != nil {
		return routes
	}
	if to == nil {
		return []*draft.Route{m.unserved(r)}
	}
	if len(m.targets(&r, to.Args[0])) > 1 { // a split
		return []*draft.Route{m.serve(r, to)}
	}
	return m.eachCase(r, to.Args[0], func(r request) []*draft.Route { return []*draft.Route{m.serve(r, to)} })
}

// pass returns the directive that sends the requests of a location to a service, or nil. An if and a limit_except have
// that of their location.
func pass(s *scope) *crossplane.Directive {
	for _, name := range []string{"proxy_pass", "grpc_pass"} {
		if found := s.own(name); len(found) > 0 && len(found[0].Args) == 1 {
			return found[0]
		}
	}
	if s.kind == "if" || s.kind == "limit_except" {
		return pass(s.around)
	}
	return nil
}

// withoutFile returns the routes to which a request goes when nginx finds no file for it, or nil if none of them has a
// service or redirects.
func (m *migration) withoutFile(r request, proxies bool) []*draft.Route {
	var d *crossplane.Directive
	var target string
	if files := r.at.scope.own("try_files"); len(files) > 0 && len(files[0].Args) > 1 {
		d = files[0]
		target = lastArg(d)
	}
	servesFiles := !proxies && handler(r.at.scope) == nil
	if servesFiles && (d == nil || target == "=404") {
		d, target = errorHandler(r.scope, 404)
	}
	if d == nil || strings.HasPrefix(target, "=") || m.active[d] > 0 {
		return nil
	}
	if proxies && !strings.HasPrefix(target, "@") {
		return nil
	}
	m.active[d]++
	defer func() { m.active[d]-- }()
	r.passed = r.scopes()
	r = r.note(d, "sluice serves no files, so the requests for them take this way, too")
	routes := m.jump(r, d, target)
	leadsOn := func(e *draft.Route) bool { return e.Value.Service != "" || e.Value.Redirect != nil }
	if !slices.ContainsFunc(routes, leadsOn) {
		return nil
	}
	return routes
}

// errorHandler returns the error_page that lets another location respond in place of a status, with its target.
func errorHandler(s *scope, status int) (*crossplane.Directive, string) {
	for _, d := range s.all("error_page") {
		if len(d.Args) < 3 || !slices.Contains(d.Args, strconv.Itoa(status)) {
			continue
		}
		newStatus, target := d.Args[len(d.Args)-2], lastArg(d)
		if (newStatus == "=" || newStatus == "=200") && !strings.Contains(target, "://") {
			return d, target
		}
	}
	return nil, ""
}

// handler returns the directive by which a location responds with something other than files, or nil.
func handler(s *scope) *crossplane.Directive {
	for _, d := range s.block {
		if strings.HasSuffix(d.Directive, "_pass") || d.Directive == "stub_status" ||
			strings.Contains(d.Directive, "content") {
			return d
		}
	}
	return nil
}

// unserved returns a 404 for a location without a service. Without this route, another one would get its requests.
func (m *migration) unserved(r request) *draft.Route {
	e := &draft.Route{Value: conf.Route{Respond: &conf.Respond{Status: 404}}, Absent: true}
	if r.at.block == r.server.block {
		return m.finish(r, e)
	}
	remark := draft.Remark{Source: source(r.at.block), Why: "sluice serves no files"}
	if d := handler(r.at.scope); d != nil {
		remark = draft.Remark{Source: source(d), Why: cmp.Or(reasons[d.Directive], "sluice has nothing like it")}
	} else if strings.Contains(r.at.path, "acme-challenge") ||
		strings.HasSuffix(strings.TrimRight(r.at.path, "/"), ".well-known") {
		remark.Why += ", so " + renewal
	}
	m.hidden = append(m.hidden, r.at.block)
	e.Remark(remark)
	return m.finish(r, e)
}

// renewal says what becomes of certificates that a program has renewed through nginx.
const renewal = "certbot cannot renew certificates through it, and they will expire; " +
	"write tls: {acme: {domains: [NAME]}} in the listener in place of certificates, and sluice obtains and renews them"

// serve returns the route of a request that goes to a service.
func (m *migration) serve(r request, to *crossplane.Directive) *draft.Route {
	e := &draft.Route{Value: conf.Route{Path: r.route.Path, Auth: "none"}}
	if r.isTaintedByCaller(to.Args[0]) {
		r = r.withUnsupportedGuard(to, "the service depends on who calls, by a condition that sluice has not")
	}
	m.authRequest(&r, e)
	m.forward(&r, to, e)
	m.mirrors(&r, e)
	m.access(&r, e)
	m.limits(&r, e)
	m.responses(&r, e)
	for s := r.scope; s.kind != "server" && s.around != nil; s = s.around {
		m.left(e, s.block, func(name string) bool { return unneeded(name) || scripted(name) || name == to.Directive })
	}
	return m.finish(r, e)
}
