// Package placeholder parses texts with placeholders, such as "/orders/{path.id}". The configuration checks them,
// and the gateway fills them in with values of a request.
//
//	{tenant}             the value of a source
//	{header.X-Region}    a named value of a source
//	{tier:-none}         with a text for when there is no value
//	{{                   a brace; a closing one needs no escape
package placeholder

import (
	"fmt"
	"slices"
	"strings"
)

// Source is where values come from.
type Source struct {
	Word  string
	Named Named
	Trust Trust
}

// Named says whether a source has one value or several with names.
type Named uint8

// A path has both forms: {path} is all of it, and {path.id} a segment.
const (
	Single Named = iota
	Always
	Either
)

// Trust says who decides about a value.
type Trust uint8

// The caller is what sluice has verified or found out about the client. A checked value has passed the rules of the
// route. A free one is whatever the client writes.
const (
	Caller Trust = iota
	Checked
	Free
)

// Sources has every source.
var Sources = []Source{
	{"tenant", Single, Caller},
	{"tier", Single, Caller},
	{"subject", Single, Caller},
	{"claim", Always, Caller},
	{"client_ip", Single, Caller},
	{"request_id", Single, Caller},
	{"method", Single, Checked},
	{"scheme", Single, Checked},
	{"host", Single, Checked},
	{"path", Either, Checked},
	{"uri", Single, Free}, // path and query
	{"url", Single, Free}, // scheme, host, path and query
	{"query", Always, Free},
	{"header", Always, Free},
	{"cookie", Always, Free},
	{"match", Always, Free}, // a group of a regular expression
}

// Part is a plain text or a placeholder.
type Part struct {
	Text       string // plain; empty for a placeholder
	Source     string // empty for a plain text
	Name       string // after the dot; may be empty
	Default    string
	HasDefault bool
	Trust      Trust
	Offset     int // of the placeholder in the text, in bytes
}

// String returns a placeholder as it is written, without its default.
func (p *Part) String() string {
	if p.Name == "" {
		return "{" + p.Source + "}"
	}
	return "{" + p.Source + "." + p.Name + "}"
}

// Error says what is wrong with a text, where, and what would be right.
type Error struct {
	Offset  int // in bytes
	Message string
	Hint    string
	Unknown string // the word, if it is no source
}

func (e *Error) Error() string { return e.Message + "; " + e.Hint }

// maxPlaceholders bounds a text, and so what a request can make of it: each may stand for a whole header.
const maxPlaceholders = 256

// Parse splits a text into its parts.
func Parse(text string) (parts []Part, err *Error) {
	var plain []byte
	placeholders := 0
	flush := func() {
		if len(plain) > 0 {
			parts = append(parts, Part{Text: string(plain)})
			plain = plain[:0]
		}
	}
	for i := 0; i < len(text); {
		switch {
		case strings.HasPrefix(text[i:], "{{"):
			plain = append(plain, '{')
			i += 2
		case text[i] == '{':
			end := strings.IndexByte(text[i:], '}')
			if end < 0 {
				return nil, &Error{Offset: i, Message: "the brace is not closed", Hint: "write {name}, or {{ for a plain brace"}
			}
			p, err := parsePart(text[i+1 : i+end])
			if err != nil {
				err.Offset = i
				return nil, err
			}
			placeholders++
			if placeholders > maxPlaceholders {
				return nil, &Error{
					Offset: i, Message: fmt.Sprintf("the text has more than %d placeholders", maxPlaceholders),
					Hint: "write fewer, or {{ for a plain brace",
				}
			}
			flush()
			p.Offset = i
			parts = append(parts, p)
			i += end + 1
		default:
			plain = append(plain, text[i])
			i++
		}
	}
	flush()
	return parts, nil
}

func parsePart(inner string) (p Part, _ *Error) {
	inner, p.Default, p.HasDefault = strings.Cut(inner, ":-")
	word, name, named := strings.Cut(inner, ".")
	i := slices.IndexFunc(Sources, func(s Source) bool { return s.Word == word })
	if i < 0 {
		return p, &Error{
			Message: fmt.Sprintf("there is no placeholder {%s}", inner),
			Hint:    "write {{ for a plain brace",
			Unknown: word,
		}
	}
	s := Sources[i]
	switch {
	case s.Named == Single && named:
		return p, &Error{Message: fmt.Sprintf("{%s} has no names", word), Hint: fmt.Sprintf("write {%s}", word)}
	case s.Named == Always && name == "", named && name == "":
		return p, &Error{Message: fmt.Sprintf("{%s} names no value", inner), Hint: fmt.Sprintf("write {%s.NAME}", word)}
	}
	p.Source = word
	p.Name = name
	p.Trust = s.Trust
	if word == "path" && name != "" && name != "*" {
		p.Trust = Free // one segment may be anything
	}
	return p, nil
}
