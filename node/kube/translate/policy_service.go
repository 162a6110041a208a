package translate

import (
	"reflect"
	"strings"

	"sluice/conf"
	"sluice/node/kube/object"
)

// serviceKeys are the keys of a RoutePolicy that are about the Services behind its targets.
var serviceKeys = []string{"capacity", "openapi"}

// configureServices gives the Services behind routes the capacity and the OpenAPI document that policies have for them.
// These hold for all routes to a Service, so only its own namespace can set them, and the oldest policy wins. It runs
// when the routes are translated and the policies have their statuses.
func (t *translation) configureServices(policies []*routePolicy) {
	var routes map[string][]*conf.Route // by Rule.Source
	for _, p := range policies {
		wanted := t.serviceSettingsOf(p)
		if wanted == nil {
			continue
		}
		if routes == nil {
			routes = map[string][]*conf.Route{}
			for i := range t.Objects.Routes {
				r := &t.Objects.Routes[i]
				routes[r.GatewayRule.Source] = append(routes[r.GatewayRule.Source], r)
			}
		}
		statuses, _ := t.statuses[p.key].([]object.ParentStatus)
		for _, s := range statuses {
			accepted := &s.Conditions[0]
			if accepted.Status != "True" && accepted.Reason != "Conflicted" {
				continue
			}
			if refused := t.configureBackends(p.key.Namespace, s.AncestorRef, routes, wanted); refused != nil {
				*accepted = condition("Accepted", refused)
			}
		}
	}
}

// serviceSettings returns the serviceKeys of a policy.
func (p *routePolicy) serviceSettings() settings {
	own := settings{}
	for _, part := range []settings{p.defaults, p.overrides} {
		for _, key := range serviceKeys {
			if part[key] != nil {
				own[key] = part[key]
			}
		}
	}
	return own
}

// serviceSettingsOf returns a route with the serviceKeys of a policy, or nil if it has none that are valid.
func (t *translation) serviceSettingsOf(p *routePolicy) *conf.Route {
	own := p.serviceSettings()
	if len(own) == 0 || p.invalid != nil {
		return nil
	}
	result, err := t.check(own)
	if err != nil {
		return nil // the policy's status says why
	}
	return &result.route
}

// configureBackends configures the Services behind a target of a policy, and returns why it has left one out.
func (t *translation) configureBackends(
	namespace string, ref *object.Ref, routes map[string][]*conf.Route, wanted *conf.Route,
) (refused *fault) {
	const rest = "; the other keys apply"
	kind := object.HTTPRoutes
	if ref.Is(object.GRPCRoutes) {
		kind = object.GRPCRoutes
	}
	if !ref.Is(kind) {
		return faultf("Invalid", "capacity and openapi need an HTTPRoute or a GRPCRoute as their target"+rest)
	}
	for _, r := range routes[object.Key{Kind: kind, Namespace: namespace, Name: ref.Name}.String()] {
		fullName, _, _ := strings.Cut(r.Name, "@")
		if ref.SectionName != "" && !strings.HasSuffix(fullName, "/"+ref.SectionName) {
			continue
		}
		for _, name := range r.Services() {
			host, _, _ := strings.Cut(name, ":")
			if !strings.HasSuffix(host, "."+namespace+".svc") {
				refused = faultf("Invalid", "only its own namespace can set capacity and openapi of %s"+rest, host)
			} else if !t.configureService(name, wanted) {
				refused = faultf("Conflicted", "an older policy has another capacity or openapi for %s"+rest, host)
			}
		}
	}
	return refused
}

// configureService gives a service the settings that it lacks. It reports whether it then has all that are wanted.
func (t *translation) configureService(name string, wanted *conf.Route) (agrees bool) {
	s := t.Objects.Services[name]
	agrees = wanted.Capacity == nil || setOnce(&s.Capacity, wanted.Capacity)
	if wanted.OpenAPI != nil {
		agrees = setOnce(&s.OpenAPI, wanted.OpenAPI.OfService()) && agrees
	}
	t.Objects.Services[name] = s
	return agrees
}

// setOnce sets a setting that is absent, and reports whether it then has the value.
func setOnce[T any](setting **T, value *T) bool {
	if *setting == nil {
		*setting = value
	}
	return reflect.DeepEqual(*setting, value)
}
