package transform

import (
	"strings"

	"sluice/internal/placeholder"
)

// Template is a compiled text with placeholders. Their values are escaped for the place where the text goes, so that
// none of them can end a header, a cookie, a part of a URL or a JSON text.
type Template struct{ parts []templatePart }

type templatePart struct {
	text       string               // a plain text, or the default of a placeholder
	value      func(*Values) string // nil: a plain text, or a group
	group      int                  // of a regular expression; -1: none
	name       string               // as it is written, for errors
	hasDefault bool
	mayBeEmpty bool
	unescaped  *charset // nil: all
	quoted     bool     // between double quotes
	segment    bool     // within a segment of the path for a service
}

// match is a text that a regular expression matched, with the positions of its groups.
type match struct {
	text   string
	groups []int
}

func (m *match) group(i int) string {
	if 2*i >= len(m.groups) || m.groups[2*i] < 0 {
		return ""
	}
	return m.text[m.groups[2*i]:m.groups[2*i+1]]
}

// Expand returns the text for a request. ok is false if a placeholder has no value. A text that is only a value is not
// copied.
func (t *Template) Expand(v *Values) (text string, ok bool) {
	if len(t.parts) == 1 {
		p := &t.parts[0]
		if p.value == nil {
			return p.text, true
		}
		value, ok := p.of(v, nil)
		if !ok || p.unescaped == nil || p.unescaped.hasAll(value) {
			return value, ok
		}
	}
	b, missing := t.append(v.Scratch[:0], v, nil)
	return string(b), missing == nil
}

// orEmpty returns the text for a request, or "" if a placeholder has no value.
func (t *Template) orEmpty(v *Values) string {
	if text, ok := t.Expand(v); ok {
		return text
	}
	return ""
}

var quoteEscaper = strings.NewReplacer(`"`, `\"`, `\`, `\\`)

// append appends the text for a request. If a placeholder has no value, it returns that.
func (t *Template) append(b []byte, v *Values, m *match) (_ []byte, missing *templatePart) {
	for i := range t.parts {
		p := &t.parts[i]
		value, ok := p.of(v, m)
		if !ok {
			return b, p
		}
		if p.quoted {
			value = quoteEscaper.Replace(value)
		}
		if p.unescaped == nil {
			b = append(b, value...)
		} else {
			b = p.unescaped.appendEscaped(b, value)
		}
	}
	return b, nil
}

// of returns the value of a part. ok is false if it has none.
func (p *templatePart) of(v *Values, m *match) (value string, ok bool) {
	switch {
	case p.value != nil:
		value = p.value(v)
	case p.group >= 0:
		return m.group(p.group), true
	default:
		return p.text, true
	}
	if p.segment && strings.ContainsAny(value, `/\`) && !v.KeepsEncodedSlash {
		return "", false
	}
	if value != "" || p.mayBeEmpty {
		return value, true
	}
	if v.Preflight && !p.hasDefault {
		return "-", true // a preflight has no caller; the service answers it for any
	}
	return p.text, p.hasDefault
}

// EscapeQuery makes {uri} and {path} in the query of a URL one value, which the client's own & does not end. It must be
// called before the template is used.
func (t *Template) EscapeQuery() {
	inQuery := false
	for i := range t.parts {
		p := &t.parts[i]
		switch {
		case p.value == nil && strings.Contains(p.text, "?"):
			inQuery = true
		case p.value != nil && inQuery:
			p.unescaped = inURL
		}
	}
}

// groupFinder returns the number of a group by its name or number.
type groupFinder func(name string) int

// template compiles a text that conf has checked. place has the characters that a value may have where the text goes;
// inText if the caller escapes the whole text. pattern is the path of the route.
func (c *Compiler) template(text string, place *charset, pattern string, groups groupFinder) *Template {
	parts, err := placeholder.Parse(text)
	if err != nil {
		panic("BUG: conf has not checked a template: " + err.Error())
	}
	t := new(Template)
	quoted := false
	for i := range parts {
		p := &parts[i]
		if p.Source != "" {
			part := c.placeholder(p, place, pattern, groups)
			part.quoted = quoted
			t.parts = append(t.parts, part)
			continue
		}
		t.parts = append(t.parts, templatePart{text: p.Text, group: -1})
		if place == inHeader && strings.Count(p.Text, `"`)%2 == 1 {
			quoted = !quoted
		}
	}
	if len(t.parts) == 0 {
		t.parts = []templatePart{{group: -1}}
	}
	return t
}

func (c *Compiler) placeholder(p *placeholder.Part, place *charset, pattern string, groups groupFinder) templatePart {
	out := templatePart{name: p.String(), text: p.Default, hasDefault: p.HasDefault, group: -1, unescaped: place}
	inAddress := place == inURL || place == inPath
	switch p.Source {
	case "match":
		out.group = groups(p.Name)
		out.unescaped = nil // it is a part of the text that is replaced
		return out
	case "path":
		out.value = pathValue(pattern, p.Name, inAddress)
		out.mayBeEmpty = p.Name == "*"
	case "claim":
		c.Claims = append(c.Claims, p.Name)
		fallthrough
	default:
		out.value = ValueOf(p.Source, p.Name)
		out.segment = place == inPath
	}
	escapedAlready := p.Source == "path" || p.Source == "host" || p.Source == "uri"
	if inAddress && escapedAlready {
		out.unescaped = nil
	}
	return out
}
