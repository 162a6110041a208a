package h1

import "net/http"

// Line is the place of a field in a head.
type Line struct {
	Name     string   // canonical
	Spelling string   // as it is written
	Values   []string // each gets a line; nil: the field was removed
}

// Layout is what an [net/http.Header] forgets: the order of the fields of a head, and the spelling of their names.
// Neither has a meaning in HTTP (RFC 9110 §5.1, §5.3), but signatures, old libraries and people depend on both. The
// zero value is the layout of a head without fields.
type Layout struct {
	lines []Line // those of the head, then those that the last Arrange has added
	sent  int    // lines of the head
	names uint64 // the [NameBit] of each, and of those that Set has added
	bytes int    // of the head
}

// HeadBytes returns the size of the head. Any string of it can keep that much memory alive. l may be nil.
func (l *Layout) HeadBytes() int {
	if l == nil {
		return 0
	}
	return l.bytes
}

// NameBit maps a name to one of 64 bits, with _ and - as the same character. One comparison then excludes most
// names that are not in a set. For a constant name, the compiler computes it.
func NameBit(name string) uint64 {
	n := len(name)
	if n == 0 {
		return 1
	}
	return 1 << ((uint(n)*7 + uint(name[0])*3 + uint(name[n-1]|0x20)) & 63)
}

// Values returns h[name], and is faster for a field that the head did not have. A request is asked for some twenty of
// those. h is the header of l's head, to which only Set has added fields. l may be nil.
func (l *Layout) Values(h http.Header, name string) []string {
	if l != nil && l.names&NameBit(name) == 0 {
		return nil
	}
	return h[name]
}

// MayHave is false if the head has no field with this name, however its hyphens are spelt. l may be nil.
func (l *Layout) MayHave(name string) bool { return l == nil || l.names&NameBit(name) != 0 }

// Set sets h[name], so that Values finds it. l may be nil.
func (l *Layout) Set(h http.Header, name string, values []string) {
	h[name] = values
	if l != nil {
		l.names |= NameBit(name)
	}
}

// Arrange returns the fields of h, which may have been changed since it was parsed. Those that the head had are in
// their places and have their spelling. The others follow, in the [Spelling] of their specification. The result is
// valid until the next call. A nil Layout has no order.
func (l *Layout) Arrange(h http.Header) []Line {
	if l == nil {
		l = &Layout{lines: make([]Line, 0, len(h))}
	}
	clear(l.lines[l.sent:])
	lines := l.lines[:l.sent]
	for i := range lines {
		lines[i].Values = nil
	}
	for name, values := range h {
		if values == nil {
			values = []string{} // keeps a server from writing its own field of this name
		}
		placed := false
		for i := range l.sent {
			if line := &lines[i]; line.Name == name {
				n := min(1, len(values))
				line.Values, values = values[:n], values[n:]
				placed = true
				if len(values) == 0 {
					break
				}
			}
		}
		if !placed || len(values) > 0 {
			lines = append(lines, Line{name, Spelling(name), values})
		}
	}
	l.lines = lines
	return lines
}

// Respell gives all names the [Spelling] of their specification. It is for a head from HTTP/2, which has no
// capitals.
func (l *Layout) Respell() {
	for i := range l.sent {
		l.lines[i].Spelling = Spelling(l.lines[i].Name)
	}
}

// Reset empties the layout and keeps its storage.
func (l *Layout) Reset() {
	if cap(l.lines) > keepFields {
		l.lines = nil
	}
	clear(l.lines)
	*l = Layout{lines: l.lines[:0]}
}

// add adds the next line of the head.
func (l *Layout) add(name, spelling string) {
	l.lines = append(l.lines, Line{})
	l.lines[l.sent].Name, l.lines[l.sent].Spelling = name, spelling // in place, like a span
	l.sent++
	l.names |= NameBit(name)
}
