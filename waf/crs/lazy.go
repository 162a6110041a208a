package crs

import (
	_ "embed" // for preparedPatterns
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"sync"

	"github.com/corazawaf/coraza/v3/experimental/plugins"
	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"
	ahocorasick "github.com/petar-dambovaliev/aho-corasick"

	"sluice/waf/prefilter"
	"sluice/waf/seclang"
	"sluice/waf/transform"
)

// preparedPatterns has the patterns of the default profile for the prefilter. A pattern that it lacks is compiled at
// the start. After a change of rules, `go test ./waf/crs -run Prepared -update` writes it again.
//
//go:embed rules/patterns.gob
var preparedPatterns []byte

// The engine compiles the expressions and lists of all rules when it is built, although it runs only those that the
// prefilter cannot exclude. So the built-in rules, which are known to be valid, get operators that do what @rx and
// @pmFromFile do, and compile when they first run. The operator's own rules are compiled at once, to report
// errors.
var registerOperators = sync.OnceFunc(func() {
	plugins.RegisterOperator("lazyRx", newLazyRx)
	plugins.RegisterOperator("lazyPmFromFile", newLazyList)
	plugins.RegisterOperator(ownPrefix+"pm", newOwnPhrases)
	plugins.RegisterOperator(ownPrefix+"pmf", newOwnList)
	plugins.RegisterOperator(ownPrefix+"pmFromFile", newOwnList)
	plugins.RegisterOperator(sameOperands, newOperands(true))
	plugins.RegisterOperator(otherOperands, newOperands(false))
	plugins.RegisterOperator("detectSQLi", newLinearSQLi)
	plugins.RegisterOperator(sqlOperator, func(plugintypes.OperatorOptions) (plugintypes.Operator, error) {
		return sqlDetector{}, nil
	})
	plugins.RegisterOperator(distinctBodyOperator, func(plugintypes.OperatorOptions) (plugintypes.Operator, error) {
		return distinctBody{}, nil
	})
	plugins.RegisterTransformation(unshared, func(value string) (string, bool, error) { return value, false, nil })
	jsDecode := transform.Named("jsdecode")
	plugins.RegisterTransformation("jsDecode", func(value string) (string, bool, error) {
		result, changed := jsDecode(value)
		return result, changed, nil
	})
})

// expressions are those of this package. They are compiled with the first rule set, and not by every command.
var expressions []func() *regexp.Regexp

// expression returns one of them. Only declarations of variables may call it.
func expression(text string) func() *regexp.Regexp {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(text) })
	expressions = append(expressions, compiled)
	return compiled
}

// place is where a directive stands.
type place struct {
	file string
	line int
}

// forEngine returns the text of a built-in file for the engine: with the lazy operators, and with only the ids of
// rules above the paranoia level, which other directives may name.
func (p Profile) forEngine(ds []seclang.Directive, rules map[place]*seclang.Rule) string {
	registerOperators()
	var b strings.Builder
	for i := 0; i < len(ds); i++ {
		d := &ds[i]
		raw := d.Raw
		if r := rules[place{d.File, d.Line}]; r != nil && prefilter.Level(r) > p.Paranoia {
			raw = fmt.Sprintf(`SecAction "id:%d,pass,nolog,tag:'paranoia-level/%d'"`, r.ID, prefilter.Level(r))
			i += len(r.Chain)
		} else if quote := strings.IndexByte(raw, '"'); d.Name == "secrule" {
			targets, op := raw[:quote+1], raw[quote+1:]
			if rest, negated := strings.CutPrefix(op, "!"); negated {
				targets, op = targets+"!", rest
			}
			if rest, is := strings.CutPrefix(op, "@rx "); is && !prefilter.MayMatchBytes(rest) {
				raw = targets + "@lazyRx " + rest
			} else if rest, is := strings.CutPrefix(op, "@pmFromFile "); is {
				raw = targets + "@lazyPmFromFile " + rest
			}
		}
		b.WriteString(raw)
		b.WriteByte('\n')
	}
	return b.String()
}

// lazyRx returns its expression.
type lazyRx func() *regexp.Regexp

func newLazyRx(o plugintypes.OperatorOptions) (plugintypes.Operator, error) {
	pattern := o.Arguments
	return lazyRx(sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("(?sm)" + pattern) })), nil
}

// Evaluate implements [plugintypes.Operator].
func (re lazyRx) Evaluate(tx plugintypes.TransactionState, value string) bool {
	if !tx.Capturing() {
		return re().MatchString(value)
	}
	groups := re().FindStringSubmatch(value)
	for i, group := range groups[:min(len(groups), 9)] {
		tx.CaptureField(i, group)
	}
	return groups != nil
}

// lazyList returns the automaton of its phrases.
type lazyList func() ahocorasick.AhoCorasick

func newLazyList(o plugintypes.OperatorOptions) (plugintypes.Operator, error) {
	text, err := fs.ReadFile(o.Root, coreDir+o.Arguments)
	return lazyList(sync.OnceValue(func() ahocorasick.AhoCorasick {
		return automatonOf(prefilter.Phrases(text))
	})), err
}

// Evaluate implements [plugintypes.Operator].
func (list lazyList) Evaluate(tx plugintypes.TransactionState, value string) bool {
	matches, n := list().Iter(value), 0
	for ; n < 10; n++ {
		m := matches.Next()
		if m == nil || !tx.Capturing() {
			return m != nil || n > 0
		}
		tx.CaptureField(n, value[m.Start():m.End()])
	}
	return true
}
