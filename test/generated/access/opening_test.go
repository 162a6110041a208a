package access

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/test/generated/access/model"
)

// All routes of these cases lead to one application, by two services, or respond with an error. The generator leaves
// out what the manual lists as not compared: other applications, a 403 for /* without conditions, and rewrites other
// than a copy of the whole API under a prefix. It also has no 403 of the firewall, of a ban or of an MCP server.

// twin is a second service with the upstreams of the first.
const twin = "twin"

const (
	editsOfFile     = 12
	requestsOfEdit  = 10
	prefixOfTheCopy = "/v2"
)

// accessRules have the values of each key of access.
var accessRules = map[string][]any{
	"require":    {write, write, []string{}},
	"ip":         {addressLists[0], addressLists[2], object{}},
	"allow":      {`tenant == "acme"`, `tenant != ""`, ""},
	"authorizer": {"factor", ""},
}

// ordinarySettings say nothing about access.
var ordinarySettings = []object{{}, {"timeout": "5m"}, {"limit": plenty}, {"max_body": "1MiB"}, {"cost": 2}}

func TestARouteWithoutAKeyOfAccessLetsNobodyIn(t *testing.T) {
	t.Parallel()
	g := startRig(t, false)
	upstreams := maps.Clone(g.base["services"].(object))
	upstreams[twin] = upstreams[services[0]]
	g.base["services"] = upstreams
	counts := tally{}
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 60}) {
		if err := g.playOpenings(dice{rand.New(rand.NewPCG(seed, 4))}, counts); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	t.Logf("%s", encode(counts))
	for _, what := range []string{"rejected edits", "applied edits", "applied copies", "requests that stay rejected"} {
		if !long.On() && counts[what] == 0 {
			t.Errorf("no case has %q, so the generator has become too narrow", what)
		}
	}
}

// playOpenings grows a file that loads, and then tries edits of it, each by itself.
func (g *rig) playOpenings(d dice, counts tally) error {
	conditions := []model.Route{{Name: "rest", Path: "/*"}}
	routes := []object{d.guarded(conditions[0])}
	for range 2 + d.IntN(6) {
		route := d.freeConditions(conditions)
		entry := d.guarded(route)
		if d.chance(20) && (route.Path != "/*" || route.Methods != nil || route.Beta) {
			entry = conditionsOf(route)
			entry["respond"] = object{"status": pick(d, http.StatusUnauthorized, http.StatusForbidden)}
		}
		if g.accepts(append(slices.Clone(routes), entry)) {
			routes = append(routes, entry)
			conditions = append(conditions, route)
		}
	}
	for range editsOfFile {
		route := d.freeConditions(conditions)
		if err := g.playOpening(d, routes, route, counts); err != nil {
			return err
		}
	}
	return nil
}

func (g *rig) playOpening(d dice, routes []object, route model.Route, counts tally) error {
	added := conditionsOf(route)
	added["service"] = pick(d, services[0], services[0], twin)
	maps.Copy(added, pick(d, ordinarySettings...))
	prefix := ""
	if d.chance(15) {
		prefix = prefixOfTheCopy
		route.Path = "/*"
		added["path"], added["strip"] = prefix+"/*", prefix
		added["response"] = object{"headers": object{"set": object{byAddedRoute: "1"}}}
	}
	if !g.accepts(append(slices.Clone(routes), added)) {
		counts["rejected edits"]++
		return nil
	}
	counts["applied edits"]++
	if prefix != "" {
		counts["applied copies"]++
	}
	var served []probe
	for range requestsOfEdit {
		r := d.request(route.Host, route.Path, route.Methods, route.Beta)
		for _, caller := range callersOfEdits {
			p := probe{model.Request{Host: r.Host, Path: r.Path, Method: r.Method, Beta: r.Beta, Address: r.Address}, caller}
			edited := p
			edited.Path = prefix + p.Path
			response := g.responseTo(edited)
			// Under the prefix, another route leads to another handler.
			sameHandler := prefix == "" || response.Header.Get(byAddedRoute) != ""
			if response.Header.Get(fromService) != "" && sameHandler {
				served = append(served, p)
			} else if isDenied(response.StatusCode) {
				counts["requests that stay rejected"]++
			}
		}
	}
	if !g.accepts(routes) {
		return fmt.Errorf("the file no longer loads: %s", encode(routes))
	}
	for _, p := range served {
		if status := g.responseTo(p).StatusCode; isDenied(status) {
			return fmt.Errorf("%+v got %d, and now reaches the service\nroutes: %s\nadded: %s",
				p, status, encode(routes), encode(added))
		}
	}
	return nil
}

func isDenied(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden
}

func (g *rig) accepts(routes []object) bool {
	_, applied := g.loadText(g.fileWith(routes))
	return applied
}

func (g *rig) responseTo(p probe) *http.Response {
	response, _, err := exchange(g.plain, g.requestOf(p, g.credentials[p.caller]))
	if err != nil {
		g.t.Fatal(err)
	}
	return response
}

// freeConditions returns the conditions of a route that ties with none of the others.
func (d dice) freeConditions(others []model.Route) model.Route {
	for {
		r := d.route()
		route := model.Route{
			Name: r.Name, Host: pick(d, r.Host, "", pick(d, others...).Host), Path: r.Path, Methods: r.Methods, Beta: r.Beta,
			Guard: model.Guard{Tenants: r.Tenants, Tiers: r.Tiers},
		}
		if !slices.ContainsFunc(others, func(other model.Route) bool { return contradicts(route, other) }) {
			return route
		}
	}
}

func conditionsOf(r model.Route) object {
	entry := asObject(r)
	delete(entry, "service")
	delete(entry, "beta")
	if r.Beta {
		entry["headers"] = object{"X-Beta": "1"}
	}
	return entry
}

// guarded returns a route to the application with some access rules and opt-outs.
func (d dice) guarded(r model.Route) object {
	entry := conditionsOf(r)
	entry["service"] = pick(d, services[0], services[0], twin)
	givePurpose(entry, r)
	if r.Tenants == nil && r.Tiers == nil && d.chance(20) {
		entry["auth"] = "none"
		return entry
	}
	for _, key := range slices.Sorted(maps.Keys(accessRules)) {
		if d.chance(25) {
			entry[key] = pick(d, accessRules[key]...)
		}
	}
	if r.Path != "/*" && d.chance(50) {
		return withOptOuts(entry)
	}
	return entry
}
