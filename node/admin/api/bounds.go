package api

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits of a call. docs/reference/security.md has them, too.
const (
	MaxBody        = 4 << 20 // bytes of a body
	MaxDepth       = 32      // nesting of lists and objects; no call needs more than 6
	MaxValues      = 500_000 // JSON values in a body; the validator needs memory for each invalid one
	maxFaults      = 50      // validation errors in one response
	MaxDetailBytes = 500     // bytes in the detail of one validation error
)

// checkedBody rejects a body whose parsing would take too much time or memory. The body must be UTF-8, be nested no
// deeper than MaxDepth, and have at most MaxValues values. The result has no byte-order mark, and has [wholeNumbers].
// A syntax error is left to the parser, which stops at the same place.
func checkedBody(body []byte) ([]byte, error) {
	body = bytes.TrimPrefix(body, []byte("\uFEFF"))
	if !utf8.Valid(body) {
		return nil, encodingError(body)
	}
	// Like encoding/json, this accepts repeated names and lone surrogates. It reads a Buffer without copying it.
	dec := jsontext.NewDecoder(bytes.NewBuffer(body), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	numbers := wholeNumbers{body: body}
	for commas := 0; ; {
		container, before := dec.StackIndex(dec.StackDepth())
		token, err := dec.ReadToken()
		if err != nil {
			return body, nil
		}
		if followsComma(token.Kind(), container, before) {
			commas++
		}
		switch {
		case dec.StackDepth() > MaxDepth:
			return nil, fmt.Errorf("it is nested more than %d levels deep", MaxDepth)
		case commas >= MaxValues:
			return nil, fmt.Errorf("it has more than %d values", MaxValues)
		case token.Kind() == jsontext.KindNumber:
			numbers.add(token.String(), int(dec.InputOffset()))
		}
		if dec.StackDepth() == 0 {
			break
		}
	}
	if rest := body[dec.InputOffset():]; len(bytes.TrimSpace(rest)) > 0 { // 1.0.0 must not become 1.0
		return body, nil
	}
	return numbers.result(), nil
}

// followsComma reports whether a token does so in an array or object that has so many names and values before it.
func followsComma(token, container jsontext.Kind, before int64) bool {
	if before == 0 || token == jsontext.KindEndArray || token == jsontext.KindEndObject {
		return false
	}
	return container == jsontext.KindBeginArray || before%2 == 0
}

// encodingError names the first byte of body that is not UTF-8.
func encodingError(body []byte) error {
	for at, r := range string(body) {
		if r == utf8.RuneError && !bytes.HasPrefix(body[at:], []byte("\uFFFD")) {
			line := 1 + bytes.Count(body[:at], []byte("\n"))
			return fmt.Errorf("line %d: byte %d, 0x%X, is not UTF-8; send the text in this encoding", line, at, body[at])
		}
	}
	return nil
}

// unprintable returns the first character that no name or reason needs and that files, terminals or databases
// cannot handle: a control character that is neither a tab nor the end of a line, or a noncharacter.
func unprintable(text string) (r rune, found bool) {
	for _, r := range text {
		control := unicode.IsControl(r) && r != '\t' && r != '\n' && r != '\r'
		noncharacter := r&0xfffe == 0xfffe
		if control || noncharacter {
			return r, true
		}
	}
	return 0, false
}

// unprintableTexts adds a fault for each JSON string or member name in value that contains characters which some
// databases, terminals or files cannot handle.
func unprintableTexts(faults Faults, value any, at ...string) Faults {
	if tooManyFaults(faults) {
		return faults
	}
	odd := func(text, has string) bool {
		r, found := unprintable(text)
		if found {
			faults.Member(Pointer(at...), fmt.Sprintf("%s the character U+%04X in it; leave it out", has, r))
		}
		return found
	}
	switch v := value.(type) {
	case string:
		odd(v, "has")
	case []any:
		for i, item := range v {
			faults = unprintableTexts(faults, item, append(slices.Clip(at), strconv.Itoa(i))...)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			if !odd(name, "has a member whose name has") {
				faults = unprintableTexts(faults, v[name], append(slices.Clip(at), name)...)
			}
		}
	}
	return faults
}

// boundedFaults returns the first faults, each with a limited length.
func boundedFaults(faults []Fault) []Fault {
	var shown []Fault
	for _, f := range faults[:min(len(faults), maxFaults)] {
		f.Pointer = Shorten(f.Pointer)
		f.Parameter = Shorten(f.Parameter)
		f.Detail = Shorten(f.Detail)
		shown = append(shown, f)
	}
	if tooManyFaults(faults) {
		shown = append(shown, Fault{Pointer: "#", Detail: "There are more faults; these are the first ones."})
	}
	return shown
}

// Shorten truncates a string from the client to MaxDetailBytes, so that it can be quoted in errors and logs.
func Shorten(text string) string {
	if len(text) <= MaxDetailBytes {
		return text
	}
	return strings.ToValidUTF8(text[:MaxDetailBytes], "") + "…"
}

// tooManyFaults reports whether there are more faults than are returned, so that the search can stop.
func tooManyFaults(faults []Fault) bool { return len(faults) > maxFaults }

// The maximum numbers of address lists and security rules. Every change recompiles all of them for every route.
const (
	MaxAddressLists  = 200
	MaxSecurityRules = 500
)

// LookupTimeout limits each search for a tenant outside this node's memory. Bans and bypasses must not wait long for a
// database that is down.
const LookupTimeout = time.Second
