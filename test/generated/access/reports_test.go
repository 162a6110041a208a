package access

import (
	"fmt"
	"slices"
	"strings"

	"sluice/test/generated/access/model"
	"sluice/test/internal/kubetest"
)

// warns reports whether there is a warning about one of these keys of a route.
func warns(warnings []problem, f model.File, route model.Route, keys ...string) bool {
	number := slices.IndexFunc(f.Routes, func(r model.Route) bool { return r.Name == route.Name })
	for _, key := range keys {
		place := fmt.Sprintf("routes[%d].%s", number, key)
		if slices.ContainsFunc(warnings, func(w problem) bool { return strings.HasPrefix(w.Path, place) }) {
			return true
		}
	}
	return false
}

// checkBypass checks that a route of the file has a warning if its tenants or tiers keep nobody from its service.
func (p *play) checkBypass(f model.File, probe probe, got result, warnings []problem) {
	route, found := model.Bypassed(f, probe.Request, callerNamed(probe.caller), got.Service)
	if !found {
		return
	}
	p.tally["idle: tenants or tiers"]++
	if !warns(warnings, f, route, "tenants", "tiers") {
		p.fail("no warning: tenants or tiers keep nobody out", "%q sends %s\ngot %v in spite of %s\nwarnings: %v",
			probe.caller, encode(probe.Request), got, route.Name, warnings)
	}
}

func (p *play) checkLists(f model.File, warnings []problem) {
	for _, route := range f.Routes {
		if !model.HasIdleList(&route.Guard) {
			continue
		}
		p.tally["idle: allow list without effect"]++
		if !warns(warnings, f, route, "ip") {
			p.fail("no warning: allow list without effect", "%s\nwarnings: %v", route.Name, warnings)
		}
	}
}

// checkStatus checks that no policy without effect looks healthy.
func (p *play) checkStatus(w model.World) {
	for _, o := range w.Objects {
		if why := model.Idle(w, o); why != "" {
			p.checkReport(o, why)
		} else if o.Kind == model.RoutePolicy && looksHealthy(p.cluster.conditions(model.RefOf(o))) {
			p.tally["healthy policies"]++ // or every status would pass for a report
		}
	}
}

// checkReplaced checks that the policies say so whose defaults a request has passed by.
func (p *play) checkReplaced(w model.World, probe probe) {
	for _, policy := range model.Replaced(w, probe.Request) {
		p.checkReport(policy, "replaced")
	}
}

// statusRounds is how often status is written at most until it has followed the objects.
const statusRounds = 4

func (p *play) checkReport(policy model.Object, why string) {
	p.tally["idle: "+why]++
	kind := "no status: " + why
	for round := 0; p.faults[kind] == ""; round++ {
		conditions := p.cluster.conditions(model.RefOf(policy))
		// Without a target, no controller is responsible. Such a policy must only not look healthy.
		orphaned := len(conditions) == 0 && why == "no such target"
		if orphaned || slices.ContainsFunc(conditions, complains) {
			return
		}
		if round == statusRounds {
			p.fail(kind, "%s/%s has %v", policy.Namespace, policy.Name, conditions)
		}
		p.cluster.settle()
	}
}

func complains(c kubetest.Condition) bool { return c.Status != "True" || c.Message != "" }

func looksHealthy(conditions []kubetest.Condition) bool {
	return len(conditions) > 0 && !slices.ContainsFunc(conditions, complains)
}
