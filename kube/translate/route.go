package translate

import (
	"cmp"
	"slices"
	"strconv"

	"sluice/conf"
	"sluice/kube/object"
)

// placement has the listeners at which a route behaves alike: those of one Gateway with the same policies.
type placement struct {
	gateway  *gateway
	policies []*routePolicy // the most specific first
	scopes   []string
	first    *listener
}

// routeTranslation is the translation of one route.
type routeTranslation struct {
	*translation
	*object.Route
	key object.Key
	at  *placement // nil: the route is only checked

	unresolved *fault // the first reference that is wrong
	invalid    *fault // the first rule that cannot be applied as it is written
	valid      bool   // some rule can
}

// route translates a route, if one of its parents is sluice's.
func (t *translation) route(kind *object.Kind, o *object.Route) {
	r := routeTranslation{translation: t, Route: o, key: o.Key(kind)}
	var statuses []object.ParentStatus
	var attached []*listener
	for i := range o.Spec.ParentRefs {
		ref, parentKind := &o.Spec.ParentRefs[i], object.Gateways
		if ref.Is(object.ListenerSets) {
			parentKind = object.ListenerSets
		}
		p := t.parents[ref.Key(parentKind, o.Namespace)]
		if p == nil || !ref.Is(parentKind) {
			continue
		}
		listeners, refused := r.attach(p, ref)
		for _, l := range listeners {
			if !slices.Contains(attached, l) {
				attached = append(attached, l)
			}
		}
		statuses = append(statuses, object.ParentStatus{
			ParentRef: ref, ControllerName: t.controller,
			Conditions: []object.Condition{condition("Accepted", refused)},
		})
	}
	if statuses == nil {
		return
	}
	placements := t.place(attached)
	if len(placements) == 0 {
		r.rules("")
	}
	for _, r.at = range placements {
		suffix := "" // limits count by the route's name, and other policies may have other limits
		if !slices.Equal(r.at.policies, placements[0].policies) {
			suffix = "@" + r.at.first.parent.key.Namespace + "/" + r.at.first.parent.key.Name + "/" + r.at.first.Name
		}
		r.rules(suffix)
	}
	if r.valid || r.invalid == nil {
		for _, l := range attached {
			l.routes++
		}
	}
	r.report(statuses)
}

// attach returns the listeners of a parent that take the route, or why none does.
func (r *routeTranslation) attach(p *parent, ref *object.Ref) (listeners []*listener, _ *fault) {
	var named, allowed bool
	for _, l := range p.listeners {
		if cmp.Or(ref.SectionName, l.Name) != l.Name || cmp.Or(ref.Port, l.Port) != l.Port {
			continue
		}
		named = true
		from := l.AllowedRoutes.Namespaces
		from.From = cmp.Or(from.From, "Same")
		if !slices.Contains(l.kinds, object.GroupKind{Group: object.GatewayGroup, Kind: r.key.Kind.Name}) ||
			!r.admits(from, p.key.Namespace, r.Namespace) {
			continue
		}
		allowed = true
		if len(r.Spec.Hostnames) == 0 || slices.ContainsFunc(r.Spec.Hostnames, func(host string) bool {
			return conf.HostCovers(l.Hostname, host) || conf.HostCovers(host, l.Hostname)
		}) {
			listeners = append(listeners, l)
		}
	}
	switch {
	case !named:
		return nil, faultf("NoMatchingParent", "%s has no accepted listener with this sectionName and port", p.key)
	case !allowed:
		return nil, faultf("NotAllowedByListeners", "no listener of %s allows a %s of the namespace %s",
			p.key, r.key.Kind.Name, r.Namespace)
	case listeners == nil:
		return nil, faultf("NoMatchingListenerHostname", "no listener of %s has one of the route's hostnames", p.key)
	}
	return listeners, nil
}

// place groups the listeners that are served.
func (t *translation) place(listeners []*listener) (placements []*placement) {
	for _, l := range listeners {
		if !l.serves() {
			continue
		}
		g := l.parent.gateway
		policies := slices.Concat(t.targets[target{l.parent.key, l.Name}], t.targets[target{l.parent.key, ""}])
		if l.parent != g.own {
			policies = append(policies, t.targets[target{g.own.key, ""}]...)
		}
		i := slices.IndexFunc(placements, func(p *placement) bool {
			return p.gateway == g && slices.Equal(p.policies, policies)
		})
		if i < 0 {
			i = len(placements)
			placements = append(placements, &placement{gateway: g, policies: policies, first: l})
		}
		placements[i].scopes = append(placements[i].scopes, l.scope)
	}
	return placements
}

// rules adds a route of the configuration for each match of each rule. The listener is chosen by a request's host
// before the route is, so the route needs only its own hostnames.
func (r *routeTranslation) rules(suffix string) {
	prefix := r.Namespace + "/" + r.Name + "/"
	if r.key.Kind == object.GRPCRoutes {
		prefix = "grpc:" + prefix
	}
	source := r.key.String()
	for i := range r.Spec.Rules {
		rule := &r.Spec.Rules[i]
		name := cmp.Or(rule.Name, strconv.Itoa(i))
		policies := r.targets[target{r.key, ""}]
		if rule.Name != "" {
			policies = slices.Concat(r.targets[target{r.key, rule.Name}], policies)
		}
		var scopes []string
		if r.at != nil {
			policies = slices.Concat(policies, r.at.policies)
			scopes = r.at.scopes
		}
		base, unprotected := r.settingsOf(policies)
		base.Name = prefix + name + suffix
		base.Hosts = r.Spec.Hostnames
		matches := rule.Matches
		if len(matches) == 0 {
			matches = make([]object.Match, 1)
		}
		for j := range matches {
			out := base
			out.Rule = &conf.Rule{Source: source, Scopes: scopes, GRPC: r.key.Kind == object.GRPCRoutes}
			if err := r.match(&out, &matches[j]); err != nil {
				r.invalid = cmp.Or(r.invalid, faultf("UnsupportedValue", "rule %s: %v", name, err))
				continue
			}
			plain, plainRule := out, *out.Rule
			err := unprotected
			if err == nil {
				err = r.action(&out, rule)
			}
			if err != nil {
				r.invalid = cmp.Or(r.invalid, faultf("UnsupportedValue", "rule %s answers 500: %v", name, err))
				out = plain
				plainRule.Unusable = err.Error()
				out.Rule = &plainRule
			} else {
				r.valid = true
			}
			if r.at != nil {
				r.Objects.Routes = append(r.Objects.Routes, out)
			}
		}
	}
}

// report completes the status at each parent.
func (r *routeTranslation) report(statuses []object.ParentStatus) {
	for i := range statuses {
		s := &statuses[i]
		s.Conditions = append(s.Conditions, condition("ResolvedRefs", r.unresolved))
		switch {
		case r.invalid == nil || s.Conditions[0].Status != "True":
		case r.valid:
			s.Conditions = append(s.Conditions, object.Condition{
				Type: "PartiallyInvalid", Status: "True", Reason: r.invalid.reason,
				Message: bounded("Dropped Rule: " + r.invalid.message),
			})
		default:
			s.Conditions[0] = condition("Accepted", r.invalid)
		}
	}
	r.statuses[r.key] = statuses
}
