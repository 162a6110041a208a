package crs

import (
	"cmp"
	"slices"
	"strings"

	"github.com/corazawaf/coraza/v3/types"
	"github.com/corazawaf/coraza/v3/types/variables"
)

// contextOfText returns the context of a text in XML, by its index.
func (in *inspection) contextOfText(i int) int {
	if !in.e.byContext {
		return inFull
	}
	doc := &in.parsed.xml
	if in.setting.meaningOf(strings.ToLower(doc.elements[i]), doc.texts[i]) == meansSecret {
		return inSecret
	}
	return withBreakout(contextOfMember("", doc.texts[i]), doc.texts[i])
}

// dropOverlooked removes matches of rules in arguments to whose context they do not apply, because the engine runs
// each candidate on all arguments. It returns a function with the remaining matches of a rule.
func (in *inspection) dropOverlooked(tx state, it *types.Interruption, v *Verdict, set *Settings) found {
	if !in.e.byContext || len(tx.MatchedRules()) == 0 {
		return types.MatchedRule.MatchedDatas
	}
	rest := in.contextFilter(tx).remaining
	back := 0
	for _, m := range tx.MatchedRules() {
		if !in.e.rules[m.Rule().ID()].finds {
			continue
		}
		if n := scoring(m.MatchedDatas()) - scoring(rest(m)); n > 0 {
			back += n * number(tx, m.Rule().Severity().String()+"_anomaly_score")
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
	in         *inspection
	args       map[string]struct{ value, name uint }
	values     map[pair]uint   // of single arguments
	cookies    map[string]uint // by name
	xml        uint            // of all texts
	attributes map[string]uint // of XML, by value
	// originals are the values of arguments and XML by [addressOf], because a match has only the transformed value.
	originals map[*byte]string
}

func (in *inspection) contextFilter(tx state) contextFilter {
	p := &in.parsed
	most := len(p.get) + len(p.post)
	f := contextFilter{in: in, values: make(map[pair]uint, most), cookies: make(map[string]uint)}
	f.args = make(map[string]struct{ value, name uint }, most)
	f.originals = make(map[*byte]string)
	for _, a := range tx.Variables().Args().FindAll() {
		f.originals[addressOf(a.Key())] = a.Value()
	}
	for i := range p.get {
		f.add(&p.get[i], false)
	}
	for i := range p.post {
		f.add(&p.post[i], p.isData(i))
	}
	for _, c := range p.cookies {
		f.cookies[c.name] |= 1 << contextOfCookie(c.value)
	}
	for i, text := range p.xml.texts {
		f.xml |= 1 << in.contextOfText(i)
		f.values[pair{value: text}] |= 1 << in.contextOfText(i)
	}
	if len(p.xml.attributes) > 0 {
		f.addAttributes(tx)
	}
	return f
}

func (f *contextFilter) addAttributes(tx state) {
	f.attributes = make(map[string]uint)
	for i, value := range f.in.parsed.xml.attributes {
		f.attributes[value] |= 1 << f.in.contextOfAttribute(i)
	}
	for _, a := range tx.Variables().RequestXML().FindAll() {
		f.originals[addressOf(a.Key())] = a.Value()
	}
}

func (f *contextFilter) add(a *pair, data bool) {
	value, name := f.in.setting.contextOf(a, data), contextOfName(a, data)
	key := strings.ToLower(a.name)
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
	overlooked := func(d types.MatchData) bool { return f.overlooks(id, d) }
	if !slices.ContainsFunc(all, overlooked) {
		return all
	}
	var out []types.MatchData
	dropped := make(map[pair]int) // as a chained rule finds them in MATCHED_VARS
	levels := 0                   // how many rules of the chain, from the first, still have a match
	for _, d := range all {
		switch asMatched := (pair{d.Key(), d.Value()}); {
		case d.ChainLevel() == 0 && overlooked(d):
			dropped[pair{strings.TrimSuffix(d.Variable().Name()+":"+d.Key(), ":"), d.Value()}]++
		case d.Variable() == variables.MatchedVars && dropped[asMatched] > 0:
			dropped[asMatched]--
		case d.ChainLevel() <= levels:
			out, levels = append(out, d), d.ChainLevel()+1
		}
	}
	if levels <= all[len(all)-1].ChainLevel() {
		return nil
	}
	return out
}

// overlooks reports whether a rule applies in none of the contexts in which the matched text may stand.
func (f contextFilter) overlooks(rule int, d types.MatchData) bool {
	contexts := f.contextsOf(rule, d)
	for context := range numContexts {
		if contexts>>context&1 != 0 && !f.in.e.profile.leavesOut(context, rule) {
			return false
		}
	}
	return contexts != 0
}

// contextsOf returns the contexts of the matched text, with a bit for each; 0: every rule applies.
func (f contextFilter) contextsOf(rule int, d types.MatchData) uint {
	switch d.Variable() {
	case variables.Args, variables.ArgsGet, variables.ArgsPost, variables.ArgsPath:
		name := strings.ToLower(d.Key())
		value, isKnown := f.originals[addressOf(d.Key())]
		if contexts := f.values[pair{name, value}]; isKnown && contexts != 0 {
			return contexts
		}
		return f.args[name].value // the engine has parsed the value in another way
	case variables.ArgsNames, variables.ArgsGetNames, variables.ArgsPostNames:
		return f.args[strings.ToLower(d.Key())].name
	case variables.RequestCookies:
		return f.cookies[d.Key()]
	case variables.RequestXML:
		if d.Key() == xmlAttributes {
			contexts := f.attributes[f.originals[addressOf(d.Key())]]
			if contexts == 1<<inSecret || slices.Contains(forAttributes, rule) {
				return contexts
			}
		}
		if d.Key() == xmlAttributes && f.attributes[d.Value()] != 0 {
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
