package translate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"sluice/conf"
	"sluice/node/kube/object"
)

// The policies of a rule are merged key by key, as GEP-713 describes defaults and overrides: of defaults the most
// specific applies, and of overrides the widest, which also beats every default. policy_combine.go has the keys for
// which an override adds to the others.

// The values of auth, in JSON.
const authNone, authRequired = `"none"`, `"required"`

// chain has the policies of a rule at a listener, in the order in which they win.
type chain struct {
	defaults  []*routePolicy // all policies, the most specific first
	overrides []*routePolicy // those with overrides, the widest first
	unread    object.Key     // that may belong to it; zero: none
}

// chain returns the policies of targets, which begin with the most specific one.
func (s *policySet) chain(targets []target) (c chain) {
	for _, at := range targets {
		c.defaults = append(c.defaults, s.targets[at]...)
		c.unread = cmp.Or(c.unread, s.unread[at.key.Namespace])
	}
	for _, at := range slices.Backward(targets) {
		for _, p := range s.targets[at] {
			if len(p.overrides) > 0 {
				c.overrides = append(c.overrides, p)
			}
		}
	}
	return c
}

func (c chain) equal(other chain) bool {
	return slices.Equal(c.defaults, other.defaults) && slices.Equal(c.overrides, other.overrides) &&
		c.unread == other.unread
}

// bytes estimates the memory that the policies need in each compiled route.
func (c chain) bytes() (bytes int64) {
	for _, p := range c.defaults {
		if p.invalid != nil {
			continue
		}
		bytes += textFactor * p.bytes
		if p.defaults["allow"] != nil || p.overrides["allow"] != nil {
			bytes += ruleBytes
		}
	}
	return bytes
}

// effective is what the policies make of a rule.
type effective struct {
	route    conf.Route
	settings settings                // from which it was read
	enforced map[string]*routePolicy // the keys that overrides set
	closed   error                   // why the rule must not be served; then route has no settings
}

// effectiveFor merges the policies of a rule at some targets. Of policies that wait, only the keys that keep callers
// out apply, in addition to those of the store.
func (r *routeTranslation) effectiveFor(name string, rule *object.Rule, targets []target) effective {
	served := r.served.chain(targets)
	e := r.merge(served, name, rule)
	if r.next == r.served || e.closed != nil {
		return e
	}
	chain := r.next.chain(targets)
	if chain.equal(served) {
		return e
	}
	next := r.merge(chain, "", rule)
	if next.closed != nil {
		return next
	}
	result, err := r.narrowed(e.settings, next.settings)
	if err != nil {
		plain, _ := r.check(nil)
		return effective{route: plain.route, closed: fmt.Errorf("a change of its RoutePolicies waits: %w", err)}
	}
	result.route.Limit = e.route.Limit
	e.route = result.route
	return e
}

// merger merges the policies of one rule.
type merger struct {
	rule      string // its name; "": the policies' status does not change
	settings  settings
	setBy     map[string]*routePolicy
	replaced  map[claim]string // by what
	limitedBy *routePolicy     // one that has an enforced limit; nil: none has
}

// claim is a key of a policy.
type claim struct {
	policy   *routePolicy
	key      string
	override bool
}

// merge merges a chain. An invalid policy is left out, unless it may have kept callers out: then the rule is closed.
func (r *routeTranslation) merge(c chain, name string, rule *object.Rule) effective {
	plain, _ := r.check(nil) // without settings, none is wrong
	e := effective{route: plain.route}
	if c.unread.Kind != nil {
		e.closed = fmt.Errorf("%s cannot be read, and may be meant to keep callers out", c.unread)
		return e
	}
	if len(c.defaults) == 0 {
		return e
	}
	m := merger{rule: name, settings: settings{}, setBy: map[string]*routePolicy{}, replaced: map[claim]string{}}
	m.limitedBy = c.withEnforcedLimit()
	for _, p := range c.defaults {
		if p.invalid == nil {
			m.addDefaults(p)
		} else if p.mayProtect() {
			e.closed = fmt.Errorf("%s is invalid: %w", p.key, p.invalid)
			return e
		}
	}
	enforced, err := m.addOverrides(r.translation, c.overrides)
	var result checked
	if err == nil {
		result, err = r.check(m.settings)
	}
	if err != nil {
		e.closed = fmt.Errorf("its RoutePolicies do not fit together: %w", err)
		return e
	}
	for _, key := range ownKeys(rule) {
		if p := m.setBy[key]; p != nil && enforced[key] == nil {
			m.replaced[claim{p, key, false}] = "the rule itself"
		}
	}
	m.report(c, r.footprint)
	e.route = result.route
	e.settings = m.settings
	e.enforced = enforced
	if l := e.route.Limit; enforced["limit"] != nil && enforced["cost"] == nil && l != nil && l.Cost == nil {
		e.route.Limit = copyOf(l)
		e.route.Limit.Cost = &conf.Cost{Each: 1} // or cost: 0 of a route would evade the limit
	}
	if enforced["limit"] == nil && m.optsOutOfLimit(c, &e.route) {
		e.route.Limit = copyOf(e.route.Limit)
		e.route.Limit.Cost = new(conf.Cost)
	}
	return e
}

// optsOutOfLimit reports whether a narrower policy than that of the default limit has cost: 0. Such a limit is not the
// route's own, and a policy cannot write limit: none.
func (m *merger) optsOutOfLimit(c chain, route *conf.Route) bool {
	cost, limit := slices.Index(c.defaults, m.setBy["cost"]), slices.Index(c.defaults, m.setBy["limit"])
	isFree := route.Cost.Each == 0 && route.Cost.From == ""
	return isFree && cost >= 0 && cost < limit && route.Limit != nil && route.Limit.Cost == nil
}

// addDefaults adds the defaults of a policy that no earlier one has set.
func (m *merger) addDefaults(p *routePolicy) {
	open := string(m.settings["auth"]) == authNone
	for key, value := range p.defaults {
		switch winner := m.setBy[key]; {
		case m.dropShadowLimit(claim{p, key, false}, value):
		case winner != nil && string(m.settings[key]) != string(value):
			m.replaced[claim{p, key, false}] = winner.key.String()
		case winner != nil:
		case open && slices.Contains(callerKeys, key):
			m.replaced[claim{p, key, false}] = "auth: none of " + m.setBy["auth"].key.String()
		default:
			m.settings[key] = value
			m.setBy[key] = p
		}
	}
	if m.settings["auth"] == nil && m.settings.needCaller() {
		m.settings["auth"] = []byte(authRequired) // as it means alone, whatever wider policies say
		m.setBy["auth"] = p
	}
}

func (s settings) needCaller() bool {
	return slices.ContainsFunc(callerKeys, func(key string) bool { return s[key] != nil })
}

// addOverrides adds overrides to the defaults, and returns who has set which key.
func (m *merger) addOverrides(t *translation, policies []*routePolicy) (map[string]*routePolicy, error) {
	enforced := map[string]*routePolicy{}
	for _, p := range policies {
		if p.invalid != nil {
			continue
		}
		overrides := p.overrides
		if overrides["auth"] == nil && overrides.needCaller() {
			overrides = maps.Clone(overrides)
			overrides["auth"] = []byte(authRequired)
		}
		for _, key := range conf.PolicyKeys {
			if overrides[key] == nil || m.dropShadowLimit(claim{p, key, true}, overrides[key]) {
				continue
			}
			if err := m.addOverride(t, p, key, overrides[key], enforced[key] != nil); err != nil {
				return nil, fmt.Errorf("%s of %s and of %s: %w", key, p.key, m.setBy[key].key, err)
			}
			enforced[key] = cmp.Or(enforced[key], p)
		}
	}
	return enforced, nil
}

// addOverride adds one key. isEnforced says that a wider override has set it.
func (m *merger) addOverride(t *translation, p *routePolicy, key string, value []byte, isEnforced bool) error {
	before, other := m.settings[key], m.setBy[key]
	result := value
	combines := combiners[key] != nil
	switch {
	case before == nil || string(before) == string(value):
	case combines:
		var err error
		result, err = t.combine(key, before, value)
		if err != nil {
			return err
		}
	case isEnforced:
		result = before
	}
	isChoice := !combines || key == "auth" || key == "https_only" // otherwise both values apply
	if isChoice && string(result) != string(value) {
		m.replaced[claim{p, key, true}] = other.key.String()
		return nil
	}
	if isChoice && before != nil && string(result) != string(before) {
		m.replaced[claim{other, key, isEnforced}] = "an override of " + p.key.String()
	}
	m.settings[key] = result
	m.setBy[key] = p
	return nil
}

// report notes in the footprint of the route which keys of the policies apply to the rule.
func (m *merger) report(c chain, f *footprint) {
	if m.rule == "" {
		return
	}
	for _, p := range c.defaults {
		for _, key := range conf.PolicyKeys {
			if p.defaults[key] != nil {
				m.note(claim{p, key, false}, f.useOf(p))
			}
			if p.overrides[key] != nil {
				m.note(claim{p, key, true}, f.useOf(p))
			}
		}
	}
}

func (m *merger) note(c claim, use *policyUse) {
	switch by := m.replaced[c]; {
	case by == "":
		use.applies = true
	case use.replaced == "":
		use.replaced = fmt.Sprintf("on the rule %s, %s is replaced by %s", m.rule, c.key, by)
	}
}

// ownKeys returns the keys of a policy for which a rule has fields of its own. These come before defaults.
func ownKeys(rule *object.Rule) (keys []string) {
	if rule.Timeouts.Request != "" {
		keys = append(keys, "timeout")
	}
	if rule.Retry != nil {
		keys = append(keys, "retry")
	}
	if slices.ContainsFunc(rule.Filters, func(f object.Filter) bool { return f.CORS != nil }) {
		keys = append(keys, "cors")
	}
	return keys
}
