package proxy

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"sluice/conf"
	"sluice/store"
	"sluice/telemetry"
	"sluice/waf/crs"
)

// exclusionHolds reports whether an exclusion applies to a route.
func exclusionHolds(x conf.WAFExclusion, r *conf.Route) bool {
	return x.Route == "" || x.Route == r.Path || x.Route == r.Name && r.Name != ""
}

// inspection compiles how one route's requests are inspected: for one tenant, or for all others if tenant is
// empty. The more specific setting wins. excluded are the operators' exclusions for the route.
func (c *compiler) inspection(w *conf.WAF, r *conf.Route, excluded []store.SecurityRule, tenant string) *inspection {
	mode, threshold, paranoia := w.Mode, w.Threshold, w.Paranoia
	asked := mode == "block" || c.doc.Given("waf.mode")
	limits := crs.Limits{
		Body: int(w.Limits.Body), Arguments: w.Limits.Arguments, NameLength: int(w.Limits.NameLength), Depth: w.Limits.Depth, Parts: w.Limits.Parts,
		DTD: w.Limits.DTD == "pass", Work: int(w.Limits.CPU),
	}
	over, expects := w.Limits.Over, ""
	if x := r.WAF; x != nil {
		expects = x.Expects
		if x.Mode != "" {
			mode, asked = x.Mode, true
		}
		if x.Threshold > 0 {
			threshold = x.Threshold
		}
		if x.Paranoia > 0 {
			paranoia = x.Paranoia
		}
		if x.Body > 0 {
			limits.Body = int(x.Body)
		}
		if x.Over != "" {
			over = x.Over
		}
	}
	if t, ok := w.Tenants[tenant]; ok && tenant != "" {
		if t.Mode != "" {
			mode, asked = t.Mode, true
		}
		if t.Threshold > 0 {
			threshold = t.Threshold
		}
	}
	if mode != "detect" && mode != "block" {
		return nil
	}
	e := c.ruleSet(requestProfile(w, paranoia))
	if e == nil {
		return nil
	}
	gate := c.out.gate.Gate
	if mode == "detect" {
		gate = gate.NonBlocking()
	}
	exceptions := c.exceptions(e, w, r, excluded, tenant)
	return &inspection{
		ruleSet: e, paranoia: paranoia, modeGiven: asked, blocks: mode == "block", forwardsLarge: over == "pass", forwardsOnOverload: w.Engine.Overload == "pass",
		settings:   crs.Settings{Threshold: threshold, Limits: limits, Exceptions: e.Except(exceptions), Gate: gate, Expects: expects},
		exceptions: exceptions,
	}
}

// exceptions returns the rules that do not apply on a route for a tenant.
func (c *compiler) exceptions(e *crs.RuleSet, w *conf.WAF, r *conf.Route, excluded []store.SecurityRule, tenant string) (except []crs.Exception) {
	for i, x := range w.Exclude {
		if !exclusionHolds(x, r) || x.Tenant != "" && x.Tenant != tenant {
			continue
		}
		if !e.Knows(x.Rule, x.Tag) {
			c.fault(fmt.Sprintf("waf.exclude[%d]", i), errNoRuleOrTag)
		}
		except = append(except, crs.Exception{Rule: x.Rule, Tag: x.Tag, Argument: x.Argument})
	}
	for _, x := range excluded {
		if x.Tenant != "" && x.Tenant != tenant {
			continue
		}
		if !e.Knows(x.Rule, x.Tag) {
			c.fault("waf", fmt.Errorf("security rule %s: no rule of the firewall has this id or tag", x.Name))
		}
		except = append(except, crs.Exception{Rule: x.Rule, Tag: x.Tag, Argument: x.Argument})
	}
	return except
}

// errNoRuleOrTag refuses an exclusion that matches no rule.
var errNoRuleOrTag = errors.New("no rule has this id or tag")

// inspectionGate limits concurrent inspections. It has the settings that it was made from.
type inspectionGate struct {
	*crs.Gate
	settings conf.WAFEngine
}

// gate returns the current gate if its settings are the same, or else a new one.
func (c *compiler) gate(w *conf.WAFEngine) *inspectionGate {
	if live := c.g.current.Load(); live != nil && live.gate != nil && live.gate.settings == *w {
		return live.gate
	}
	slots := w.Concurrency
	if slots == 0 {
		slots = max(1, runtime.GOMAXPROCS(0)/2)
	}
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
	if w.Mode == "off" || len(w.Rules) > 0 || !slices.ContainsFunc(doc.Routes, func(r conf.Route) bool { return r.WAF == nil }) {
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
	if live := c.g.current.Load(); live != nil && live.ruleSets[key] != nil {
		c.out.ruleSets[key] = live.ruleSets[key]
		return c.out.ruleSets[key]
	}
	if e = c.g.deps.RuleSet.take(p); e == nil {
		e, err = crs.NewRuleSet(p)
	}
	c.fault("waf.rules", err)
	if err != nil {
		e = nil
	}
	c.out.ruleSets[key] = e
	if e == nil {
		return nil
	}
	for _, o := range e.Unfiltered() {
		c.g.deps.Log.Warn("a firewall rule sends every request to the engine", "rule", o.ID, telemetry.KeyError, o.Why)
	}
	return e
}

// closeUnusedRuleSets closes the rule sets of old that next does not use.
func (s *snapshot) closeUnusedRuleSets(next *snapshot) {
	if s == nil {
		return
	}
	for key, e := range s.ruleSets {
		if e != nil && next.ruleSets[key] != e {
			e.Close()
		}
	}
}
