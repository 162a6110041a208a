package nginx

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/importer/draft"
)

// maxJumps is how often nginx lets a request go to another location.
const maxJumps = 10

// location is a location block with the paths that it stands for.
type location struct {
	block      *crossplane.Directive
	scope      *scope
	kind       string // "=", "^~", "~" for an expression, or "" for a prefix
	path       string // what nginx compares: a path, a prefix or an expression
	expression *regexp.Regexp
	patterns   []string
	fit        draft.Fit
	vague      bool // the patterns are bounds: sluice has none for its paths
	nested     []*location
}

// locationsOf returns the locations of a block in the order in which nginx tries them: exact paths, prefixes from the
// longest, expressions.
func locationsOf(s *scope) (all []*location) {
	for _, d := range s.own("location") {
		// A space after the modifier is optional.
		l := &location{block: d, scope: s.inner(d), path: strings.Join(d.Args, "")}
		if strings.HasPrefix(l.path, "@") {
			continue // used where it is named
		}
		for _, kind := range []string{"=", "^~", "~*", "~"} {
			if rest, ok := strings.CutPrefix(l.path, kind); ok {
				l.kind, l.path = kind, rest
				break
			}
		}
		l.findPatterns()
		l.nested = locationsOf(l.scope)
		all = append(all, l)
	}
	rank := func(l *location) int { return cmp.Or(map[string]int{"=": -1 << 30, "~": 1}[l.kind], -len(l.path)) }
	slices.SortStableFunc(all, func(a, b *location) int { return rank(a) - rank(b) })
	return all
}

func (l *location) findPatterns() {
	if l.kind == "~*" {
		l.kind, l.path = "~", "(?i)"+l.path
	}
	switch last := l.path[strings.LastIndexByte(l.path, '/')+1:]; {
	case l.kind == "~":
		var ok bool
		l.expression, _ = regexp.Compile(l.path) // nil when Go cannot read it
		l.patterns, l.fit, ok = draft.Paths(l.path)
		l.vague = !ok
	case !strings.HasPrefix(l.path, "/"): // no request has such a path
	case strings.ContainsAny(l.path, `{}*$?#\`), l.kind != "=" && strings.TrimRight(last, "-_.~") != last:
		l.patterns, _, _ = draft.Paths("^" + regexp.QuoteMeta(l.path) + ".*x")
		l.vague = true
	case l.kind == "=":
		l.patterns = []string{l.path}
	default:
		pattern, fit := draft.Prefix(l.path)
		l.patterns, l.fit = []string{pattern}, fit
	}
}

func (l *location) matches(path string) bool {
	switch l.kind {
	case "=":
		return path == l.path
	case "~":
		return l.expression != nil && l.expression.MatchString(path)
	}
	return strings.HasPrefix(path, l.path)
}

// find returns the location that nginx takes for a path, or nil.
func find(locations []*location, path string) *location {
	var prefix *location
	expressions := true
	for _, l := range locations {
		if !l.matches(path) || l.kind == "~" && !expressions || l.kind != "~" && prefix != nil {
			continue
		}
		prefix, expressions = cmp.Or(find(l.nested, path), l), l.kind != "^~"
		if prefix.kind == "=" || prefix.kind == "~" {
			break
		}
	}
	return prefix
}

// entry is a location for the paths of a pattern.
type entry struct {
	*location
	pattern string
}

// entries returns locations for the paths within a pattern, so that the first one that matches a path is that which
// nginx takes. outer are the expressions of the blocks around; toRoot says that the pattern leads to the root of a
// service.
func entries(locations []*location, within string, outer []*location, toRoot bool) (all []entry) {
	expressions := slices.DeleteFunc(slices.Clone(locations), func(l *location) bool { return l.kind != "~" })
	expressions = append(expressions, outer...)
	add := func(l *location, patterns []string, before []*location) {
		for _, pattern := range patterns {
			if both, ok := draft.MeetPaths(pattern, within); ok {
				to := pass(l.scope)
				toRoot := l.kind != "=" && l.kind != "~" && to != nil && strings.HasSuffix(to.Args[0], "/")
				all = append(append(all, entries(l.nested, both, before, toRoot)...), entry{l, both})
			}
		}
	}
	for _, l := range locations {
		switch {
		case l.kind == "=" || l.kind != "~" && l.vague:
			add(l, l.patterns, nil)
		case l.kind != "~" && slices.ContainsFunc(locations, func(other *location) bool {
			return other.kind != "~" && other.kind != "=" && other.path == l.path+"/"
		}):
			// It is for one path, which withoutSlash finds.
		case l.kind == "^~":
			add(l, l.patterns, outer)
		case l.kind == "":
			add(l, l.patterns, expressions)
		}
	}
	for _, l := range expressions {
		add(l, l.patterns, nil)
		if l.fit.Anywhere && l.protects() {
			elsewhere := *l
			elsewhere.vague = true
			all = append(all, entry{&elsewhere, within})
		}
		if l.hidesFiles() && (within == "/*" || toRoot) {
			for _, pattern := range hiddenFiles {
				pattern = strings.TrimSuffix(within, "/*") + pattern
				if l.matches(strings.Replace(pattern, "*", "x", 1)) {
					known := *l
					known.vague, known.fit = false, draft.Fit{}
					all = append(all, entry{&known, pattern})
				}
			}
		}
	}
	return all
}

// hiddenFiles are those for which people write location ~ /\. { deny all; }.
var hiddenFiles = []string{"/.env", "/.git/*"}

// fileNames matches expressions for hidden files, endings of files, and the copies that editors make.
var fileNames = regexp.MustCompile(`^(?:\(\?i\))?(?:\^?\.[*+]|\(\??:?\^\|/\)|\^)?/?(?:\((?:\?:)?)?(?:\\\.|~\$)`)

// hidesFiles reports whether a location refuses files by their names, wherever they are. That is meant for folders
// that nginx serves, so it closes no route.
func (l *location) hidesFiles() bool {
	refuses := refusal(l.block.Block) != nil ||
		slices.ContainsFunc(l.scope.own("deny"), func(d *crossplane.Directive) bool {
			return slices.Equal(d.Args, []string{"all"}) && len(l.scope.own("allow")) == 0
		})
	return l.kind == "~" && (l.vague || l.fit.Anywhere) && refuses && fileNames.MatchString(l.path)
}

// protects reports whether the location has something that refuses callers.
func (l *location) protects() bool { return slices.ContainsFunc(l.block.Block, protects) }

// locate returns the routes of a request for which nginx looks for a location.
func (m *migration) locate(r request) (routes []*draft.Route) {
	if r.jumps++; r.jumps > maxJumps {
		return m.respond(r, 500)
	}
	if constant(r.path) {
		return m.enter(r, find(r.server.locations, r.path))
	}
	own, whole := r.pattern()
	seen := map[entry]bool{}
	for _, e := range r.server.entries {
		both, ok := draft.MeetPaths(own, e.pattern)
		if !ok || seen[e] {
			continue
		}
		seen[e] = true
		if !whole && (both != own || e.vague) {
			if e.protects() && !e.hidesFiles() {
				r = r.doubt(e.block, "sluice cannot tell which of the rewritten paths lead here")
			}
			continue
		}
		part, ok := r.below(e.pattern)
		if !ok {
			continue
		}
		found := m.within(part, e.location)
		routes = append(routes, found...)
		if both == own && len(found) > 0 && !e.vague && !e.fit.Wider {
			return routes
		}
	}
	return append(routes, m.enter(r, nil)...)
}

// within returns the routes of those requests that have a pattern of a location, and for which nginx takes it.
func (m *migration) within(r request, l *location) (routes []*draft.Route) {
	m.use(l.block)
	switch {
	case constant(r.path) && !l.vague:
		return m.enter(r, find(r.server.locations, r.path))
	case l.vague:
		return m.vaguely(r, l)
	case l.expression == nil:
		r.fit = r.fit.And(l.fit)
	default:
		ok := false
		if r, ok = r.fitting(l.expression, l.fit); !ok {
			return nil
		}
		if l.hidesFiles() {
			r.fit.Narrower = false // vaguely says it
		} else if why := l.fit.Difference(l.patterns); why != "" {
			r = r.note(l.block, why)
		}
	}
	routes = m.enter(r, l)
	return draft.Before(m.withoutSlash(r, l, routes), routes)
}

// vaguely returns the routes of a location for whose paths sluice has no pattern. They are comments, which close other
// routes if they protect something.
func (m *migration) vaguely(r request, l *location) []*draft.Route {
	const why = "sluice has no pattern for these paths, so the other routes get their requests"
	if l.hidesFiles() {
		m.useAll(l.block)
		m.draft.Warn(source(l.block), why+"; let the services refuse them")
		return nil
	}
	routes := slices.DeleteFunc(m.enter(r, l), func(e *draft.Route) bool { return e.Absent })
	for _, e := range routes {
		e.Off, e.Vague, e.From = true, true, source(l.block)
		e.Remarks = []draft.Remark{{Source: e.From, Why: why + "; write a path such as /files/*"}}
	}
	if len(routes) == 0 {
		m.lose(m.draft, l.block, why)
	}
	return routes
}

// withoutSlash returns routes for /a, where the location is for /a/ only and the difference matters: the pattern /a/*
// has that path, too.
func (m *migration) withoutSlash(r request, l *location, own []*draft.Route) []*draft.Route {
	path, below := strings.CutSuffix(r.route.Path, "/*")
	if !below || path == "" || len(own) == 0 || r.path != r.original() || !constant(draft.PathTemplate(path)) ||
		l.matches(path) {
		return nil
	}
	other := find(r.server.locations, path)
	named := other != nil && other.path == path
	// For a prefix with a service, nginx redirects to /a/.
	if other == nil || other.kind == "=" || !named && l.kind != "~" && pass(l.scope) != nil {
		other = nil
	}
	last := own[len(own)-1].Value
	circles := last.Redirect != nil && last.Redirect.To == path
	if !circles && other == nil {
		return nil
	}
	r.route.Path, r.path, r.fit = path, path, draft.Fit{}
	routes := m.enter(r, other)
	absent, bare := own[len(own)-1].Absent, routes[len(routes)-1]
	refuses := last.Respond != nil && !absent && last.Respond.Status >= 400
	// A further route with a limit would count by itself.
	needless := refuses || bare.Absent || absent && bare.Value.Service == "" ||
		bare.Value.Limit != nil && (absent || other == nil || !other.protects())
	if !circles && !named && needless {
		return nil
	}
	for _, e := range routes {
		e.Order = own[0].Order
	}
	return routes
}

// enter returns the routes of a request in a location. Without one, the settings of the server hold.
func (m *migration) enter(r request, l *location) []*draft.Route {
	outside := r.at == nil && !r.rewritten && !r.stopped
	r.rewritten, r.stopped = false, false
	if l == nil {
		r.at, r.scope = &location{block: r.server.block, scope: r.server.scope}, r.server.scope
		return m.content(r)
	}
	m.use(l.block)
	if outside {
		r.from = l.block
	}
	if r.at, r.scope = l, l.scope; l.expression != nil && constant(r.path) {
		r, _ = r.capture(l.expression, r.path)
	}
	if internal := l.scope.one("internal"); internal != nil && outside {
		m.use(internal)
		r.fit.Narrower = r.fit.Narrower && !asked(r.server, l, r.server.block.Block) // no service has such paths
		m.hidden = append(m.hidden, l.block)
		return m.respond(r, 404)
	}
	defer m.passOver(l.block.Block)
	except := l.scope.own("limit_except")
	if len(except) == 0 {
		return m.run(r, l.block.Block)
	}
	m.use(except[0])
	v, _ := condition{operator: "~", value: "(?i)^(?:" + strings.Join(except[0].Args, "|") + ")$"}.byMethod(r)
	return divide(v, func(r request) []*draft.Route { return m.run(r, l.block.Block) }, func() []*draft.Route {
		r.scope = l.scope.inner(except[0]) // which has no script
		return m.content(r)
	})
}

// jump returns the routes of a request that try_files or error_page send to a named location or to a path.
func (m *migration) jump(r request, d *crossplane.Directive, target string) []*draft.Route {
	m.use(d)
	if !strings.HasPrefix(target, "@") {
		return m.locate(m.moved(r, d, target))
	}
	for _, block := range r.server.scope.own("location") {
		if slices.Equal(block.Args, []string{target}) && m.active[block] == 0 {
			m.active[block]++
			defer func() { m.active[block]-- }()
			r.stopped = true
			return m.enter(r, &location{block: block, scope: r.server.scope.inner(block)})
		}
	}
	return m.respond(r.note(d, "there is no such location"), 404)
}
