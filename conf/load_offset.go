package conf

import (
	"cmp"
	"strings"
	"unicode/utf8"
)

// PosIn returns the position of a byte offset in the value of the setting at path.
func (d *Document) PosIn(path, value string, offset int) Position {
	if d.sources == nil {
		return d.Pos(path)
	}
	return d.sources.offsetPos(d.Pos(path), value, offset)
}

// Written returns the value of the setting at path as the file has it: with the names of variables, which may stand
// for secrets.
func (d *Document) Written(path, value string) string {
	return cmp.Or(d.written[path], value)
}

// WrittenValues returns what [Document.Written] returns for the members of the mapping at path, by their values.
func (d *Document) WrittenValues(path string, members map[string]string) map[string]string {
	texts := map[string]string{}
	for name, value := range members {
		if text := d.written[keyPath(path, name)]; text != "" {
			texts[value] = text
		}
	}
	return texts
}

// offsetPos returns the position of the byte offset in the value at pos, which may be written in quotes or on several
// lines. For a value with escapes or variables before the offset it returns the beginning.
func (s *Sources) offsetPos(pos Position, value string, offset int) Position {
	line := []rune(s.line(pos))
	if pos.Column < 1 || pos.Column > len(line) || offset > len(value) {
		return pos
	}
	at, rest := pos, string(line[pos.Column-1:])
	switch rest[0] {
	case '|', '>':
		rest = ""
	case '"', '\'':
		at.Column++
		rest = rest[1:]
	}
	// Only white space differs between the value and its lines.
	last := at
	for i, want := range value {
		if strings.ContainsRune(" \t\n", want) {
			continue
		}
		for blank := 0; ; blank++ {
			text := strings.TrimLeft(rest, " \t\r")
			at.Column += len(rest) - len(text)
			rest = text
			if rest != "" || blank > len(value) {
				break
			}
			at.Line++
			at.Column = 1
			rest = s.line(at)
		}
		got, size := utf8.DecodeRuneInString(rest)
		switch {
		case got != want:
			return pos
		case i >= offset:
			return at
		}
		at.Column++
		rest = rest[size:]
		last = at
	}
	return last
}
