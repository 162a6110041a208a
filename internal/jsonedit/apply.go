package jsonedit

import (
	"bytes"
	"encoding/json"
	"errors"
)

// Values appends the JSON text of a value, by the number that its change has. It returns false if there is none: then
// the member is removed.
type Values func(b []byte, value int) ([]byte, bool)

// ErrSyntax says that a text is not JSON.
var ErrSyntax = errors.New("the text is not JSON")

var byteOrderMark = []byte("\ufeff")

// Append appends the changed text to b. A text may have several values, one after the other.
func (e *Edit) Append(b, text []byte, values Values) ([]byte, error) {
	run := editor{text: text, out: b, values: values}
	if bytes.HasPrefix(text, byteOrderMark) {
		run.pos = len(byteOrderMark)
	}
	copied := 0
	for {
		run.space()
		if run.pos == len(text) {
			break
		}
		length := len(run.out)
		run.out = append(run.out, text[copied:run.pos]...)
		if err := run.value(e.root); err != nil {
			if copied == 0 {
				return b, err
			}
			run.out = run.out[:length] // decoders that read one value ignore what follows it
			break
		}
		copied = run.pos
	}
	return append(run.out, text[copied:]...), nil
}

// editor reads a text and writes the changed one.
type editor struct {
	text   []byte
	pos    int // what is read next
	out    []byte
	values Values
}

// value copies a value with the changes in n, which may be nil.
func (e *editor) value(n *node) error {
	switch c := e.peek(); {
	case n == nil:
	case c == '{':
		return e.object(n)
	case c == '[' && n.every != nil:
		return e.list(n.every)
	}
	begin := e.pos
	if err := e.skip(); err != nil {
		return err
	}
	e.out = append(e.out, e.text[begin:e.pos]...)
	return nil
}

// items are the elements of a list or the members of an object.
type items struct {
	closing byte
	read    int
	kept    int
	first   []byte // the text before the first one
	tail    []byte // the text after the last one
}

// next moves to the next item. lead is the text before it.
func (e *editor) next(it *items) (lead []byte, ok bool, err error) {
	begin := e.pos
	e.space()
	switch c := e.peek(); {
	case c == it.closing:
		e.pos++
		it.tail = e.text[begin:e.pos]
		return nil, false, nil
	case it.read == 0:
		it.first = e.text[begin:e.pos]
	case c == ',':
		e.pos++
		e.space()
	default:
		return nil, false, ErrSyntax
	}
	it.read++
	return e.text[begin:e.pos], true, nil
}

// keep writes the text before an item that is kept.
func (e *editor) keep(it *items, lead []byte) {
	if it.kept == 0 {
		lead = it.first // without a comma
	}
	it.kept++
	e.out = append(e.out, lead...)
}

func (e *editor) list(n *node) error {
	it := items{closing: ']'}
	e.out = append(e.out, '[')
	e.pos++
	for {
		lead, ok, err := e.next(&it)
		if err != nil {
			return err
		}
		if !ok {
			e.out = append(e.out, it.tail...)
			return nil
		}
		e.keep(&it, lead)
		if err := e.value(n); err != nil {
			return err
		}
	}
}

func (e *editor) object(n *node) error {
	renamed, err := e.findRenamed(n)
	if err != nil {
		return err
	}
	it := items{closing: '}'}
	e.out = append(e.out, '{')
	e.pos++
	var seen uint64
	for {
		lead, ok, err := e.next(&it)
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		begin := e.pos
		name, colon, err := e.name()
		if err != nil {
			return err
		}
		at, bit := n.find(name)
		repeated := seen&bit != 0
		seen |= bit
		kind := inner
		if at != nil {
			kind = at.kind
		}
		switch {
		case kind == Remove, kind == Set && repeated, n.replaces(renamed, name):
			err = e.skip()
		case kind == Rename:
			e.keep(&it, lead)
			e.out = append(append(e.out, at.key...), e.text[colon:e.pos]...)
			err = e.value(nil)
		case kind == Set:
			length, kept := len(e.out), it.kept
			e.keep(&it, lead)
			e.out = append(append(e.out, at.key...), e.text[colon:e.pos]...)
			e.out, ok = e.values(e.out, at.value)
			if !ok {
				e.out, it.kept = e.out[:length], kept
			}
			err = e.skip()
		default:
			e.keep(&it, lead)
			e.out = append(e.out, e.text[begin:e.pos]...)
			if at != nil && e.peek() == 'n' && e.make(at) { // null, in place of an object
				err = e.skip()
			} else {
				err = e.value(at)
			}
		}
		if err != nil {
			return err
		}
	}
	e.setMissing(n, seen, it.kept)
	e.out = append(e.out, it.tail...)
	return nil
}

// findRenamed returns the bits of the members of an object that get a new name. What has that name already is
// replaced, wherever it is.
func (e *editor) findRenamed(n *node) (renamed uint64, err error) {
	if !n.renames {
		return 0, nil
	}
	begin := e.pos
	defer func() { e.pos = begin }()
	e.pos++
	for it := (items{closing: '}'}); ; {
		if _, ok, err := e.next(&it); err != nil || !ok {
			return renamed, err
		}
		name, _, err := e.name()
		if err != nil {
			return 0, err
		}
		if at, bit := n.find(name); bit != 0 && at.kind == Rename {
			renamed |= bit
		}
		if err := e.skip(); err != nil {
			return 0, err
		}
	}
}

// setMissing writes the members that are set and were not in the object, after those that were kept. It reports
// whether there are any.
func (e *editor) setMissing(n *node, seen uint64, kept int) bool {
	written := false
	for i, m := range n.named {
		present := seen&(1<<i) != 0
		if present || m.kind == Remove || m.kind == Rename {
			continue
		}
		length := len(e.out)
		if kept > 0 || written {
			e.out = append(e.out, ',')
		}
		e.out = append(append(e.out, m.key...), ':')
		ok := false
		if m.kind == Set {
			e.out, ok = e.values(e.out, m.value)
		} else {
			ok = e.make(m)
		}
		if !ok {
			e.out = e.out[:length]
		}
		written = written || ok
	}
	return written
}

// make writes a new object with the members that are set in it. It writes nothing if there are none.
func (e *editor) make(n *node) bool {
	length := len(e.out)
	e.out = append(e.out, '{')
	if !e.setMissing(n, 0, 0) {
		e.out = e.out[:length]
		return false
	}
	e.out = append(e.out, '}')
	return true
}

// name reads the name of a member and moves to its value. colon is the position after the name.
func (e *editor) name() (name []byte, colon int, err error) {
	begin := e.pos
	if e.peek() != '"' || !e.skipString() {
		return nil, 0, ErrSyntax
	}
	colon = e.pos
	name = e.text[begin+1 : colon-1]
	if bytes.IndexByte(name, '\\') >= 0 {
		var decoded string
		if json.Unmarshal(e.text[begin:colon], &decoded) != nil {
			return nil, 0, ErrSyntax
		}
		name = []byte(decoded)
	}
	e.space()
	if e.peek() != ':' {
		return nil, 0, ErrSyntax
	}
	e.pos++
	e.space()
	return name, colon, nil
}

// skip reads over a value. It finds its end and does not check what is in it; only characters that no JSON has are
// errors, because readers that accept comments or other quotes could see another end.
func (e *editor) skip() error {
	for depth := 0; ; {
		switch c := e.peek(); class[c] {
		case quote:
			if !e.skipString() {
				return ErrSyntax
			}
		case opening:
			depth++
			e.pos++
			continue
		case closing:
			if depth == 0 {
				return ErrSyntax
			}
			depth--
			e.pos++
		case word:
			for class[e.peek()] == word {
				e.pos++
			}
		case white:
			e.pos++
			continue
		case separator:
			if depth == 0 {
				return ErrSyntax
			}
			e.pos++
			continue
		default:
			return ErrSyntax
		}
		if depth == 0 {
			return nil
		}
	}
}

// skipString reads over a string. It returns false if that does not end.
func (e *editor) skipString() bool {
	end := StringEnd(e.text, e.pos)
	e.pos = max(e.pos, end)
	return end >= 0
}

// StringEnd returns the index after the closing quote of the string whose opening quote is at begin, or -1.
func StringEnd(text []byte, begin int) int {
	for at := begin + 1; ; at++ {
		n := bytes.IndexByte(text[at:], '"')
		if n < 0 {
			return -1
		}
		at += n
		escapes := 0
		for text[at-1-escapes] == '\\' {
			escapes++
		}
		if escapes%2 == 0 {
			return at + 1
		}
	}
}

func (e *editor) space() {
	for class[e.peek()] == white {
		e.pos++
	}
}

// peek returns the next byte, or 0 at the end.
func (e *editor) peek() byte {
	if e.pos < len(e.text) {
		return e.text[e.pos]
	}
	return 0
}

const (
	other uint8 = iota
	white
	quote
	opening
	closing
	separator
	word // of numbers and names, also NaN and -Infinity
)

var class = func() (t [256]uint8) {
	for set, kind := range map[string]uint8{
		" \t\r\n": white, `"`: quote, "{[": opening, "}]": closing, ",:": separator,
		"0123456789+-.abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ": word,
	} {
		for _, c := range []byte(set) {
			t[c] = kind
		}
	}
	return t
}()
