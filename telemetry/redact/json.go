package redact

import (
	"bytes"

	"sluice/internal/jsonedit"
)

// maxNested is the depth to which JSON within JSON strings is redacted as JSON.
const maxNested = 3

// jsonState is the state of the JSON reader between two pieces.
type jsonState struct {
	stack     []byte // open { and [
	key       bool   // the next string is a key
	verdict   verdict
	pair      verdict // for the value in {"name": "password", "value": …}
	dropping  int     // depth of the container that is being removed; 0: none
	nested    int     // how many JSON strings this document is within
	atErrors  bool    // the last key is one for validation errors
	hasErrors bool    // the document lists validation errors
	name      [16]byte
	nameLen   int
}

// stepJSON appends the complete units of src, redacted, and returns their length. final means that nothing
// follows. From a syntax error on, the rest is handled as text.
func (s *Stream) stepJSON(dst, src []byte, final bool) ([]byte, int) {
	j := &s.json
	i := 0
	for i < len(src) && len(dst) < s.limit {
		switch c := src[i]; c {
		case ' ', '\t', '\n', '\r', ':':
		case '{', '[':
			partsOfName := j.verdict == anyName && c == '{' // {"name": {"first": …}}
			if j.dropping == 0 && (j.verdict.isSecret() || partsOfName) && s.r.on.has(Field) {
				j.dropping = len(j.stack) + 1
			}
			j.hasErrors = j.hasErrors || j.atErrors
			j.stack = append(j.stack, c)
			j.key = c == '{'
			if j.key {
				j.pair = unknown
			}
			if j.dropping == 0 && c == '{' {
				j.verdict = unknown
			}
		case '}', ']':
			if len(j.stack) == 0 {
				return s.broken(dst, src, i, final)
			}
			j.stack = j.stack[:len(j.stack)-1]
			j.verdict = unknown
			j.key = false
			if len(j.stack) < j.dropping {
				dst = s.r.quotedMark(dst, Field)
				j.dropping = 0
				i++
				continue
			}
		case ',':
			j.key = len(j.stack) > 0 && j.stack[len(j.stack)-1] == '{'
			j.atErrors = false
			if j.key {
				j.verdict = unknown
			}
		case '"':
			end := jsonedit.StringEnd(src, i)
			if end < 0 {
				if !final {
					return dst, i
				}
				return s.unterminated(dst, src, i)
			}
			dst = s.jsonString(dst, src[i+1:end-1])
			i = end
			continue
		default:
			end := i
			for end < len(src) && (class[src[end]]&cWord != 0 || src[end] == '.' || src[end] == '+') {
				end++
			}
			if end == i {
				return s.broken(dst, src, i, final)
			}
			if end == len(src) && !final {
				return dst, i
			}
			var ok bool
			dst, ok = s.jsonScalar(dst, src[i:end])
			if !ok {
				return s.broken(dst, src, i, final)
			}
			i = end
			continue
		}
		dst = s.keep(dst, src[i:i+1]) // white space or punctuation
		i++
	}
	return dst, i
}

// quotedMark appends the JSON string that stands for a whole value which is removed.
func (r *Redactor) quotedMark(dst []byte, k Kind) []byte {
	return append(r.mark(append(dst, '"'), k, nil), '"')
}

// keep appends b, unless it is within a container that is being removed.
func (s *Stream) keep(dst, b []byte) []byte {
	if s.json.dropping > 0 {
		return dst
	}
	return append(dst, b...)
}

// broken handles the rest of the body as text. It first redacts a secret that has no quotes, because its key
// has been read already and the text detectors would not see it.
func (s *Stream) broken(dst, src []byte, i int, final bool) ([]byte, int) {
	if s.json.dropping == 0 && !s.json.key && s.json.verdict.isSecret() && s.r.on.has(Field) {
		from, end := value(src, i, ':', true)
		if end == len(src) && !final {
			return dst, i
		}
		dst = s.r.mark(append(dst, src[i:from]...), Field, src[from:end])
		i = end
	}
	if s.json.dropping > 0 {
		dst = s.r.quotedMark(dst, Field)
		s.json.dropping = 0
	}
	s.form = formText
	return dst, i
}

// unterminated handles a string without a closing quote.
func (s *Stream) unterminated(dst, src []byte, i int) ([]byte, int) {
	if s.json.dropping > 0 {
		return dst, len(src)
	}
	dst = append(dst, '"')
	if v := s.json.verdict; !s.json.key && (v.isSecret() || v == ambiguous || v == anyName) {
		return s.r.mark(dst, Field, src[i+1:]), len(src)
	}
	d := decoders.Get().(*decoder)
	defer decoders.Put(d)
	d.out = s.r.text(d.out[:0], d.unquote(src[i+1:]), s.r.on)
	return appendQuoted(dst, d.out), len(src)
}

// jsonString appends a string with its quotes; it is a key or a value.
func (s *Stream) jsonString(dst, raw []byte) []byte {
	j := &s.json
	isKey := j.key
	j.key = false
	if j.dropping > 0 {
		return dst
	}
	text := raw
	var d *decoder
	if bytes.IndexByte(raw, '\\') >= 0 {
		d = decoders.Get().(*decoder)
		defer decoders.Put(d)
		text = d.unquote(raw)
	}
	if isKey {
		j.verdict = s.r.names.of(text)
		j.nameLen = copy(j.name[:], text)
		for i, c := range j.name[:j.nameLen] { // {"Key": …, "Value": …}
			if class[c]&cUpper != 0 {
				j.name[i] |= 0x20
			}
		}
		if len(text) > len(j.name) {
			j.nameLen = 0
		}
		if string(j.name[:j.nameLen]) == "value" && j.pair != unknown {
			j.verdict = j.pair
		}
		j.atErrors = listsErrors(text)
		if j.hasErrors && string(text) == "input" {
			j.verdict = secret
		}
		return s.quoted(dst, raw, text, d, unknown)
	}
	switch string(j.name[:j.nameLen]) {
	case "name", "key", "field", "header", "id":
		if len(text) <= maxName {
			j.pair = s.r.names.ofPair(text)
		}
		if j.verdict == ambiguous { // "key" has the name of another value
			return s.quoted(dst, raw, text, d, unknown)
		}
	}
	return s.quoted(dst, raw, text, d, j.verdict)
}

// quoted appends text, the decoded form of raw, in quotes. It appends raw when nothing is redacted.
func (s *Stream) quoted(dst, raw, text []byte, d *decoder, v verdict) []byte {
	dst = append(dst, '"')
	looksLikeJSON := len(text) > 1 && (text[0] == '{' || text[0] == '[')
	switch {
	case looksLikeJSON && s.json.nested < maxNested && v != secret && !v.isOfPerson() && v != safe:
		dst = appendQuoted(dst, s.r.document(nil, text, s.json.nested+1))
	case d == nil && bytes.IndexByte(text, '%') >= 0: // possibly a URL
		dst = s.r.decoded(dst, text, v)
	case d == nil:
		dst = s.r.byName(dst, text, v)
	default:
		d.out = s.r.byName(d.out[:0], text, v)
		if bytes.Equal(d.out, text) {
			dst = append(dst, raw...)
		} else {
			dst = appendQuoted(dst, d.out)
		}
	}
	return append(dst, '"')
}

// document appends a JSON document that is nested in as many strings as level says.
func (r *Redactor) document(dst, text []byte, level int) []byte {
	s := r.stream(formJSON)
	defer s.Release()
	s.json.nested = level
	dst, n := s.stepJSON(dst, text, true)
	if s.form == formText {
		dst = r.text(dst, text[n:], r.on)
	}
	return dst
}

// jsonScalar appends a number or a literal. A redacted number becomes a string.
func (s *Stream) jsonScalar(dst, raw []byte) ([]byte, bool) {
	j := &s.json
	switch string(raw) {
	case "true", "false", "null":
		return s.keep(dst, raw), true
	}
	if class[raw[0]]&cDigit == 0 && raw[0] != '-' {
		return dst, false
	}
	if j.dropping > 0 {
		return dst, true
	}
	start, v := len(dst), j.verdict
	if v == plural || v == opaque || v == identifier {
		v = unknown
	}
	dst = s.r.byName(append(dst, '"'), raw, v)
	if bytes.Equal(dst[start+1:], raw) {
		return append(dst[:start], raw...), true
	}
	return append(dst, '"'), true
}
