package firewallapi

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/tenant/store"
)

// Setting is how the firewall inspects the requests of a route and a tenant.
type Setting struct {
	Mode      string
	Threshold int
	// The names of the security rules that set these. They are empty if the configuration does.
	ModeBy, ThresholdBy string
}

// Modes has the modes in force, and the security rules that weaken the firewall.
type Modes struct {
	Routes  []RouteMode `json:"routes"`
	Tenants []string    `json:"tenants"` // those with a mode of their own
	Idle    []string    `json:"idle"`    // names of the rules whose mode applies nowhere
	Lowered []Lowered   `json:"lowered"`
}

// RouteMode is the mode of a route.
type RouteMode struct {
	Name   string `json:"name"`
	Mode   string `json:"mode"`
	Rule   string `json:"rule,omitempty"`   // that sets it
	Before string `json:"before,omitempty"` // only in a preview: the present mode

	Configured string `json:"configured"` // without security rules; routes may share a name, and differ in this
}

// Lowered is a setting of a security rule that lets more attacks pass.
type Lowered struct {
	Setting  string              `json:"setting"` // mode, threshold or exclusion
	Rule     store.SecurityRule  `json:"rule"`
	Restored *store.SecurityRule `json:"restored,omitempty"` // the rule without that weakness; nil: nothing is left of it
}

var strength = map[string]int{"off": 1, "detect": 2, "block": 3}

// settings are a configuration with the security rules that set a mode or a threshold.
type settings struct {
	doc     *conf.Document
	rules   []store.SecurityRule
	resolve func(*conf.WAF, *conf.Route, string, []store.SecurityRule) Setting
}

func (s settings) of(route *conf.Route, tenant string) Setting {
	return s.resolve(&s.doc.WAF, route, tenant, s.rules)
}

func (s settings) without(name string) settings {
	s.rules = slices.DeleteFunc(slices.Clone(s.rules), func(r store.SecurityRule) bool { return r.Name == name })
	return s
}

func (s settings) with(r store.SecurityRule) settings {
	s = s.without(r.Name)
	s.rules = append(s.rules, r)
	return s
}

// routesOf returns the inspected routes that have a name or path, or all if that is empty.
func (s settings) routesOf(name string) (routes []*conf.Route) {
	for i := range s.doc.Routes {
		if r := &s.doc.Routes[i]; !r.SelfService && (name == "" || name == r.Name || name == r.Path) {
			routes = append(routes, r)
		}
	}
	return routes
}

// effect says what a rule does on at least one route.
type effect struct{ setsMode, lowersMode, raisesThreshold bool }

// effectOf compares the firewall with r to that without r, and to that of the configuration alone.
func (s settings) effectOf(r store.SecurityRule) (e effect) {
	with, without := s.with(r), s.without(r.Name)
	configured := s
	configured.rules = nil
	for _, route := range s.routesOf(r.Route) {
		now := with.of(route, r.Tenant)
		setsMode, setsThreshold := now.ModeBy == r.Name, now.ThresholdBy == r.Name
		if !setsMode && !setsThreshold {
			continue
		}
		e.setsMode = e.setsMode || setsMode
		for _, other := range []Setting{without.of(route, r.Tenant), configured.of(route, r.Tenant)} {
			e.lowersMode = e.lowersMode || (setsMode && strength[now.Mode] < strength[other.Mode])
			e.raisesThreshold = e.raisesThreshold || (setsThreshold && now.Threshold > other.Threshold)
		}
	}
	return e
}

// showModes responds with the modes in force. With the parameter "rule", it previews that rule's new mode instead.
func (g *Group) showModes(c *api.Call) error {
	s := settings{doc: g.InForce(), resolve: g.SettingOf}
	m := Modes{Routes: []RouteMode{}, Idle: []string{}, Lowered: []Lowered{}}
	for o, err := range c.Objects(store.Query{Kind: store.KindSecurityRule}) {
		if err != nil {
			return err
		}
		switch r, err := store.Parse[store.SecurityRule](o); {
		case err != nil: // the gateway skips a rule that it cannot read, too
		case !r.Excludes():
			s.rules = append(s.rules, r)
		case r.Tag != "" && r.Route == "" && r.Tenant == "" && r.Argument == "": // a whole class of attacks passes
			m.Lowered = append(m.Lowered, Lowered{Setting: "exclusion", Rule: r})
		}
	}
	planned := store.SecurityRule{
		Name: c.Query("rule"), Route: c.Query("route"), Tenant: c.Query("tenant"), Mode: c.Query("mode"),
	}
	before := s
	if planned.Name != "" {
		s = s.with(planned)
	}
	for _, route := range s.routesOf(planned.Route) {
		now := s.of(route, planned.Tenant)
		r := RouteMode{Name: route.Name, Mode: now.Mode, Rule: now.ModeBy}
		r.Configured = s.resolve(&s.doc.WAF, route, planned.Tenant, nil).Mode
		if planned.Name != "" {
			r.Before = before.of(route, planned.Tenant).Mode
		}
		m.Routes = append(m.Routes, r)
	}
	m.Tenants = s.tenantsWithModes()
	if planned.Name != "" {
		return c.OK(m)
	}
	for _, r := range s.rules {
		e := s.effectOf(r)
		if r.Mode != "" && !e.setsMode {
			m.Idle = append(m.Idle, r.Name)
		}
		lowered, err := g.loweredBy(c, s, r, e)
		if err != nil {
			return err
		}
		m.Lowered = append(m.Lowered, lowered...)
	}
	return c.OK(m)
}

func (s settings) tenantsWithModes() []string {
	own := map[string]bool{}
	for id, t := range s.doc.WAF.Tenants {
		if t.Mode != "" {
			own[id] = true
		}
	}
	for _, r := range s.rules {
		if r.Tenant != "" && r.Mode != "" {
			own[r.Tenant] = true
		}
	}
	return api.NotNil(slices.Sorted(maps.Keys(own)))
}

// loweredBy returns the weaknesses of a rule, whose effect is e. Its mode is also lowered if the rule had a stronger one.
func (g *Group) loweredBy(c *api.Call, s settings, r store.SecurityRule, e effect) (all []Lowered, _ error) {
	mayBeLowered := e.setsMode && r.Mode != "block"
	if !mayBeLowered && !e.raisesThreshold {
		return nil, nil
	}
	earlier, err := g.history.of(c, g.Store, r)
	if err != nil {
		return nil, err
	}
	add := func(setting string, restored store.SecurityRule) {
		l := Lowered{Setting: setting, Rule: r}
		if restored.Mode != "" || restored.Threshold != 0 {
			l.Restored = &restored
		}
		all = append(all, l)
	}
	strongest := r
	for _, was := range earlier {
		if was.Mode == "" {
			break
		}
		if strength[was.Mode] > strength[strongest.Mode] {
			strongest.Mode, strongest.Reason = was.Mode, was.Reason
		}
	}
	if mayBeLowered && (e.lowersMode || strongest.Mode != r.Mode) {
		if s.effectOf(strongest).lowersMode {
			strongest = r
			strongest.Mode = ""
		}
		add("mode", strongest)
	}
	if e.raisesThreshold {
		add("threshold", s.withEarlierThreshold(r, earlier))
	}
	return all, nil
}

// withEarlierThreshold returns r with its last threshold that let no more attacks pass, or with none.
func (s settings) withEarlierThreshold(r store.SecurityRule, earlier []store.SecurityRule) store.SecurityRule {
	for _, was := range earlier {
		r.Threshold = was.Threshold
		if !s.effectOf(r).raisesThreshold {
			return r
		}
	}
	r.Threshold = 0
	return r
}

// history caches the earlier versions of rules, because each open page asks for the modes. Its zero value is ready.
type history struct {
	mu         sync.Mutex
	byRevision map[version][]store.SecurityRule // guarded by mu
}

type version struct {
	name     string
	revision int64
}

// maxVersions is how many entries of the audit log are read for a rule.
const maxVersions = 100

// of returns the versions that r had with its present route and tenant, from the audit log. The latest is first.
func (h *history) of(c *api.Call, db *store.Store, r store.SecurityRule) ([]store.SecurityRule, error) {
	key := version{r.Name, r.Revision}
	h.mu.Lock()
	earlier, known := h.byRevision[key]
	h.mu.Unlock()
	if known {
		return earlier, nil
	}
	entries, err := db.Audit(c.R.Context(), 0, maxVersions, store.Filter{Kind: store.KindSecurityRule, ID: r.Name})
	if err != nil {
		return nil, api.StoreError("audit", store.Object{}, "", err)
	}
	for _, e := range entries {
		if e.After == nil { // a rejected call; the entry of the creation comes before that of an earlier deletion
			continue
		}
		var was store.SecurityRule
		if json.Unmarshal(e.Before, &was) != nil || was.Route != r.Route || was.Tenant != r.Tenant {
			break
		}
		earlier = append(earlier, was)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byRevision == nil || len(h.byRevision) > 2*api.MaxSecurityRules {
		h.byRevision = map[version][]store.SecurityRule{}
	}
	h.byRevision[key] = earlier
	return earlier, nil
}
