package prefilter

import (
	"cmp"
	"math/bits"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"
)

// byteSet is a set of bytes.
type byteSet [4]uint64

func (s *byteSet) add(c byte)      { s[c>>6] |= 1 << (c & 63) }
func (s *byteSet) has(c byte) bool { return s[c>>6]&(1<<(c&63)) != 0 }
func (s *byteSet) len() int {
	return bits.OnesCount64(s[0]) + bits.OnesCount64(s[1]) + bits.OnesCount64(s[2]) + bits.OnesCount64(s[3])
}

// need is one requirement of a pattern: every text that matches contains at least one of these literals, in any
// case, or at least one of these bytes. Exactly one of the two is set.
type need struct {
	Literals []string // in lower case
	Bytes    byteSet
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
// U+212A for k. For a text with one of these, do not rely on needs (see foldHazard).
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
		alternatives = append(alternatives, needs)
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
	if longest(literals) > 1 {
		return need{Literals: literals}, true
	}
	var n need
	for _, l := range literals {
		n.Bytes.addFolded(l[0])
	}
	return n, true
}

// addFolded adds a byte, and for a letter also its capital.
func (s *byteSet) addFolded(c byte) {
	s.add(c)
	if 'a' <= c && c <= 'z' {
		s.add(c - 'a' + 'A')
	}
}

// analysis derives needs from a pattern.
type analysis struct{ bytewise bool }

// highBytes returns the need for a byte outside ASCII.
func highBytes() (n need) {
	n.Bytes[2], n.Bytes[3] = ^uint64(0), ^uint64(0)
	return n
}

func (a analysis) of(re *syntax.Regexp) patternFacts {
	switch re.Op {
	case syntax.OpEmptyMatch, syntax.OpBeginLine, syntax.OpEndLine, syntax.OpBeginText, syntax.OpEndText,
		syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		return exactly("")
	case syntax.OpLiteral:
		var b []byte
		for _, r := range re.Rune {
			if a.bytewise && r >= utf8.RuneSelf {
				return patternFacts{demands: []need{highBytes()}}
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
				n = n.or(highBytes())
				spelt = false
				break
			}
			n.Bytes.addFolded(byte(foldASCII(r)))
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
	if n.Bytes.len() == 256 || n.Bytes.len() == 0 {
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
	// One of the strongest needs of the branches is always fulfilled. The same is true for the second strongest.
	var demands []need
	for round := range 2 {
		var union need
		for _, f := range all {
			needs := slices.Clone(f.needs())
			slices.SortStableFunc(needs, func(a, b need) int { return cmp.Compare(b.strength(), a.strength()) })
			if len(needs) == 0 {
				return patternFacts{demands: demands}
			}
			union = union.or(needs[min(round, len(needs)-1)])
		}
		demands = append(demands, union)
	}
	return patternFacts{demands: demands}
}

// strength sorts needs by how rarely a text fulfils them.
func (n *need) strength() int {
	if len(n.Literals) == 0 {
		letters := 0
		for c := range 256 {
			isLetter := 'a' <= c|0x20 && c|0x20 <= 'z'
			isDigit := '0' <= c && c <= '9'
			if n.Bytes.has(byte(c)) && (isLetter || isDigit || c == ' ') {
				letters++
			}
		}
		return 40 - letters - n.Bytes.len()/8
	}
	return 40 * len(slices.MinFunc(n.Literals, func(a, b string) int { return len(a) - len(b) }))
}

// or returns the need that one of two needs is fulfilled.
func (n need) or(m need) need {
	empty := func(x *need) bool { return len(x.Literals) == 0 && x.Bytes == byteSet{} }
	switch {
	case empty(&n):
		return m
	case empty(&m):
		return n
	case len(n.Literals) > 0 && len(m.Literals) > 0:
		return need{Literals: unique(append(slices.Clone(n.Literals), m.Literals...))}
	}
	out := n.Bytes
	for i := range out {
		out[i] |= m.Bytes[i]
	}
	for _, l := range append(slices.Clone(n.Literals), m.Literals...) {
		out.addFolded(rarest(l))
	}
	return need{Bytes: out}
}

// rarest returns a byte of l that stands for it in a set of bytes, if possible one that is not a letter.
func rarest(l string) byte {
	for i := range len(l) {
		if c := l[i]; c < 'a' || c > 'z' {
			return c
		}
	}
	return l[0]
}

func unique(s []string) []string {
	slices.Sort(s)
	return slices.Compact(s)
}
