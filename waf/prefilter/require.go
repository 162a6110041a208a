package prefilter

import (
	"cmp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"
)

// need is one requirement of a pattern: every text that matches contains one of these literals, in any case, or a byte
// of one of these kinds.
type need struct {
	Literals []string // in lower case, two bytes or more
	Kinds    trait
}

// Limits of expanded patterns. Beyond them a need is split into weaker ones, never guessed.
const (
	maxLiterals      = 2000
	maxLiteralLength = 48
	maxClassExact    = 12 // characters of a class that are listed
)

// requirements returns the needs of a pattern: each text that matches fulfils all needs of at least one
// alternative. ok is false when nothing is known.
//
// Texts are compared with ASCII letters in lower case. A pattern that ignores case also matches U+017F for s and
// U+212A for k. For a text with one of these, rely only on the last need of each alternative (see foldHazard).
//
// With bytewise, the needs also hold for a matcher that takes \x{e9} for one byte.
func requirements(pattern string, bytewise bool) (alternatives [][]need, ok bool) {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, false
	}
	for _, branch := range branches(re) {
		needs := analysis{bytewise}.of(branch).needs()
		if len(needs) == 0 {
			return nil, false
		}
		alternatives = append(alternatives, append(needs, need{Kinds: rarestKinds(branch)}))
	}
	return alternatives, true
}

// foldHazard reports whether s contains a character that folds to an ASCII letter.
func foldHazard(s string) bool {
	return strings.Contains(s, "\u017f") || strings.Contains(s, "\u212a")
}

// branches returns the top-level alternatives of the pattern.
func branches(re *syntax.Regexp) []*syntax.Regexp {
	for re.Op == syntax.OpCapture {
		re = re.Sub[0]
	}
	if re.Op == syntax.OpAlternate {
		return re.Sub
	}
	return []*syntax.Regexp{re}
}

// patternFacts is what is known of the texts that a part of a pattern matches.
type patternFacts struct {
	// exact has all texts that the part can match, if isExact.
	exact   []string
	isExact bool
	// demands are the needs of the part otherwise.
	demands []need
}

func exactly(s ...string) patternFacts { return patternFacts{exact: s, isExact: true} }

// needs returns the needs of the part.
func (f patternFacts) needs() []need {
	if !f.isExact {
		return f.demands
	}
	if n, ok := oneOf(f.exact); ok {
		return []need{n}
	}
	return nil
}

// oneOf returns the need for one of the literals. It returns false if one of them is empty, because then there is
// no need.
func oneOf(literals []string) (need, bool) {
	if len(literals) == 0 || slices.Contains(literals, "") {
		return need{}, false
	}
	var n need
	for _, l := range literals {
		if len(l) == 1 {
			n.Kinds |= traitsOf(l)
		} else {
			n.Literals = append(n.Literals, l)
		}
	}
	return n, true
}

// analysis derives needs from a pattern.
type analysis struct{ bytewise bool }

func (a analysis) of(re *syntax.Regexp) patternFacts {
	switch re.Op {
	case syntax.OpEmptyMatch, syntax.OpBeginLine, syntax.OpEndLine, syntax.OpBeginText, syntax.OpEndText,
		syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		return exactly("")
	case syntax.OpLiteral:
		var b []byte
		for _, r := range re.Rune {
			if a.bytewise && r >= utf8.RuneSelf {
				return patternFacts{demands: []need{{Kinds: hasHigh}}}
			}
			foldsBeyondASCII := r >= utf8.RuneSelf && re.Flags&syntax.FoldCase != 0
			if r == utf8.RuneError || foldsBeyondASCII {
				return patternFacts{} // matches invalid UTF-8, or has cases that a finder does not fold
			}
			b = utf8.AppendRune(b, foldASCII(r))
		}
		if len(b) > maxLiteralLength {
			return patternFacts{demands: []need{{Literals: []string{string(b[:maxLiteralLength])}}}}
		}
		return exactly(string(b))
	case syntax.OpCharClass:
		return analyseClass(re.Rune)
	case syntax.OpCapture:
		return a.of(re.Sub[0])
	case syntax.OpConcat:
		return a.concat(re.Sub)
	case syntax.OpAlternate:
		return a.alternate(re.Sub)
	case syntax.OpQuest:
		if f := a.of(re.Sub[0]); f.isExact && len(f.exact) < maxLiterals {
			return exactly(unique(append(slices.Clone(f.exact), ""))...)
		}
	case syntax.OpPlus:
		return patternFacts{demands: a.of(re.Sub[0]).needs()}
	case syntax.OpRepeat:
		if re.Min == 0 {
			return patternFacts{}
		}
		f := a.of(re.Sub[0])
		if f.isExact && re.Min == re.Max && re.Min <= 8 {
			return a.concat(slices.Repeat(re.Sub, re.Min))
		}
		return patternFacts{demands: f.needs()}
	}
	return patternFacts{} // unknown, also for OpNoMatch
}

// foldASCII returns r with ASCII letters in lower case. The parser writes a letter that ignores case as a capital.
func foldASCII(r rune) rune {
	if 'A' <= r && r <= 'Z' {
		return r + 'a' - 'A'
	}
	return r
}

func analyseClass(ranges []rune) patternFacts {
	var n need
	var exact []string
	spelt := true
	for i := 0; i < len(ranges); i += 2 {
		for r := ranges[i]; r <= ranges[i+1]; r++ {
			if r >= utf8.RuneSelf {
				if r == 0x17f || r == 0x212a { // see foldHazard
					continue
				}
				n.Kinds |= hasHigh
				spelt = false
				break
			}
			n.Kinds |= kindOf(r)
			spelt = spelt && len(exact) <= 2*maxClassExact
			if spelt {
				exact = append(exact, string(foldASCII(r)))
			}
		}
	}
	exact = unique(exact)
	if spelt && len(exact) > 0 && len(exact) <= maxClassExact {
		return exactly(exact...)
	}
	if n.Kinds == 0 {
		return patternFacts{}
	}
	return patternFacts{demands: []need{n}}
}

func (a analysis) concat(subs []*syntax.Regexp) patternFacts {
	run := []string{""} // the texts since the last part that is not exact
	var demands []need
	whole := true
	flush := func() {
		if n, ok := oneOf(run); ok {
			demands = append(demands, n)
		}
		run, whole = []string{""}, false
	}
	for _, sub := range subs {
		f := a.of(sub)
		if !f.isExact {
			flush()
			demands = append(demands, f.demands...)
			continue
		}
		if len(run)*len(f.exact) > maxLiterals || longest(run)+longest(f.exact) > maxLiteralLength {
			flush()
		}
		next := make([]string, 0, len(run)*len(f.exact))
		for _, before := range run {
			for _, text := range f.exact {
				next = append(next, before+text)
			}
		}
		run = unique(next)
	}
	if whole {
		return exactly(run...)
	}
	flush()
	return patternFacts{demands: demands}
}

func longest(s []string) int {
	return len(slices.MaxFunc(s, func(a, b string) int { return len(a) - len(b) }))
}

func (a analysis) alternate(subs []*syntax.Regexp) patternFacts {
	all := make([]patternFacts, len(subs))
	exact := []string{}
	isExact := true
	for i, sub := range subs {
		all[i] = a.of(sub)
		isExact = isExact && all[i].isExact
		exact = append(exact, all[i].exact...)
	}
	exact = unique(exact)
	if isExact && len(exact) <= maxLiterals {
		return exactly(exact...)
	}
	// One of the rarest needs of the branches is always fulfilled. The same is true for the second rarest.
	var demands []need
	for round := range 2 {
		var union need
		for _, f := range all {
			needs := rarestFirst(f.needs())
			if len(needs) == 0 {
				return patternFacts{demands: demands}
			}
			union = union.or(needs[min(round, len(needs)-1)])
		}
		demands = append(demands, union)
	}
	return patternFacts{demands: demands}
}

// rarestFirst returns the needs sorted by how often ordinary texts fulfil them.
func rarestFirst(needs []need) []need {
	return slices.SortedStableFunc(slices.Values(needs), func(a, b need) int { return cmp.Compare(a.chance(), b.chance()) })
}

// chance estimates how often the need is fulfilled at one position of an ordinary text.
func (n need) chance() float64 {
	sum := n.Kinds.chance()
	for _, l := range n.Literals {
		product := 1.0
		for _, c := range []byte(l) {
			product *= traitOf[c].chance()
		}
		sum += product
	}
	return sum
}

// or returns the need that one of two needs is fulfilled.
func (n need) or(m need) need {
	either := need{Kinds: n.Kinds | m.Kinds}
	hasKind := func(literal string) bool { return traitsOf(literal)&either.Kinds != 0 }
	either.Literals = slices.DeleteFunc(unique(slices.Concat(n.Literals, m.Literals)), hasKind)
	return either
}

func unique(s []string) []string {
	slices.Sort(s)
	return slices.Compact(s)
}
