package redact

import (
	"bytes"
	"encoding/hex"
	"unicode/utf8"

	"sluice/internal/hexdigit"
)

// byName appends the redacted form of a value whose name has the verdict v.
func (r *Redactor) byName(dst, value []byte, v verdict) []byte {
	on := r.on
	switch v {
	case secret, plural, personal, postal:
		if on.has(Field) {
			return r.markField(dst, value)
		}
	case ambiguous:
		if on.has(Field) && couldBeCredential(value) {
			return r.mark(dst, Field, value)
		}
	case anyName:
		if on.has(Field) && couldBePerson(value) {
			return r.mark(dst, Field, value)
		}
	case safe:
		on = 0
	case opaque:
		on &^= 1 << Entropy
	case identifier:
		if on.has(Entropy) {
			on = on&^(1<<Entropy) | 1<<ident
		}
	}
	return r.text(dst, value, on)
}

// markField appends the mark of a value that is redacted because of its name. An email address gets the mark
// of its kind.
func (r *Redactor) markField(dst, value []byte) []byte {
	if len(value) == 0 {
		return dst
	}
	if local := skip(value, 0, cWord|cLocal); r.on.has(Email) && local > 0 && mailbox(value, 0, local) == len(value) {
		return r.mark(dst, Email, value)
	}
	return r.mark(dst, Field, value)
}

// Header appends the redacted value of a header field.
func (r *Redactor) Header(dst []byte, name string, value []byte) []byte {
	switch {
	case holdsURL(name):
		return r.URL(dst, value)
	case name == "User-Agent":
		return r.Secrets(dst, value)
	}
	return r.byName(dst, value, r.names.of(bytesOf(name)))
}

func holdsURL(header string) bool {
	switch header {
	case "Referer", "Location", "Content-Location", "Origin", "Link", "Refresh":
		return true
	}
	return false
}

// URL appends a redacted URL. Query and fragment are redacted by the names in them.
func (r *Redactor) URL(dst, src []byte) []byte {
	end := bytes.IndexAny(src, "?#")
	if end < 0 {
		return r.Path(dst, src)
	}
	query, fragment, found := bytes.Cut(src[end+1:], []byte("#"))
	dst = r.Path(dst, src[:end])
	dst = r.Query(append(dst, src[end]), query)
	if found {
		dst = r.Query(append(dst, '#'), fragment)
	}
	return dst
}

// Query appends a redacted query string without its question mark, or a form with the same encoding.
func (r *Redactor) Query(dst, src []byte) []byte {
	for len(src) > 0 {
		end := bytes.IndexAny(src, "&;")
		if end < 0 {
			return r.pair(dst, src)
		}
		dst = r.pair(dst, src[:end])
		dst = append(dst, src[end])
		src = src[end+1:]
	}
	return dst
}

// pair appends a redacted name=value of a form. A part in which nothing is redacted keeps its original
// encoding.
func (r *Redactor) pair(dst, src []byte) []byte {
	eq := bytes.IndexByte(src, '=')
	if eq < 0 {
		return r.decoded(dst, src, unknown)
	}
	dst = r.decoded(dst, src[:eq], unknown) // a secret may be in the place of the name
	dst = append(dst, '=')
	d := decoders.Get().(*decoder)
	v := r.names.of(d.unescape(src[:eq]))
	decoders.Put(d)
	return r.decoded(dst, src[eq+1:], v)
}

// decoded appends the redacted form of a percent-encoded value whose name has the verdict v.
func (r *Redactor) decoded(dst, src []byte, v verdict) []byte {
	if bytes.IndexByte(src, '%') < 0 && bytes.IndexByte(src, '+') < 0 {
		return r.byName(dst, src, v)
	}
	d := decoders.Get().(*decoder)
	defer decoders.Put(d)
	plain := d.unescape(src)
	if v == unknown && len(plain) > 1 && plain[0] == '{' { // as some webhooks send it: payload={"…
		d.out = r.document(d.out[:0], plain, 1)
	} else {
		d.out = r.byName(d.out[:0], plain, v)
	}
	if bytes.Equal(d.out, plain) {
		if v == safe {
			return append(dst, src...)
		}
		// A plus sign means a blank in a form, but people often type one before a phone number.
		if bytes.IndexByte(src, '%') >= 0 && bytes.IndexByte(src, '+') >= 0 {
			withPlus := d.unescape(bytes.ReplaceAll(src, []byte("+"), []byte("%2B")))
			d.out = r.passage(d.out[:0], wholeText(withPlus, r.on&(1<<Phone)), nil)
			if !bytes.Equal(d.out, withPlus) {
				return append(dst, d.out...)
			}
		}
		return r.passage(dst, wholeText(src, r.on&(1<<Phone)), nil)
	}
	return append(dst, d.out...)
}

// Path appends a path, redacted segment by segment. A segment after a name such as token is redacted, unless
// it is an ordinary word.
func (r *Redactor) Path(dst, src []byte) []byte {
	if r.CleanPath(src) {
		return append(dst, src...)
	}
	v := unknown
	for {
		segment, rest, more := bytes.Cut(src, []byte("/"))
		of := v
		wordAfterSecretName := v == secret && !mixed(segment)
		if wordAfterSecretName || v == ambiguous || v.isOfPerson() {
			of = unknown
		}
		if bytes.HasSuffix(segment, []byte(":")) && bytes.HasPrefix(rest, []byte("/")) {
			// This is the scheme of a URL. Handle everything before the URL's path as text.
			n := bytes.IndexByte(rest[1:], '/')
			if n < 0 {
				return r.text(dst, src, r.on)
			}
			dst = r.text(dst, src[:len(segment)+2+n], r.on)
			src = rest[1+n:]
			continue
		}
		if bytes.IndexByte(segment, '%') >= 0 {
			dst = r.decoded(dst, segment, of)
		} else {
			dst = r.byName(dst, segment, of)
		}
		if !more {
			return dst
		}
		dst = append(dst, '/')
		src = rest
		v = unknown
		if len(segment) > 0 {
			v = r.names.of(segment)
		}
	}
}

// CleanPath reports whether the path has nothing to redact. That is so for most paths, and this check costs a
// fraction of a search. It may return false for a clean path.
func (r *Redactor) CleanPath(p []byte) bool {
	if len(r.patterns) > 0 {
		return false
	}
	previous := p[:0]
	for {
		length, mixes, clean := scanSegment(p)
		if !clean {
			return false
		}
		// A segment after a name such as token must be checked, unless it is a word.
		if mixes && len(previous) > 0 && r.names.of(previous) == secret {
			return false
		}
		if length == len(p) {
			return true
		}
		previous = p[:length]
		p = p[length+1:]
	}
}

// scanSegment reads the first segment of a path. mixes means that it may be something else than a word, and clean
// that no detector would find anything in it. The other results are valid only for a clean segment.
func scanSegment(p []byte) (length int, mixes, clean bool) {
	var digits, dots, letters int
	capital := false
	for length < len(p) && p[length] != '/' {
		c := p[length]
		length++
		switch k := class[c]; {
		case k&cDigit != 0:
			digits++
			mixes = true
		case k&cUpper != 0:
			letters++
			capital = true
			mixes = true
		case k&cLower != 0:
			letters++
		case c == '.':
			dots++
		case c == '_':
			mixes = true
		case c != '-':
			return 0, false, false
		}
		switch {
		case length >= 15 && digits > 0, length >= minRandom && (letters == length || capital): // keys, account numbers
			return 0, false, false
		case digits >= 9, dots >= 3 && digits > 3: // numbers and addresses
			return 0, false, false
		case digits >= 6 && letters > 0: // national ids
			return 0, false, false
		}
	}
	return length, mixes, true
}

// decoder has the buffers for decoded values.
type decoder struct{ plain, out []byte }

// unescape decodes percent escapes and plus signs (the encoding of forms), even when src was encoded several
// times. The result is valid until the next call. Invalid escapes stay unchanged.
func (d *decoder) unescape(src []byte) []byte {
	d.plain = append(d.plain[:0], src...)
	for i, c := range d.plain {
		if c == '+' {
			d.plain[i] = ' '
		}
	}
	for range maxEncodings {
		was := len(d.plain)
		d.plain = unpercent(d.plain)
		if len(d.plain) == was {
			break
		}
	}
	return d.plain
}

// maxEncodings is how often a value is decoded.
const maxEncodings = 4

// unpercent decodes percent escapes in place.
func unpercent(b []byte) []byte {
	n := bytes.IndexByte(b, '%')
	if n < 0 {
		return b
	}
	for i := n; i < len(b); i++ {
		c := b[i]
		if c == '%' && i+2 < len(b) {
			if hi, lo := hexdigit.Value(b[i+1]), hexdigit.Value(b[i+2]); hi < 16 && lo < 16 {
				c = hi<<4 | lo
				i += 2
			}
		}
		b[n] = c
		n++
	}
	return b[:n]
}

// unquote decodes the inside of a JSON string. The result is valid until the next call. Invalid escapes stay
// unchanged.
func (d *decoder) unquote(src []byte) []byte {
	b := d.plain[:0]
	for i := 0; i < len(src); i++ {
		c := src[i]
		if c != '\\' || i+1 >= len(src) {
			b = append(b, c)
			continue
		}
		i++
		switch src[i] {
		case 'n':
			b = append(b, '\n')
		case 't':
			b = append(b, '\t')
		case 'r':
			b = append(b, '\r')
		case 'b', 'f':
			b = append(b, ' ')
		case 'u':
			var u [2]byte
			if n, _ := hex.Decode(u[:], src[i+1:min(i+5, len(src))]); n == len(u) {
				b = utf8.AppendRune(b, rune(u[0])<<8|rune(u[1]))
				i += 4
				continue
			}
			b = append(b, '\\', 'u')
		default:
			b = append(b, src[i])
		}
	}
	d.plain = b
	return b
}

// appendQuoted appends s as the inside of a JSON string.
func appendQuoted(dst, s []byte) []byte {
	const hexDigits = "0123456789abcdef"
	for _, c := range s {
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c == '\n':
			dst = append(dst, '\\', 'n')
		case c < 0x20:
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		default:
			dst = append(dst, c)
		}
	}
	return dst
}
