package crs

import (
	"net/url"
	"slices"
	"strings"
	"unsafe"
)

// pair is a named value.
type pair struct{ name, value string }

// parsed is a request as the rules see it. It is read with copies of the engine's simple parsers and the same
// libraries for the rest. Tests compare every variable.
type parsed struct {
	method, proto, contentType                string
	line, uri, raw, filename, basename, query string
	get, post, header, cookies                []pair

	kind            Kind
	numAlternatives int    // how many of post are from alternativeParsings
	parts           []part // of a multipart form
	form            formState
	xml             document
	ambiguity       limitName // why the request is refused without inspection: its content is ambiguous
	body            string    // for forms and text
	texts           texts
	failed          bool   // the engine must read the target or the body itself
	ownParsing      bool   // the body is parsed differently from the engine, which does not get it
	numbers         int    // how many of post are numbers, see flattenJSON
	data            []span // parts of post that are from JSON, see contextOf
}

// span is a part of a list: the first index, and the one after the last.
type span [2]int

// isData reports whether an argument of post is from JSON.
func (p *parsed) isData(i int) bool {
	return slices.ContainsFunc(p.data, func(s span) bool { return s[0] <= i && i < s[1] })
}

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

// text returns b as a string without a copy. b must not be written to afterwards.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// bytesOf returns s as bytes without a copy. They must not be written to.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// readHead reads the request line and the header.
func (p *parsed) readHead(r *Request) {
	p.method = r.Method
	p.proto = r.Proto
	p.raw = r.Target
	p.line = p.texts.join(r.Method, " ", r.Target, " ", r.Proto)
	if !p.readTarget() {
		p.failed = true
		return
	}
	p.basename = p.filename
	if i := strings.LastIndexAny(p.filename, `/\`); i >= 0 && i+1 < len(p.filename) {
		p.basename = p.filename[i+1:]
	}
	p.get = p.texts.appendQuery(p.get[:0], p.query)
	p.header = append(p.header[:0], pair{"Host", r.Host})
	for name, values := range r.Header {
		for _, v := range values {
			p.header = append(p.header, pair{name, v})
			if name == "Cookie" {
				p.cookies = appendCookies(p.cookies, v)
			}
		}
	}
}

// readTarget splits the target as package net/url does. It does not copy if there is nothing to decode in the path.
func (p *parsed) readTarget() bool {
	uri, _, _ := strings.Cut(p.raw, "#")
	if path, query, ok := plainTarget(uri); ok {
		p.uri = uri
		p.filename = path
		p.query = query
		return true
	}
	u, err := url.ParseRequestURI(uri)
	if err != nil {
		return false
	}
	p.uri = u.String()
	p.filename = u.Path
	p.query = u.RawQuery
	return true
}

// plainTarget splits a target whose path needs no decoding.
func plainTarget(uri string) (path, query string, ok bool) {
	if len(uri) < 2 || uri[0] != '/' || uri[1] == '/' {
		return "", "", false
	}
	path, query, _ = strings.Cut(uri, "?")
	for i := range len(path) {
		if c := path[i]; !isLetter(c) && (c < '-' || c > '9') && c != '_' && c != '~' && c != ':' && c != '@' {
			return "", "", false
		}
	}
	for i := range len(query) {
		if query[i] < ' ' || query[i] == 0x7f {
			return "", "", false
		}
	}
	return path, query, true
}

// appendQuery reads name=value pairs separated by &. Invalid escapes stay as they are.
func (t *texts) appendQuery(out []pair, query string) []pair {
	for one := range strings.SplitSeq(query, "&") {
		if name, value, _ := strings.Cut(one, "="); one != "" {
			out = append(out, pair{t.unescape(name), t.unescape(value)})
		}
	}
	return out
}

// appendCookies reads a Cookie field. It ignores control characters and spaces around names and values.
func appendCookies(out []pair, line string) []pair {
	trim := func(s string) string {
		return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' || r == 0x7f })
	}
	for part := range strings.SplitSeq(line, ";") {
		name, value, _ := strings.Cut(part, "=")
		name = trim(name)
		value = trim(value)
		if name != "" || value != "" {
			out = append(out, pair{name, value})
		}
	}
	return out
}
