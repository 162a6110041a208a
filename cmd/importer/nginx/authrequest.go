package nginx

import (
	"cmp"
	"net/textproto"
	"slices"
	"strings"
	"time"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// authRequest carries over the service that decides about a request. What it cannot carry over stays a guard, which
// closes the route.
func (m *migration) authRequest(r *request, e *draft.Route) {
	for _, s := range slices.Backward(r.scopes()) {
		d := s.one("auth_request")
		if d == nil || len(d.Args) != 1 || m.resolve(r, d.Args[0]) == "off" {
			continue
		}
		rules := m.accessRules(s, new(draft.Route))
		if s.value(m, "satisfy") == "any" && admitsEverybody(rules) {
			return
		}
		if why := m.useAuthorizer(r, s, d.Args[0], e); why != "" {
			draft.Close(e, source(d), why)
		}
		r.authRequest = d
		return
	}
}

// useAuthorizer gives a route the authorizer at the target of an auth_request in s, and r the variables of its
// response. why says why it cannot; then r stays as it is.
func (m *migration) useAuthorizer(r *request, s *scope, target string, e *draft.Route) (why string) {
	a, why := m.authorizer(*r, target)
	if why != "" {
		return why
	}
	authorized := *r
	if why := m.responseVariables(&authorized, s, &a); why != "" {
		return why
	}
	m.signIn(&authorized, s, &a, e)
	if why := m.draft.UseAuthorizer(&e.Value, a); why != "" {
		return why
	}
	*r = authorized
	dropRenamedHeaders(r, &a, e)
	return ""
}

// isAuthTarget reports whether an auth_request in a block leads to a location.
func isAuthTarget(s *server, l *location, block crossplane.Directives) bool {
	return slices.ContainsFunc(flat(block), func(d *crossplane.Directive) bool {
		return d.Directive == "auth_request" && len(d.Args) == 1 && s.locations.find(d.Args[0]) == l
	})
}

// authorizerHeaders has the headers that sluice sends to an authorizer by itself.
var authorizerHeaders = map[string]string{
	"X-Original-Uri": "{uri}", "X-Original-Url": "{scheme}://{host}{uri}", "X-Original-Method": "{method}",
	"X-Forwarded-Uri": "{uri}", "X-Forwarded-Method": "{method}", "X-Forwarded-Proto": "{scheme}",
	"X-Forwarded-Host": "{host}", "X-Forwarded-For": "{client_ip}", "X-Real-Ip": "{client_ip}",
	"X-Request-Id": "{request_id}",
}

// authorizer returns the authorizer for the location of a subrequest, or why there is none.
func (m *migration) authorizer(r request, target string) (a conf.Authorizer, why string) {
	l := r.server.locations.find(target)
	if strings.Contains(target, "://") {
		l, target = externalLocation(r.server, target), externalPath
	}
	if l == nil || strings.ContainsAny(target, "$?") || pass(l.scope) == nil || l.kind == regexpMatch {
		return a, "its location passes the subrequest to no service"
	}
	r = r.subrequest(l, target)
	r.route.Path = target
	r.stopped = false
	for _, d := range l.block.Block {
		switch {
		case d.Directive == "set":
			r = m.set(r, d)
		case scripted(d.Directive), guard(d) && !isOff(d), d.Directive == "proxy_set_body", d.Directive == "error_page":
			return a, "sluice has nothing like " + d.Directive + " in the location of the subrequest"
		}
	}
	to := pass(l.scope)
	scheme, address, _ := strings.Cut(m.resolve(&r, to.Args[0]), "://")
	host, path, hasPath := strings.Cut(address, "/")
	a.Path = "/" + path
	switch {
	case !hasPath:
		a.Path = target
	case !strings.Contains(to.Args[0], "$"): // else it is the whole path
		a.Path += strings.TrimPrefix(target, l.path)
	}
	if !constant(a.Path) || to.Directive != "proxy_pass" {
		return a, "the path of the subrequest has a variable"
	}
	a.Service, why = m.service(&r, to, scheme+"://"+host, new(draft.Route))
	if why != "" {
		return a, why
	}
	m.use(append(l.scope.own("proxy_set_header"), to)...)
	a.Protocol = conf.AuthRequest
	timeout := cmp.Or(draft.Duration(l.scope.value(m, "proxy_read_timeout")), defaultTimeout)
	a.Timeout = min(timeout, conf.Duration(10*time.Minute))
	switch l.scope.value(m, "proxy_method") {
	case "", "GET":
	case "$request_method":
		a.KeepMethod = true
	default:
		return a, "an authorizer is asked with GET or with the client's method"
	}
	if l.scope.value(m, "proxy_pass_request_headers") == "off" {
		a.SendHeaders = []string{"X-Request-ID"} // which it gets anyway; an empty list would mean all
	}
	why = m.subrequestHeaders(&r, &a)
	return a, why
}

// externalPath is that of an externalLocation.
const externalPath = "/_external-auth"

// externalLocation returns the location that ingress-nginx writes for the URL of an authorizer.
func externalLocation(s *server, url string) *location {
	if strings.Count(url, "/") < 3 {
		url += "/"
	}
	block := &crossplane.Directive{Directive: "location", Block: crossplane.Directives{
		{Directive: "proxy_pass", Args: []string{url}},
		{Directive: "proxy_set_header", Args: []string{"X-Auth-Request-Redirect", "$request_uri"}},
	}}
	return &location{block: block, scope: s.scope.inner(block), kind: exactMatch, path: externalPath}
}

// subrequestHeaders carries over what the location of a subrequest sets.
func (m *migration) subrequestHeaders(r *request, a *conf.Authorizer) (why string) {
	for _, d := range r.scope.all("proxy_set_header") {
		if len(d.Args) != 2 || strings.EqualFold(d.Args[0], "host") || draft.Framing(d.Args[0]) {
			continue
		}
		own := authorizerHeaders[textproto.CanonicalMIMEHeaderKey(d.Args[0])]
		text, ok := m.template(r, d.Args[1])
		switch {
		case !ok && draft.SentByGateway(d.Args[0]), text != "" && text == own:
		case !ok || strings.Contains(text, "{path."):
			return "the authorizer gets " + d.Args[0] + " from a variable that sluice has not"
		default:
			a.SetHeaders = draft.With(a.SetHeaders, d.Args[0], text)
		}
	}
	return ""
}

// atLocation is the value of a variable that has the Location of the authorizer's response.
const atLocation = "${upstream_http_location}"

// responseVariables carries over what auth_request_set takes from the authorizer's response. In sluice a header of
// that response replaces the client's, so its variable becomes that of the client's header.
func (m *migration) responseVariables(r *request, s *scope, a *conf.Authorizer) (why string) {
	using := func(directive, name string) (found crossplane.Directives) {
		for _, d := range r.scope.all(directive) {
			if len(d.Args) > 1 && replaceVariable(d.Args[1], name, "") != d.Args[1] {
				found = append(found, d)
			}
		}
		return found
	}
	for _, d := range s.all("auth_request_set") {
		m.use(d)
		if len(d.Args) != 2 {
			continue
		}
		name := nameOf(d.Args[0])
		field, fromResponse := strings.CutPrefix(nameOf(d.Args[1]), "upstream_http_")
		if !fromResponse || variable.FindString(d.Args[1]) != d.Args[1] {
			*r = m.set(*r, d)
			continue
		}
		field = strings.ToLower(field)
		headers := using("proxy_set_header", name)
		switch {
		case field == "set_cookie" && using("add_header", name) != nil:
			a.Cookies = []string{"*"}
			r.variables = draft.With(r.variables, name, "")
		case field == "location":
			r.variables = draft.With(r.variables, name, atLocation)
		case slices.ContainsFunc(headers, func(d *crossplane.Directive) bool { return draft.Identity(d.Args[0]) }):
			return "sluice writes the headers that name the caller itself, and takes them from no authorizer"
		case headers != nil:
			draft.CopyHeader(a, headerName(field))
			r.variables = draft.With(r.variables, name, "${http_"+field+"}")
		}
	}
	return ""
}

// dropRenamedHeaders keeps from the service those headers of the authorizer that nginx passes under other names only.
func dropRenamedHeaders(r *request, a *conf.Authorizer, e *draft.Route) {
	for _, name := range a.CopyHeaders {
		passed := slices.ContainsFunc(r.scope.all("proxy_set_header"), func(d *crossplane.Directive) bool {
			return len(d.Args) > 0 && strings.EqualFold(d.Args[0], name)
		})
		if !passed {
			draft.SetRequest(&e.Value, name, "")
		}
	}
}

// signIn carries over where error_page sends callers whom the authorizer rejects with 401.
func (m *migration) signIn(r *request, s *scope, a *conf.Authorizer, e *draft.Route) {
	pages := s.all("error_page")
	i := slices.IndexFunc(pages, func(d *crossplane.Directive) bool {
		return len(d.Args) > 1 && slices.Contains(d.Args[:len(d.Args)-1], "401")
	})
	if i < 0 {
		return
	}
	page := pages[i]
	target, redirecting := followRedirect(r.server, lastArg(page))
	to, ok := m.template(r, target)
	if path, local := strings.CutPrefix(to, "{scheme}://{host}/"); local {
		to = "/" + path
		redirecting = cmp.Or(redirecting, page)
	} else if rest, absolute := strings.CutPrefix(to, "{scheme}://"); absolute {
		to = r.scheme + "://" + rest
	}
	switch {
	case nameOf(m.resolve(r, target)) == nameOf(atLocation):
		a.SignIn = conf.SignInAtLocation
	case !ok || strings.Contains(to, "{path."):
		return
	case begins(to, "https://", "http://"), redirecting != nil && strings.HasPrefix(to, "/"):
		a.SignIn = to
	case strings.HasPrefix(to, "/oauth2/") && !strings.Contains(to, "?"): // as the manual of oauth2-proxy has it
		a.SignIn = to + "?rd={uri}"
		e.Note(source(page), "clients are redirected to this page")
	default:
		return
	}
	m.use(page)
	if redirecting != nil {
		m.useAll(redirecting)
	}
}

// followRedirect returns where a target redirects to, if it is a named location that does nothing else, and that
// location. It returns other targets as they are, with nil.
func followRedirect(s *server, target string) (to string, named *crossplane.Directive) {
	for _, l := range s.scope.own("location") {
		if !slices.Equal(l.Args, []string{target}) || !strings.HasPrefix(target, "@") {
			continue
		}
		script := slices.DeleteFunc(slices.Clone(l.Block), func(d *crossplane.Directive) bool {
			return !scripted(d.Directive)
		})
		if len(script) == 1 && statusOf(script[0])/100 == 3 {
			target = lastArg(script[0])
			named = l
		}
	}
	return target, named
}
