package prefilter

import "strings"

// trait is a set of the kinds of bytes that a text has. It decides whether a transformation can change the text, and
// whether the text fulfils a need for bytes. Each letter and nearly each punctuation mark is a kind of its own.
type trait uint64

const (
	isText trait = 1 << iota // every text has it
	hasUpper
	hasDigit
	hasBlank      // the space
	hasOtherSpace // one of \t \n \v \f \r
	hasControl    // any other control character
	hasHigh       // a byte outside ASCII
	firstSingle   // the bytes of singles follow

	hasSpace = hasBlank | hasOtherSpace
)

// singles are the bytes with a kind of their own. There is no bit left for ~, which has that of ^.
const singles = "abcdefghijklmnopqrstuvwxyz!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}"

// traitOf has the traits of each byte.
var traitOf = func() (t [256]trait) {
	for c := range t {
		switch at := strings.IndexByte(singles, byte(c)); {
		case at >= 0:
			t[c] = firstSingle << at
		case '0' <= c && c <= '9':
			t[c] = hasDigit
		case c == ' ':
			t[c] = hasBlank
		case '\t' <= c && c <= '\r':
			t[c] = hasOtherSpace
		case c >= 0x80:
			t[c] = hasHigh
		default:
			t[c] = hasControl
		}
	}
	for c := 'A'; c <= 'Z'; c++ {
		t[c] = t[c|0x20] | hasUpper
	}
	t['~'] = t['^']
	return t
}()

// traitsOf returns the kinds of the bytes in s.
func traitsOf(s string) (t trait) {
	for i := range len(s) {
		t |= traitOf[s[i]]
	}
	return t
}

// traits returns kinds of which a text has at least one if it has a byte of the set.
func (s *byteSet) traits() (t trait) {
	for c, of := range &traitOf {
		if s.has(byte(c)) {
			t |= of
		}
	}
	return t &^ hasUpper
}

// ordinary are the kinds that most ids, URLs or sentences have.
var ordinary = traitsOf("abcdefghijklmnopqrstuvwxyz0 ./-_:&")
