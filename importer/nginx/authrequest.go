package nginx

import (
	"cmp"
	"net/textproto"
	"slices"
	"strings"
	"time"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/conf"
	"sluice/importer/draft"
)

// authRequest carries over the service that decides about a request. What it cannot carry over stays a guard, which
// closes the route.
func (m *migration) authRequest(r *request, e *draft.Route) {
	for _, s := range slices.Backward(r.scopes()) {
		d := s.one("auth_request")
		if d == nil || len(d.Args) != 1 || m.resolve(r, d.Args[0]) == "off" {
			continue
		}
		if rules := m.accessRules(s, new(draft.Route)); s.value(m, "satisfy") == "any" && admitsEverybody(rules) {
			return
		}
		asking := *r
		a, why := m.authorizer(asking, d.Args[0])
		if why == "" {
			why = m.answerVariables(&asking, s, &a)
		}
		if why == "" {
			m.signIn(&asking, s, &a, e)
			why = m.draft.Ask(&e.Value, a)
		}
		if why == "" {
			*r = asking
			m.renamedAnswers(r, &a, e)
		} else {
			draft.Close(e, source(d), why)
		}
		r.authRequest = d
		return
	}
}

// asked reports whether an auth_request in a block leads to a location.
func asked(s *server, l *location, block crossplane.Directives) bool {
	return slices.ContainsFunc(block, func(d *crossplane.Directive) bool {
		return d.Directive == "auth_request" && len(d.Args) == 1 && find(s.locations, d.Args[0]) == l ||
			asked(s, l, d.Block)
	})
}

// ownQuestion has the headers that sluice sends to an authorizer by itself.
var ownQuestion = map[string]string{
	"X-Original-Uri": "{uri}", "X-Original-Url": "{scheme}://{host}{uri}", "X-Original-Method": "{method}",
	"X-Forwarded-Uri": "{uri}", "X-Forwarded-Method": "{method}", "X-Forwarded-Proto": "{scheme}",
	"X-Forwarded-Host": "{host}", "X-Forwarded-For": "{client_ip}", "X-Real-Ip": "{client_ip}",
	"X-Request-Id": "{request_id}",
}

// authorizer returns the authorizer for the location of a subrequest, or why there is none.
func (m *migration) authorizer(r request, target string) (a conf.Authorizer, why string) {
	l := find(r.server.locations, target)
	if strings.Contains(target, "://") {
		l, target = externalLocation(r.server, target), externalPath
	}
	if l == nil || strings.ContainsAny(target, "$?") || pass(l.scope) == nil || l.kind == "~" {
		return a, "its location passes the question to no service"
	}
	r.at, r.scope, r.route.Path, r.path, r.query, r.partial, r.stopped = l, l.scope, target, target, nil, nil, false
	for _, d := range l.block.Block {
		switch {
		case d.Directive == "set":
			r = m.set(r, d)
		case scripted(d.Directive), guard(d) && !isOff(d), d.Directive == "proxy_set_body", d.Directive == "error_page":
			return a, "sluice has nothing like " + d.Directive + " in the location of the question"
		}
	}
	to := pass(l.scope)
	scheme, address, _ := strings.Cut(m.resolve(&r, to.Args[0]), "://")
	host, path, hasPath := strings.Cut(address, "/")
	switch a.Path = "/" + path; {
	case !hasPath:
		a.Path = target
	case !strings.Contains(to.Args[0], "$"): // else it is the whole path
		a.Path += strings.TrimPrefix(target, l.path)
	}
	if !constant(a.Path) || to.Directive != "proxy_pass" {
		return a, "the path of the question has a variable"
	}
	if a.Service, why = m.service(&r, to, scheme+"://"+host, new(draft.Route)); why != "" {
		return a, why
	}
	wait := draft.Duration(l.scope.value(m, "proxy_read_timeout"))
	a.Protocol, a.Timeout = conf.AuthRequest, min(cmp.Or(wait, defaultWait), conf.Duration(10*time.Minute))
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
	return a, m.questionHeaders(&r, &a)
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
	return &location{block: block, scope: s.scope.inner(block), kind: "=", path: externalPath}
}

// questionHeaders carries over what the location of a subrequest sets.
func (m *migration) questionHeaders(r *request, a *conf.Authorizer) (why string) {
	for _, d := range r.scope.all("proxy_set_header") {
		if len(d.Args) != 2 || strings.EqualFold(d.Args[0], "host") || draft.Framing(d.Args[0]) {
			continue
		}
		own := ownQuestion[textproto.CanonicalMIMEHeaderKey(d.Args[0])]
		switch text, ok := m.template(r, d.Args[1]); {
		case !ok && draft.SentByGateway(d.Args[0]), text != "" && text == own:
		case !ok || strings.Contains(text, "{path."):
			return "the authorizer gets " + d.Args[0] + " from a variable that sluice has not"
		default:
			a.SetHeaders = draft.With(a.SetHeaders, d.Args[0], text)
		}
	}
	return ""
}

// atLocation is the value of a variable that has the Location of the authorizer's answer.
const atLocation = "${upstream_http_location}"

// answerVariables carries over what auth_request_set takes from the answer. In sluice a header of the answer replaces
// the client's, so its variable becomes that of the client's header.
func (m *migration) answerVariables(r *request, s *scope, a *conf.Authorizer) (why string) {
	using := func(directive, name string) (found crossplane.Directives) {
		for _, d := range r.scope.all(directive) {
			if len(d.Args) > 1 && replaceVariable(d.Args[1], name, "") != d.Args[1] {
				found = append(found, d)
			}
		}
		return found
	}
	for _, d := range s.all("auth_request_set") {
		if m.use(d); len(d.Args) != 2 {
			continue
		}
		name := nameOf(d.Args[0])
		field, ofAnswer := strings.CutPrefix(nameOf(d.Args[1]), "upstream_http_")
		if !ofAnswer || variable.FindString(d.Args[1]) != d.Args[1] {
			*r = m.set(*r, d)
			continue
		}
		field = strings.ToLower(field)
		switch headers := using("proxy_set_header", name); {
		case field == "set_cookie" && using("add_header", name) != nil:
			a.Cookies, r.variables = []string{"*"}, draft.With(r.variables, name, "")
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

// renamedAnswers keeps from the service those headers of the answer that nginx gives it under other names only.
func (m *migration) renamedAnswers(r *request, a *conf.Authorizer, e *draft.Route) {
	for _, name := range a.CopyHeaders {
		if !slices.ContainsFunc(r.scope.all("proxy_set_header"), func(d *crossplane.Directive) bool {
			return len(d.Args) > 0 && strings.EqualFold(d.Args[0], name)
		}) {
			draft.SetRequest(&e.Value, name, "")
		}
	}
}

// signIn carries over where error_page sends callers whom the authorizer does not know.
func (m *migration) signIn(r *request, s *scope, a *conf.Authorizer, e *draft.Route) {
	for _, d := range s.all("error_page") {
		last := len(d.Args) - 1
		if last < 1 || !slices.Contains(d.Args[:last], "401") {
			continue
		}
		target, named := d.Args[last], (*crossplane.Directive)(nil)
		for _, l := range r.server.scope.own("location") {
			if !slices.Equal(l.Args, []string{target}) || !strings.HasPrefix(target, "@") {
				continue
			}
			script := slices.DeleteFunc(slices.Clone(l.Block), func(d *crossplane.Directive) bool {
				return !scripted(d.Directive)
			})
			if len(script) == 1 && statusOf(script[0])/100 == 3 {
				target, named = script[0].Args[len(script[0].Args)-1], l
			}
		}
		to, ok := m.template(r, target)
		if rest, relative := strings.CutPrefix(to, "{scheme}://{host}/"); relative {
			to, named = "/"+rest, cmp.Or(named, d)
		} else if rest, absolute := strings.CutPrefix(to, "{scheme}://"); absolute {
			to = r.scheme + "://" + rest
		}
		switch {
		case nameOf(m.resolve(r, target)) == nameOf(atLocation):
			a.SignIn = conf.SignInAtLocation
		case !ok || strings.Contains(to, "{path."):
			return
		case strings.HasPrefix(to, "https://"), strings.HasPrefix(to, "http://"),
			named != nil && strings.HasPrefix(to, "/"):
			a.SignIn = to
		case strings.HasPrefix(to, "/oauth2/") && !strings.Contains(to, "?"): // as the manual of oauth2-proxy has it
			a.SignIn = to + "?rd={uri}"
			e.Note(source(d), "clients are redirected to this page")
		default:
			return
		}
		if m.use(d); named != nil {
			m.useAll(named)
		}
		return
	}
}
