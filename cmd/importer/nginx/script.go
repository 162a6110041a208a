package nginx

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
)

// run returns the routes of a request that has the directives of a script before it: set, if, rewrite, break and
// return, which nginx obeys in their order. Of the routes, the first match wins, and one always matches.
func (m *migration) run(r request, script crossplane.Directives) []*draft.Route {
	for i, d := range script {
		switch {
		case d.Directive == "set":
			r = m.set(r, d)
		case d.Directive == "if":
			return m.branch(r, d, script[i+1:])
		case d.Directive == "rewrite" && len(d.Args) > 1:
			return m.rewrite(r, d, script[i+1:])
		case d.Directive == "return" && len(d.Args) > 0:
			return m.eachCase(r, lastArg(d), func(r request) []*draft.Route { return m.runReturn(r, d) })
		case d.Directive == "break":
			m.use(d)
			r.stopped = r.rewritten
			r.rewritten = false
			return m.proceed(r)
		}
	}
	return m.proceed(r)
}

// set returns r after a set.
func (m *migration) set(r request, d *crossplane.Directive) request {
	if len(d.Args) != 2 {
		return r
	}
	m.use(d)
	name := nameOf(d.Args[0])
	r.variables = draft.With(r.variables, name, m.resolve(&r, d.Args[1]))
	if r.isTainted(d.Args[1]) {
		r.tainted = draft.With(r.tainted, name, r.isTaintedByCaller(d.Args[1]))
	}
	return r
}

// proceed returns the routes of a request at the end of a script.
func (m *migration) proceed(r request) []*draft.Route {
	if r.at == nil || r.rewritten {
		return m.locate(r)
	}
	return m.content(r)
}

// divide returns the routes of the requests that meet a condition, and then those of all others.
func divide(v division, meeting func(request) []*draft.Route, others func() []*draft.Route) []*draft.Route {
	var routes []*draft.Route
	for _, part := range v.meet {
		routes = append(routes, meeting(part)...)
	}
	if v.all {
		return routes
	}
	return draft.Before(routes, others())
}

// branch returns the routes of a request at an if.
func (m *migration) branch(r request, d *crossplane.Directive, rest crossplane.Directives) []*draft.Route {
	m.use(d)
	c := parseCondition(d.Args)
	if hasRefusal(d.Block) {
		guarded, ok := m.byCaller(r, c)
		if !ok {
			guarded, ok = m.byKey(r, c)
		}
		if ok {
			m.useAll(d)
			return m.run(guarded, rest)
		}
	}
	return m.eachCase(r, c.subject, func(r request) []*draft.Route { return m.branchCase(r, d, c, rest) })
}

// branchCase is branch for requests in which the maps in the subject of the if have one value.
func (m *migration) branchCase(r request, d *crossplane.Directive, c condition,
	rest crossplane.Directives) []*draft.Route {
	if c.operator == "=" && c.value == "" && strings.HasPrefix(m.resolve(&r, c.subject), "$http_") {
		// Routes can match a header, but not its absence.
		c.operator = ""
		c.not = !c.not
	}
	v, ok := m.test(r, c)
	missesRejections := v.fit.Anywhere && !c.not && hasRefusal(d.Block)
	if !ok || missesRejections {
		return m.run(m.unknown(r, d, c), rest)
	}
	if strings.HasPrefix(c.operator, "-") {
		r = r.note(d, "sluice serves no files, so the route is that for when there is none")
	}
	skip := func(r request) []*draft.Route { return m.run(r, rest) }
	enter := func(r request) []*draft.Route {
		if r.at != nil {
			r.scope = r.at.scope.inner(d)
		}
		return m.run(r, slices.Concat(d.Block, rest))
	}
	if c.not {
		return divide(v, skip, func() []*draft.Route { return enter(r) })
	}
	return divide(v, enter, func() []*draft.Route { return skip(r) })
}

// passOver marks the directives of a script as carried over, because no request comes to those that are not.
func (m *migration) passOver(script crossplane.Directives) {
	for _, d := range script {
		if scripted(d.Directive) {
			m.use(d)
			m.passOver(d.Block)
			m.hidden = append(m.hidden, d)
		}
	}
}

func scripted(name string) bool {
	return slices.Contains([]string{"set", "if", "rewrite", "return", "break"}, name)
}

// hasRefusal reports whether a script has a return that rejects requests. 410 is for what is gone, 418 leads to a named
// location, and 503 is for maintenance.
func hasRefusal(script crossplane.Directives) bool {
	return slices.ContainsFunc(script, func(d *crossplane.Directive) bool {
		return statusOf(d) >= 400 && !slices.Contains([]int{410, 418, 503}, statusOf(d))
	})
}

// unknown returns r after an if whose condition sluice has not. It goes on as if the block were not there.
func (m *migration) unknown(r request, d *crossplane.Directive, c condition) request {
	m.useAll(d)
	byCaller := m.dependsOnCaller(&r, c.subject, 0)
	refuses := false
	for _, inner := range d.Block {
		switch {
		case len(inner.Args) == 0:
		case inner.Directive == "set":
			r.tainted = draft.With(r.tainted, nameOf(inner.Args[0]), byCaller)
		case inner.Directive == "return" || inner.Directive == "rewrite":
			refuses = refuses || byCaller || rejects(r.server, inner) || strings.Contains(c.subject, "$cookie_")
		case strings.HasSuffix(inner.Directive, "_pass"):
			refuses = refuses || byCaller
		}
	}
	if refuses {
		return r.withUnsupportedGuard(d, "sluice has no condition like it")
	}
	return r.note(d, reasons["if"])
}

// signIn matches the addresses to which callers without a session are sent.
var signIn = regexp.MustCompile(`(?i)log-?in|sign[-_]?in|auth|sso|denied|forbidden`)

// rejects reports whether a return or a rewrite rejects requests, or leads to a place that does.
func rejects(s *server, d *crossplane.Directive) bool {
	status := statusOf(d)
	if status == 418 { // it leads to a named location
		page, _ := errorHandler(s.scope, status)
		return page != nil && signIn.MatchString(strings.Join(page.Args, " "))
	}
	target := d.Args[min(1, len(d.Args)-1)]
	if status >= 400 || signIn.MatchString(target) {
		return true
	}
	l := s.locationOf(target)
	return d.Directive == "rewrite" && l != nil && l.protects()
}

// locationOf returns the location to which a target leads if its variables are ordinary words, or nil.
func (s *server) locationOf(target string) *location {
	path, _, _ := strings.Cut(variable.ReplaceAllString(target, "x"), "?")
	return s.locations.find(path)
}

// rewrite returns the routes of a request at a rewrite.
func (m *migration) rewrite(r request, d *crossplane.Directive, rest crossplane.Directives) []*draft.Route {
	m.use(d)
	v, ok := r.matching(d.Args[0])
	flag := strings.Join(d.Args[2:], " ")
	status := map[string]int{"permanent": 301, "redirect": 302}[flag]
	if begins(d.Args[1], "http://", "https://", "$scheme") {
		status = cmp.Or(status, 302)
	}
	if !ok {
		return m.run(m.unknownRewrite(r, d, flag == "break" && status == 0), rest)
	}
	matching := func(part request) []*draft.Route {
		if why := v.fit.Difference([]string{part.route.Path}); why != "" {
			part = part.note(d, why)
		}
		if r.at == nil {
			part.from = d
		}
		if status != 0 {
			return m.redirect(part, d, status, d.Args[1])
		}
		part = m.moved(part, d, d.Args[1])
		switch flag {
		case "last":
			return m.locate(part)
		case "break":
			part.rewritten = false
			part.stopped = true
			return m.proceed(part)
		}
		return m.run(part, rest)
	}
	return divide(v, matching, func() []*draft.Route { return m.run(r, rest) })
}

// unknownRewrite returns r after a rewrite for paths that sluice has no pattern for. last says whether it only changes
// the path for the service.
func (m *migration) unknownRewrite(r request, d *crossplane.Directive, last bool) request {
	if last && r.at != nil && r.partial == nil && r.path == r.original() {
		if rule, ok := draft.Rewrite(d.Args[0], withoutArguments(d.Args[1])); ok {
			r.partial = rule
			return r
		}
	}
	if l := r.server.locationOf(d.Args[1]); !last && l != nil && l != r.at && l.protects() {
		const why = "sluice has no rule like it, and this one leads to a location that checks callers"
		return r.withUnsupportedGuard(d, why)
	}
	return r.note(d, reasons["rewrite"])
}

// withoutArguments returns a target without the client's query, which sluice always keeps.
func withoutArguments(target string) string {
	suffixes := []string{
		"?", "$is_args$args", "${is_args}$args", "$is_args$query_string", "${is_args}$query_string",
		"?$args", "?$query_string", "&$args", "&$query_string",
	}
	for _, arguments := range suffixes {
		target = strings.TrimSuffix(target, arguments)
	}
	return target
}

// moved returns r with the path and the parameters of a target.
func (m *migration) moved(r request, d *crossplane.Directive, target string) request {
	target = withoutArguments(m.resolve(&r, target))
	target = replaceVariable(target, "request_uri", r.original())
	path, query, _ := strings.Cut(target, "?")
	for parameter := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(parameter, "=")
		if plain, err := url.QueryUnescape(value); err == nil && value != "" && constant(name) {
			r.query = draft.With(r.query, name, plain)
		} else if parameter != "" {
			r = r.note(d, "the service does not get "+parameter+"; see request.query")
		}
	}
	if !strings.HasPrefix(path, "/") && !strings.HasPrefix(path, "$") {
		path = "/" + path
	}
	r.path = strings.ReplaceAll(path, "//", "/")
	r.rewritten = true
	return r
}
