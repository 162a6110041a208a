package prefilter

import (
	"math/bits"
	"regexp/syntax"
	"unicode"
	"unicode/utf8"
)

// trait is a set of the kinds of bytes that a text has. It decides whether a transformation can change the text, and
// whether a rule can match it. Each letter and nearly each punctuation mark is a kind of its own.
//
// The more usual a kind is, the higher is its bit. So of two sets, fewer texts have a kind of the smaller number.
type trait uint64

const (
	isText   trait = 1 << 63 // every text has it
	hasDigit       = isText >> 1
	anyKind        = ^isText
	hasUpper trait = 1 // a capital also has the kind of its small letter
)

// kinds has one byte of each kind, from those of numbers, ids and words to those of programs. The order only affects
// speed.
const kinds = "0.-eacdbftonsirlmpuhgywvkzxjq _:,/@'?\n\x80=!&+)(\"%#;*][><}{$|\\`^\x00"

// traitOf has the traits of each byte.
var traitOf = func() (t [256]trait) {
	for at, c := range []byte(kinds) {
		t[c] = isText >> (1 + at)
	}
	for c := range t {
		switch {
		case '0' <= c && c <= '9':
			t[c] = t['0']
		case 'A' <= c && c <= 'Z':
			t[c] = t[c|0x20] | hasUpper
		case '\t' <= c && c <= '\r':
			t[c] = t['\n']
		case c < ' ', c == 0x7f:
			t[c] = t[0]
		case c >= utf8.RuneSelf:
			t[c] = t[utf8.RuneSelf]
		}
	}
	t['~'] = t['^'] // there is no bit left for it
	return t
}()

var (
	hasHigh     = traitOf[utf8.RuneSelf] // a byte outside ASCII
	hasSpace    = traitsOf(" \n")        // white space of ASCII
	ofWords     = isText | traitsOf("abcdefghijklmnopqrstuvwxyz0 .")
	ofSentences = traitsOf("-_:,/'\n\x80")
)

// traitsOf returns the kinds of the bytes in s.
func traitsOf[Text string | []byte](s Text) (t trait) {
	for i := range len(s) {
		t |= traitOf[s[i]]
	}
	return t
}

// chance estimates how often a byte of an ordinary text is of one of the kinds. Letters are rated high, because they
// come as words. Powers of two are exact, so every processor derives the same needs.
func (t trait) chance() float64 {
	count := func(of trait) float64 { return float64(bits.OnesCount64(uint64(t & of))) }
	return count(ofWords)/4 + count(ofSentences)/64 + count(^(ofWords|ofSentences))/2048
}

// rarest returns the least usual of the kinds.
func (t trait) rarest() trait {
	t &^= hasUpper
	return t & -t
}

// kindOf returns the kind of a character's bytes.
func kindOf(r rune) trait { return traitOf[min(r, utf8.RuneSelf)] &^ hasUpper }

// rarestKinds returns the rarest kinds of which a text has at least one if it matches an expression.
func rarestKinds(re *syntax.Regexp) trait {
	var anyOf trait
	rarest := isText
	switch re.Op {
	case syntax.OpLiteral:
		for _, r := range re.Rune {
			cases := kindOf(r)
			for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
				cases |= kindOf(other)
			}
			rarest = min(rarest, cases)
		}
	case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus:
		for _, sub := range re.Sub {
			rarest = min(rarest, rarestKinds(sub))
		}
	case syntax.OpRepeat:
		if re.Min > 0 {
			return rarestKinds(re.Sub[0])
		}
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			anyOf |= rarestKinds(sub)
		}
		return anyOf
	case syntax.OpCharClass:
		for i := 0; i < len(re.Rune); i += 2 {
			for r := min(re.Rune[i], utf8.RuneSelf); r <= min(re.Rune[i+1], utf8.RuneSelf); r++ {
				anyOf |= kindOf(r)
			}
		}
		return anyOf
	}
	return rarest
}
