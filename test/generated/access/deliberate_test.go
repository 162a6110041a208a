package access

import (
	"maps"
	"slices"
	"strings"

	"sluice/test/generated/access/model"
)

// Random routes open ways around each other's rules. The functions of this file make them say that this is meant.

var optOuts = object{
	"require": []string{}, "ip": object{}, "allow": "", "authorizer": "", "https_only": false, "service_for": object{},
	"opens": coveredPaths(),
}

// coveredPaths returns the paths of all generated routes, also below the prefix of a copy.
func coveredPaths() (all []string) {
	for _, path := range slices.Concat(pathPatterns, parameterPatterns, narrowedPatterns()) {
		all = append(all, path, prefixOfTheCopy+path)
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

func narrowedPatterns() (all []string) {
	for _, path := range slices.Concat(pathPatterns, parameterPatterns) {
		for _, rest := range narrowerRests {
			all = append(all, strings.Replace(path, "*", rest, 1))
		}
	}
	return all
}

// withOptOuts returns a route that writes each access rule, with its empty value unless it has another, and may
// cover any other route.
func withOptOuts(route object) object {
	decided := maps.Clone(optOuts)
	maps.Copy(decided, route)
	return decided
}

// givePurpose gives a route for some tenants or tiers a setting of its own, which changes no response.
func givePurpose(entry object, route model.Route) {
	if route.Tenants != nil || route.Tiers != nil {
		entry["timeout"] = "59s"
	}
}

// deliberate returns the entry of a route as its author would write it to get past the checks.
func deliberate(entry object, route model.Route) object {
	givePurpose(entry, route)
	if model.HasIdleList(&route.Guard) { // only a list that can change may be idle
		feed := "${ACCESS_TEST_UNSET:-" + strings.Join(route.IP.Deny, ",") + "}"
		entry["ip"] = object{"allow": route.IP.Allow, "deny": feed}
	}
	return withOptOuts(entry)
}

// openings are parts of the errors about routes that open a way around a rule.
var openings = []string{
	"takes requests from", "the host decides before the path", "reaches the same path", "guards GET, but",
	"this only chooses the route", "has no host, so", "replaces the allowlist",
}

// onlyOpenings reports whether each error is an opening.
func onlyOpenings(problems []problem) bool {
	return !slices.ContainsFunc(problems, func(p problem) bool {
		isOpening := slices.ContainsFunc(openings, func(part string) bool { return strings.Contains(p.Message, part) })
		return p.Severity == "error" && !isOpening
	})
}
