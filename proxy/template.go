package proxy

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"sluice/internal/placeholder"
	"sluice/proxy/router"
)

// template is a compiled text with placeholders, which get their values from a request. The values are escaped for
// the place where the text goes, so that none of them can end a header, a cookie, a part of a URL or a JSON text.
type template struct{ parts []templatePart }

type templatePart struct {
	text       string                // a plain text, or the default of a placeholder
	value      func(*request) string // nil: a plain text
	group      int                   // of a regular expression; -1: none
	name       string                // as it is written, for errors
	hasDefault bool
	mayBeEmpty bool
	keep       *charset // nil: all
	quoted     bool     // between double quotes
	segment    bool     // within a segment of the path for a service
}

// charset has the characters that stay as they are. Others are percent-encoded.
type charset [256]bool

func newCharset(keeps func(c byte) bool) *charset {
	s := new(charset)
	for c := range s {
		s[c] = keeps(byte(c))
	}
	return s
}

var (
	inHeader = newCharset(func(c byte) bool { return c >= ' ' && c != 0x7f || c == '\t' })
	// RFC 6265 §4.1.1. Other characters than ASCII are common and harmless.
	inCookie = newCharset(func(c byte) bool { return c > ' ' && c != 0x7f && strings.IndexByte(`",;\`, c) < 0 })
	// RFC 3986 §2.3: what means the same everywhere in a URL.
	inURL = newCharset(func(c byte) bool {
		return '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z' || strings.IndexByte("-._~", c) >= 0
	})
	inPath = newCharset(func(c byte) bool { return inURL[c] }) // of a request, where a slash may end a segment, even encoded
	inText *charset                                            // what is escaped as a whole
)

func (c *charset) keepsAll(text string) bool {
	for i := range len(text) {
		if !c[text[i]] {
			return false
		}
	}
	return true
}

func (c *charset) append(b []byte, text string) []byte {
	const upperHex = "0123456789ABCDEF"
	for i := range len(text) {
		if char := text[i]; c[char] {
			b = append(b, char)
		} else {
			b = append(b, '%', upperHex[char>>4], upperHex[char&15])
		}
	}
	return b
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

// text returns the text for a request. ok is false if a placeholder has no value. A text that is only a value is not
// copied.
func (t *template) text(req *request) (text string, ok bool) {
	if len(t.parts) == 1 {
		p := &t.parts[0]
		if p.value == nil {
			return p.text, true
		}
		if v, ok := p.of(req, nil); !ok || p.keep == nil || p.keep.keepsAll(v) {
			return v, ok
		}
	}
	b, missing := t.append(req.scratch[:0], req, nil)
	return string(b), missing == nil
}

// orEmpty returns the text for a request, or "" if a placeholder has no value.
func (t *template) orEmpty(req *request) string {
	if text, ok := t.text(req); ok {
		return text
	}
	return ""
}

// append appends the text for a request. If a placeholder has no value, it returns that.
func (t *template) append(b []byte, req *request, m *match) (_ []byte, missing *templatePart) {
	for i := range t.parts {
		p := &t.parts[i]
		v, ok := p.of(req, m)
		switch {
		case !ok:
			return b, p
		case p.quoted && strings.ContainsAny(v, `"\`):
			v = strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(v)
		}
		if p.keep == nil {
			b = append(b, v...)
		} else {
			b = p.keep.append(b, v)
		}
	}
	return b, nil
}

// of returns the value of a part. ok is false if it has none.
func (p *templatePart) of(req *request, m *match) (value string, ok bool) {
	switch {
	case p.value != nil:
		value = p.value(req)
	case p.group >= 0:
		return m.group(p.group), true
	default:
		return p.text, true
	}
	if p.segment && strings.ContainsAny(value, `/\`) && req.listener.encodedSlash != "keep" {
		return "", false
	}
	if value != "" || p.mayBeEmpty {
		return value, true
	}
	if req.preflight && !p.hasDefault {
		return "-", true // a preflight has no caller; the service answers it for any
	}
	return p.text, p.hasDefault
}

// template compiles a text that conf has checked. keep has the characters that a value may have where the text goes;
// inText if the caller escapes the whole text. rt is the pattern of the route's path.
func (c *compiler) template(text string, keep *charset, rt string, groups groupFinder) *template {
	parts, err := placeholder.Parse(text)
	if err != nil {
		panic("BUG: conf has not checked a template: " + err.Error())
	}
	t := new(template)
	quoted, address := false, keep == inURL || keep == inPath
	for i := range parts {
		p := &parts[i]
		if p.Source == "" {
			t.parts = append(t.parts, templatePart{text: p.Text, group: -1})
			quoted = quoted != (keep == inHeader && strings.Count(p.Text, `"`)%2 == 1)
			continue
		}
		out := templatePart{name: p.String(), text: p.Default, hasDefault: p.HasDefault, group: -1, keep: keep, quoted: quoted}
		switch p.Source {
		case "match":
			out.group = groups(p.Name)
			out.keep = nil // it is a part of the text that is replaced
		case "claim":
			c.claims = append(c.claims, p.Name)
			out.value = func(req *request) string { return req.identity.Claim(p.Name) }
			out.segment = keep == inPath
		case "path":
			out.value = pathValue(rt, p.Name, address)
			out.mayBeEmpty = p.Name == "*"
			if address {
				out.keep = nil // it is escaped already
			}
		default:
			out.value = valueOf(p.Source, p.Name)
			if address && (p.Source == "host" || p.Source == "uri") {
				out.keep = nil
			}
			out.segment = keep == inPath
		}
		t.parts = append(t.parts, out)
	}
	if len(t.parts) == 0 {
		t.parts = []templatePart{{group: -1}}
	}
	return t
}

// escapeQuery makes {uri} and {path} in the query of a URL one value, which the client's own & does not end.
func (t *template) escapeQuery() {
	inQuery := false
	for i := range t.parts {
		if p := &t.parts[i]; p.value == nil {
			inQuery = inQuery || strings.Contains(p.text, "?")
		} else if inQuery {
			p.keep = inURL
		}
	}
}

// groupFinder returns the number of a group by its name or number.
type groupFinder func(name string) int

// valueOf returns the function that takes a value from a request.
func valueOf(source, name string) func(*request) string {
	switch source {
	case "tenant":
		return func(req *request) string {
			tenant, _ := req.forwardedTenant()
			return tenant
		}
	case "tier":
		return func(req *request) string {
			_, tier := req.forwardedTenant()
			return tier
		}
	case "subject":
		return func(req *request) string {
			if req.identity == nil {
				return ""
			}
			return req.identity.Subject
		}
	case "client_ip":
		return func(req *request) string {
			if !req.origin.client.IsValid() {
				return ""
			}
			return req.origin.client.String()
		}
	case "request_id":
		return func(req *request) string { return req.record.RequestID }
	case "method":
		return func(req *request) string { return req.r.Method }
	case "scheme":
		return func(req *request) string { return req.origin.scheme }
	case "host":
		return func(req *request) string { return req.origin.host }
	case "uri":
		return func(req *request) string { return withQuery(req.path, req.r.URL.RawQuery) }
	case "url":
		uri := valueOf("uri", "")
		return func(req *request) string { return req.origin.scheme + "://" + req.origin.host + uri(req) }
	case "query":
		return func(req *request) string { return firstParameter(req.r.URL.RawQuery, name) }
	case "header":
		canonical := http.CanonicalHeaderKey(name)
		return func(req *request) string { return strings.Join(req.field(canonical), ", ") }
	case "cookie":
		return func(req *request) string {
			for _, line := range req.field("Cookie") {
				for pair := range strings.SplitSeq(line, ";") {
					if key, value, ok := strings.Cut(strings.Trim(pair, " \t"), "="); ok && key == name {
						return value
					}
				}
			}
			return ""
		}
	}
	panic("BUG: no value for the placeholder " + source)
}

// pathValue returns the function for the whole path, for its rest (*) or for one of its segments. The first two are
// escaped as in a URL, and so is a segment that goes into one.
func pathValue(pattern, name string, inURL bool) func(*request) string {
	if name == "" {
		return func(req *request) string { return req.path }
	}
	segments := strings.Split(pattern, "/")
	if name == "*" {
		prefix := strings.TrimSuffix(pattern, "/*")
		return func(req *request) string { return strings.TrimPrefix(router.Strip(req.path, prefix), "/") }
	}
	before := strings.Join(segments[:max(0, slices.Index(segments, "{"+name+"}"))], "/")
	return func(req *request) string {
		segment, _, _ := strings.Cut(router.Strip(req.path, before)[1:], "/")
		if inURL || strings.IndexByte(segment, '%') < 0 {
			return segment
		}
		text, _ := url.PathUnescape(segment) // the path is normalised
		return text
	}
}
