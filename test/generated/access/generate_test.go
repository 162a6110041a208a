package access

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"

	"sluice/test/generated/access/model"
	"sluice/test/internal/kubetest"
)

// scenario is one case.
type scenario struct {
	model.World
	Changes  []model.Change    `json:"changes,omitempty"`
	Trouble  *kubetest.Trouble `json:"trouble,omitempty"` // while the changes are made
	Requests []model.Request   `json:"requests"`
	Callers  []string          `json:"callers"` // each sends each request, in this order
}

const office = "198.51.100.0/24"

// Cases take their words from short lists, so that routes overlap and requests hit them.
var (
	services  = []string{"app", "other"}
	addresses = []string{"198.51.100.7", "203.0.113.9", "2001:db8::9"}
	hosts     = []string{
		"shop.example.test", "blog.example.test", "a.eu.example.test", "example.test", "api.acme.test",
		"globex.example.test",
	}
	hostPatterns = []string{
		"", "", "shop.example.test", "shop.example.test", "*.example.test", "*.eu.example.test", "api.acme.test",
	}
	paths        = []string{"/", "/admin", "/admin/", "/admin/users", "/administrator", "/api/items", "/api/7/users"}
	pathPatterns = []string{"/*", "/*", "/admin/*", "/admin/*", "/admin", "/admin/users", "/api/*"}
	methods      = []string{"GET", "POST", "DELETE"}
	origins      = []string{"https://app.example.test", "https://blog.example.test", "https://elsewhere.test"}
	addressLists = []model.IP{
		{Allow: []string{office}},
		{Allow: []string{office, "2001:db8::/32"}},
		{Deny: []string{"203.0.113.0/24"}},
		{Deny: []string{"203.0.113.0/24"}, Allow: []string{office}},
		{Deny: []string{"0.0.0.0/0", "::/0"}, Allow: []string{office}},
	}
	corsRules = []model.CORS{
		{Origins: []string{}},
		{Origins: []string{"*"}},
		{Origins: []string{"https://*.example.test"}},
		{Origins: []string{"https://app.example.test"}},
		{Origins: []string{"https://app.example.test"}, Credentials: true},
		{Origins: []string{"https://*.example.test", "https://elsewhere.test"}, Credentials: true},
	}
)

var parameterPatterns = []string{"/api/{id}/users", "/{section}/users", "/api/{id}/*"}

const (
	requestsOfCase = 8
	callersOfCase  = 5
)

// dice make all choices of one case.
type dice struct{ *rand.Rand }

func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

func pickKey[V any](d dice, from map[string]V) string {
	return pick(d, slices.Sorted(maps.Keys(from))...)
}

// generateFile returns a case with routes in the file, and a reload that changes some of them.
func generateFile(seed uint64) scenario {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	s := scenario{World: model.World{File: d.file()}, Callers: d.callers()}
	s.File.Routes = d.addRoutes(nil, 2+d.IntN(5))
	routes := s.File.Routes
	if d.chance(40) {
		next := d.file()
		kept := slices.DeleteFunc(slices.Clone(routes), func(model.Route) bool { return d.chance(30) })
		next.Routes = d.addRoutes(kept, 1+d.IntN(2))
		s.Changes = []model.Change{{File: &next}}
		routes = slices.Concat(routes, next.Routes)
	}
	for range requestsOfCase {
		route := pick(d, routes...)
		r := d.request(route.Host, route.Path, route.Methods, route.Beta)
		if cmp.Or(route.CORS, s.File.CORS) != nil && !r.Plain && d.chance(50) {
			r.Origin = pick(d, origins...)
		}
		s.Requests = append(s.Requests, r)
	}
	addSelfService(&s, seed)
	return s
}

func (d dice) file() model.File {
	f := model.File{ShopEverywhere: d.chance(60)}
	if d.chance(30) {
		f.CORS = new(pick(d, corsRules[1:]...)) // the top level must name an origin
	}
	return f
}

// addRoutes adds up to n routes. It leaves out those that the gateway would refuse.
func (d dice) addRoutes(routes []model.Route, n int) []model.Route {
	for range n {
		route := d.route()
		if len(routes) > 0 && d.chance(50) {
			route.Host = pick(d, routes...).Host
		}
		if !slices.ContainsFunc(routes, func(other model.Route) bool { return contradicts(route, other) }) {
			routes = append(routes, route)
		}
	}
	return routes
}

// contradicts reports whether the gateway refuses two routes: they tie, or only the caller tells them apart and they
// differ in auth.
func contradicts(a, b model.Route) bool {
	sameRequests := a.Host == b.Host && a.Path == b.Path && a.Beta == b.Beta && (a.Methods == nil) == (b.Methods == nil)
	sameAuth := cmp.Or(a.Auth, "required") == cmp.Or(b.Auth, "required")
	return sameRequests && (!sameAuth || slices.Equal(model.Rank(a), model.Rank(b)))
}

func (d dice) route() model.Route {
	r := model.Route{
		Name: "r" + strconv.FormatUint(uint64(d.Uint32()), 36), Host: pick(d, hostPatterns...),
		Path: pick(d, pathPatterns...), Beta: d.chance(10), Service: pick(d, "app", "app", "other"), Guard: d.guard(),
	}
	if d.chance(10) {
		r.Path = pick(d, parameterPatterns...)
	}
	if d.chance(20) {
		r.Methods = pick(d, methods[:1], methods[1:], methods[2:])
	}
	if d.chance(10) && r.Auth != "none" {
		r.ServiceFor = &model.ServiceFor{
			Tenants: map[string]string{pick(d, "acme", "globex"): pick(d, services...)},
			Tiers:   map[string]string{"gold": pick(d, services...)},
		}
	}
	if r.Auth != "none" {
		r.Login = pick(d, "", "", model.Shop, model.Wiki)
		if d.chance(20) {
			r.Authorizer, r.TokenFrom = model.Naming, nil
		}
	}
	r.Visitors = pick(d, "", "", "anonymous", "tenant")
	return r
}

func (d dice) guard() model.Guard {
	g := model.Guard{Auth: pick(d, "", "", "required", "optional", "none"), HTTPSOnly: d.chance(5)}
	if d.chance(20) {
		g.IP = new(pick(d, addressLists...))
	}
	if d.chance(20) {
		g.CORS = new(pick(d, corsRules...))
	}
	if g.Auth == "none" {
		if d.chance(10) {
			g.Authorizer = "reader"
		}
		return g
	}
	if d.chance(25) {
		g.Tenants = pick(d, []string{"acme"}, []string{"globex"}, []string{"acme", model.Suspended})
	}
	if d.chance(12) {
		g.Tiers = []string{pick(d, "gold", "standard")}
	}
	if d.chance(15) && g.Auth != "optional" {
		g.Require = write
	}
	if d.chance(12) {
		g.TokenFrom = []string{"cookie"}
	}
	if d.chance(25) {
		g.Authorizer = pickKey(d, model.Authorizers)
	}
	if d.chance(12) {
		g.Allow = pickKey(d, model.Rules)
	}
	return g
}

// callers returns the anonymous caller and some others. Neighbours in the table differ little, so they come in pairs.
func (d dice) callers() []string {
	names := []string{callers[0].Name}
	for len(names) < callersOfCase {
		i := d.IntN(len(callers) - 1)
		for _, c := range callers[i : i+2] {
			if !slices.Contains(names, c.Name) {
				names = append(names, c.Name)
			}
		}
	}
	d.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names
}

// request returns a request that mostly matches a route, and sometimes just misses it.
func (d dice) request(host, path string, ofMethods []string, beta bool) model.Request {
	r := model.Request{
		Method: pick(d, methods...), Address: pick(d, addresses...), Beta: beta != d.chance(15),
		Host: d.like(host, hosts, model.HostMatches), Path: d.like(path, paths, model.PathMatches),
	}
	if ofMethods != nil && d.chance(70) {
		r.Method = pick(d, ofMethods...)
	}
	switch {
	case d.chance(35):
		r.Origin = pick(d, slices.Concat(origins, []string{"https://" + r.Host})...)
		r.Preflight = d.chance(15)
	case d.chance(10):
		r.Plain = true
	}
	if d.chance(25) {
		r.Spelling = pickKey(d, spellings)
	}
	if d.chance(30) {
		r.Forgery = pickKey(d, forgeries)
	}
	return r
}

// like returns a word that mostly matches a pattern.
func (d dice) like(pattern string, words []string, matches func(pattern, word string) bool) string {
	fitting := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return !matches(pattern, word) })
	if len(fitting) == 0 || d.chance(8) {
		return pick(d, words...)
	}
	return pick(d, fitting...)
}
