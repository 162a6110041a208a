package mcp

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"unicode/utf8"

	"sluice/internal/jsonedit"
)

// value is a JSON value within a text that parse has accepted. nil is a member that is absent.
type value []byte

const whiteSpace = " \t\r\n"

// parse accepts exactly one JSON value in UTF-8.
func parse(text []byte) (value, bool) {
	return bytes.Trim(text, whiteSpace), json.Valid(text) && utf8.Valid(text)
}

func (v value) begins(c byte) bool { return len(v) > 0 && v[0] == c }

func (v value) isObject() bool { return v.begins('{') }

func (v value) isArray() bool { return v.begins('[') }

// isSet reports whether the value is neither absent nor null.
func (v value) isSet() bool { return v != nil && v[0] != 'n' }

// text returns the content of a string. ok is false for any other value.
func (v value) text() (s string, ok bool) {
	if !v.begins('"') {
		return "", false
	}
	if bytes.IndexByte(v, '\\') < 0 {
		return string(v[1 : len(v)-1]), true
	}
	var unescaped string
	err := json.Unmarshal(v, &unescaped)
	return unescaped, err == nil
}

// items yields the elements of an array, or in turn the names and the values of an object. It does not use
// jsontext, which validates the text again at each level and so takes 1.3 to 2 times as long for a message.
func (v value) items() iter.Seq[value] {
	return func(yield func(value) bool) {
		for at := 1; at < len(v)-1; {
			switch v[at] {
			case ' ', '\t', '\r', '\n', ',', ':':
				at++
			default:
				end := v.endOf(at)
				if !yield(v[at:end]) {
					return
				}
				at = end
			}
		}
	}
}

// endOf returns the index after the item that begins at an index.
func (v value) endOf(at int) int {
	if c := v[at]; c != '"' && c != '{' && c != '[' {
		return at + bytes.IndexAny(v[at:], ",]}"+whiteSpace)
	}
	for depth := 0; ; {
		switch v[at] {
		case '"':
			at = jsonedit.StringEnd(v, at) - 1
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
		at++
		if depth == 0 {
			return at
		}
	}
}

// members yields the names of an object, with their quotes, and its values.
func (v value) members() iter.Seq2[value, value] {
	return func(yield func(name, member value) bool) {
		var name value
		for item := range v.items() {
			if name == nil {
				name = item
				continue
			}
			if !yield(name, item) {
				return
			}
			name = nil
		}
	}
}

var (
	errNoObject  = errors.New("an object is expected")
	errOddMember = errors.New("the name of a member has escapes, or characters that are not ASCII")
)

// pick sets found[i] to the member names[i] of an object. It fails if some parser could find another value for one of
// the names: parsers differ in which of two members counts, and in whether case, _ and - do.
func (v value) pick(names []string, found []value) error {
	if !v.isObject() {
		return errNoObject
	}
	for quoted, member := range v.members() {
		name := quoted[1 : len(quoted)-1]
		if bytes.ContainsFunc(name, func(c rune) bool { return c == '\\' || c >= utf8.RuneSelf }) {
			return errOddMember
		}
		for i, wanted := range names {
			if !resembles(name, wanted) {
				continue
			}
			if found[i] != nil || string(name) != wanted {
				return fmt.Errorf("the member %s is repeated, or spelt in another way", wanted)
			}
			found[i] = member
		}
	}
	return nil
}

// member is pick for one name.
func (v value) member(name string) (value, error) {
	var found [1]value
	err := v.pick([]string{name}, found[:])
	return found[0], err
}

// resembles reports whether a name is the wanted one, which has only letters, if case, _ and - do not count.
func resembles(name []byte, wanted string) bool {
	const lowerCase = 0x20
	for _, c := range name {
		if c == '_' || c == '-' {
			continue
		}
		if wanted == "" || c|lowerCase != wanted[0]|lowerCase {
			return false
		}
		wanted = wanted[1:]
	}
	return wanted == ""
}
