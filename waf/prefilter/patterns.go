package prefilter

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"sync"
	"unicode/utf8"

	"rsc.io/binaryregexp"

	"sluice/waf/dfa"
)

// Patterns has what is derived from the regular expressions of rules, by expression. Deriving it is most of the work
// of [Compile] and depends on nothing else, so it can be done before the program is built.
type Patterns map[string]*pattern

// pattern is a valid expression. Its fields are exported for package gob.
type pattern struct {
	Text     string
	Bytewise bool       // the engine may match it against bytes
	Table    *dfa.Table // nil: package dfa does not support it
	Needs    [][]need   // see requirements
}

// engineFlags are those that the engine sets for every expression.
const engineFlags = "(?sm)"

// Write writes the patterns for [ReadPatterns].
func (p Patterns) Write(w io.Writer) error {
	var list []*pattern
	for _, text := range slices.Sorted(maps.Keys(p)) {
		list = append(list, p[text])
	}
	return gob.NewEncoder(w).Encode(list)
}

// ReadPatterns reads what [Patterns.Write] of the same version of this package has written.
func ReadPatterns(b []byte) (Patterns, error) {
	var list []*pattern
	if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&list); err != nil {
		return nil, fmt.Errorf("read patterns: %w", err)
	}
	p := make(Patterns, len(list))
	for _, one := range list {
		p[one.Text] = one
	}
	return p, nil
}

// highEscape finds an escape of a byte outside ASCII in a pattern. The engine matches some of these patterns
// against bytes, not characters.
var highEscape = regexp.MustCompile(`\\x(?:[89a-fA-F][0-9a-fA-F]|\{[0-9a-fA-F]*[89a-fA-F][0-9a-fA-F]\})`)

// MayMatchBytes reports whether the engine may match an expression against bytes, not characters.
func MayMatchBytes(text string) bool { return highEscape.MatchString(text) || !utf8.ValidString(text) }

// newPattern returns nil for an invalid expression.
func newPattern(text string) *pattern {
	p := &pattern{Text: text, Bytewise: MayMatchBytes(text)}
	table, err := dfa.NewTable(engineFlags + text)
	if err == nil {
		p.Table = table
	}
	if p.Bytewise {
		_, err = binaryregexp.Compile(text)
	} else if err != nil {
		_, err = regexp.Compile(engineFlags + text)
	}
	if err != nil {
		return nil
	}
	p.Needs, _ = requirements(engineFlags+text, p.Bytewise)
	return p
}

// operator returns the operator @rx with an expression, which it adds to p if that is new.
func (p Patterns) operator(text string) (o operator, ok bool) {
	one := p[text]
	if one == nil {
		one = newPattern(text)
		if one == nil {
			return o, false
		}
		p[text] = one
	}
	o.alternatives = one.Needs
	if one.Table != nil {
		m := dfa.New(one.Table)
		o.test, o.size = m.Match, m.Size()
		o.testShape = m.MatchAnyDigits
	} else if re, err := regexp.Compile(engineFlags + text); err == nil {
		o.test, o.size = slow(re.MatchString, byteByByte), len(text)
	}
	if one.Bytewise { // a match of bytes or of characters counts
		re := sync.OnceValue(func() *binaryregexp.Regexp { return binaryregexp.MustCompile(text) })
		byBytes := slow(func(s string) bool { return re().MatchString(s) }, byteByByte)
		if o.test != nil {
			byBytes = byBytes.or(o.test)
		}
		o.test, o.testShape = byBytes, nil
	}
	return o, true
}
