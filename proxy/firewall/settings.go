package firewall

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"sluice/conf"
	"sluice/tenant/store"
	"sluice/waf/crs"
)

// routeSettings are the settings for one route, from the configuration and the operators' security rules.
type routeSettings struct {
	conf.WAF
	route      conf.RouteWAF // takes precedence where it is not zero
	over       over
	exclusions []exclusion
}

// exclusion is an exception for a tenant, or for all if that is empty.
type exclusion struct {
	crs.Exception
	tenant  string
	path    string // where a problem is reported
	unknown error  // the problem when no rule has its id or tag
}

// bySpecificity orders the operators' rules: those for everybody come first, then those for a route, then those for
// tenants, so that the more specific one wins. Exclusions add up, and stay in the order of their names.
func bySpecificity(a, b store.SecurityRule) int {
	specificity := func(x store.SecurityRule) int {
		if x.Excludes() {
			return 0
		}
		return min(len(x.Route), 1) + 2*min(len(x.Tenant), 1)
	}
	return cmp.Or(cmp.Compare(specificity(a), specificity(b)), cmp.Compare(a.Name, b.Name))
}

// hasOwnSettings reports whether the settings of a route may differ from those of others.
func hasOwnSettings(global *conf.WAF, route *conf.Route, rules []store.SecurityRule) bool {
	names := func(name string) bool { return name != "" && (name == route.Path || name == route.Name) }
	for _, x := range global.Exclude {
		if names(x.Route) {
			return true
		}
	}
	return route.WAF != nil || slices.ContainsFunc(rules, func(x store.SecurityRule) bool { return names(x.Route) })
}

// settingsOf returns the settings of a route. The rules are sorted by bySpecificity.
func settingsOf(global *conf.WAF, route *conf.Route, rules []store.SecurityRule) *routeSettings {
	s := &routeSettings{WAF: *global, over: overOf(global, route)}
	if route.WAF != nil {
		s.route = *route.WAF
	}
	s.Tenants = map[string]conf.WAFTenant{}
	maps.Copy(s.Tenants, global.Tenants)
	for i, x := range global.Exclude {
		if isFor(route, x.Route) {
			s.exclusions = append(s.exclusions, exclusion{
				Exception: crs.Exception{Rule: x.Rule, Tag: x.Tag, Argument: x.Argument}, tenant: x.Tenant,
				path: fmt.Sprintf("waf.exclude[%d]", i), unknown: errors.New("no rule has this id or tag"),
			})
		}
	}
	for _, x := range rules {
		if isFor(route, x.Route) {
			s.apply(x)
		}
	}
	return s
}

// overOf returns which large bodies a route rejects. If no setting says so, a larger max_body shows that the route is
// meant for them.
func overOf(global *conf.WAF, route *conf.Route) over {
	var own conf.RouteWAF
	if route.WAF != nil {
		own = *route.WAF
	}
	switch setting := cmp.Or(own.Over, global.Limits.Over); {
	case setting == "deny":
		return denyAll
	case setting == "pass", route.MaxBody > cmp.Or(own.Body, global.Limits.Body):
		return denyNone
	}
	return denyTexts
}

// onlyReport is the mode detect when a security rule sets it. Operators do that to let false positives pass, so its
// findings lead to no ban.
const onlyReport = "report"

func (s *routeSettings) apply(x store.SecurityRule) {
	if x.Mode == "detect" {
		x.Mode = onlyReport
	}
	override := func(mode *string, threshold *int) {
		*mode = cmp.Or(x.Mode, *mode)
		*threshold = cmp.Or(x.Threshold, *threshold)
	}
	switch {
	case x.Excludes():
		s.exclusions = append(s.exclusions, exclusion{
			Exception: crs.Exception{Rule: x.Rule, Tag: x.Tag, Argument: x.Argument}, tenant: x.Tenant,
			path: "waf", unknown: fmt.Errorf("security rule %s: no rule of the firewall has this id or tag", x.Name),
		})
	case x.Tenant != "":
		own := s.Tenants[x.Tenant]
		override(&own.Mode, &own.Threshold)
		s.Tenants[x.Tenant] = own
	case x.Route != "":
		override(&s.route.Mode, &s.route.Threshold)
	default:
		override(&s.Mode, &s.Threshold)
	}
}

// ofTenant returns the settings of a tenant. The empty name, which stands for all others, has none.
func (s *routeSettings) ofTenant(tenant string) conf.WAFTenant {
	if tenant == "" {
		return conf.WAFTenant{}
	}
	return s.Tenants[tenant]
}

// inForce returns the mode and the threshold for the requests of a tenant. The more specific setting wins.
func (s *routeSettings) inForce(tenant string) (mode string, threshold int) {
	own := s.ofTenant(tenant)
	return cmp.Or(own.Mode, s.route.Mode, s.Mode), cmp.Or(own.Threshold, s.route.Threshold, s.Threshold)
}

// Setting is how the requests of a route and a tenant are inspected.
type Setting struct {
	Mode      string
	Threshold int
	// The names of the security rules that set these. They are empty if the configuration does.
	ModeBy, ThresholdBy string
}

// SettingOf returns the setting that a route gets for a tenant, or for all others if tenant is empty.
func SettingOf(global *conf.WAF, route *conf.Route, tenant string, rules []store.SecurityRule) Setting {
	// Other tenants and exclusions do not matter here, and there may be thousands.
	file := *global
	file.Tenants, file.Exclude = map[string]conf.WAFTenant{tenant: global.Tenants[tenant]}, nil
	var own []store.SecurityRule
	for _, x := range rules {
		if isFor(route, x.Route) && (x.Tenant == "" || x.Tenant == tenant) {
			own = append(own, x)
		}
	}
	slices.SortFunc(own, bySpecificity)

	// Each rule sets its number in place of its values, so that the result shows which rule has won.
	numbered := slices.Clone(own)
	for i := range numbered {
		x := &numbered[i]
		if x.Mode != "" {
			x.Mode = strconv.Itoa(i)
		}
		if x.Threshold != 0 {
			x.Threshold = -1 - i
		}
	}
	var s Setting
	s.Mode, s.Threshold = settingsOf(&file, route, numbered).inForce(tenant)
	if i, err := strconv.Atoi(s.Mode); err == nil {
		s.Mode, s.ModeBy = own[i].Mode, own[i].Name
	}
	if i := -1 - s.Threshold; i >= 0 {
		s.Threshold, s.ThresholdBy = own[i].Threshold, own[i].Name
	}
	return s
}

// isFor reports whether a setting for the route with this name or path, or for all if that is empty, applies to route.
func isFor(route *conf.Route, name string) bool {
	return name == "" || name == route.Path || name == route.Name
}

// tenants returns the tenants that have settings or exclusions of their own.
func (s *routeSettings) tenants() []string {
	names := slices.Collect(maps.Keys(s.Tenants))
	for _, x := range s.exclusions {
		names = append(names, x.tenant)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
	slices.Sort(names)
	return slices.Compact(names)
}
