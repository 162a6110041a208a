package crs

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"sluice/internal/sniff"

	"github.com/tidwall/gjson"
)

// Some services parse a request differently from the engine, and an attack is aimed at what the service reads. The
// second opinion inspects these parsings as additional arguments, which [parsed.alternativeParsings] lists. A
// request that is ambiguous in a way that no client causes, such as a form with a border that some services do not
// recognise, is refused: see parsed.ambiguity.

// alternativeParsings appends the arguments that a service may find where the engine finds none:
//
//   - segments of the path, which frameworks use as parameters: path.2, and path for everything from the first
//     segment with special characters
//   - text after a semicolon in a query or form, which Rack, python-multipart before 0.0.30 and others take for
//     another argument
//   - quoted cookies with escapes (RFC 2109), which Python and Java decode
//   - JSON under any other media type, or none: FastAPI's request.json() ignores the type
//   - strings in JSON that is the value of an argument
//   - text of XML that comments or CDATA sections divide
//
// It appends only a few more than the limit of arguments, above which the request is refused.
func (p *parsed) alternativeParsings(out []pair, r *Request, limits *Limits, textsOnly bool) ([]pair, limitName) {
	out = appendSegments(out, r.Target, limits.Arguments)
	out = p.texts.appendPieces(out, queryOf(r.Target), limits.Arguments)
	for _, line := range r.Header["Cookie"] {
		if strings.IndexByte(line, '\\') < 0 {
			continue
		}
		for _, c := range appendCookies(nil, line) {
			if v, ok := unquote(c.value); ok {
				out = append(out, pair{"cookie." + c.name, v})
			}
		}
	}
	from := len(out)
	out = appendInner(out, p.get, limits.Arguments)
	if p.kind == KindForm && hasInner(text(r.Body)) {
		out = appendInner(out, p.texts.appendQuery(nil, text(r.Body)), limits.Arguments)
	}
	for i := range p.parts {
		out = appendInner(out, []pair{{p.parts[i].name, p.parts[i].value}}, limits.Arguments)
	}
	p.data = append(p.data, span{from, len(out)})
	if len(r.Body) == 0 || p.kind == KindJSON {
		return out, ""
	}
	body := text(r.Body)
	if sniff.MayBeJSON(r.Body) {
		var exceeded limitName
		out, exceeded = p.appendAsJSON(out, r.Body, limits, textsOnly)
		if exceeded != "" {
			return out, exceeded
		}
	}
	switch p.kind {
	case KindForm:
		out = p.texts.appendPieces(out, body, limits.Arguments)
	case KindXML:
		for _, s := range p.xml.joined[:min(len(p.xml.joined), limits.Arguments+1)] {
			out = append(out, pair{"xml", s})
		}
	}
	return out, ""
}

// appendAsJSON appends the values of a body of another media type, if it is JSON.
func (p *parsed) appendAsJSON(out []pair, body []byte, limits *Limits, textsOnly bool) ([]pair, limitName) {
	plain := sniff.AsUTF8(body)
	values, deep := measureJSON(plain, limits.Depth, textsOnly)
	if deep != nil {
		if gjson.ValidBytes(repairJSON(deep)) {
			return out, "depth"
		}
		return out, ""
	}
	plain = repairJSON(plain)
	if !gjson.ValidBytes(plain) {
		return out, ""
	}
	if values > limits.Arguments {
		return out, "arguments"
	}
	from := len(out)
	out, _, exceeded := p.texts.flattenJSON(out, text(plain), limits, textsOnly)
	p.data = append(p.data, span{from, len(out)})
	return out, exceeded
}

// hasInner reports whether a value of a form may be a JSON document.
func hasInner(form string) bool {
	has := func(begin string) bool { return strings.Contains(form, begin) }
	return slices.ContainsFunc([]string{"=%7B", "=%7b", "=%5B", "=%5b", "={", "=["}, has)
}

// isInner reports whether a service may read a value as a JSON object or array.
func isInner(value string) bool {
	return isEnclosed(value) && IsJSON(bytesOf(value))
}

// appendInner appends the strings of JSON documents in arguments, under the arguments' names: payload={"text":…}. It
// reads them at any depth. The name of a member counts as a string if it has a quote, a tag or a call.
func appendInner(out []pair, args []pair, most int) []pair {
	for _, a := range args {
		if !isInner(a.value) {
			continue
		}
		for f := (flattener{rest: a.value}); len(out) <= most; {
			begin := strings.IndexByte(f.rest, '"')
			if begin < 0 {
				break
			}
			f.rest = f.rest[begin:]
			if endOfString(bytesOf(f.rest), 0) == len(f.rest) {
				break // only the beginning of a deep document is known to be valid
			}
			s := f.readString()
			isName := strings.HasPrefix(strings.TrimSpace(f.rest), ":")
			if !isName || strings.ContainsAny(s, `'"<(`) {
				out = append(out, pair{a.name, s})
			}
		}
	}
	return out
}

func appendSegments(out []pair, target string, most int) []pair {
	path, _, _ := strings.Cut(target, "?")
	rest := ""
	for n, at := 0, 0; at < len(path) && len(out) <= most; n++ {
		segment := path[at:]
		end := strings.IndexByte(segment[1:], '/') + 1
		if end > 0 {
			segment = segment[:end]
		}
		if !plainSegment(segment[1:]) {
			out = append(out, pair{"path." + strconv.Itoa(n), unescapePath(segment[1:])})
			if rest == "" && end > 0 {
				rest = path[at+1:]
			}
		}
		at += len(segment)
	}
	if rest != "" {
		out = append(out, pair{"path", unescapePath(rest)})
	}
	return out
}

// plainSegment reports whether s has only characters without a special meaning.
func plainSegment(s string) bool {
	for i := range len(s) {
		if c := s[i]; !isLetter(c) && (c < '0' || c > '9') && c != '-' && c != '_' && c != '.' && c != '~' {
			return false
		}
	}
	return true
}

func unescapePath(s string) string {
	if u, err := url.PathUnescape(s); err == nil {
		return u
	}
	return s
}

// appendPieces appends name=value pairs between semicolons.
func (t *texts) appendPieces(out []pair, query string, most int) []pair {
	if strings.IndexByte(query, ';') < 0 {
		return out
	}
	for one := range strings.SplitSeq(query, "&") {
		if strings.IndexByte(one, ';') < 0 {
			continue
		}
		for piece := range strings.SplitSeq(one, ";") {
			if len(out) > most {
				return out
			}
			if name, value, ok := strings.Cut(piece, "="); ok {
				out = append(out, pair{t.unescape(name), t.unescape(value)})
			}
		}
	}
	return out
}

// appendRivals appends the arguments of a form whose names differ only in case. When the engine reads a form
// itself, it keeps only one of them.
func (t *texts) appendRivals(out []pair, body string) []pair {
	args := t.appendQuery(nil, body)
	names := make(map[string]string, len(args))
	rivals := make(map[string]bool)
	for _, a := range args {
		key := strings.ToLower(a.name)
		if name, ok := names[key]; ok && name != a.name {
			rivals[key] = true
		}
		names[key] = a.name
	}
	for _, a := range args {
		if rivals[strings.ToLower(a.name)] {
			out = append(out, a)
		}
	}
	return out
}

// unquote decodes a quoted cookie: a backslash comes before three octal digits or before the character itself.
func unquote(s string) (string, bool) {
	if len(s) < 2 || s[0] != '"' || s[len(s)-1] != '"' || strings.IndexByte(s, '\\') < 0 {
		return "", false
	}
	s = s[1 : len(s)-1]
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' || i+1 == len(s) {
			b = append(b, s[i])
			continue
		}
		i++
		if i+3 <= len(s) {
			if v, err := strconv.ParseUint(s[i:i+3], 8, 8); err == nil {
				b = append(b, byte(v))
				i += 2
				continue
			}
		}
		b = append(b, s[i])
	}
	return string(b), true
}
