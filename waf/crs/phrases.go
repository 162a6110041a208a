package crs

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"strings"
	"sync"
	"weak"

	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"
	ahocorasick "github.com/petar-dambovaliev/aho-corasick"

	"sluice/waf/prefilter"
)

// The engine has one cache for all rule sets of the process. It caches a list of @pmFromFile by its path, so an edit
// would not apply. It caches @pm by its argument, like @restpath and ARGS:/key/, and panics when it gets the entry of
// the other. So the operator's rules get operators of our own, which cache by content.

// ownPrefix turns the name of one of the engine's operators for phrases into the name of ours.
const ownPrefix = "own_"

var phraseOperator = expression(`^((?i:SecRule) +[^ ]+ +"!?@)((?:pm|pmf|pmFromFile)[\s"])`)

// withOwnPhrases returns a directive with our operator for phrases in place of the engine's.
func withOwnPhrases(directive string) string {
	return phraseOperator().ReplaceAllString(directive, "${1}"+ownPrefix+"${2}")
}

func newOwnPhrases(o plugintypes.OperatorOptions) (plugintypes.Operator, error) {
	return listOf(strings.Split(strings.ToLower(o.Arguments), " ")), nil
}

func newOwnList(o plugintypes.OperatorOptions) (_ plugintypes.Operator, err error) {
	var text []byte
	for _, name := range placesIn(o.Path, o.Arguments) {
		text, err = fs.ReadFile(o.Root, name)
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	return listOf(prefilter.Phrases(text)), nil
}

type weakAutomaton = weak.Pointer[ahocorasick.AhoCorasick]

// Rule sets share the automata of equal lists, which are large. An automaton is freed with its last rule set.
var (
	automataMu sync.Mutex // guards automata
	automata   = map[[sha256.Size]byte]weakAutomaton{}
)

// listOf returns an operator that finds the phrases, and is compiled already.
func listOf(phrases []string) lazyList {
	key := sha256.Sum256([]byte(strings.Join(append(phrases, ""), "\n")))
	automataMu.Lock()
	defer automataMu.Unlock()
	automaton := automata[key].Value()
	if automaton == nil {
		automaton = new(automatonOf(phrases))
		automata[key] = weak.Make(automaton)
	}
	return func() ahocorasick.AhoCorasick { return *automaton }
}

// forgetFreedAutomata removes the keys of automata that no rule set has any more.
func forgetFreedAutomata() {
	automataMu.Lock()
	defer automataMu.Unlock()
	maps.DeleteFunc(automata, func(_ [sha256.Size]byte, a weakAutomaton) bool { return a.Value() == nil })
}

func automatonOf(phrases []string) ahocorasick.AhoCorasick {
	builder := ahocorasick.NewAhoCorasickBuilder(ahocorasick.Opts{
		AsciiCaseInsensitive: true, MatchKind: ahocorasick.LeftMostLongestMatch,
	})
	return builder.Build(phrases)
}
