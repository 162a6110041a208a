package translate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/node/kube/object"
	"sluice/proxy/rule"
)

// target is an object, or one of its listeners or rules.
type target struct {
	key     object.Key
	section string // "": the whole object
}

// settings are keys of a route, with their values.
type settings map[string]json.RawMessage

// routePolicy is a RoutePolicy that was read.
type routePolicy struct {
	key       object.Key
	refs      []object.Ref
	defaults  settings // which a more specific policy replaces
	overrides settings // which it cannot replace
	bytes     int64    // of both
	invalid   error
	warnings  string

	appliesOn  int         // on how many routes one of its keys applies
	replacedOn routesByAge // on which one does not
}

// policySet has the RoutePolicies by their targets, the oldest first.
type policySet struct {
	targets map[target][]*routePolicy
	unread  map[string]object.Key // by namespace, an object that cannot be read and may keep callers out
}

var (
	// callerKeys are the settings that need to know the caller.
	callerKeys = conf.RouteKeys(conf.Identity)
	// protectingKeys are the settings without which a route must not be served.
	protectingKeys = conf.RouteKeys(conf.Access | conf.Identity | conf.Transport)

	policyTargets = []*object.Kind{object.Gateways, object.ListenerSets, object.HTTPRoutes, object.GRPCRoutes}
)

// readRoutePolicies returns the policies of the store, and makes the sets of the translation.
func (t *translation) readRoutePolicies() (all []*routePolicy) {
	read := map[*object.RoutePolicy]*routePolicy{}
	stored := object.Sorted[*object.RoutePolicy](t.store, object.RoutePolicies)
	t.served = t.newPolicySet(stored, read)
	for _, o := range stored {
		if p := read[o]; p != nil {
			all = append(all, p)
			t.indexTargets(p)
		}
	}
	t.next = t.served
	if next, differ := withWaiting(t, object.RoutePolicies, stored); differ {
		t.next = t.newPolicySet(next, read)
	}
	return all
}

func (t *translation) indexTargets(p *routePolicy) {
	for i := range p.refs {
		if at, ok := p.target(&p.refs[i]); ok {
			t.policiesOf[at.key] = append(t.policiesOf[at.key], p)
		}
	}
}

// withWaiting returns the objects of a kind as they will be after the changes that wait, and whether there are any.
func withWaiting[T object.Object](t *translation, kind *object.Kind, stored []T) (next []T, differ bool) {
	for key, o := range t.waiting {
		if key.Kind != kind {
			continue
		}
		differ = true
		if o != nil {
			next = append(next, o.(T))
		}
	}
	if !differ {
		return stored, false
	}
	for _, o := range stored {
		if _, changed := t.waiting[o.Metadata().Key(kind)]; !changed {
			next = append(next, o)
		}
	}
	slices.SortFunc(next, object.ByAge)
	return next, true
}

// newPolicySet makes a set. read has the policies that were read for another one, and gets the others.
func (t *translation) newPolicySet(all []*object.RoutePolicy, read map[*object.RoutePolicy]*routePolicy) *policySet {
	set := &policySet{targets: map[target][]*routePolicy{}, unread: map[string]object.Key{}}
	for _, o := range all {
		if o.Unread != "" {
			set.unread[o.Namespace] = o.Key(object.RoutePolicies)
			continue
		}
		if read[o] == nil {
			read[o] = t.readRoutePolicy(o)
		}
		p := read[o]
		for i := range p.refs {
			if at, ok := p.target(&p.refs[i]); ok {
				set.attach(at, p)
			}
		}
	}
	for at, policies := range set.targets { // the callers of a route that is missing would get another one
		o := t.store.Get(at.key)
		if o != nil && o.Metadata().Unread != "" && slices.ContainsFunc(policies, (*routePolicy).mayProtect) {
			set.unread[at.key.Namespace] = at.key
		}
	}
	return set
}

// attach adds a policy to a target. Beyond the limit it is invalid, and one that closes the target is enough.
func (s *policySet) attach(at target, p *routePolicy) {
	attached := s.targets[at]
	if slices.Contains(attached, p) {
		return
	}
	if len(attached) >= maxPoliciesPerTarget {
		p.invalid = fmt.Errorf("%s has %d older policies, which is the limit", at.key, maxPoliciesPerTarget)
		if len(attached) > maxPoliciesPerTarget || !p.mayProtect() {
			return
		}
	}
	s.targets[at] = append(attached, p)
}

func (t *translation) readRoutePolicy(o *object.RoutePolicy) *routePolicy {
	p := &routePolicy{key: o.Key(object.RoutePolicies)}
	if json.Unmarshal(o.Spec["targetRefs"], &p.refs) != nil {
		p.refs = nil // its schema requires them, and without a target there is no place for a status
	}
	p.invalid = p.readSpec(o.Spec)
	if p.invalid != nil {
		return p
	}
	if p.bytes > maxPolicyBytes {
		p.invalid = fmt.Errorf("the settings have %d bytes; the limit is %d", p.bytes, maxPolicyBytes)
		return p
	}
	if refused := t.budget.spend(o.Namespace, textFactor*p.bytes); refused != nil {
		p.invalid = errors.New(refused.message)
		return p
	}
	// Each part must be valid alone, because another policy may replace the other one. Only auth holds for both.
	auth := cmp.Or(string(p.overrides["auth"]), string(p.defaults["auth"]), authNone)
	for _, part := range []settings{p.defaults, p.overrides} {
		own := maps.Clone(part)
		if len(own) > 0 && own["auth"] == nil && auth != authNone {
			own["auth"] = []byte(auth)
		}
		result, err := t.check(own)
		p.invalid = cmp.Or(p.invalid, err)
		p.warnings = cmp.Or(p.warnings, result.warnings)
	}
	return p
}

// readSpec finds the defaults and overrides. Keys beside targetRefs are defaults. After an error, p has the name of the
// part that cannot be read as an unknown key, so that it closes its targets.
func (p *routePolicy) readSpec(spec settings) (wrong error) {
	p.defaults = settings{}
	var nested settings
	for _, key := range slices.Sorted(maps.Keys(spec)) {
		value := spec[key]
		var err error
		switch key {
		case "targetRefs":
			continue
		case "defaults":
			err = json.Unmarshal(value, &nested)
		case "overrides":
			err = json.Unmarshal(value, &p.overrides)
		default:
			p.defaults[key] = value
		}
		p.bytes += int64(len(key) + len(value))
		if err != nil {
			p.defaults[key] = value
			wrong = fmt.Errorf("%s: write keys of a route below it", key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(nested)) {
		if p.defaults[key] != nil {
			wrong = fmt.Errorf("%s is both in defaults and beside it; remove one", key)
		}
		p.defaults[key] = nested[key]
	}
	return wrong
}

// target returns what a reference names, which is always in the policy's namespace.
func (p *routePolicy) target(ref *object.Ref) (_ target, ok bool) {
	i := slices.IndexFunc(policyTargets, ref.Is)
	if i < 0 {
		return target{}, false
	}
	return target{object.Key{Kind: policyTargets[i], Namespace: p.key.Namespace, Name: ref.Name}, ref.SectionName}, true
}

// checked are settings as a route.
type checked struct {
	route    conf.Route
	warnings string
}

// check reads settings as those of a route in the file.
func (t *translation) check(s settings) (checked, error) {
	text := []byte("{}")
	if len(s) > 0 {
		text, _ = json.Marshal(s) // they were JSON before
	}
	return t.policies.get(string(text), func() (checked, error) {
		route, problems := t.file.PolicyRoute(text)
		var wrong, warnings []string
		for _, p := range problems {
			if p.Severity == conf.SeverityError {
				wrong = append(wrong, p.Path+": "+p.Message+p.Advice())
			} else {
				warnings = append(warnings, p.Path+": "+p.Message+p.Advice())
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
			return checked{}, errors.New(strings.Join(wrong, ". "))
		}
		return checked{route, strings.Join(warnings, ". ")}, nil
	})
}

// mayProtect reports whether the policy has a key that keeps callers out, or an unknown one, which may be meant to.
func (p *routePolicy) mayProtect() bool {
	for _, part := range []settings{p.defaults, p.overrides} {
		for key := range part {
			if slices.Contains(protectingKeys, key) || !slices.Contains(conf.PolicyKeys, key) {
				return true
			}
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
			refused = p.conflict(t.served.targets[at])
		}
		conditions := []object.Condition{condition("Accepted", refused)}
		if refused == nil {
			conditions[0].Message = bounded(p.warnings)
			conditions = append(conditions, p.programmed())
		}
		ref.Namespace = p.key.Namespace
		statuses = append(statuses, object.ParentStatus{
			AncestorRef: &ref, ControllerName: t.controller, Conditions: conditions,
		})
	}
	t.statuses[p.key] = statuses
	t.Recheck(p.key)
}

// programmed says how much of an accepted policy applies, in the words of GEP-713.
func (p *routePolicy) programmed() object.Condition {
	if len(p.replacedOn) == 0 {
		return condition("Programmed", nil)
	}
	c := condition("Programmed", &fault{"Overridden", p.replacedOn[0].useOf(p).replaced})
	if p.appliesOn > 0 {
		c.Status = "True"
		c.Reason = "PartiallyProgrammed"
	}
	return c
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
			bothDefault := older.defaults[key] != nil && p.defaults[key] != nil
			bothOverride := older.overrides[key] != nil && p.overrides[key] != nil && combiners[key] == nil
			if older.invalid == nil && (bothDefault || bothOverride) {
				return faultf("Conflicted",
					"%s is older and sets %s, too; keys that only this policy has apply", older.key, key)
			}
		}
		if key := older.defaults.excludes(p.defaults); older.invalid == nil && key != "" {
			return faultf("Conflicted",
				"%s is older, and its auth leaves no room for %s; the other keys apply", older.key, key)
		}
	}
	return nil
}

// excludes returns a key of younger defaults that the auth of s takes away, although s lacks that key; "": none.
func (s settings) excludes(younger settings) string {
	impliesRequired := s["auth"] == nil && s.needCaller()
	if impliesRequired && younger["auth"] != nil && string(younger["auth"]) != authRequired {
		return "auth"
	}
	for _, key := range callerKeys {
		if string(s["auth"]) == authNone && younger[key] != nil {
			return key
		}
	}
	return ""
}
