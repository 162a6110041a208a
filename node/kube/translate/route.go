package translate

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"sluice/conf"
	"sluice/node/kube/object"
)

// placement has the listeners at which a route behaves alike: those of one Gateway with the same policies and sites.
type placement struct {
	gateway  *gateway // nil: the route is only checked
	targets  []target // of the first listener, the most specific first
	policies chain
	next     chain // with the changes that wait
	restriction
	listeners []*listener
	scopes    []string
	outcome
}

// routeTranslation is the translation of one route.
type routeTranslation struct {
	*translation
	*object.Route
	key         object.Key
	footprint   *footprint
	attachments []attachment
	at          *placement
}

// newRoutes prepares the translation of the routes that exist, and sorts them by age: the older ones have the first
// claim to the memory of their namespace, and to their sites.
func (t *translation) newRoutes(keys []object.Key) (routes []*routeTranslation) {
	for _, key := range keys {
		if o, exists := t.store.Get(key).(*object.Route); exists {
			f := &footprint{key: key, created: o.Created, hostnames: o.Spec.Hostnames}
			routes = append(routes, &routeTranslation{translation: t, Route: o, key: key, footprint: f})
		}
	}
	slices.SortFunc(routes, func(a, b *routeTranslation) int { return a.footprint.compareAge(b.footprint) })
	return routes
}

// translateRules translates a route that has a parent of sluice's.
func (r *routeTranslation) translateRules() {
	f := r.footprint
	f.joinSites()
	placements := r.place(f.attached)
	r.placeRules(placements)
	for _, l := range f.attached {
		if o := outcomeAt(placements, l); o.valid || o.invalid == nil {
			f.counted = append(f.counted, l)
		}
	}
	r.report(placements)
	r.enter(f)
	r.at = nil
}

func (r *routeTranslation) isGRPC() bool { return r.key.Kind == object.GRPCRoutes }

// placeRules translates the rules for each placement, if the namespace has the memory for that. Otherwise only those
// that keep callers out stay, and return 500.
func (r *routeTranslation) placeRules(placements []*placement) {
	rules := r.Spec.Rules
	var closed error
	if r.isDeleted(r.key) {
		closed = errors.New("the route is deleted")
	}
	bytes := r.sizeOf(rules, placements, false)
	if refused := r.budget.spend(r.Namespace, bytes); refused != nil {
		for _, at := range placements {
			at.invalid = refused
		}
		closed = errors.New(refused.message)
		rules = r.protectedRules()
		bytes = r.sizeOf(rules, placements, true)
		if r.budget.spendReserve(r.Namespace, bytes) != nil {
			return
		}
	}
	r.footprint.bytes = bytes
	for _, r.at = range placements {
		suffix := "" // limits count by the route's name, and other policies may have other limits
		if !r.at.policies.equal(placements[0].policies) {
			first := r.at.listeners[0]
			suffix = "@" + first.parent.key.Namespace + "/" + first.parent.key.Name + "/" + first.Name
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

// place groups the listeners that are served. Without any, it returns a placement at which the route is only checked.
func (r *routeTranslation) place(listeners []*listener) (placements []*placement) {
	for _, l := range listeners {
		if !l.serves() {
			continue
		}
		g := l.parent.gateway
		targets := []target{{l.parent.key, l.Name}, {l.parent.key, ""}}
		if l.parent != g.own {
			targets = append(targets, target{g.own.key, ""})
		}
		policies, next := r.served.chain(targets), r.next.chain(targets)
		restricted := r.footprint.restrictionAt(l)
		i := slices.IndexFunc(placements, func(p *placement) bool {
			return p.gateway == g && p.policies.equal(policies) && p.next.equal(next) && p.restriction == restricted
		})
		if i < 0 {
			i = len(placements)
			placements = append(placements,
				&placement{gateway: g, targets: targets, policies: policies, next: next, restriction: restricted})
		}
		placements[i].scopes = append(placements[i].scopes, l.scope)
		placements[i].listeners = append(placements[i].listeners, l)
	}
	if placements == nil {
		return []*placement{{}}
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
			r.at.drop(name, faultf("UnsupportedValue", "rule %s: %v", name, wrong))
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
		plain, plainRule := out, *out.GatewayRule
		if err == nil {
			err = r.action(&out, permitted)
		}
		if err != nil {
			r.at.drop(name, faultf("UnsupportedValue", "rule %s answers 500: %v", name, err))
			out = plain
			plainRule.Unusable = err.Error()
			out.GatewayRule = &plainRule
		} else {
			r.at.valid = true
		}
		if r.at.gateway != nil {
			r.Objects.Routes = append(r.Objects.Routes, out)
			r.footprint.routes++
		}
	}
}

// matching returns a copy of base for the requests of a match.
func (r *routeTranslation) matching(base *conf.Route, m *object.Match) (conf.Route, error) {
	out := *base
	out.GatewayRule = &conf.GatewayRule{
		Source: r.key.String(), Namespace: r.Namespace, Created: r.Created, Scopes: r.at.scopes, GRPC: r.isGRPC(),
	}
	if slices.Contains(r.settings.ChargeDomains, r.Namespace) {
		out.Visitors = conf.VisitorsAsTenant
	}
	r.yieldToSite(out.GatewayRule, m)
	err := r.match(&out, m)
	return out, err
}
