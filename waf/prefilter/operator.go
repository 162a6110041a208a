package prefilter

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/corazawaf/libinjection-go"

	"sluice/internal/hexdigit"
	"sluice/waf/seclang"
)

// operator is a rule's operator with its argument.
type operator struct {
	// test reports whether a value matches. nil: it matches if the needs are fulfilled.
	test test
	// testShape reports whether a value may match with any digits in place of its own. nil: it always may.
	testShape test
	// alternatives are those of requirements. nil: every value must be tested.
	alternatives [][]need
	// size is the number of instructions of the pattern.
	size int
	// guard is that of a [Detector].
	guard func(string) bool
}

// needed returns kinds of which a text has at least one if the operator matches it.
func (o *operator) needed() (anyOf trait) {
	for _, needs := range o.alternatives {
		anyOf |= needs[len(needs)-1].traits() // see requirements
	}
	return cmp.Or(anyOf, isText)
}

// test reports whether an operator matches a value, and the cost beyond the fixed price of a test. If the cost
// would exceed most, it may return true without a test, and a cost above most.
type test func(value string, most int) (matched bool, cost int)

// plain returns a test without extra cost.
func plain(f func(string) bool) test {
	return func(s string, _ int) (bool, int) { return f(s), 0 }
}

// slow returns a test with the extra cost that price returns.
func slow(f func(string) bool, price func(string) int) test {
	return func(s string, most int) (bool, int) {
		cost := price(s)
		return cost > most || f(s), cost
	}
}

// byteByByte is the cost of a pattern that package dfa does not support.
func byteByByte(s string) int { return slowBytePrice * len(s) }

// tokenByToken is the cost of libinjection. It may read a text five times, and it reads words, and all other
// characters, one by one.
func tokenByToken(s string) int {
	tokens := 1
	for i := range len(s) {
		if !syntax.IsWordChar(rune(s[i])) {
			tokens++
		}
	}
	return injectionBytePrice*len(s) + tokenPrice*tokens
}

// not returns the test that matches if t does not.
func (t test) not() test {
	return func(s string, most int) (bool, int) {
		matched, cost := t(s, most)
		return !matched || cost > most, cost
	}
}

// or returns the test that matches if t or u does.
func (t test) or(u test) test {
	return func(s string, most int) (bool, int) {
		matched, cost := u(s, most)
		if matched {
			return true, cost
		}
		matched, more := t(s, most-cost)
		return matched, cost + more
	}
}

// operator returns the operator of a link, or false if it is unknown.
func (c *compiler) operator(l *seclang.Rule) (operator, bool) {
	op := l.Op
	arg, ok := expand(op.Arg, c.constant)
	if !ok {
		return operator{}, false
	}
	var o operator
	switch strings.ToLower(op.Name) {
	case "rx":
		o, ok = c.src.Patterns.operator(arg)
	case "pm":
		o, ok = compilePhrases(strings.Split(strings.ToLower(arg), " "))
	case "pmfromfile", "pmf":
		data, err := fs.ReadFile(c.src.Files, path.Join(path.Dir(l.File), arg))
		o, ok = compilePhrases(Phrases(data))
		ok = ok && err == nil
	case "detectsqli":
		o.test = slow(func(s string) bool { found, _ := IsSQLi(s); return found }, sqlCost)
	case "detectxss":
		o.test = slow(libinjection.IsXSS, tokenByToken)
		o.alternatives = anyKindOf(traitsOf("<=")) // it finds tags, and attributes with a value
	case "validatebyterange":
		o, ok = compileByteRange(arg)
	case "validateurlencoding":
		o.test = plain(badURLEncoding)
		o.alternatives = anyKindOf(traitsOf("%"))
	case "validateutf8encoding":
		o.test = plain(func(s string) bool { return !utf8.ValidString(s) })
		o.alternatives = anyKindOf(hasHigh)
	case "unconditionalmatch":
		o.test = plain(func(string) bool { return true })
	case "nomatch":
		o.test = plain(func(string) bool { return false })
	default:
		if d, known := c.src.Detectors[op.Name]; known {
			o.test, o.guard = slow(d.Matches, sqlCost), d.Guard
			o.testShape = plain(d.Guard)
			break
		}
		var holds func(string) bool
		holds, ok = compare(strings.ToLower(op.Name), arg)
		o.test = plain(holds)
	}
	switch {
	case !ok, op.Negated && o.test == nil:
		return operator{}, false
	case op.Negated:
		return operator{test: o.test.not()}, true
	}
	return o, true
}

// expand replaces %{tx.name} in an operator's argument.
func expand(arg string, constant func(string) (string, bool)) (string, bool) {
	for {
		begin := strings.Index(arg, "%{")
		if begin < 0 {
			return arg, true
		}
		end := strings.IndexByte(arg[begin:], '}')
		if end < 0 {
			return "", false
		}
		name, isTX := strings.CutPrefix(strings.ToLower(arg[begin+2:begin+end]), "tx.")
		value, ok := constant(name)
		if !isTX || !ok || strings.Contains(value, "%{") {
			return "", false
		}
		arg = arg[:begin] + value + arg[begin+end+1:]
	}
}

// compare returns the operators that compare with a text or a number.
func compare(name, arg string) (func(string) bool, bool) {
	n, _ := strconv.Atoi(arg) // like the engine: what is not a number is 0
	number := func(s string) int { v, _ := strconv.Atoi(s); return v }
	holds, known := map[string]func(string) bool{
		"streq":      func(s string) bool { return s == arg },
		"contains":   func(s string) bool { return strings.Contains(s, arg) },
		"strmatch":   func(s string) bool { return strings.Contains(s, arg) },
		"beginswith": func(s string) bool { return strings.HasPrefix(s, arg) },
		"endswith":   func(s string) bool { return strings.HasSuffix(s, arg) },
		"within":     func(s string) bool { return strings.Contains(arg, s) },
		"eq":         func(s string) bool { return number(s) == n },
		"gt":         func(s string) bool { return number(s) > n },
		"ge":         func(s string) bool { return number(s) >= n },
		"lt":         func(s string) bool { return number(s) < n },
		"le":         func(s string) bool { return number(s) <= n },
	}[name]
	return holds, known
}

// compilePhrases returns the operator that looks for one of the phrases, ignoring the case of ASCII letters.
func compilePhrases(phrases []string) (operator, bool) {
	n, ok := oneOf(unique(phrases))
	return operator{alternatives: [][]need{{n}}}, ok
}

// Phrases returns the phrases in a file for @pmFromFile, in lower case.
func Phrases(data []byte) (phrases []string) {
	for sc := bufio.NewScanner(bytes.NewReader(data)); sc.Scan(); {
		if l := strings.TrimSpace(sc.Text()); l != "" && l[0] != '#' {
			phrases = append(phrases, strings.ToLower(l))
		}
	}
	return phrases
}

// compileByteRange returns the operator that looks for a byte which the argument of @validateByteRange does not list.
func compileByteRange(arg string) (o operator, ok bool) {
	var valid [256]bool
	for part := range strings.SplitSeq(arg, ",") {
		lo, hi, isRange := strings.Cut(strings.TrimSpace(part), "-")
		if !isRange {
			hi = lo
		}
		a, err := strconv.ParseUint(lo, 10, 8)
		b, err2 := strconv.ParseUint(hi, 10, 8)
		if err != nil || err2 != nil {
			return o, false
		}
		for c := a; c <= b; c++ {
			valid[c] = true
		}
	}
	var invalid trait
	for c, is := range &valid {
		if !is {
			invalid |= kindOf(rune(c))
		}
	}
	isInvalid := func(c byte) bool { return !valid[c] }
	o.test = plain(func(s string) bool { return slices.ContainsFunc(bytesOf(s), isInvalid) })
	o.alternatives = anyKindOf(invalid)
	return o, true
}

func badURLEncoding(s string) bool {
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			continue
		}
		if i+2 >= len(s) || hexdigit.Value(s[i+1])|hexdigit.Value(s[i+2]) > 15 {
			return true
		}
		i += 2
	}
	return false
}

// errUnknown tells why a rule cannot be excluded.
func errUnknown(what, name string) error { return fmt.Errorf("%s %q is not known", what, name) }
