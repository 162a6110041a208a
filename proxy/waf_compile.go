package proxy

import (
	"cmp"
	"runtime"
	"slices"
	"time"

	"sluice/conf"
	"sluice/telemetry"
	"sluice/waf/crs"
)

// inspection compiles how one route's requests are inspected: for one tenant, or for all others if tenant is
// empty. The more specific setting wins.
func (c *compiler) inspection(f *routeFirewall, tenant string) *inspection {
	route, own := &f.route, f.of(tenant)
	mode, paranoia := cmp.Or(own.Mode, route.Mode, f.Mode), cmp.Or(route.Paranoia, f.Paranoia)
	if mode != "detect" && mode != "block" {
		return nil
	}
	e := c.ruleSet(requestProfile(&f.WAF, paranoia))
	if e == nil {
		return nil
	}
	gate := c.out.gate.Gate
	if mode == "detect" {
		gate = gate.NonBlocking()
	}
	l, exceptions := &f.Limits, c.exceptions(e, f, tenant)
	return &inspection{
		ruleSet: e, paranoia: paranoia, blocks: mode == "block", exceptions: exceptions,
		modeGiven:     mode == "block" || own.Mode != "" || route.Mode != "" || c.doc.Given("waf.mode"),
		forwardsLarge: cmp.Or(route.Over, l.Over) == "pass", forwardsOnOverload: f.Engine.Overload == "pass",
		settings: crs.Settings{
			Threshold:  cmp.Or(own.Threshold, route.Threshold, f.Threshold),
			Exceptions: e.Except(exceptions), Gate: gate, Expects: route.Expects,
			Limits: crs.Limits{
				Body: int(cmp.Or(route.Body, l.Body)), Arguments: l.Arguments, NameLength: int(l.NameLength),
				Depth: l.Depth, Parts: l.Parts, DTD: l.DTD == "pass", Work: int(l.CPU),
			},
		},
	}
}

// of returns the settings of a tenant. The empty name, which stands for all others, has none.
func (f *routeFirewall) of(tenant string) (own conf.WAFTenant) {
	if tenant != "" {
		own = f.Tenants[tenant]
	}
	return own
}

// exceptions returns the rules that do not apply on a route for a tenant.
func (c *compiler) exceptions(e *crs.RuleSet, f *routeFirewall, tenant string) (except []crs.Exception) {
	for _, x := range f.exclusions {
		if x.tenant == "" || x.tenant == tenant {
			if except = append(except, x.Exception); !e.Knows(x.Rule, x.Tag) {
				c.fault(x.path, x.unknown)
			}
		}
	}
	return except
}

// inspectionGate limits concurrent inspections. It has the settings that it was made from.
type inspectionGate struct {
	*crs.Gate
	settings conf.WAFEngine
}

// gate returns the current gate if its settings are the same, or else a new one.
func (c *compiler) gate(w *conf.WAFEngine) *inspectionGate {
	if live := c.g.live().gate; live != nil && live.settings == *w {
		return live
	}
	slots := cmp.Or(w.Concurrency, max(1, runtime.GOMAXPROCS(0)/2))
	return &inspectionGate{crs.NewGate(slots, time.Duration(w.Time)), *w}
}

func requestProfile(w *conf.WAF, paranoia int) crs.Profile {
	return crs.Profile{Paranoia: paranoia, Web: w.Profile == "web", Second: w.Second, Rules: w.Rules}
}

// EarlyRuleSet is a rule set that is built while the process opens its files and its database.
type EarlyRuleSet struct {
	profile crs.Profile
	built   chan *crs.RuleSet // gets it, or nil, and is closed
}

// BeginRuleSet begins to build the rule set of routes without settings of their own. The first [Gateway.Compile]
// waits for it. It returns nil if there is none, or if it depends on files.
func BeginRuleSet(doc *conf.Document) *EarlyRuleSet {
	w := &doc.WAF
	isPlain := func(r conf.Route) bool { return r.WAF == nil }
	if w.Mode == "off" || len(w.Rules) > 0 || !slices.ContainsFunc(doc.Routes, isPlain) {
		return nil
	}
	early := &EarlyRuleSet{requestProfile(w, w.Paranoia), make(chan *crs.RuleSet, 1)}
	go func() {
		defer close(early.built)
		if e, err := crs.NewRuleSet(early.profile); err == nil { // otherwise Compile gets the error, too
			early.built <- e
		}
	}()
	return early
}

// take returns the rule set, once, if it is that of p.
func (e *EarlyRuleSet) take(p crs.Profile) *crs.RuleSet {
	if e == nil || e.profile.Key() != p.Key() {
		return nil
	}
	return <-e.built
}

// ruleSet returns the rule set of a profile: the current one if that is the same, or else a new one.
func (c *compiler) ruleSet(p crs.Profile) (e *crs.RuleSet) {
	if e, ok := c.out.ruleSetsByProfile[p.Key()]; ok { // not read again: the files may have changed meanwhile
		return e
	}
	defer func() { c.out.ruleSetsByProfile[p.Key()] = e }()
	key, err := p.Fingerprint()
	if err != nil {
		c.fault("waf.rules", err)
		return nil
	}
	if e, ok := c.out.ruleSets[key]; ok {
		return e
	}
	defer func() { c.out.ruleSets[key] = e }()
	if e := c.g.live().ruleSets[key]; e != nil {
		return e
	}
	if e = c.g.deps.RuleSet.take(p); e == nil {
		if e, err = crs.NewRuleSet(p); err != nil {
			c.fault("waf.rules", err)
			return nil
		}
	}
	for _, o := range e.Unfiltered() {
		c.g.deps.Log.Warn("a firewall rule sends every request to the engine", "rule", o.ID, telemetry.KeyError, o.Why)
	}
	return e
}

// closeUnusedRuleSets closes the rule sets of old that next does not use.
func (s *snapshot) closeUnusedRuleSets(next *snapshot) {
	for key, e := range s.ruleSets {
		if e != nil && next.ruleSets[key] != e {
			e.Close()
		}
	}
}
