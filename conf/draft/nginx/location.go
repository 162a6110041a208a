package nginx

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/conf"
	"sluice/conf/draft"
)

// element is a route in the making.
type element = draft.Element[conf.Route]

// location is a location block with the paths that it stands for. The server itself counts as one for all paths.
type location struct {
	block *crossplane.Directive
	scope *scope
	kind  string // "=", "^~", "~", "~*", or "" for a prefix
	path  string // what nginx compares: a path, a prefix or an expression
	paths []string
	order int  // in the file
	exact bool // paths match what the expression matches
	first bool // it comes before expressions
}

// server makes the routes of a server.
func (im *importer) server(s *server, servers []*server) {
	im.use(s.block)
	for _, name := range []string{"ssl_certificate", "ssl_certificate_key"} {
		im.use(s.scope.own(name)...)
	}
	if s.upgrades && s.plainOnly() { // the listener redirects
		for _, d := range s.block.Block {
			if d.Directive == "location" && !servesFiles(d) && !slices.Equal(d.Args, []string{"/"}) {
				im.loseAll(d, "the listener redirects every request to HTTPS")
			}
			im.useAll(d)
		}
		return
	}
	hosts, remarks := im.hosts(s, servers)
	im.scheme = "https"
	if s.plainOnly() {
		im.scheme = "http"
	}
	im.errorPages(s)
	s.locations = im.locations(s.scope, &remarks)
	slices.SortStableFunc(s.locations, func(a, b location) int { return cmp.Or(cmp.Compare(a.rank(), b.rank()), a.compare(&b)) })
	whole := location{block: s.block, scope: s.scope, path: "/", paths: []string{"/*"}}
	routes, only := im.conditions(s, &whole)
	if answer := im.answer(&whole, "/*"); answer != nil {
		routes = append(routes, answer)
	} else {
		var located []*element
		for i := range s.locations {
			located = append(located, im.location(s, &s.locations[i])...)
		}
		routes = append(append(routes, im.withoutSlash(s, located)...), located...)
		if root := s.scope.own("root"); len(root) > 0 && len(routes) > 0 && s.find("/") == nil {
			im.use(root...) // files for all other paths
		}
	}
	only.apply(&routes)
	heading := strings.TrimSpace("server "+strings.Join(s.names, " ")) + ", " + source(s.block).String()
	if len(routes) == 0 {
		im.draft.Remarks = append(im.draft.Remarks, remarks...)
		return
	}
	off := len(hosts) == 0
	if off {
		hosts = s.names // for the user to complete
	}
	if !off && !slices.Equal(hosts, []string{""}) {
		// Otherwise the routes of the default server would match.
		routes = append(routes, &element{Value: conf.Route{Path: "/*", Respond: notFound()}})
	}
	remarks = append(append(remarks, im.certificate(s, routes)...), im.left(s.block.Block, unused)...)
	never := map[string]int{} // remarks about routes that are never used, by the number of hosts for which this is so
	for i, host := range hosts {
		var own []*element
		for _, e := range routes {
			if named := e.Value.Hosts.First(); named == "" || named == host || host == "" { // an if may be about one of the hosts
				one := *e
				one.Off, one.Value.Hosts = e.Off || off, conf.OneHost(cmp.Or(named, host))
				own = append(own, &one)
			}
		}
		own, unused := draft.Arrange(own)
		for _, r := range unused {
			if never[r.String()]++; never[r.String()] == len(hosts) {
				im.draft.Remarks = append(im.draft.Remarks, r)
			}
		}
		if i == 0 && len(own) > 0 {
			own[0].Heading, own[0].Remarks = heading, append(remarks, own[0].Remarks...)
		}
		for _, e := range own {
			im.add(e)
		}
	}
}

// add adds a route, unless another server has the same one for another port.
func (im *importer) add(e *element) {
	same := slices.ContainsFunc(im.draft.Routes, func(other *element) bool {
		return slices.Equal(other.Value.Hosts, e.Value.Hosts) && other.Value.Path == e.Value.Path && draft.Same(other.Value, e.Value)
	})
	if !same || len(e.Remarks) > 0 {
		e.Off = e.Off || same
		im.draft.Routes = append(im.draft.Routes, e)
	}
}

// certificate requires a credential on all routes of a server that asks clients for certificates. The listener makes
// one of the certificate.
func (im *importer) certificate(s *server, routes []*element) (remarks []draft.Remark) {
	verify := s.scope.one("ssl_verify_client")
	mode := s.scope.value(im, "ssl_verify_client")
	switch {
	case mode == "" || mode == "off" || mode == "optional":
		return nil
	case mode == "on" && s.scope.one("ssl_client_certificate") != nil:
	default:
		remarks = []draft.Remark{{Source: source(verify), Why: "sluice checks certificates of clients by ssl_client_certificate; without it, these routes require a token", Protects: true}}
	}
	for _, e := range routes {
		if e.Value.Service != "" {
			e.Value.Auth = "required"
		}
	}
	return remarks
}

// locations returns the locations of a block with those in others, as far as sluice has patterns for them.
func (im *importer) locations(s *scope, remarks *[]draft.Remark) (all []location) {
	for _, d := range s.own("location") {
		l := location{block: d, scope: s.inner(d), order: d.Line}
		switch {
		case len(d.Args) == 1 && strings.HasPrefix(d.Args[0], "@"):
			continue // used where it is named
		case len(d.Args) == 1:
			l.path = d.Args[0]
			// The modifier may stand next to the path.
			for _, kind := range []string{"=", "^~", "~*", "~"} {
				if rest, ok := strings.CutPrefix(l.path, kind); ok {
					l.kind, l.path = kind, rest
					break
				}
			}
		case len(d.Args) == 2:
			l.kind, l.path = d.Args[0], d.Args[1]
		}
		why := l.patterns()
		for i, pattern := range l.paths {
			if path := strings.TrimSuffix(pattern, "/*"); path != pattern && (path == "/healthz" || path == "/readyz") {
				l.paths = slices.Insert(l.paths, i, path) // sluice answers these itself, unless a route has exactly the path
				break
			}
		}
		all = append(all, im.locations(l.scope, remarks)...)
		if len(l.paths) == 0 {
			*remarks = append(*remarks, im.lose(d, "%s", why)...)
			continue
		}
		if why != "" {
			*remarks = append(*remarks, draft.Remark{Source: source(d), Why: why, Protects: protects(d)})
		}
		all = append(all, l)
	}
	for i := range all {
		// With /a/ beside it, the location /a is for that path alone. Usually it redirects to the other one.
		if l := &all[i]; l.kind == "" && slices.ContainsFunc(all, func(other location) bool { return !strings.HasPrefix(other.kind, "~") && other.path == l.path+"/" }) {
			l.paths = []string{l.path}
		}
	}
	for i := range all {
		// The longest prefix counts, so what is longer than one with ^~ comes before that.
		l := &all[i]
		l.first = l.kind == "" && slices.ContainsFunc(all, func(other location) bool {
			return other.kind == "^~" && len(other.path) < len(l.path) && strings.HasPrefix(l.path, other.path)
		})
	}
	return all
}

// patterns fills in paths. It returns in what they differ from the location, or why there are none.
func (l *location) patterns() (why string) {
	switch l.kind {
	case "~", "~*":
		expression := l.path
		if l.kind == "~*" {
			expression = "(?i)" + expression
		}
		paths, exact, ok := draft.Paths(expression)
		if !ok && !strings.HasPrefix(l.path, "^") {
			// People forget to write ^.
			if paths, _, ok = draft.Paths("^(" + expression + ")"); ok {
				why = "the route matches " + strings.Join(paths, " and ") + ", and not the expression within other paths"
				l.paths = paths
				return why
			}
		}
		switch {
		case !ok:
			return "sluice has no regular expressions for paths, so the other routes get these requests; write a route such as /files/*"
		case !exact:
			why = "the route matches " + strings.Join(paths, " and ") + " in place of the expression"
		}
		l.paths, l.exact = paths, exact
		return why
	case "=":
		if strings.HasPrefix(l.path, "/") && !strings.ContainsAny(l.path, "{}*$") {
			l.paths = []string{l.path}
		}
	default:
		last := l.path[strings.LastIndexByte(l.path, '/')+1:]
		if strings.HasPrefix(l.path, "/") && !strings.ContainsAny(l.path, "{}*$") && strings.TrimRight(last, "-_.~") == last {
			l.paths = []string{draft.Below(l.path)}
		}
	}
	if len(l.paths) == 0 {
		return "sluice matches whole segments of paths only"
	}
	if l.kind != "=" && !strings.HasSuffix(l.path, "/") && protects(l.block) {
		return "nginx protects all paths that begin so, such as " + l.path + "-old; sluice " + l.path + " and what is below it"
	}
	return ""
}

// rank orders locations as nginx does: exact paths, prefixes that come before expressions, expressions, other prefixes.
func (l *location) rank() int {
	switch {
	case l.kind == "=" || l.kind == "" && slices.Equal(l.paths, []string{l.path}):
		return 0
	case l.kind == "^~" || l.first:
		return 1
	case strings.HasPrefix(l.kind, "~"):
		return 2
	}
	return 3
}

// compare orders locations of one rank.
func (l *location) compare(other *location) int {
	if strings.HasPrefix(l.kind, "~") {
		return cmp.Compare(l.order, other.order)
	}
	return cmp.Compare(len(other.path), len(l.path))
}

// find returns the location that nginx takes for a path, or nil.
func (s *server) find(path string) *location {
	for i := range s.locations {
		l := &s.locations[i]
		matches := strings.HasPrefix(path, l.path)
		switch l.kind {
		case "=":
			matches = path == l.path
		case "~", "~*":
			expression, err := compile(l.kind, l.path)
			matches = err == nil && expression.MatchString(path)
		}
		if matches {
			return l
		}
	}
	return nil
}

func compile(kind, expression string) (*regexp.Regexp, error) {
	if kind == "~*" {
		expression = "(?i)" + expression
	}
	return regexp.Compile(expression)
}

// servesFiles reports whether the location only serves files.
func servesFiles(d *crossplane.Directive) bool {
	return !slices.ContainsFunc(d.Block, func(d *crossplane.Directive) bool {
		return strings.HasSuffix(d.Directive, "_pass") || strings.HasPrefix(d.Directive, "content_by") || d.Directive == "return" || d.Directive == "try_files" ||
			d.Directive == "if" || d.Directive == "stub_status" || d.Directive == "rewrite" || d.Directive == "location"
	})
}

// location returns the routes of a location, in the order in which nginx would take them.
func (im *importer) location(s *server, l *location) []*element {
	im.use(l.block)
	if internal := l.scope.own("internal"); len(internal) > 0 {
		im.useAll(l.block)
		return each(l, func(string) *element { return &element{Value: conf.Route{Respond: notFound()}} })
	}
	routes, only := im.conditions(s, l)
	if l.pass() == nil && len(routes) == len(l.paths) && len(only) == 0 && !slices.ContainsFunc(routes, func(e *element) bool { return !slices.Contains(l.paths, e.Value.Path) || !redirectsAll(e) }) {
		return routes
	}
	own := each(l, func(pattern string) *element { return im.serve(s, l, pattern) })
	others := im.exceptions(l, own)
	if len(own) > 0 {
		own[0].Remark(im.left(l.scope.block, unneeded)...)
	}
	own = append(own, others...)
	only.apply(&own)
	return append(routes, own...)
}

// withoutSlash returns routes for the paths to which others redirect by removing a closing slash. The patterns of these
// redirects have such a path, too, so clients would be sent to it again and again.
func (im *importer) withoutSlash(s *server, routes []*element) (own []*element) {
	for _, redirect := range routes {
		path := strings.TrimSuffix(redirect.Value.Path, "/*")
		if path == redirect.Value.Path || redirect.Value.Redirect == nil || redirect.Value.Redirect.To != path ||
			slices.ContainsFunc(routes, func(e *element) bool { return e.Value.Path == path }) {
			continue
		}
		if l := s.find(path); l != nil {
			alone := *l
			alone.paths = []string{path}
			own = append(own, im.location(s, &alone)...)
		} else {
			own = append(own, &element{Value: conf.Route{Path: path, Respond: notFound()}})
		}
	}
	return own
}

// redirectsAll reports whether a route redirects whatever its path matches.
func redirectsAll(e *element) bool {
	return e.Value.Redirect != nil && len(e.Value.Methods)+len(e.Value.Headers) == 0 && len(e.Value.Hosts) == 0
}

// each makes a route for each of the paths of a location.
func each(l *location, make func(pattern string) *element) (routes []*element) {
	for _, pattern := range l.paths {
		if e := make(pattern); e != nil {
			e.Value.Path, e.From = pattern, source(l.block)
			if expression, err := compile(l.kind, l.path); err == nil && strings.HasPrefix(l.kind, "~") && !l.exact {
				e.Matches = expression.MatchString
			}
			routes = append(routes, e)
		}
	}
	return routes
}

// serve returns the route for one path of a location.
func (im *importer) serve(s *server, l *location, pattern string) *element {
	if answer := im.answer(l, pattern); answer != nil {
		return answer
	}
	if target := s.fileFallback(im, l); target != nil {
		l = target
	}
	e := &element{Value: conf.Route{Path: pattern, Auth: "none"}}
	to := im.forward(s, l, pattern, e)
	if to == nil {
		return im.unserved(l)
	}
	im.access(to.scope, e)
	im.limits(to.scope, e)
	im.responses(to.scope, e)
	return e
}

// unserved returns the answer for a location without a service. Without this route, another one could answer.
func (im *importer) unserved(l *location) *element {
	lost, why := l.block, "sluice serves no files"
	for _, d := range l.scope.block {
		if strings.HasSuffix(d.Directive, "_pass") || d.Directive == "return" || d.Directive == "stub_status" || strings.HasPrefix(d.Directive, "content_by") {
			lost, why = d, cmp.Or(reasons[d.Directive], "sluice has nothing like it")
		}
	}
	refused := new(element)
	im.access(l.scope, refused)
	im.useAll(l.block)
	if draft.RefusesAll(refused.Value.IP) {
		return &element{Value: conf.Route{Respond: &conf.Respond{Status: 403}}}
	}
	return &element{Value: conf.Route{Respond: notFound()}, Remarks: []draft.Remark{{Source: source(lost), Why: why}}}
}

// fileFallback returns the location to which try_files sends requests without a file.
func (s *server) fileFallback(im *importer, l *location) *location {
	if l.pass() != nil {
		return nil
	}
	files := l.scope.own("try_files")
	if len(files) == 0 {
		files = s.scope.own("try_files")
	}
	if len(files) == 0 || len(files[0].Args) == 0 {
		return nil
	}
	name := files[0].Args[len(files[0].Args)-1]
	for _, d := range s.scope.own("location") {
		if !slices.Equal(d.Args, []string{name}) || !strings.HasPrefix(name, "@") {
			continue
		}
		named := &location{block: d, scope: s.scope.inner(d), path: l.path, kind: l.kind, paths: l.paths}
		if named.pass() != nil {
			im.use(d, files[0]) // a service answers for files that nginx would not find, too
			return named
		}
	}
	return nil
}

// pass returns the directive that sends the requests of a location to a service.
func (l *location) pass() *crossplane.Directive {
	for _, name := range []string{"proxy_pass", "grpc_pass"} {
		if found := l.scope.own(name); len(found) > 0 && len(found[0].Args) == 1 {
			return found[0]
		}
	}
	// An if in a location has the service of the location.
	if l.block.Directive == "if" && l.scope.around != nil {
		outer := *l
		outer.scope, outer.block = l.scope.around, &crossplane.Directive{}
		return outer.pass()
	}
	return nil
}
