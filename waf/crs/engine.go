package crs

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strconv"

	"github.com/corazawaf/coraza/v3/collection"
	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"
	"github.com/corazawaf/coraza/v3/types"
	"github.com/corazawaf/coraza/v3/types/variables"

	"sluice/waf/prefilter"
)

// state is the engine's transaction with its internal methods.
type state interface {
	types.Transaction
	plugintypes.TransactionState
	RemoveRuleByID(int)
	RemoveRuleTargetByID(id int, v variables.RuleVariable, key string, keyRx *regexp.Regexp)
}

// setter sets a variable that has one value.
type setter interface{ Set(string) }

// readByEngine makes the engine read an ambiguous multipart body, and checks the values that it finds.
func (in *inspection) readByEngine(r *Request) (complete bool) {
	if in.scan.Work += formPrice(len(in.parsed.parts), len(r.Body)); in.scan.Exceeded() {
		return true
	}
	tx := in.e.parser.NewTransaction().(state)
	defer func() { _ = tx.Close() }()
	for _, v := range r.Header["Content-Type"] {
		tx.AddRequestHeader("Content-Type", v)
	}
	vars := tx.Variables()
	vars.RequestBodyProcessor().(setter).Set(processors[in.parsed.kind])
	tx.ProcessRequestHeaders()
	if _, _, err := tx.WriteRequestBody(r.Body); err != nil {
		return false
	}
	if _, err := tx.ProcessRequestBody(); err != nil {
		return false
	}
	single := func(v prefilter.Var, c collection.Single) { in.value(v, "", c.Get()) }
	each := func(v prefilter.Var, c collection.Collection) {
		for _, m := range c.FindAll() {
			in.value(v, lower(m.Key()), m.Value())
		}
	}
	if e := vars.RequestBodyError().Get(); e != "" && e != "0" {
		return false
	}
	single(prefilter.StrictError, vars.MultipartStrictError())
	single(prefilter.BodyLength, vars.RequestBodyLength())
	each(prefilter.ArgPost, vars.ArgsPost())
	each(prefilter.ArgPostName, vars.ArgsPostNames())
	each(prefilter.File, vars.Files())
	each(prefilter.FileName, vars.FilesNames())
	each(prefilter.PartHeader, vars.MultipartPartHeaders())
	each(prefilter.MultipartFilename, vars.MultipartFilename())
	each(prefilter.MultipartName, vars.MultipartName())
	return true
}

// run inspects the request with the engine: with the candidates only, or, if candidates is nil, with every rule and
// the original body.
func (in *inspection) run(r *Request, set *Settings, candidates []bool) Verdict {
	e, p := in.e, &in.parsed
	if in.work = in.cost(r, candidates); in.work > in.budget && !set.Whole {
		return Verdict{Refused: true, Exceeded: "work"}
	}
	if !in.enter(r.Waiter) {
		return givenUp
	}
	tx := e.waf.NewTransaction().(state)
	defer func() { _ = tx.Close() }()
	for i, id := range e.remove {
		if id != 0 && (candidates != nil && !candidates[i] || set.Exceptions.rule(i)) {
			tx.RemoveRuleByID(id)
		}
	}
	set.Exceptions.apply(tx)
	vars := tx.Variables()
	vars.TX().Set(thresholdVariable, []string{strconv.Itoa(set.Threshold)})
	tx.ProcessConnection(r.Client.String(), 0, "", 0)
	tx.ProcessURI(r.Target, r.Method, r.Proto)
	tx.AddRequestHeader("Host", r.Host)
	addHeaders(tx, r.Header)
	tx.SetServerName(r.Host)
	if p.kind != KindNone && p.kind != KindText {
		vars.RequestBodyProcessor().(setter).Set(processors[p.kind])
	}
	v := Verdict{Engine: true}
	it := tx.ProcessRequestHeaders()
	if it == nil {
		in.giveBody(tx, r, candidates == nil)
		it, _ = tx.ProcessRequestBody() // an error leads to a finding of rule 200002
	}
	v.Refused = it != nil
	if score := vars.TX().Get("blocking_inbound_anomaly_score"); len(score) > 0 {
		v.Score, _ = strconv.Atoi(score[0])
	}
	v.Findings = e.findings(tx, in.dropOverlooked(tx, it, &v, set))
	if candidates != nil && it == nil && !in.wasInfluenced(tx, candidates) {
		for i, c := range candidates {
			if !c || e.remove[i] == 0 || set.Exceptions.narrows(i) || slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Rule == e.remove[i] }) {
				continue
			}
			if f, ok := in.fingerprint(i); ok {
				e.prefilter.Remember(f)
			}
		}
	}
	return v
}

// dropOverlooked removes matches of rules in arguments to whose context they do not apply, because the engine runs
// each candidate on all arguments. It returns a function with the remaining matches of a rule.
func (in *inspection) dropOverlooked(tx state, it *types.Interruption, v *Verdict, set *Settings) found {
	if !in.e.byContext || len(tx.MatchedRules()) == 0 {
		return everything
	}
	rest := in.contextFilter().remaining
	back := 0
	for _, m := range tx.MatchedRules() {
		if !in.e.rules[m.Rule().ID()].finds {
			continue
		}
		if n := scoring(m.MatchedDatas()) - scoring(rest(m)); n > 0 {
			back += n * scoreOf(tx, m.Rule().Severity())
		}
	}
	if back > 0 {
		v.Score -= back
		if it != nil && it.RuleID/1000 == 949 {
			v.Refused = v.Score >= set.Threshold
		}
	}
	return rest
}

// contextFilter tells which matches of rules do not count, because the rule does not apply in the context of what it
// matched. It has the contexts of all parts of the request, with a bit for each.
type contextFilter struct {
	in      *inspection
	args    map[string]struct{ value, name uint }
	values  map[pair]uint   // of single arguments
	cookies map[string]uint // by name
	xml     uint            // of all texts
}

func (in *inspection) contextFilter() contextFilter {
	p := &in.parsed
	most := len(p.get) + len(p.post)
	f := contextFilter{in: in, args: make(map[string]struct{ value, name uint }, most), values: make(map[pair]uint, most), cookies: make(map[string]uint)}
	for i := range p.get {
		f.add(&p.get[i], false)
	}
	for i := range p.post {
		f.add(&p.post[i], p.isData(i))
	}
	for _, c := range p.cookies {
		context := inFull
		if isToken(c.value) {
			context = inToken
		}
		f.cookies[c.name] |= 1 << context
	}
	for i, text := range p.xml.texts {
		f.xml |= 1 << in.contextOfText(i)
		f.values[pair{value: text}] |= 1 << in.contextOfText(i)
	}
	return f
}

func (f *contextFilter) add(a *pair, data bool) {
	value, name := f.in.contextsOf(a, data)
	key := lower(a.name)
	f.values[pair{key, a.value}] |= 1 << value
	s := f.args[key]
	s.value |= 1 << value
	s.name |= 1 << name
	f.args[key] = s
}

// remaining returns the matches of a rule that count.
func (f contextFilter) remaining(m types.MatchedRule) []types.MatchData {
	all := m.MatchedDatas()
	id := m.Rule().ID()
	if !slices.ContainsFunc(all, func(d types.MatchData) bool { return f.overlooks(id, d) }) {
		return all
	}
	out := slices.DeleteFunc(slices.Clone(all), func(d types.MatchData) bool { return f.overlooks(id, d) })
	if !slices.ContainsFunc(out, func(d types.MatchData) bool { return d.ChainLevel() == 0 }) {
		return nil // the chained rules depend on matches of the first
	}
	if len(out) < len(all) && slices.ContainsFunc(all, func(d types.MatchData) bool { return d.ChainLevel() > 0 }) {
		return all // it is unknown which matches of the chain belong together
	}
	return out
}

// overlooks reports whether a rule applies in none of the contexts in which the matched text may stand.
func (f contextFilter) overlooks(rule int, d types.MatchData) bool {
	contexts := f.contextsOf(d)
	for context := range numContexts {
		if contexts>>context&1 != 0 && !f.in.e.profile.leavesOut(context, rule) {
			return false
		}
	}
	return contexts != 0
}

// contextsOf returns the contexts of the matched text, with a bit for each; 0: every rule applies.
func (f contextFilter) contextsOf(d types.MatchData) uint {
	switch d.Variable() {
	case variables.Args, variables.ArgsGet, variables.ArgsPost, variables.ArgsPath:
		if contexts := f.values[pair{lower(d.Key()), d.Value()}]; contexts != 0 {
			return contexts
		}
		return f.args[lower(d.Key())].value // the engine has transformed the value
	case variables.ArgsNames, variables.ArgsGetNames, variables.ArgsPostNames:
		return f.args[lower(d.Key())].name
	case variables.RequestCookies:
		return f.cookies[d.Key()]
	case variables.RequestXML:
		if slices.Contains(f.in.parsed.xml.attributes, d.Value()) {
			return f.xml &^ (1 << inSecret)
		}
		return cmp.Or(f.values[pair{value: d.Value()}], f.xml)
	case variables.RequestBody:
		if f.in.parsed.ownParsing {
			return 1 << inCode
		}
	}
	return 0
}

// found returns the matches of a rule.
type found func(types.MatchedRule) []types.MatchData

func everything(m types.MatchedRule) []types.MatchData { return m.MatchedDatas() }

// scoring returns how many matches add to the score: those of the last rule of a chain.
func scoring(list []types.MatchData) (n int) {
	last := 0
	for _, d := range list {
		if d.ChainLevel() > last {
			last, n = d.ChainLevel(), 0
		}
		if d.ChainLevel() == last {
			n++
		}
	}
	return n
}

// scoreOf returns what a rule of the rule set adds to the score for each match.
func scoreOf(tx state, s types.RuleSeverity) int {
	name := "notice_anomaly_score"
	switch s {
	case types.RuleSeverityCritical:
		name = "critical_anomaly_score"
	case types.RuleSeverityError:
		name = "error_anomaly_score"
	case types.RuleSeverityWarning:
		name = "warning_anomaly_score"
	}
	if score := tx.Variables().TX().Get(name); len(score) > 0 {
		n, _ := strconv.Atoi(score[0])
		return n
	}
	return 0
}

// wasInfluenced reports whether a rule may have kept others from matching. Then the missing matches prove nothing.
func (in *inspection) wasInfluenced(tx state, candidates []bool) bool {
	e := in.e
	return slices.ContainsFunc(tx.MatchedRules(), func(m types.MatchedRule) bool { return e.rules[m.Rule().ID()].influences }) ||
		slices.ContainsFunc(e.influencing, func(i int) bool { return candidates[i] })
}

func addHeaders(tx types.Transaction, h http.Header) {
	for name, values := range h {
		for _, v := range values {
			tx.AddRequestHeader(name, v)
		}
	}
}

// giveBody passes the body to the engine, or only the parts that may match.
func (in *inspection) giveBody(tx state, r *Request, whole bool) {
	p, vars := &in.parsed, tx.Variables()
	args := p.post
	switch {
	case p.kind == KindNone, p.ownParsing && p.kind == KindJSON:
	case !p.ownParsing && (whole || in.e.whole) || p.kind == KindMultipart && p.form != formClear:
		_, _, _ = tx.WriteRequestBody(r.Body) // the engine's limit is far above ours
		args = args[:p.numAlternatives]
	case p.kind == KindMultipart:
		p.giveParts(vars)
	case p.kind == KindXML:
		vars.RequestXML().Set("/*", p.xml.texts)
		vars.RequestXML().Set("//@*", p.xml.attributes)
	case p.kind != KindJSON:
		vars.RequestBodyProcessor().(setter).Set(processors[p.kind])
		vars.RequestBody().(setter).Set(p.body)
		vars.RequestBodyLength().(setter).Set(strconv.Itoa(len(p.body)))
	}
	all := whole || in.e.prefilter.ArgumentsMatter()
	for i, a := range args {
		switch {
		case !all && !in.keep[i]:
		case i < p.numAlternatives:
			tx.AddPathRequestArgument(a.name, a.value) // a collection that the body cannot overwrite
		default:
			tx.AddPostRequestArgument(a.name, a.value)
		}
	}
}

// giveParts passes the parts of a form without its fields to the engine. Otherwise the engine would read the files
// again and write them to disk.
func (p *parsed) giveParts(vars plugintypes.TransactionVariables) {
	for i := range p.parts {
		t := &p.parts[i]
		for _, line := range t.head {
			vars.MultipartPartHeaders().Add(t.name, line)
		}
		vars.MultipartName().Add(t.name, t.name)
		if t.filename != "" {
			vars.MultipartFilename().Add(t.name, t.filename)
			vars.Files().Add("", t.filename)
			vars.FilesNames().Add("", t.name)
		}
	}
}
