package firewall

import (
	"slices"

	"sluice/conf"
	"sluice/waf/crs"
)

// EarlyRuleSet is a rule set that is built while the process opens its files and its database.
type EarlyRuleSet struct {
	profile crs.Profile
	built   chan *crs.RuleSet // gets it, or nil, and is closed
}

// BeginRuleSet begins to build the rule set of routes without settings of their own. The first [Firewall.Compile]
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
		if set, err := crs.NewRuleSet(early.profile); err == nil { // otherwise Compile gets the error, too
			early.built <- set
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
