// Package openapi reads the OpenAPI document of a service: as a draft with a route for each path, or as a list of its
// operations.
package openapi

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// methods are the members of a path that are operations.
var methods = []string{"get", "put", "post", "delete", "options", "head", "patch", "trace", "query"}

// NoAuthentication is the note for a new file whose routes read no credential.
const NoAuthentication = "All callers are anonymous. To turn authentication on, name an issuer below auth in the " +
	"file, and remove auth: none from the routes."

// SmallQuota is the note for the quota of a new file.
const SmallQuota = "Each address without a token may send 100 requests an hour, and then gets 429. One visit to a " +
	"web application can need more: raise limits.anonymous in the file."

// OwnLogin is the advice for a service that signs its own tokens.
const OwnLogin = `If the service signs its own tokens, sluice needs an authorizer to learn who calls: see "Use your ` +
	`own login" in the manual (docs/guides/authorization.md).`

// IsGatewayProbe reports whether the gateway serves a path itself. A route with exactly that path would give it to the
// service, and a stop of the service would then fail the gateway's liveness probe.
func IsGatewayProbe(path string) bool { return path == "/healthz" || path == "/readyz" }

// Probed is what a running service has shown beyond its document.
type Probed struct {
	HealthChecks []string // paths that the document may not have
	Strip        string   // a prefix that the service has in its links, and that it expects a proxy to remove
}

// Read returns a draft with a route for each path in the document and one for all other paths, and sentences about it
// for the user. from is the URL or the file that it came from: a service that serves its document is the upstream.
//
// A service that serves its document works without a gateway, so it checks credentials itself, and the routes leave
// that to it. A file may describe what another gateway has checked. So its protected operations require a credential,
// and then all other paths do, too, because a service may take /Admin or /admin/ for /admin.
func Read(from string, text []byte, probed Probed) (d *draft.Draft, notes []string, _ error) {
	root, err := parse(from, text)
	if err != nil {
		return nil, nil, err
	}
	d = &draft.Draft{Quotas: "For each address without a token; further requests get 429."}
	d.Settings.Limits.Anonymous = &conf.Limit{Requests: 100, Per: conf.Period(time.Hour)}
	origin := originOf(from)
	service, base := upstream(d, origin, root)
	service.OpenAPI = documentSettings(from, root)
	name := d.Service(cmp.Or(root.Get("info").Get("title").Text(), "service"), service)
	port := d.FreePort(8080)
	if port != "8080" {
		notes = append(notes, "The service has port 8080, so the gateway listens on port "+port+".")
	}
	d.Listeners = []*draft.Element[conf.Listener]{{
		Heading: `":` + port + `" accepts requests from other machines`,
		Value:   conf.Listener{Address: "127.0.0.1:" + port},
	}}

	routes := documentedRoutes(root, base)
	// With a root path, every route is below it. Another route would reach the same handlers without their protection.
	var strip string
	if probed.Strip != "" && strings.HasPrefix(base+"/", probed.Strip+"/") {
		strip = probed.Strip
		notes = append(notes, "The service has the root path "+strip+". Call it below that path, which sluice strips.")
	}
	for _, path := range probed.HealthChecks {
		routes.add(route{path: strip + path, auth: "none", health: true})
	}
	ofGateway := func(r route) bool { return IsGatewayProbe(r.path) }
	routes = slices.DeleteFunc(routes, ofGateway)
	routes = slices.DeleteFunc(routes.withOtherSlash(), ofGateway)
	var health, open, protected []*draft.Route
	for _, r := range routes {
		e := &draft.Route{Value: conf.Route{Path: r.path, Methods: r.methods, Service: name, Auth: r.auth}}
		e.Value.Strip = strip
		switch {
		case r.auth != "none":
			protected = append(protected, e)
		case r.health:
			e.Free = true
			e.Value.MaxBody = 1 // or the firewall would inspect large bodies for anybody, without a limit
			health = append(health, e)
		default:
			open = append(open, e)
		}
	}
	rest := &draft.Route{Value: conf.Route{Path: strip + "/*", Service: name, Strip: strip, Auth: "none"}}
	rest.Heading = "What the document does not have, such as WebSockets, /docs and redirects for a trailing slash."
	if len(health) > 0 {
		health[0].Heading = "Health checks use no quota, so they take no body."
		notes = append(notes, "Health checks use no quota: "+pathsOf(health)+".")
	}
	if len(open) > 0 {
		open[0].Heading = "Operations that need no credential."
	}
	switch {
	case len(protected) == 0:
		notes = append(notes, NoAuthentication)
	case origin != "":
		notes = append(notes, leaveToService(protected, rest)...)
	default:
		notes = append(notes, requireToken(protected, rest)...)
	}
	d.Routes = slices.Concat(health, open, protected)
	if !routes.has(route{path: rest.Value.Path}) {
		d.Routes = append(d.Routes, rest)
	}
	return d, append(notes, SmallQuota), nil
}

// leaveToService lets the credentials of protected routes pass unchecked, and returns what to tell the user.
func leaveToService(protected []*draft.Route, rest *draft.Route) (notes []string) {
	for _, e := range protected {
		e.Value.Auth = "none"
	}
	protected[0].Heading = "The service checks the credentials of these operations. For tenants and their quotas, " +
		"name the issuer of the tokens below auth, and remove auth: none here and from " + rest.Value.Path + "."
	return []string{"The service checks the credentials of " + count(protected) +
		" itself. The file says how to let sluice check them.", OwnLogin}
}

// requireToken closes the route for all other paths if some route requires a token, and returns what to tell the user.
func requireToken(protected []*draft.Route, rest *draft.Route) (notes []string) {
	protected[0].Heading = "Operations with a credential. If the service checks it itself, write auth: none."
	required := slices.DeleteFunc(slices.Clone(protected), func(e *draft.Route) bool { return e.Value.Auth != "" })
	if len(required) == 0 {
		return []string{"A token is optional for " + count(protected) + ": name its issuer below auth in the file."}
	}
	rest.Value.Auth = ""
	return []string{"A token is needed for " + count(required) + ", and for paths outside the document, such as " +
		"WebSockets and /docs: name its issuer below auth in the file."}
}

func count(routes []*draft.Route) string {
	if len(routes) == 1 {
		return "1 route"
	}
	return fmt.Sprint(len(routes), " routes")
}

func pathsOf(routes []*draft.Route) string {
	var paths []string
	for _, e := range routes {
		draft.Add(&paths, e.Value.Path)
	}
	return strings.Join(paths, " ")
}

// route is a path of the service, or some of its methods.
type route struct {
	path    string
	methods []string // nil: all
	auth    string
	health  bool
}

type routeList []route

func (l routeList) has(r route) bool {
	return slices.ContainsFunc(l, func(other route) bool {
		return other.path == r.path && slices.Equal(other.methods, r.methods)
	})
}

func (l *routeList) add(r route) {
	if !l.has(r) {
		*l = append(*l, r)
	}
}

// withOtherSlash adds the health checks with or without their trailing slash. A service redirects from there, which
// must not use the quota either.
func (l routeList) withOtherSlash() routeList {
	for _, r := range l {
		if r.health && r.auth == "none" {
			path, hadSlash := strings.CutSuffix(r.path, "/")
			r.path = path
			if !hadSlash {
				r.path += "/"
			}
			l.add(r)
		}
	}
	return l
}

// healthPath matches the usual paths of health checks. Words that may also name data count only near the root.
var healthPath = regexp.MustCompile(`(?i)^(/[^{/]*)*/_?(health([-_]?check)?z?(/(live|ready|started|startup|db))?|(live|ready)z|(live|readi)ness)/?$` +
	`|^(/api)?(/v\d+)?/_?(ping|ready|live|alive|heartbeat|status)/?$`)

// documentedRoutes returns the routes for the paths of a document, which are below base.
func documentedRoutes(root draft.Value, base string) (routes routeList) {
	protected := needs(root.Get("security"), "none")
	for _, path := range root.Get("paths").Members() {
		auths := map[string][]string{}
		var order []string
		onlyReads := true
		for _, operation := range path.Members() {
			if slices.Contains(methods, operation.Key()) {
				auth := needs(operation.Get("security"), protected)
				draft.Add(&order, auth)
				auths[auth] = append(auths[auth], strings.ToUpper(operation.Key()))
				onlyReads = onlyReads && slices.Contains([]string{"get", "head", "options"}, operation.Key())
			}
		}
		for _, auth := range order {
			r := route{path: pattern(base + path.Key()), auth: auth}
			r.health = onlyReads && healthPath.MatchString(path.Key())
			if len(order) > 1 {
				r.methods = auths[auth]
			}
			routes.add(r)
		}
	}
	return routes
}

// needs returns a route's auth for what an operation requires. Sluice's default, required, is "".
func needs(security draft.Value, otherwise string) string {
	if !security.Exists() {
		return otherwise
	}
	list := security.List()
	if len(list) == 0 {
		return "none"
	}
	if slices.ContainsFunc(list, func(v draft.Value) bool { return len(v.Members()) == 0 }) {
		return "optional" // {} is one of the choices
	}
	return ""
}

// originOf returns the scheme and the host of a document's URL, or "" for a file.
func originOf(from string) string {
	at, err := url.Parse(from)
	if err != nil || at.Host == "" {
		return ""
	}
	return at.Scheme + "://" + at.Host
}

// documentSettings returns how the gateway uses the document: it names operations and reports invalid requests, but
// rejects none. Paths that the document lacks, such as /docs, are not reported.
func documentSettings(from string, root draft.Value) *conf.OpenAPI {
	o := &conf.OpenAPI{Undocumented: "pass"}
	switch origin := originOf(from); {
	case origin == "":
		o.File = from
	case from == origin+"/openapi.json":
		o.URL = "auto"
	default:
		o.URL = from
	}
	if isFastAPI(root) {
		o.Errors = "fastapi" // the clients of such a service read that form
	}
	return o
}

// upstream returns the service of a document, and the path below which its paths are.
func upstream(d *draft.Draft, origin string, root draft.Value) (s conf.Service, base string) {
	address := cmp.Or(origin, "http://127.0.0.1:8000")
	if servers := root.Get("servers").List(); len(servers) > 0 {
		if u, err := url.Parse(servers[0].Get("url").Text()); err == nil && !strings.Contains(u.Path, "{") {
			base = strings.TrimRight(u.Path, "/")
			if u.Host != "" && origin == "" {
				address = u.Scheme + "://" + u.Host
			}
		} else {
			d.Note(servers[0].Source(), "the URL in servers has variables or is invalid, so the upstream is "+address+
				" and the routes have no base path; correct both")
		}
	}
	s.Upstreams = []conf.Upstream{{URL: address}}
	return s, base
}

var notInName = regexp.MustCompile(`\W`)

// pattern returns the pattern of a route for a path template. Parameters that are a part of a segment, or may have
// slashes, become /*.
func pattern(template string) string {
	parts := strings.Split(template, "/")
	for i, part := range parts {
		whole := strings.HasPrefix(part, "{") && strings.HasSuffix(part, "}") && strings.Count(part, "{") == 1
		partial := !whole && strings.ContainsAny(part, "{}*")
		mayHaveSlashes := whole && i == len(parts)-1 && strings.Contains(strings.ToLower(part), "path")
		if partial || mayHaveSlashes {
			return draft.Below(strings.Join(parts[:i], "/"))
		}
		if whole {
			parts[i] = "{" + notInName.ReplaceAllString(strings.Trim(part, "{}"), "_") + "}"
		}
	}
	return strings.Join(parts, "/")
}
