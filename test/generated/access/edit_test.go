package access

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/testkit/long"
)

var callersOfEdits = []string{"nobody", "token", "weak token", "token of globex"}

func TestAnAddedRouteLosesNothingInSilence(t *testing.T) {
	t.Parallel()
	g := startRig(t, false)
	counts := tally{}
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 225}) {
		counts["cases"]++
		if err := g.playEdit(generateEdit(seed), counts); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	t.Logf("%s", encode(counts))
	for _, what := range []string{
		"named: require", "named: ip", "named: allow or authorizer", "named: https_only", "named: limit",
		"named: authorizer", "named: maintenance", "named: second path", "named: tenants or tiers", "written", "pasted",
	} {
		if !long.On() && counts[what] == 0 {
			t.Errorf("no case has %q, so the generator has become too narrow", what)
		}
	}
}

// playEdit returns the first loss that was neither written nor named by an error or a warning. If the edit is rejected,
// the same route with opt-outs shows what it would have done.
func (g *rig) playEdit(e edit, counts tally) error {
	if _, applied := g.loadRoutes(e.routes); !applied {
		return nil
	}
	before := g.observeAll(e, "")
	warnings, applied := g.loadRoutes(append(e.routes, e.added))
	if !applied {
		_, applied = g.loadRoutes(append(e.routes, withOptOuts(e.added)))
	}
	if !applied {
		return nil
	}
	edited := g.observeAll(e, e.prefix)
	for i, after := range edited {
		keys := lostKeys(before[i], after)
		if e.prefix == "" && wasForOthers(i, before, edited) {
			keys = []string{"tenants", "tiers"}
		}
		if keys == nil || !e.answersFor(keys, after) {
			continue
		}
		switch {
		case slices.ContainsFunc(keys, e.decides):
			counts["written"]++
		case !slices.ContainsFunc(warnings, func(w problem) bool { return e.isNamedBy(w, keys) }):
			return fmt.Errorf("%v is lost in silence\nroutes: %s\nadded: %s\nbefore: %+v\nafter: %+v\nwarnings: %v",
				keys, encode(e.routes), encode(e.added), before[i], after, warnings)
		case e.prefix != "":
			counts["named: second path"]++
		default:
			counts["named: "+strings.Join(keys, " or ")]++
		}
	}
	return g.pasteOffer(e, warnings, before, counts)
}

// wasForOthers reports whether the added route serves probe i, which had no route, and has taken the same request of
// another caller from one.
func wasForOthers(i int, before, after []observation) bool {
	if before[i].rejection != "no-route" || !after[i].byAdded {
		return false
	}
	first := i - i%len(callersOfEdits)
	for other := first; other < first+len(callersOfEdits); other++ {
		if before[other].rejection == "" && after[other].byAdded {
			return true
		}
	}
	return false
}

// pasteOffer gives the added route the values that its hint offers. Nobody whom these keys rejected may pass then.
func (g *rig) pasteOffer(e edit, warnings []problem, before []observation, counts tally) error {
	var offer object
	for _, w := range warnings {
		rest, offers := strings.CutPrefix(w.Hint, "add `")
		if !offers || w.Path != fmt.Sprintf("routes[%d]", len(e.routes)) {
			continue
		}
		members, _, _ := strings.Cut(rest, "`")
		if err := yaml.Unmarshal([]byte("{"+members+"}"), &offer); err != nil {
			return err
		}
	}
	if offer == nil || e.prefix != "" {
		return nil
	}
	pasted := maps.Clone(e.added)
	maps.Copy(pasted, offer)
	if _, applied := g.loadRoutes(append(e.routes, pasted)); !applied {
		return nil // the hint has further steps
	}
	counts["pasted"]++
	for i, after := range g.observeAll(e, "") {
		keys := lostKeys(before[i], after)
		if keys != nil && offer[keys[0]] != nil && !slices.ContainsFunc(keys, e.decides) {
			return fmt.Errorf("the offer does not restore %v\nroutes: %s\nadded: %s\nbefore: %+v\nafter: %+v",
				keys, encode(e.routes), encode(pasted), before[i], after)
		}
	}
	return nil
}

// loadRoutes applies a file with these routes, and returns its problems. The gateway may reject it for openings.
func (g *rig) loadRoutes(routes []object) (problems []problem, applied bool) {
	problems, applied = g.loadText(g.fileWith(routes))
	if !applied && !onlyOpenings(problems) {
		g.t.Fatalf("%s: %v", encode(routes), problems)
	}
	return problems, applied
}

func (g *rig) fileWith(routes []object) string {
	file := maps.Clone(g.base)
	file["routes"] = routes
	file["auth"] = object{"issuers": []object{{"issuer": g.provider.URL(), "audience": audience}}}
	return string(encode(file))
}

// observation is what the response to a probe shows.
type observation struct {
	probe     probe
	rejection string // its code; "": the service has responded
	limited   bool   // a route's rate limit has counted the request
	byAdded   bool
}

func (g *rig) observeAll(e edit, prefix string) (all []observation) {
	for _, r := range e.requests {
		r.Path = prefix + r.Path
		for _, caller := range callersOfEdits {
			all = append(all, g.observe(probe{r, caller}))
		}
	}
	return all
}

func (g *rig) observe(p probe) observation {
	response, body, err := exchange(g.plain, g.requestOf(p, g.credentials[p.caller]))
	if err != nil {
		g.t.Fatal(err)
	}
	o := observation{
		probe:   p,
		limited: strings.Contains(response.Header.Get("RateLimit-Policy"), `"route:`),
		byAdded: response.Header.Get(byAddedRoute) != "",
	}
	switch {
	case response.Header.Get(fromService) != "":
	case response.StatusCode < http.StatusBadRequest:
		o.rejection = "redirect"
	case response.StatusCode == http.StatusForbidden && len(body) == 0:
		o.rejection = "authorizer"
	default:
		var rejection struct{ Type string }
		if err := json.Unmarshal(body, &rejection); err != nil || keysByRejection[path.Base(rejection.Type)] == nil {
			g.t.Fatalf("%+v gets %s: %s", p, response.Status, body)
		}
		o.rejection = path.Base(rejection.Type)
	}
	return o
}

// keysByRejection has the keys of a route that can cause each rejection.
var keysByRejection = map[string][]string{
	"bad-request":        {"path"}, // it has two readings
	"no-route":           {"path"},
	"method-not-allowed": {"path"},
	"unauthenticated":    {"auth"},
	"tenant-mismatch":    {"auth"},
	"forbidden":          {"require"},
	"blocked":            {"ip"},
	"denied":             {"allow", "authorizer"},
	"authorizer":         {"authorizer"},
	"redirect":           {"https_only"},
	"maintenance":        {"maintenance"},
}

// lostKeys returns the keys of which one has lost its effect, or nil.
func lostKeys(before, after observation) []string {
	switch {
	case after.rejection != "":
		return nil
	case before.limited && !after.limited:
		return []string{"limit"}
	}
	return keysByRejection[before.rejection]
}

// answersFor reports whether the manual promises a warning. Under a second path, it does so only for access rules.
func (e edit) answersFor(keys []string, after observation) bool {
	isAccessRule := keys[0] == "ip" || slices.Contains(keysOfCallers, keys[0])
	return e.prefix == "" || (after.byAdded && isAccessRule)
}

// decides reports whether the added route writes a key, or relaxes auth and so does without those that need a caller.
func (e edit) decides(key string) bool {
	relaxed := e.added["auth"] == "none" || e.added["auth"] == "optional"
	return e.added[key] != nil || (relaxed && slices.Contains(keysOfCallers, key))
}

// isNamedBy reports whether a problem says that the added route lacks one of the keys. That about a second path names a
// route to repeat, and not all keys.
func (e edit) isNamedBy(w problem, keys []string) bool {
	switch {
	case w.Path != fmt.Sprintf("routes[%d]", len(e.routes)):
		return false
	case e.prefix != "":
		return strings.Contains(w.Message, "reaches the same path")
	case strings.HasPrefix(w.Message, "the host decides before the path"):
		return true
	}
	return slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(w.Message, " "+key) })
}
