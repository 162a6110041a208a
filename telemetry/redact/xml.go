package redact

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// xmlState is the state of the reader of XML 1.0 and of HTML, in which some elements are not closed.
type xmlState struct {
	secret  [maxName]byte // name of the open element whose whole content is secret
	length  int           // of that name; 0: there is none
	verdict verdict       // for the next text
	named   bool          // the next text is the name of the value after it
	pair    verdict       // for the text after such a name
	longEnd []byte        // ends the comment or CDATA section that is too long; nil: the next tag ends the unit
}

// stepXML redacts complete tags and the complete texts between them.
func (s *Stream) stepXML(dst, src []byte, final bool) ([]byte, int) {
	i := 0
	for i < len(src) && len(dst) < s.limit {
		var end int
		if src[i] == '<' {
			end = tagEnd(src[i:])
		} else {
			end = bytes.IndexByte(src[i:], '<')
		}
		switch {
		case end < 0 && !final:
			return dst, i
		case end < 0:
			end = len(src) - i
			fallthrough
		case src[i] != '<':
			dst = s.xmlText(dst, src[i:i+end], true)
		default:
			dst = s.tag(dst, src[i:i+end])
		}
		i += end
	}
	return dst, i
}

var (
	cdata, cdataEnd     = []byte("<![CDATA["), []byte("]]>")
	comment, commentEnd = []byte("<!--"), []byte("-->")
)

// tagEnd returns the length of the tag, comment or CDATA section that src begins with,
// or -1.
func tagEnd(src []byte) int {
	for _, long := range [...][2][]byte{{cdata, cdataEnd}, {comment, commentEnd}} {
		if n := min(len(src), len(long[0])); n > 1 && bytes.Equal(src[:n], long[0][:n]) {
			if end := bytes.Index(src, long[1]); end >= 0 {
				return end + len(long[1])
			}
			return -1
		}
	}
	quote := byte(0)
	for i, c := range src {
		switch {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '>':
			return i + 1
		case (c == '"' || c == '\'') && src[i-1] == '=':
			quote = c
		}
	}
	return -1
}

// beginLongXML prepares to skip the unit that src begins with, and returns how many of its bytes it has read.
func (s *Stream) beginLongXML(src []byte) int {
	s.xml.longEnd = nil
	switch {
	case bytes.HasPrefix(src, cdata):
		s.xml.longEnd = cdataEnd
	case bytes.HasPrefix(src, comment):
		s.xml.longEnd = commentEnd
	case src[0] == '<':
		// The tag is not shown, but its name may say that the element's content is secret.
		s.tag(nil, slices.Concat(src[:maxUnit], []byte(" >")))
	}
	return 1
}

// skipLong is [Stream.skipUnit] for XML.
func (x *xmlState) skipLong(src []byte) (n int, ended bool) {
	if x.longEnd == nil {
		text, _, ended := bytes.Cut(src, []byte("<"))
		return len(text), ended
	}
	content, _, ended := bytes.Cut(src, x.longEnd)
	if ended {
		return len(content) + len(x.longEnd), true
	}
	return max(0, len(src)-len(x.longEnd)+1), false // the last bytes may begin the end
}

// tag appends a tag. Its attributes are redacted by their names.
func (s *Stream) tag(dst, src []byte) []byte {
	x := &s.xml
	switch {
	case bytes.HasPrefix(src, cdata):
		dst = append(dst, cdata...)
		dst = s.xmlText(dst, src[len(cdata):len(src)-len(cdataEnd)], false)
		return append(dst, cdataEnd...)
	case bytes.HasPrefix(src, comment):
		return s.xmlText(dst, src, false)
	}
	name := 1
	if len(src) > 1 && src[1] == '/' {
		name = 2
	}
	end := name
	for end < len(src) && (class[src[end]]&cWord != 0 || src[end] == ':' || src[end] == '.') {
		end++
	}
	local := src[name:end]
	if colon := bytes.IndexByte(local, ':'); colon >= 0 { // remove the namespace prefix
		local = local[colon+1:]
	}
	if name == 2 {
		if x.length > 0 && bytes.Equal(local, x.secret[:x.length]) {
			x.length = 0
		}
		x.verdict, x.named = unknown, false
		return append(dst, src...)
	}
	x.verdict, x.named = s.r.names.of(local), isPairName(local)
	hidesContent := x.verdict.isSecret() && src[len(src)-2] != '/'
	if hidesContent && x.length == 0 && len(local) <= maxName {
		x.length = copy(x.secret[:], local)
	}
	// In <input value="…" name="password">, the value's name comes last.
	of := unknown
	for name, value, next := attribute(src, end); next > 0; name, value, next = attribute(src, next) {
		if (isPairName(name) || string(name) == "type") && of != secret {
			of = cmp.Or(s.r.names.ofPair(value), of)
		}
	}
	x.verdict = cmp.Or(x.verdict, of)
	done := 0
	for name, value, next := attribute(src, end); next > 0; name, value, next = attribute(src, next) {
		v := s.r.names.of(name)
		if string(name) == "value" || string(name) == "content" {
			v = max(v, of)
			if of.isSecret() {
				v = secret
			}
		}
		dst = s.r.text(dst, src[done:next-1-len(value)], s.r.on)
		dst = s.entities(dst, value, v)
		done = next - 1
	}
	return s.r.text(dst, src[done:], s.r.on)
}

// isPairName reports whether an element or attribute with this name contains the name of another value.
func isPairName(name []byte) bool {
	switch string(name) {
	case "name", "key", "id", "Name", "Key":
		return true
	}
	return false
}

// attribute returns the next attribute of a tag from at on, without its quotes, and the index after its
// closing quote, or 0 when there is none.
func attribute(src []byte, at int) (name, value []byte, next int) {
	for ; at < len(src); at++ {
		isQuote := src[at] == '"' || src[at] == '\''
		if !isQuote || src[at-1] != '=' {
			continue
		}
		end := bytes.IndexByte(src[at+1:], src[at])
		if end < 0 {
			return nil, nil, 0
		}
		from := at - 1
		for from > 0 && class[src[from-1]]&cWord != 0 {
			from--
		}
		return src[from : at-1], src[at+1 : at+1+end], at + 2 + end
	}
	return nil, nil, 0
}

// xmlText appends the redacted text between two tags. escaped means that it may have entities.
func (s *Stream) xmlText(dst, src []byte, escaped bool) []byte {
	x := &s.xml
	text := bytes.TrimSpace(src)
	if len(text) == 0 {
		return append(dst, src...)
	}
	v := x.verdict
	switch {
	case x.length > 0:
		v = secret
	case x.named:
		x.pair = s.r.names.ofPair(text)
	case x.pair != unknown:
		v, x.pair = x.pair, unknown
	}
	if v == plural && class[text[0]]&cDigit != 0 {
		v = unknown // a count
	}
	from := bytes.Index(src, text)
	dst = append(dst, src[:from]...)
	if escaped {
		dst = s.entities(dst, text, v)
	} else {
		dst = s.r.byName(dst, text, v)
	}
	return append(dst, src[from+len(text):]...)
}

// entities appends the redacted form of a value that may have entities.
func (s *Stream) entities(dst, src []byte, v verdict) []byte {
	if bytes.IndexByte(src, '&') < 0 {
		return s.r.byName(dst, src, v)
	}
	d := decoders.Get().(*decoder)
	defer decoders.Put(d)
	plain := d.unentity(src)
	d.out = s.r.byName(d.out[:0], plain, v)
	if bytes.Equal(d.out, plain) {
		return append(dst, src...)
	}
	for _, c := range d.out {
		switch c {
		case '&':
			dst = append(dst, "&amp;"...)
		case '<':
			dst = append(dst, "&lt;"...)
		case '"':
			dst = append(dst, "&quot;"...)
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

// unentity decodes the entities of XML 1.0 §4.6 and numeric ones. The result is valid until the next call.
// Other entities stay unchanged.
func (d *decoder) unentity(src []byte) []byte {
	b := d.plain[:0]
	for i := 0; i < len(src); i++ {
		if src[i] == '&' {
			name, _, closed := bytes.Cut(src[i+1:min(len(src), i+10)], []byte(";"))
			if r, known := entity(string(name)); closed && known {
				b = utf8.AppendRune(b, r)
				i += len(name) + 1
				continue
			}
		}
		b = append(b, src[i])
	}
	d.plain = b
	return b
}

var namedEntities = map[string]rune{"lt": '<', "gt": '>', "amp": '&', "quot": '"', "apos": '\''}

// entity returns the character for what stands between & and the semicolon.
func entity(name string) (r rune, known bool) {
	digits, numeric := strings.CutPrefix(name, "#")
	if !numeric {
		r, known = namedEntities[name]
		return r, known
	}
	base := 10
	if digits != "" && digits[0]|0x20 == 'x' {
		base, digits = 16, digits[1:]
	}
	n, err := strconv.ParseUint(digits, base, 21)
	return rune(n), err == nil
}
