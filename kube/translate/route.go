package translate

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"sluice/conf"
	"sluice/kube/object"
)

// placement has the listeners at which a route behaves alike: those of one Gateway with the same policies.
type placement struct {
	gateway  *gateway // nil: the route is only checked
	targets  []target // of the first listener, the most specific first
	policies chain
	next     chain // with the changes that wait
	scopes   []string
	first    *listener
}

// routeTranslation is the translation of one route.
type routeTranslation struct {
	*translation
	*object.Route
	key object.Key
	at  *placement

	olderSite   object.Key // an older HTTPRoute that serves a hostname of this GRPCRoute; zero: none
	foreignSite bool       // one of another namespace has the very same hostname
	notice      string     // what the owner of an accepted route should know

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
	if r.isGRPC() {
		r.findSites(attached)
	} else {
		r.noteSites(attached)
	}
	r.placeRules(t.place(attached))
	if r.valid || r.invalid == nil {
		for _, l := range attached {
			l.routes++
		}
	}
	r.report(statuses)
}

func (r *routeTranslation) isGRPC() bool { return r.key.Kind == object.GRPCRoutes }

// placeRules translates the rules for each placement, if the namespace has the memory for that. Otherwise only those
// that keep callers out stay, and return 500.
func (r *routeTranslation) placeRules(placements []*placement) {
	if len(placements) == 0 {
		placements = []*placement{{}}
	}
	rules := r.Spec.Rules
	var closed error
	if r.isDeleted(r.key) {
		closed = errors.New("the route is deleted")
	}
	if refused := r.budget.spend(r.Namespace, r.sizeOf(rules, placements, false)); refused != nil {
		r.invalid = refused
		closed = errors.New(refused.message)
		rules = r.protectedRules()
		if r.budget.spendReserve(r.Namespace, r.sizeOf(rules, placements, true)) != nil {
			return
		}
	}
	for _, r.at = range placements {
		suffix := "" // limits count by the route's name, and other policies may have other limits
		if !r.at.policies.equal(placements[0].policies) {
			suffix = "@" + r.at.first.parent.key.Namespace + "/" + r.at.first.parent.key.Name + "/" + r.at.first.Name
		}
		for i := range rules {
			r.rule(&rules[i], cmp.Or(rules[i].Name, strconv.Itoa(i)), suffix, closed)
		}
	}
}

// protectedRules returns the rules that keep callers out, with nothing but matches that are cheap to compile.
func (r *routeTranslation) protectedRules() (rules []object.Rule) {
	for i := range r.Spec.Rules {
		rule := &r.Spec.Rules[i]
		if !r.isProtected(rule) {
			continue
		}
		bare := object.Rule{Name: rule.Name}
		for _, m := range rule.Matches {
			bare.Matches = append(bare.Matches, widened(m, func(string) bool { return false }))
		}
		rules = append(rules, bare)
	}
	return rules
}

// isProtected reports whether a policy of the rule or of its route may keep callers out. Its requests must then not go
// to another rule.
func (r *routeTranslation) isProtected(rule *object.Rule) bool {
	policies := r.next.chain(r.targetsOf(rule, new(placement))).defaults
	policies = append(policies, r.served.chain(r.targetsOf(rule, new(placement))).defaults...)
	return slices.ContainsFunc(policies, func(p *routePolicy) bool {
		onlyOpens := len(p.defaults) == 1 && len(p.overrides) == 0 && string(p.defaults["auth"]) == authNone
		return p.mayProtect() && !onlyOpens
	})
}

// targetsOf returns what the policies of a rule at a placement are attached to, the most specific first.
func (r *routeTranslation) targetsOf(rule *object.Rule, at *placement) []target {
	targets := make([]target, 0, 2+len(at.targets))
	if rule.Name != "" {
		targets = append(targets, target{r.key, rule.Name})
	}
	targets = append(targets, target{r.key, ""})
	return append(targets, at.targets...)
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
		targets := []target{{l.parent.key, l.Name}, {l.parent.key, ""}}
		if l.parent != g.own {
			targets = append(targets, target{g.own.key, ""})
		}
		policies, next := t.served.chain(targets), t.next.chain(targets)
		i := slices.IndexFunc(placements, func(p *placement) bool {
			return p.gateway == g && p.policies.equal(policies) && p.next.equal(next)
		})
		if i < 0 {
			i = len(placements)
			placements = append(placements,
				&placement{gateway: g, targets: targets, policies: policies, next: next, first: l})
		}
		placements[i].scopes = append(placements[i].scopes, l.scope)
	}
	return placements
}

// matchesOf returns the matches of a rule. One without any matches everything.
func matchesOf(rule *object.Rule) []object.Match {
	if len(rule.Matches) == 0 {
		return make([]object.Match, 1)
	}
	return rule.Matches
}

// rule adds a route of the configuration for each match of a rule. The listener is chosen by a request's host before
// the route is, so the route needs only its own hostnames. closed says why the rule returns 500, or is nil.
func (r *routeTranslation) rule(rule *object.Rule, name, suffix string, closed error) {
	fullName := r.Namespace + "/" + r.Name + "/" + name + suffix
	if r.isGRPC() {
		fullName = "grpc:" + fullName
	}
	e := r.merge(chain{}, "", rule)
	e.closed = closed
	if closed == nil {
		e = r.effectiveFor(fullName, rule, r.targetsOf(rule, r.at))
	}
	e.route.Name = fullName
	e.route.Hosts = r.Spec.Hostnames
	permitted := r.withoutOverridden(rule, &e)
	for _, m := range matchesOf(rule) {
		err := e.closed
		out, wrong := r.matching(&e.route, &m)
		if wrong != nil {
			r.invalid = cmp.Or(r.invalid, faultf("UnsupportedValue", "rule %s: %v", name, wrong))
			if !r.isProtected(rule) {
				continue
			}
			err = wrong
			m = widened(m, r.isValidExpression)
			out, wrong = r.matching(&e.route, &m)
			if wrong != nil { // no request has its path
				continue
			}
		}
		plain, plainRule := out, *out.Rule
		if err == nil {
			err = r.action(&out, permitted)
		}
		if err != nil {
			r.invalid = cmp.Or(r.invalid, faultf("UnsupportedValue", "rule %s answers 500: %v", name, err))
			out = plain
			plainRule.Unusable = err.Error()
			out.Rule = &plainRule
		} else {
			r.valid = true
		}
		if r.at.gateway != nil {
			r.Objects.Routes = append(r.Objects.Routes, out)
		}
	}
}

// matching returns a copy of base for the requests of a match.
func (r *routeTranslation) matching(base *conf.Route, m *object.Match) (conf.Route, error) {
	out := *base
	out.Rule = &conf.Rule{
		Source: r.key.String(), Namespace: r.Namespace, Scopes: r.at.scopes, GRPC: r.isGRPC(),
		ChargesDomains: slices.Contains(r.settings.ChargeDomains, r.Namespace),
	}
	r.yieldToSite(out.Rule, m)
	err := r.match(&out, m)
	return out, err
}

// report completes the status at each parent.
func (r *routeTranslation) report(statuses []object.ParentStatus) {
	for i := range statuses {
		s := &statuses[i]
		s.Conditions = append(s.Conditions, condition("ResolvedRefs", r.unresolved))
		if s.Conditions[0].Status == "True" {
			s.Conditions[0].Message = bounded(r.notice)
		}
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
