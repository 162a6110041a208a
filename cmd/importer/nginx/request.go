package nginx

import (
	"maps"
	"net/textproto"
	"regexp"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
	"sluice/internal/regex"
)

// request stands for all requests that nginx treats alike so far. It goes through the configuration as they do. Where
// nginx would treat some of them differently, it is divided; each part ends as a route. Its texts have placeholders for
// the parts of the client's path. A copy is independent of the original, because maps and slices are never changed.
type request struct {
	server       *server
	host, scheme string     // the host is a pattern, or "" for any
	route        conf.Route // the conditions, and the addresses that are refused so far
	fit          draft.Fit
	matches      func(path string) bool // see draft.Element.Matches

	path      string            // $uri
	query     map[string]string // parameters that rewrites have added
	partial   *conf.Rewrite     // a last rewrite for some of the paths
	rewritten bool              // the location is to be chosen again
	stopped   bool              // by break after a rewrite, so that the path in proxy_pass does not count
	variables map[string]string // of set and map, and the groups of expressions
	tainted   map[string]bool   // variables that an unknown condition may have set; true if that depends on the caller

	at     *location // nil before one is chosen
	scope  *scope    // whose settings hold
	from   *crossplane.Directive
	passed []*scope // of earlier locations that have checked the caller
	jumps  int

	remarks           []draft.Remark
	unsupportedGuards []draft.Remark // what may reject these requests and is not understood; it closes their routes
	credential        bool           // callers without a certificate or a key are refused

	authRequest *crossplane.Directive // that is carried over, or has closed the route
}

// variable matches a variable of nginx in a text.
var variable = regexp.MustCompile(`\$(?:\{\w+\}|[0-9]|\w+)`)

func nameOf(v string) string { return strings.Trim(v, "${}") }

// headerName returns the name of the header that $http_NAME stands for.
func headerName(name string) string {
	return textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(name, "_", "-"))
}

// constant reports whether a resolved text is the same for all requests.
func constant(text string) bool {
	return !variable.MatchString(text) && !draft.PathPart.MatchString(text)
}

// note returns r with a remark about a directive.
func (r request) note(d *crossplane.Directive, why string) request {
	r.remarks = append(slices.Clip(r.remarks), draft.Remark{Source: source(d), Why: why})
	return r
}

// withUnsupportedGuard returns r with a directive that may reject it in a way that sluice cannot reproduce.
func (r request) withUnsupportedGuard(d *crossplane.Directive, why string) request {
	r.unsupportedGuards = append(slices.Clip(r.unsupportedGuards), draft.Remark{Source: source(d), Why: why})
	return r
}

// setLocation puts r into a location, whose settings then hold.
func (r *request) setLocation(l *location) {
	r.at = l
	r.scope = l.scope
}

// subrequest returns the request that nginx makes for r to a path in another location.
func (r request) subrequest(l *location, path string) request {
	r.setLocation(l)
	r.path = path
	r.query = nil
	r.partial = nil
	return r
}

// scopes returns the scopes whose checks a request passes, in their order.
func (r *request) scopes() []*scope { return append(slices.Clip(r.passed), r.scope) }

// original returns the path that the client sent.
func (r *request) original() string { return draft.PathTemplate(r.route.Path) }

// pattern returns that of the present path. whole is false when a placeholder is a part of a segment; then the
// pattern has more paths.
func (r *request) pattern() (pattern string, whole bool) {
	parts := strings.Split(r.path, "/")
	for i, part := range parts {
		found := draft.PathPart.FindString(part)
		partial := found != "" && found != part
		restInMiddle := part == "{path.*}" && i < len(parts)-1
		switch {
		case variable.MatchString(part), partial, restInMiddle:
			return draft.Below(strings.Join(parts[:i], "/")), false
		case part == "{path.*}":
			parts[i] = "*"
		case found != "":
			parts[i] = "{" + strings.TrimPrefix(part, "{path.")
		}
	}
	return strings.Join(parts, "/"), true
}

// below returns those of the requests whose present path matches a pattern. ok is false when there are none.
func (r request) below(pattern string) (_ request, ok bool) {
	own, _ := r.pattern()
	both, ok := draft.MeetPaths(own, pattern)
	if !ok || both == own {
		return r, ok
	}
	client := both
	if r.path != r.original() {
		if strings.Count(both, "/") < strings.Count(own, "/") {
			return r, false // /a/* has /a, but a rewrite to /a/$1 does not lead there
		}
		template := draft.Renamed(r.original(), own, both)
		client = strings.NewReplacer("{path.*}", "*", "{path.", "{").Replace(template)
	}
	r.variables = renamed(r.variables, own, both)
	r.query = renamed(r.query, own, both)
	r.route.Path = client
	r.path = draft.PathTemplate(both)
	return r, true
}

func renamed(texts map[string]string, from, to string) map[string]string {
	texts = maps.Clone(texts)
	for name, text := range texts {
		texts[name] = draft.Renamed(text, from, to)
	}
	return texts
}

// capture returns r with the groups that an expression finds in a text. ok is false unless it matches all that the text
// stands for, and finds the same.
func (r request) capture(expression *regexp.Regexp, text string) (_ request, ok bool) {
	const separator = "\n"
	all, ok := draft.Template(text, func(sample string) (string, bool) {
		found := expression.FindStringSubmatch(sample)
		if found == nil {
			return "", false
		}
		return strings.Join(found[1:], separator), true
	})
	if !ok || expression.NumSubexp() == 0 {
		return r, ok
	}
	groups := strings.Split(all, separator)
	for i, name := range expression.SubexpNames()[1:] {
		r.variables = draft.With(r.variables, strconv.Itoa(i+1), groups[i])
		if name != "" {
			r.variables[name] = groups[i]
		}
	}
	return r, true
}

// division is what a condition makes of a request.
type division struct {
	meet []request // those that meet it
	all  bool      // there are no others
	fit  draft.Fit // how meet differs from the condition
}

// matching divides r by an expression for its present path. ok is false when sluice has no patterns for that.
func (r request) matching(text string) (v division, ok bool) {
	expression, err := regex.Compile(text)
	if err == nil && !variable.MatchString(r.path) {
		if all, ok := r.capture(expression, r.path); ok || constant(r.path) {
			return either(all, ok), true
		}
	}
	own, whole := r.pattern()
	patterns, fit, ok := draft.Paths(text)
	if !ok || !whole || err != nil {
		// The patterns are only bounds. The outcome is known if r is outside them all.
		mayMatch := slices.ContainsFunc(patterns, func(bound string) bool {
			_, meets := draft.MeetPaths(own, bound)
			return meets
		})
		return v, !mayMatch
	}
	for _, pattern := range patterns {
		part, ok := r.below(pattern)
		if !ok {
			continue
		}
		part, ok = part.fitting(expression, fit)
		if ok {
			v.meet = append(v.meet, part)
		}
	}
	v.fit = fit
	return v, true
}

// fitting returns r, which has a pattern of an expression, with its groups. ok is false when it matches no path of r.
func (r request) fitting(expression *regexp.Regexp, fit draft.Fit) (_ request, ok bool) {
	if all, ok := r.capture(expression, r.path); ok {
		fit.Wider = false
		all.fit = all.fit.And(fit)
		return all, true
	}
	own, _ := r.pattern()
	if fit.Wider && !draft.MayMatch(expression.MatchString, own) && !strings.Contains(own, "{") {
		return r, false
	}
	r.fit = r.fit.And(fit)
	if fit.Wider && r.path == r.original() {
		r.matches = expression.MatchString
	}
	r, _ = r.capture(draft.Loosened(expression), r.path) // without groups, what uses them is incomplete
	return r, true
}

// either returns the division of requests that all meet a condition, or all miss it.
func either(r request, meets bool) division {
	if meets {
		return division{meet: []request{r}, all: true}
	}
	return division{}
}

// resolve replaces the variables in text whose values are the same for all of r.
func (m *migration) resolve(r *request, text string) string {
	if !strings.Contains(text, "$") || m.depth > 8 { // maps may refer to each other
		return text
	}
	m.depth++
	defer func() { m.depth-- }()
	text = variable.ReplaceAllStringFunc(text, func(v string) string {
		name := nameOf(v)
		if value, ok := r.variables[name]; ok {
			return value
		}
		if name == "uri" || name == "document_uri" {
			return r.path
		}
		if cases, _ := m.cases(*r, name); len(cases) == 1 {
			return cases[0].variables[name]
		}
		return "${" + name + "}" // so that what follows a value cannot become a part of the name
	})
	return bare.ReplaceAllString(text, "$$$1$2")
}

// bare matches a variable that needs no braces.
var bare = regexp.MustCompile(`\$\{(\w+)\}([^\w$]|$)`)

// finish returns the route of a request with what is known about its callers.
func (m *migration) finish(r request, e *draft.Route) *draft.Route {
	e.Value.Path = r.route.Path
	e.Value.Methods = r.route.Methods
	e.Value.Headers = r.route.Headers
	e.From = source(r.from)
	e.Order = r.server.order[r.from]
	e.Fit = r.fit
	e.Matches = r.matches
	e.Remarks = slices.Concat(r.remarks, e.Remarks)
	if e.Value.HTTPSOnly {
		return e // it stands for a redirect to HTTPS
	}
	if e.Value.Respond != nil && e.Value.Respond.Status >= 400 {
		if !e.Absent && r.at != nil {
			e.Remark(r.unsupportedGuards...)
		}
		return e
	}
	if e.Value.Service == "" {
		e.Value.IP = r.route.IP
	}
	if r.credential {
		e.Value.Auth = "required"
	}
	for _, g := range r.unsupportedGuards {
		draft.Close(e, g.Source, g.Why)
	}
	if r.server.tellsPortsApart {
		draft.Close(e, source(r.server.block), draft.Exposed)
	}
	if r.server.hiddenByScheme {
		e.Note(source(r.server.block), "this may be internal, and stays so only because it needs HTTPS; "+
			"a public listener with tls or trusted_proxies would publish it")
	}
	return e
}
