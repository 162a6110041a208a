package conf

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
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
// for secrets. An item that shares its variable with others has no name, and so is returned as it is.
func (d *Document) Written(path, value string) string {
	text := d.written[path]
	at := max(0, strings.LastIndexByte(path, '['))
	i, err := strconv.Atoi(strings.Trim(path[at:], "[]"))
	if err == nil && (text == d.written[indexPath(path[:at], i-1)] || text == d.written[indexPath(path[:at], i+1)]) {
		return value
	}
	return cmp.Or(text, value)
}

// WrittenName is [Document.Written] for the name of a route, which may be derived from its host and path.
func (d *Document) WrittenName(index int) string {
	r, path := d.Routes[index], indexPath("routes", index)
	if r.Name != routeName(&r) {
		return d.Written(path+".name", r.Name)
	}
	r.Hosts = Hosts{d.Written(path+".host[0]", r.Hosts.First())}
	r.Path = d.Written(path+".path", r.Path)
	return routeName(&r)
}

// Concealer replaces the values of variables and files in a message by their names. It leaves values of up to three
// bytes, which would match all over the message.
func (d *Document) Concealer() *strings.Replacer {
	var pairs []string
	names := d.variables()
	longestFirst := func(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) }
	for _, value := range slices.SortedFunc(maps.Keys(names), longestFirst) {
		if name := names[value]; len(value) > 3 {
			pairs = append(pairs, value, name, (&url.URL{Path: value}).EscapedPath(), name)
		}
	}
	return strings.NewReplacer(pairs...)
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
