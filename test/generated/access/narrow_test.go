package access

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/test/generated/access/model"
)

// narrowerRests replace the * of a path.
var narrowerRests = []string{"users", "items/*", ""}

// narrowings change the conditions of a route. They narrow it, unless it had that condition with another value.
var narrowings = map[string]func(dice, *model.Route){
	"methods": func(d dice, r *model.Route) { r.Methods = pick(d, methods[:1], methods[:2], methods[2:]) },
	"host":    func(d dice, r *model.Route) { r.Host = pick(d, hostPatterns[2:]...) },
	"headers": func(_ dice, r *model.Route) { r.Beta = true },
	"path": func(d dice, r *model.Route) {
		r.Path = strings.Replace(r.Path, "*", pick(d, narrowerRests...), 1)
	},
	"tenants": func(_ dice, r *model.Route) {
		if r.Auth != "none" {
			r.Tenants = []string{"acme"}
		}
	},
}

// narrowing is an edit that narrows or deletes the last route.
type narrowing struct {
	kind   string
	before edit
	after  []object
}

// requiresOfOptionalCallers reports whether the edited route has auth: optional and require. A caller without a
// credential then gets 401 because of require.
func (n narrowing) requiresOfOptionalCallers() bool {
	edited := n.before.routes[len(n.before.routes)-1]
	permissions, _ := edited["require"].([]string)
	return edited["auth"] == "optional" && len(permissions) > 0
}

func generateNarrowing(seed uint64) narrowing {
	d := dice{rand.New(rand.NewPCG(seed, 2))}
	routes := []model.Route{{Name: "rest", Path: "/*", Guard: model.Guard{Auth: pick(d, "", "", "none")}}}
	for len(routes) < 3 {
		routes = d.addRoutes(routes, 2+d.IntN(4))
	}
	others, last := routes[:len(routes)-1], routes[len(routes)-1]
	n := narrowing{kind: pickKey(d, narrowings)}
	for _, route := range others {
		n.after = append(n.after, withOptOuts(d.protected(route, 10)))
	}
	withSameRules := func(r model.Route) object {
		return withOptOuts(dice{rand.New(rand.NewPCG(seed, 3))}.protected(r, 30))
	}
	n.before.routes = append(slices.Clone(n.after), withSameRules(last))
	for range requestsOfCase {
		r := d.request(last.Host, last.Path, last.Methods, last.Beta)
		n.before.requests = append(n.before.requests, model.Request{
			Host: r.Host, Path: r.Path, Method: r.Method, Beta: r.Beta, Address: r.Address, Plain: d.chance(20),
		})
	}
	narrowings[n.kind](d, &last)
	if d.chance(15) || slices.ContainsFunc(others, func(other model.Route) bool { return contradicts(last, other) }) {
		n.kind = "deleted"
		return n
	}
	n.after = append(n.after, withSameRules(last))
	return n
}

func TestANarrowedOrDeletedRouteLetsNobodyInInSilence(t *testing.T) {
	t.Parallel()
	g := startRig(t, false)
	counts := tally{}
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 150}) {
		counts["cases"]++
		if err := g.playNarrowing(generateNarrowing(seed), counts); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	t.Logf("%s", encode(counts))
	for _, what := range []string{
		"deleted", "methods", "host", "headers", "path", "tenants",
		"auth", "require", "ip", "allow", "authorizer", "https_only", "maintenance",
	} {
		if !long.On() && counts[what] == 0 {
			t.Errorf("no case has %q, so the generator has become too narrow", what)
		}
	}
}

// playNarrowing returns the first caller who passes after the edit, while no warning names the key that rejected it.
func (g *rig) playNarrowing(n narrowing, counts tally) error {
	if _, applied := g.loadRoutes(n.before.routes); !applied {
		return nil
	}
	before := g.observeAll(n.before, "")
	warnings, _ := g.loadRoutes(n.after)
	for i, after := range g.observeAll(n.before, "") {
		if before[i].rejection == "" || after.rejection != "" {
			continue
		}
		keys := keysByRejection[before[i].rejection]
		if before[i].rejection == "unauthenticated" && n.requiresOfOptionalCallers() {
			keys = []string{"auth", "require"}
		}
		if !slices.ContainsFunc(warnings, func(w problem) bool { return letsInWithout(w, keys) }) {
			return fmt.Errorf("%v is lost in silence\nroutes: %s\nedited: %s\nbefore: %+v\nwarnings: %v",
				keys, encode(n.before.routes), encode(n.after), before[i], warnings)
		}
		counts[n.kind]++
		counts[keys[0]]++
	}
	return nil
}

// letsInWithout reports whether a warning says that callers pass, because one of the keys is lost.
func letsInWithout(w problem, keys []string) bool {
	loss, _, letsIn := strings.Cut(w.Message, ", which may let in")
	words := strings.Fields(strings.ReplaceAll(loss, ",", ""))
	return letsIn && slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(words, key) })
}
