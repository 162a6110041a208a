package firewall

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/telemetry"
	"sluice/tenant/store"
	"sluice/waf/crs"
)

// compiler turns a document into rules and collects the problems.
type compiler struct {
	*Firewall
	doc      *conf.Document
	live     *Rules
	out      Rules
	problems conf.Problems
}

// Compile compiles a configuration without the operators' security rules. Rule sets take long to build, so it reuses
// those of the live rules that are the same.
func (f *Firewall) Compile(doc *conf.Document, live *Rules) (Rules, conf.Problems) {
	base := Rules{gates: gatesFor(&doc.WAF.Engine, live.gates), files: doc.PinnedRules()}
	if base.files == nil {
		base.files = crs.ReadFiles(doc.WAF.Rules, nil).Texts
	}
	rules, problems := f.Recompile(doc, &base, nil, live)
	return rules, slices.Concat(problems, rules.warnings(doc), rules.blindRules(doc))
}

// warnings returns those about the operator's rules, each once.
func (r *Rules) warnings(doc *conf.Document) (warnings conf.Problems) {
	for _, key := range slices.Sorted(maps.Keys(r.byProfile)) {
		if r.byProfile[key] == nil {
			continue
		}
		for _, w := range r.byProfile[key].Warnings() {
			p := conf.Problem{
				Position: doc.Pos("waf.rules"), Path: "waf.rules", Severity: conf.SeverityWarning, Advisory: true,
				Message: w.Message, Hint: w.Hint,
			}
			if !slices.Contains(warnings, p) {
				warnings = append(warnings, p)
			}
		}
	}
	return warnings
}

// blindRules returns advice for each route that takes free text, and so hides its bodies from rules of the operator.
func (r *Rules) blindRules(doc *conf.Document) (advice conf.Problems) {
	for i := range r.routes {
		p := r.Policy(i, "").Requests
		if p == nil || !p.settings.FreeText {
			continue
		}
		ids := p.ruleSet.RulesOnText(p.settings.Exceptions)
		if len(ids) == 0 {
			continue
		}
		path := fmt.Sprintf("routes[%d].waf.expects", i)
		advice = append(advice, conf.Problem{
			Position: doc.Pos(path), Path: path, Severity: conf.SeverityWarning, Advisory: true,
			Message: fmt.Sprintf("your rules get an empty body here (%s), so a rule that demands a field rejects "+
				"every request, and one that denies a value misses it", listOfIDs(ids)),
			Hint: "let them read ARGS_GET, or exclude them for this route in waf.exclude",
		})
	}
	return advice
}

// listOfIDs lists the first ids of rules.
func listOfIDs(ids []int) string {
	const most = 5
	list := strings.ReplaceAll(strings.Trim(fmt.Sprint(ids[:min(len(ids), most)]), "[]"), " ", ", ")
	if len(ids) > most {
		list += fmt.Sprintf(" and %d more", len(ids)-most)
	}
	return list
}

// Recompile compiles a configuration again with the operators' security rules. before is an earlier result for the
// same document; the files of its rule sets are not read again, because they may have changed meanwhile.
func (f *Firewall) Recompile(
	doc *conf.Document, before *Rules, rules []store.SecurityRule, live *Rules,
) (Rules, conf.Problems) {
	c := f.newCompiler(doc, before, live)
	if w := &doc.WAF; doc.Kubernetes != nil && w.Mode != "off" {
		c.ruleSet(requestProfile(w, w.Paranoia)) // also without routes, so that the next one need not wait for it
	}
	c.addRoutes(rules)
	return c.out, c.problems
}

// Extend compiles the routes that have been appended to the document of the live rules. rules are the operators'
// security rules in these. Of several results for the same live rules, only the last may be used.
func (f *Firewall) Extend(doc *conf.Document, live *Rules, rules []store.SecurityRule) (Rules, conf.Problems) {
	c := f.newCompiler(doc, live, live)
	c.out.routes = live.routes
	c.out.usual = live.usual
	c.addRoutes(rules)
	return c.out, c.problems
}

// newCompiler returns a compiler that has the rule sets of before.
func (f *Firewall) newCompiler(doc *conf.Document, before, live *Rules) *compiler {
	c := &compiler{Firewall: f, doc: doc, live: live, out: Rules{
		byFingerprint: map[string]*crs.RuleSet{}, byProfile: map[string]*crs.RuleSet{}, gates: before.gates,
		files: before.files,
	}}
	maps.Copy(c.out.byFingerprint, before.byFingerprint)
	maps.Copy(c.out.byProfile, before.byProfile)
	return c
}

// addRoutes compiles the routes of the document that have no policies yet.
func (c *compiler) addRoutes(rules []store.SecurityRule) {
	rules = slices.SortedFunc(slices.Values(rules), bySpecificity)
	for i := len(c.out.routes); i < len(c.doc.Routes); i++ {
		route := &c.doc.Routes[i]
		c.out.routes = append(c.out.routes, namedPolicies{route.Name, c.policiesOf(route, rules)})
	}
}

func (c *compiler) policiesOf(route *conf.Route, rules []store.SecurityRule) *routePolicies {
	isUsual := !hasOwnSettings(&c.doc.WAF, route, rules)
	usual := &c.out.usual[overOf(&c.doc.WAF, route)]
	if isUsual && *usual != nil {
		return *usual
	}
	s := settingsOf(&c.doc.WAF, route, rules)
	policies := &routePolicies{all: c.policy(s, ""), byTenant: map[string]Policy{}}
	for _, tenant := range s.tenants() {
		policies.byTenant[tenant] = c.policy(s, tenant)
	}
	if isUsual {
		*usual = policies
	}
	return policies
}

func (c *compiler) problem(path string, err error) {
	c.problems = append(c.problems, conf.Problem{Position: c.doc.Pos(path), Path: path, Message: err.Error()})
}

// policy compiles the policy of a route for one tenant, or for all others if tenant is empty. The more specific setting
// wins.
func (c *compiler) policy(s *routeSettings, tenant string) Policy {
	return Policy{Requests: c.requestPolicy(s, tenant), Responses: c.responsePolicy(s, tenant)}
}

func (c *compiler) requestPolicy(s *routeSettings, tenant string) *RequestPolicy {
	route, own := &s.route, s.ofTenant(tenant)
	mode, threshold := s.inForce(tenant)
	if mode != "detect" && mode != onlyReport && mode != "block" {
		return nil
	}
	paranoia := cmp.Or(route.Paranoia, s.Paranoia)
	set := c.ruleSet(requestProfile(&s.WAF, paranoia))
	if set == nil {
		return nil
	}
	gate := &c.out.gates.foreground
	if mode != "block" {
		gate = &c.out.gates.immediate
	}
	l := &s.Limits
	exceptions := c.exceptions(set, s, tenant)
	language, freeText := route.Expects, route.Expects == "text"
	if freeText {
		language = ""
	}
	return &RequestPolicy{
		ruleSet:            set,
		paranoia:           paranoia,
		blocks:             mode == "block",
		over:               s.over,
		forwardsOnOverload: s.Engine.Overload == "pass",
		modeGiven:          mode == "block" || own.Mode != "" || route.Mode != "" || c.doc.Given("waf.mode"),
		bansNobody:         mode == onlyReport,
		exceptions:         exceptions,
		backgroundGate:     &c.out.gates.background,
		settings: crs.Settings{
			Threshold:  threshold,
			Exceptions: set.Except(exceptions), Gate: gate, Expects: language, FreeText: freeText,
			Limits: crs.Limits{
				Body: int(cmp.Or(route.Body, l.Body)), Arguments: l.Arguments, NameLength: int(l.NameLength),
				Depth: l.Depth, Parts: l.Parts, DTD: l.DTD == "pass", Work: int(l.CPU),
			},
		},
	}
}

func (c *compiler) responsePolicy(s *routeSettings, tenant string) *ResponsePolicy {
	r := s.Responses
	for _, specific := range []*conf.RouteResponses{s.route.Responses, s.ofTenant(tenant).Responses} {
		if specific != nil {
			r.Mode = cmp.Or(specific.Mode, r.Mode)
			r.Threshold = cmp.Or(specific.Threshold, r.Threshold)
			r.Body = cmp.Or(specific.Body, r.Body)
			r.Over = cmp.Or(specific.Over, r.Over)
		}
	}
	if r.Mode != "detect" && r.Mode != "block" {
		return nil
	}
	paranoia := cmp.Or(s.route.Paranoia, s.Paranoia)
	set := c.ruleSet(crs.Profile{Paranoia: paranoia, Second: s.Second, Rules: s.Rules, Responses: true})
	if set == nil {
		return nil
	}
	onlyForRequests := func(x crs.Exception) bool { return x.Argument != "" }
	exceptions := slices.DeleteFunc(c.exceptions(set, s, tenant), onlyForRequests)
	return &ResponsePolicy{
		ruleSet: set, blocks: r.Mode == "block", blocksUninspected: r.Over == "block",
		maxBody: int(r.Body), maxMemory: int64(r.Memory),
		settings: crs.Settings{
			Threshold: r.Threshold, Limits: crs.Limits{Work: crs.ResponseWork(int(r.Body))},
			Exceptions: set.Except(exceptions), Gate: &c.out.gates.foreground,
		},
	}
}

// exceptions returns the rules that do not apply on a route for a tenant.
func (c *compiler) exceptions(set *crs.RuleSet, s *routeSettings, tenant string) (except []crs.Exception) {
	for _, x := range s.exclusions {
		if x.tenant != "" && x.tenant != tenant {
			continue
		}
		except = append(except, x.Exception)
		if !set.Knows(x.Rule, x.Tag) {
			c.problem(x.path, x.unknown)
		}
	}
	return except
}

func requestProfile(w *conf.WAF, paranoia int) crs.Profile {
	return crs.Profile{Paranoia: paranoia, Web: w.Profile == "web", Second: w.Second, Rules: w.Rules}
}

// ruleSet returns the rule set of a profile, or nil after a problem.
func (c *compiler) ruleSet(p crs.Profile) *crs.RuleSet {
	set, known := c.out.byProfile[p.Key()]
	if !known {
		set = c.loadRuleSet(p)
		c.out.byProfile[p.Key()] = set
	}
	return set
}

// loadRuleSet returns the live rule set if the profile and its files are the same, or else a new one.
func (c *compiler) loadRuleSet(p crs.Profile) *crs.RuleSet {
	p.Files = c.out.files
	fingerprint := p.Key() + p.Files.Digest()
	set, known := c.out.byFingerprint[fingerprint]
	if known {
		return set
	}
	set = c.live.byFingerprint[fingerprint]
	if set == nil {
		set = c.buildRuleSet(p)
	}
	c.out.byFingerprint[fingerprint] = set
	return set
}

func (c *compiler) buildRuleSet(p crs.Profile) *crs.RuleSet {
	set := c.Early.take(p)
	if set == nil {
		var err error
		set, err = crs.NewRuleSet(p)
		if err != nil {
			c.problem("waf.rules", err)
			return nil
		}
	}
	for _, o := range set.Unfiltered() {
		c.Log.Warn("a firewall rule sends every request to the engine", "rule", o.ID, telemetry.KeyError, o.Why)
	}
	return set
}
