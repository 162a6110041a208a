package prefilter

import (
	"iter"
	"regexp/syntax"
	"strings"
	"unicode/utf8"

	"github.com/corazawaf/libinjection-go"
)

// IsSQLi is libinjection's check for SQL injection, in linear time. Nothing else may call that check.
//
// The library reads a word up to its end, and a dot or a backtick does not end it. If the part before one of these is
// a keyword, it takes only that part, and later reads the rest again. So DIV.DIV.DIV… takes quadratic time. Cutting or
// splitting such a word would change the tokens, and could hide an attack. Instead, a value that needs too much
// rereading counts as an injection. Every other value gets the library's verdict.
func IsSQLi(s string) (found bool, fingerprint string) {
	if rereadsTooMuch(s) {
		return true, unparsable
	}
	return libinjection.IsSQLi(s)
}

const (
	// unparsable is libinjection's fingerprint for a value that it gives up on, and therefore calls an injection.
	unparsable = "X"
	// wordEnds has the bytes that end a word for libinjection.
	wordEnds = " []{}<>:\\?=@!#~+-*/&|^%(),';\t\n\v\f\r\"\xa0\x00"
	// maxKeywordBytes is how much of a word libinjection looks up.
	maxKeywordBytes = 31
	// freeKeywords is the number of keywords that a word of any length may have.
	freeKeywords = 16
)

// maxRereadBytes returns how many bytes of s libinjection may read again. The constant part lets a short name, such as
// any host name, consist of keywords only.
func maxRereadBytes(s string) int { return freeKeywords*len(s) + 16<<10 }

// maxLookups bounds the work of finding the keywords in s. A dotted name needs one lookup for each part. The
// constant is small, because each value of a request gets it.
func maxLookups(s string) int { return len(s)/4 + 128 }

// rereadsTooMuch reports whether libinjection may read more than maxRereadBytes again.
func rereadsTooMuch(s string) bool {
	mostBytes, lookups := estimateRereading(s)
	if mostBytes <= maxRereadBytes(s) {
		return false
	}
	if lookups > maxLookups(s) {
		return true
	}
	bytes := 0
	for p := range wordParts(s) {
		if p.endsInKeyword() {
			bytes += p.restBytes
		}
		if bytes > maxRereadBytes(s) {
			return true
		}
	}
	return false
}

// estimateRereading returns how many bytes libinjection would read again if all parts of words were keywords, and how
// many lookups it takes to know which are.
func estimateRereading(s string) (bytes, lookups int) {
	for p := range wordParts(s) {
		bytes += p.restBytes
		lookups += p.starts
	}
	return bytes, lookups
}

// wordPart is the text before a dot or a backtick, as far as it may be a keyword.
type wordPart struct {
	text      string
	starts    int // a token may begin at so many of its first bytes
	restBytes int // from the dot or backtick to the end of the word
}

// wordParts returns the parts of all words, from the last to the first. It includes strings and comments, because
// libinjection tries several ways to pair the quotes.
func wordParts(s string) iter.Seq[wordPart] {
	return func(yield func(wordPart) bool) {
		if strings.IndexByte(s, '.') < 0 && strings.IndexByte(s, '`') < 0 {
			return
		}
		wordEnd := len(s)
		for i := len(s) - 1; i > 0; i-- {
			switch c := s[i]; {
			case endsWord[c]:
				wordEnd = i
			case c == '.', c == '`':
				text, starts := lastPart(s[:i])
				if starts > 0 && !yield(wordPart{text, starts, wordEnd - i}) {
					return
				}
			}
		}
	}
}

var endsWord = func() (table [256]bool) {
	for _, c := range []byte(wordEnds) {
		table[c] = true
	}
	return table
}()

// lastPart returns the text and the starts of the [wordPart] that s ends with. Without starts, it is no keyword.
func lastPart(s string) (text string, starts int) {
	first := len(s)
	for first > 0 && mayBeInKeyword(s[first-1]) {
		first--
	}
	last := first
	if mayBeInNumber(s, first) { // a keyword needs no space after a number: 1DIV, 0xFMOD, 1.eDIV
		last = len(s) - len(strings.TrimLeft(s[first:], "0123456789abcdefxABCDEFX"))
	}
	first = max(first, len(s)-maxKeywordBytes)
	for first < len(s) && isDigit(s[first]) {
		first++
	}
	last = min(last, len(s)-len("OR"))
	return s[first:], max(0, last-first+1)
}

// mayBeInKeyword includes bytes outside ASCII, because the upper case of ı is I.
func mayBeInKeyword(c byte) bool {
	return syntax.IsWordChar(rune(c)) || (c >= utf8.RuneSelf && !endsWord[c])
}

// mayBeInNumber reports whether the byte at i is a digit, or follows a digit and a dot.
func mayBeInNumber(s string, i int) bool {
	afterDecimalPoint := i >= 2 && s[i-1] == '.' && isDigit(s[i-2])
	return afterDecimalPoint || (i < len(s) && isDigit(s[i]))
}

// endsInKeyword reports whether a keyword begins at one of the starts. It misses the few functions with a dot in their
// name, but libinjection only reads on past these if other keywords stand between them.
func (p wordPart) endsInKeyword() bool {
	for i := range p.starts {
		if !isDigit(p.text[i]) && isKeyword(p.text[i:]) {
			return true
		}
	}
	return false
}

// isKeyword asks libinjection, which does not export its list. After a keyword, the backtick opens a quoted name. Any
// other word includes the backtick, so the library sees MySQL's conditional comment, and gives up.
func isKeyword(word string) bool {
	_, fingerprint := libinjection.IsSQLi(word + "`/*!")
	return fingerprint != unparsable
}

// sqlCost is the cost of [IsSQLi].
func sqlCost(s string) int {
	bytes, lookups := estimateRereading(s)
	cost := tokenByToken(s) + rereadBytePrice*min(bytes, maxRereadBytes(s))
	if bytes > maxRereadBytes(s) && lookups <= maxLookups(s) {
		cost += lookupPrice * lookups
	}
	return cost
}
