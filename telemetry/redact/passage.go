package redact

import (
	"bytes"
	"math"
	"slices"
)

// passage is a text in redaction. It may be only some lines of a body.
type passage struct {
	src       []byte
	on        kinds
	end       int  // where the redaction stops; the limit or an open value moves it back
	copied    int  // the bytes before it are in the output, or hidden
	limit     int  // the redaction may stop once the output has this many bytes
	continues bool // src ends with a line break, and more lines follow
	events    bool // the body is an event stream, in which a quoted value ends with its event
	hasErrors bool // the body, so far, lists validation errors
}

func wholeText(src []byte, on kinds) *passage {
	return &passage{src: src, on: on, end: len(src), limit: math.MaxInt}
}

// passage appends p, redacted by its detectors and these patterns.
func (r *Redactor) passage(dst []byte, p *passage, ps []pattern) []byte {
	dst = r.custom(dst, p, 0, len(p.src), ps)
	return append(dst, p.src[min(p.copied, p.end):p.end]...)
}

// hide appends the text before a match and its mark. Matches that overlap share the first one's mark.
func (r *Redactor) hide(dst []byte, p *passage, k Kind, from, end int) []byte {
	if from >= p.copied {
		dst = r.mark(append(dst, p.src[p.copied:from]...), k, p.src[from:end])
	}
	p.copied = max(p.copied, end)
	return dst
}

// custom hides the matches of the first pattern in p.src[from:end], and redacts the text between them with the other
// patterns.
func (r *Redactor) custom(dst []byte, p *passage, from, end int, ps []pattern) []byte {
	if len(ps) == 0 {
		return r.scan(dst, p, from, end)
	}
	for from < p.end {
		at := ps[0].re.FindIndex(p.src[from:end])
		if at == nil || at[1] == at[0] {
			return r.custom(dst, p, from, end, ps[1:])
		}
		dst = r.custom(dst, p, from, from+at[0], ps[1:])
		if from+at[0] < p.end {
			dst = r.hide(dst, p, Custom, from+at[0], from+at[1])
		}
		from += at[1]
		if len(dst) >= p.limit {
			p.end = min(p.end, from)
		}
	}
	return dst
}

// scan runs the detectors at each position of p.src[base:end] where a match may begin.
//
// Nobody can tell whether a quote opens a value: in input("Password: "), it closes one. A false value may
// swallow the name of a true one. So the scan reads on both within a value and after it, and hides what either finds.
func (r *Redactor) scan(dst []byte, p *passage, base, end int) []byte {
	src, rest := p.src[base:end], p.src[base:]
	known := scanCache{hasErrors: p.hasErrors}
	readings := make([]int, 0, 8) // where the other readings go on
	for i := 0; i < len(src); {
		if len(dst)+max(0, base+i-p.copied) >= p.limit {
			p.end = base + i
			break
		}
		if class[src[i]]&cStart == 0 {
			i++
			continue
		}
		m := r.at(src, i, p.on, &known)
		if m.end <= m.from && !m.enclosed {
			i = max(m.end, i+1)
			continue
		}
		next := m.end
		if m.kind == Field || m.enclosed {
			next = m.from
		}
		if m.enclosed {
			m.end = r.enclosedEnd(p, rest, i, m, len(src))
		}
		if m.enclosed && p.continues && m.end == len(rest) {
			p.end = base + i // the value is still open
			break
		}
		if m.end > m.from {
			dst = r.hide(dst, p, m.kind, base+m.from, base+m.end)
		}
		readings = slices.DeleteFunc(readings, func(at int) bool { return at <= i || at == m.end })
		readings = append(readings, m.end)
		i = max(i+1, min(next, slices.Min(readings)))
	}
	p.hasErrors = known.hasErrors
	return dst
}

// enclosedEnd returns the end of the enclosed value m, which was found at src[i] in the first seen bytes of src.
func (r *Redactor) enclosedEnd(p *passage, src []byte, i int, m match, seen int) int {
	end := m.end
	if end == seen && seen < len(src) { // a pattern's match interrupts the value
		end = max(end, r.at(src, i, p.on, new(scanCache)).end)
	}
	if !p.events || m.kind != Field {
		return end
	}
	for _, blankLine := range [...]string{"\r\n\r\n", "\n\n", "\r\r"} {
		value, _, _ := bytes.Cut(src[m.from:end], bytesOf(blankLine))
		end = m.from + len(value)
	}
	return end
}
