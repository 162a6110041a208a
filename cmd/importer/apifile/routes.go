package apifile

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"sluice/cmd/importer/openapi"
	"sluice/conf"
)

// operation is one of the document, with its pattern below the root path.
type operation struct {
	openapi.Operation
	pattern string
	exact   bool // see patternOf
}

// route is a route of the file. Its path is below the root path.
type route struct {
	path   string
	method string // empty: all
	admin  bool   // it needs the own organization and the permission
	upload bool
}

// routes are all routes beside the one for every other path.
type routes struct {
	root       string
	operations []operation

	admin   []route // the prefixes for the staff
	uploads []route
	health  []route // open
	guards  []route // they keep their paths closed although an open route, or one for uploads, also matches

	// These are only comments.
	offered  []route // open
	withheld []route // they would be offered if they did not open too much

	taken map[route]bool // by the shape of the path, and the method
}

// newRoutes chooses the routes for the operations below a root path. health are the paths of the health checks.
func newRoutes(root string, operations []operation, health []string) *routes {
	r := &routes{root: root, operations: operations, taken: map[route]bool{}}
	for _, prefix := range staffPrefixes(operations) {
		r.add(&r.admin, route{path: prefix, admin: true})
	}
	r.addUploads()
	for _, path := range health {
		r.openHealthCheck(path)
	}
	shared := sharedPrefix(operations)
	var offers []route
	for _, i := range r.maybePublic() {
		open := route{path: operations[i].pattern, method: operations[i].Method}
		if r.matchesAdminPaths(operations[i]) || operations[i].matchesHiddenPaths(shared) {
			r.withheld = append(r.withheld, open)
			continue
		}
		offers = append(offers, open)
		r.guardSecuredOperations(i)
	}
	for _, open := range offers {
		r.add(&r.offered, open)
	}
	return r
}

func (r *routes) addUploads() {
	for _, o := range r.operations {
		if !o.TakesFile {
			continue
		}
		r.add(&r.uploads, route{path: r.uploadPattern(o), method: o.Method, upload: true})
		// FastAPI redirects /files to /files/, but the client sends the file to both.
		if short, hasSlash := strings.CutSuffix(o.pattern, "/"); hasSlash && short != "" {
			r.add(&r.uploads, route{path: short, method: o.Method, upload: true})
		}
	}
	for _, upload := range r.uploads {
		r.guardAdminPrefixes(upload)
	}
}

// uploadPattern returns the pattern of the route for an upload. A document cannot say that a last parameter takes
// slashes, so that is assumed unless the route would then also take the requests of another operation.
func (r *routes) uploadPattern(o operation) string {
	if !o.exact || !strings.HasSuffix(o.pattern, "}") || pathParameter.MatchString(o.pattern) {
		return withSubfolders(o.pattern)
	}
	isDeeper := func(other operation) bool {
		return other.Method == o.Method && overlap(o.pattern+"/{rest}/*", other.pattern)
	}
	if slices.ContainsFunc(r.operations, isDeeper) {
		return o.pattern
	}
	return below(o.pattern)
}

// add appends a route to a list, unless the file has one for its requests. A route below an admin prefix repeats the
// rules of that prefix.
func (r *routes) add(list *[]route, rt route) {
	key := route{path: conf.PathShape(rt.path), method: rt.method}
	if r.taken[key] || openapi.IsGatewayProbe(r.root+rt.path) {
		return
	}
	r.taken[key] = true
	rt.admin = rt.admin || r.isAdmin(rt.path)
	*list = append(*list, rt)
}

func (r *routes) isAdmin(pattern string) bool {
	return slices.ContainsFunc(r.admin, func(prefix route) bool { return covers(prefix.path, pattern) })
}

// matching returns the number of routes that match GET of a path.
func (r *routes) matching(path string) (n int) {
	for _, rt := range slices.Concat(r.admin, r.uploads, r.guards, r.offered) {
		if (rt.method == "" || rt.method == http.MethodGet) && overlap(rt.path, path) {
			n++
		}
	}
	return n
}

// pathParameter matches a last parameter whose name says that it may have slashes. A document cannot say that.
var pathParameter = regexp.MustCompile(`(?i)/\{\w*path\w*\}$`)

func withSubfolders(pattern string) string { return pathParameter.ReplaceAllString(pattern, "/*") }

// openHealthCheck opens GET of a path. That also opens HEAD, unless HEAD is another operation there.
func (r *routes) openHealthCheck(path string) {
	r.add(&r.health, route{path: path, method: http.MethodGet})
	for _, o := range r.operations {
		if o.Method == http.MethodHead && overlap(withSubfolders(o.pattern), path) && !o.isHealthCheck() {
			r.add(&r.guards, route{path: path, method: http.MethodHead})
		}
	}
}

// maybePublic returns the indexes of the operations that may be meant for everybody, such as webhooks. In a document
// without any security, that could be said of all, so there are none.
func (r *routes) maybePublic() (indexes []int) {
	if !slices.ContainsFunc(r.operations, func(o operation) bool { return o.Secured }) {
		return nil
	}
	for i, o := range r.operations {
		if o.exact && !o.Secured && !o.TakesFile && !o.isHealthCheck() && !r.isAdmin(o.pattern) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// matchesAdminPaths reports whether an open route for the operation, which has no rule, would open an admin path.
func (r *routes) matchesAdminPaths(o operation) bool {
	_, closed := r.parameters(o)
	overlaps := func(prefix route) bool { return overlap(prefix.path, o.pattern) }
	return len(closed) > 0 || slices.ContainsFunc(r.admin, overlaps)
}

// wideParameter matches a parameter that may have slashes.
var wideParameter = regexp.MustCompile(`(?i)\{[^/]*(path|[*+])[^/]*\}`)

// matchesHiddenPaths reports whether an open route for the operation would be likely to open paths that the document
// lacks, as /shop/{code} opens /shop/metrics and a WebSocket /shop/ws. shared is the prefix of all operations.
func (o operation) matchesHiddenPaths(shared string) bool {
	return strings.HasPrefix(o.pattern, shared+"/{") || wideParameter.MatchString(o.Path)
}

// sharedPrefix returns the path below which all operations are, such as /shop, or "". Health checks and / do not count.
func sharedPrefix(operations []operation) string {
	var paths []string
	for _, o := range operations {
		if o.pattern != "/" && !healthPath.MatchString(o.pattern) {
			literal, _, _ := strings.Cut(o.pattern, "/{")
			paths = append(paths, strings.TrimSuffix(literal, "/"))
		}
	}
	if len(paths) == 0 {
		return ""
	}
	parent := func(path string) string { return path[:max(0, strings.LastIndex(path, "/"))] }
	prefix := paths[0]
	for slices.ContainsFunc(paths, func(path string) bool { return !strings.HasPrefix(path+"/", prefix+"/") }) {
		prefix = parent(prefix)
	}
	if slices.Max(paths) == prefix {
		return parent(prefix) // it names the only resource, as /items does in /items/{id}
	}
	return prefix
}

// guardAdminPrefixes keeps the paths closed that a route would take from an admin prefix, as /files/{name} takes
// /files/admin from /{org}/admin/*.
func (r *routes) guardAdminPrefixes(narrow route) {
	for _, prefix := range r.admin {
		both, overlaps := meet(prefix.path, narrow.path)
		if overlaps && outranks(narrow.path, prefix.path) {
			r.add(&r.guards, route{path: both, method: narrow.method})
		}
	}
}

// guardSecuredOperations keeps the operations closed that an open route for another one would also match, as
// /users/{id} matches /users/me.
func (r *routes) guardSecuredOperations(index int) {
	open := r.operations[index]
	for i, o := range r.operations {
		served := o.Method == open.Method || (o.Method == http.MethodHead && open.Method == http.MethodGet)
		if !o.Secured || !served || !overlap(o.pattern, open.pattern) {
			continue
		}
		isWider := covers(o.pattern, open.pattern) && !covers(open.pattern, o.pattern)
		if o.Method == open.Method && isWider && i > index {
			continue // the service takes an earlier /users/signup before /users/{id}, too
		}
		both, _ := meet(o.pattern, open.pattern)
		r.add(&r.guards, route{path: both, method: o.Method})
	}
}

// unknownPath returns a path with this last segment that no operation has, so that a test with it outlasts the opening
// of any of them.
func (r *routes) unknownPath(last string) string {
	path := "/any/" + last
	for slices.ContainsFunc(r.operations, func(o operation) bool { return overlap(o.pattern, path) }) {
		path = "/any/other" + strings.TrimPrefix(path, "/any")
	}
	return path
}
