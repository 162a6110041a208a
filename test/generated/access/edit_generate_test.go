package access

import (
	"maps"
	"math/rand/v2"
	"slices"

	"sluice/test/generated/access/model"
)

// edit is a file's routes, one more route, and requests that it may take.
type edit struct {
	routes   []object
	added    object
	prefix   string // that the added route strips, and that the requests get after the edit
	requests []model.Request
}

// protections have a value and an opt-out for each key whose loss a response can show.
var protections = map[string]struct{ value, optOut any }{
	"require":     {write, []string{}},
	"ip":          {addressLists[0], object{}},
	"allow":       {`tenant == "acme"`, ""},
	"authorizer":  {"factor", ""},
	"https_only":  {true, false},
	"limit":       {plenty, "none"},
	"maintenance": {"30m", "none"},
}

// Random routes seldom form these files.
var (
	forOneTenant   = []object{{"path": "/*", "service": services[0], "tenants": []string{"acme"}}}
	withLaxVariant = []object{
		{"path": "/*", "service": services[0], "allow": `tenant == "acme"`},
		{"path": "/*", "service": services[0], "allow": `tenant != ""`, "methods": []string{"GET"}},
	}
)

// keysOfCallers are the protections that need a credential.
var keysOfCallers = []string{"require", "allow", "authorizer", "tenants", "tiers"}

// byAddedRoute marks the responses of the added route.
const byAddedRoute = "X-Added-Route"

func generateEdit(seed uint64) edit {
	d := dice{rand.New(rand.NewPCG(seed, 1))}
	var routes []model.Route
	for len(routes) < 3 {
		routes = d.addRoutes(routes, 2+d.IntN(5))
	}
	var e edit
	for _, route := range routes[1:] {
		e.routes = append(e.routes, withOptOuts(d.protected(route, 25)))
	}
	added := routes[0]
	e.added = d.protected(added, 10)
	if added.Path != "/*" {
		e.routes = pick(d, e.routes, e.routes, e.routes, e.routes, forOneTenant, withLaxVariant)
	}
	if d.chance(20) { // a copy of the API under another prefix
		e.prefix = "/v2"
		e.added = object{"path": "/v2/*", "strip": e.prefix, "service": services[0]}
	}
	e.added["response"] = object{"headers": object{"set": object{byAddedRoute: "1"}}}
	for range requestsOfCase {
		r := d.request(added.Host, added.Path, added.Methods, added.Beta)
		e.requests = append(e.requests, model.Request{
			Host: r.Host, Path: r.Path, Method: r.Method, Beta: r.Beta, Address: r.Address, Plain: d.chance(20),
		})
	}
	return e
}

// protected returns a route with the conditions of r, which writes each of the protections with some chance.
func (d dice) protected(r model.Route, percent int) object {
	route := asObject(model.Route{
		Name: r.Name, Host: r.Host, Path: r.Path, Methods: r.Methods, Service: services[0],
		Guard: model.Guard{Auth: r.Auth, Tenants: r.Tenants, Tiers: r.Tiers},
	})
	if r.Beta {
		route["headers"] = object{"X-Beta": "1"}
	}
	givePurpose(route, r)
	for _, key := range slices.Sorted(maps.Keys(protections)) {
		possible := r.Auth != "none" || !slices.Contains(keysOfCallers, key)
		if possible && d.chance(percent) {
			p := protections[key]
			route[key] = pick(d, p.value, p.value, p.value, p.optOut)
		}
	}
	return route
}
