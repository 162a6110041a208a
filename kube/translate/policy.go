package translate

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/kube/object"
	"sluice/proxy/rule"
)

// target is an object, or one of its listeners or rules.
type target struct {
	key     object.Key
	section string // "": the whole object
}

// routePolicy is a RoutePolicy that was read.
type routePolicy struct {
	key      object.Key
	refs     []object.Ref
	settings map[string]json.RawMessage
	invalid  error
}

var (
	// callerKeys are the settings that need to know the caller.
	callerKeys = conf.RouteKeys(conf.Identity)
	// protectingKeys are the settings without which a route must not be served.
	protectingKeys = conf.RouteKeys(conf.Access | conf.Identity | conf.Transport)

	policyTargets = []*object.Kind{object.Gateways, object.ListenerSets, object.HTTPRoutes, object.GRPCRoutes}
)

func (t *translation) readRoutePolicies() (all []*routePolicy) {
	for _, o := range object.Sorted[*object.RoutePolicy](t.store, object.RoutePolicies) {
		p := &routePolicy{key: o.Key(object.RoutePolicies), settings: maps.Clone(o.Spec)}
		if json.Unmarshal(o.Spec["targetRefs"], &p.refs) != nil {
			continue // its schema requires them, and without a target there is no place for a status
		}
		delete(p.settings, "targetRefs")
		_, p.invalid = t.check(p.settings)
		for i := range p.refs {
			if at, ok := p.target(&p.refs[i]); ok {
				t.targets[at] = append(t.targets[at], p)
			}
		}
		all = append(all, p)
	}
	return all
}

// target returns what a reference names, which is always in the policy's namespace.
func (p *routePolicy) target(ref *object.Ref) (_ target, ok bool) {
	i := slices.IndexFunc(policyTargets, ref.Is)
	if i < 0 {
		return target{}, false
	}
	return target{object.Key{Kind: policyTargets[i], Namespace: p.key.Namespace, Name: ref.Name}, ref.SectionName}, true
}

// check reads settings as those of a route in the file.
func (t *translation) check(settings map[string]json.RawMessage) (conf.Route, error) {
	text := []byte("{}")
	if len(settings) > 0 {
		text, _ = json.Marshal(settings) // they were JSON before
	}
	return t.policies.get(string(text), func() (conf.Route, error) {
		route, problems := t.file.PolicyRoute(text)
		var wrong []string
		for _, p := range problems {
			if p.Severity == conf.SeverityError {
				wrong = append(wrong, p.Path+": "+p.Message+p.Advice())
			}
		}
		if route.Allow != "" {
			switch compiled, problems := rule.Compile(route.Allow); {
			case compiled == nil:
				wrong = append(wrong, "allow: "+problems[0].Message)
			case route.Auth == "none" && compiled.UsesCaller():
				wrong = append(wrong, "allow: the caller is not known; write auth: required or auth: optional")
			}
		}
		if wrong != nil {
			return conf.Route{}, errors.New(strings.Join(wrong, ". "))
		}
		return route, nil
	})
}

// settingsOf returns a route with the settings of policies. For each key, the first policy that has it counts. An
// invalid policy is left out, unless it may have kept callers out: then the error says why the route is closed.
func (t *translation) settingsOf(policies []*routePolicy) (conf.Route, error) {
	plain, _ := t.check(nil) // without settings, none is wrong
	if len(policies) == 0 {
		return plain, nil
	}
	settings := map[string]json.RawMessage{}
	for _, p := range policies {
		if p.invalid != nil {
			if p.mayProtect() {
				return plain, fmt.Errorf("%s is invalid", p.key)
			}
			continue
		}
		open := string(settings["auth"]) == `"none"`
		for key, value := range p.settings {
			dropped := open && slices.Contains(callerKeys, key)
			if settings[key] == nil && !dropped {
				settings[key] = value
			}
		}
		isSet := func(key string) bool { return settings[key] != nil }
		if !isSet("auth") && slices.ContainsFunc(callerKeys, isSet) {
			settings["auth"] = json.RawMessage(`"required"`) // as it means alone, whatever wider policies say
		}
	}
	route, err := t.check(settings)
	if err != nil {
		return plain, fmt.Errorf("its RoutePolicies do not fit together: %w", err)
	}
	return route, nil
}

// mayProtect reports whether the policy has a key that keeps callers out, or an unknown one, which may be meant to.
func (p *routePolicy) mayProtect() bool {
	for key := range p.settings {
		if slices.Contains(protectingKeys, key) || !slices.Contains(conf.PolicyKeys, key) {
			return true
		}
	}
	return false
}

// reportRoutePolicy sets the status of a policy at each target that is missing or sluice's.
func (t *translation) reportRoutePolicy(p *routePolicy) {
	var statuses []object.ParentStatus
	for i := range p.refs {
		ref := p.refs[i]
		var refused *fault
		switch at, ok := p.target(&ref); {
		case !ok:
			refused = faultf("Invalid", "a target must be a Gateway, a ListenerSet, an HTTPRoute or a GRPCRoute")
		case t.store.Get(at.key) == nil:
			refused = faultf("TargetNotFound", "there is no %s", at.key)
		case t.statuses[at.key] == nil:
			continue
		case !t.hasSection(at):
			refused = faultf("TargetNotFound", "%s has no listener or rule with the name %s", at.key, at.section)
		case p.invalid != nil:
			refused = &fault{"Invalid", p.invalid.Error()}
		default:
			refused = p.conflict(t.targets[at])
		}
		ref.Namespace = p.key.Namespace
		statuses = append(statuses, object.ParentStatus{
			AncestorRef: &ref, ControllerName: t.controller,
			Conditions: []object.Condition{condition("Accepted", refused)},
		})
	}
	t.statuses[p.key] = statuses
}

func (t *translation) hasSection(at target) bool {
	if at.section == "" {
		return true
	}
	if r, ok := t.store.Get(at.key).(*object.Route); ok {
		return slices.ContainsFunc(r.Spec.Rules, func(one object.Rule) bool { return one.Name == at.section })
	}
	return slices.ContainsFunc(t.parents[at.key].listeners, func(l *listener) bool { return l.Name == at.section })
}

// conflict returns which key of p an older policy of the same target has, too.
func (p *routePolicy) conflict(all []*routePolicy) *fault {
	for _, older := range all[:slices.Index(all, p)] {
		for _, key := range conf.PolicyKeys {
			if older.invalid == nil && older.settings[key] != nil && p.settings[key] != nil {
				return faultf("Conflicted",
					"%s is older and sets %s, too; keys that only this policy has apply", older.key, key)
			}
		}
	}
	return nil
}
