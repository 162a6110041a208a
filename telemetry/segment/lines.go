package segment

import (
	"cmp"
	"slices"
)

// Line is a line in memory. At is its position; later lines have a higher one.
type Line struct {
	At   int64
	Text []byte
}

// SearchLines is [SearchFor] for lines in memory.
func SearchLines(
	lines []Line, q Query, quote func(string) string, emit func(line []byte, next Cursor) bool,
) (r Result, err error) {
	m, err := compile(&q, quote)
	if err != nil {
		return r, err
	}
	before := int64(1 << 62)
	if q.After != "" {
		if _, before, err = parseCursor(q.After); err != nil {
			return r, err
		}
	}
	slices.SortFunc(lines, func(a, b Line) int { return cmp.Compare(b.At, a.At) })
	for _, l := range lines {
		r.Bytes += int64(len(l.Text))
		if l.At >= before || !m.matches(l.Text) {
			continue
		}
		r.Lines++
		if next := (Cursor{0, l.At}); !emit(l.Text, next) || r.Lines >= q.limit() {
			r.Next = next.String()
			break
		}
	}
	return r, nil
}
