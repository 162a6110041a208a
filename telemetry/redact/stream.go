package redact

import (
	"bytes"
	"math"
	"mime"
	"strings"
	"sync"
)

// maxUnit is the longest string, field or line that is always checked, in bytes. A longer one may be removed whole.
const maxUnit = 16 << 10

// MaxGathered is how many bytes of a body a stream gathers before it redacts them. An incomplete unit may be as
// long, so gathering takes no further memory.
const MaxGathered = maxUnit

var decoders = sync.Pool{New: func() any { return new(decoder) }}

type form uint8

const (
	formText form = iota
	formJSON
	formQuery
	formXML
	formMultipart
	formBinary // not shown
)

// Stream redacts a body that comes in pieces. Get one by [Redactor.Stream], write the
// pieces, Finish, and Release it.
type Stream struct {
	r       *Redactor
	form    form
	pending []byte // not redacted yet: the beginning of an incomplete unit, and the pieces gathered since
	out     []byte
	limit   int
	size    int64
	cut     bool // limit was reached, or the rest cannot be checked
	skimmed bool // Skim has left out a part of the body
	skip    bool // within a unit that is too long
	slash   bool // a backslash ended the last piece, within skip
	started bool // something other than blanks has come
	text    textState
	json    jsonState
	xml     xmlState
	parts   multipart
}

// textState is the state of the reader of text between two pieces.
type textState struct {
	covered   int // bytes at the beginning of the pending text that the output already covers
	events    bool
	hasErrors bool
}

// Stream returns a redactor for a body of this media type, as in a Content-Type header. It keeps at most
// limit bytes of its output, and nothing of types that are not text.
func (r *Redactor) Stream(contentType string, limit int) *Stream {
	s := r.stream(formOf(contentType))
	s.limit = limit
	s.text.events = strings.HasPrefix(contentType, "text/event-stream")
	if s.form == formMultipart {
		_, params, err := mime.ParseMediaType(contentType)
		s.parts.start(params["boundary"])
		if err != nil || params["boundary"] == "" {
			s.form = formText
		}
	}
	return s
}

func (r *Redactor) stream(f form) *Stream {
	s := r.streams.Get().(*Stream)
	s.form, s.limit = f, math.MaxInt
	return s
}

func formOf(contentType string) form {
	media, _, _ := strings.Cut(contentType, ";")
	media = strings.ToLower(strings.TrimSpace(media))
	begins := func(s string) bool { return strings.HasPrefix(media, s) }
	contains := func(s string) bool { return strings.Contains(media, s) }
	switch {
	case media == "":
		return formText
	case contains("json"):
		return formJSON
	case begins("application/x-www-form-urlencoded"):
		return formQuery
	case begins("multipart/"):
		return formMultipart
	case contains("xml"), begins("text/html"):
		return formXML
	case begins("text/"), contains("javascript"), contains("yaml"), contains("graphql"), begins("application/problem"):
		return formText
	}
	return formBinary
}

// Write adds a piece of the body. It never fails.
//
// Small pieces are gathered, so a short body costs no redaction unless Finish is called, and a long unit is not read
// again for each of its pieces.
func (s *Stream) Write(p []byte) (int, error) {
	switch {
	case !s.admit(p):
	case len(s.pending)+len(p) <= MaxGathered:
		s.pending = append(s.pending, p...)
	default:
		s.advance(p)
	}
	return len(p), nil
}

// Skim is Write for a body that will probably not be needed. It redacts nothing, and the result ends with the bytes
// that can be gathered.
func (s *Stream) Skim(p []byte) {
	if !s.admit(p) {
		return
	}
	n := min(len(p), MaxGathered-len(s.pending))
	s.pending = append(s.pending, p[:n]...)
	s.skimmed = n < len(p)
}

// admit counts a piece, and reports whether it can add to the result.
func (s *Stream) admit(p []byte) bool {
	s.size += int64(len(p))
	if s.form != formMultipart && bytes.IndexByte(p, 0) >= 0 {
		s.form = formBinary // UTF-16 or binary data
		s.pending = s.pending[:0]
		s.out = s.out[:0]
	}
	return !s.cut && !s.skimmed && s.form != formBinary
}

// advance redacts the complete units of the pending bytes and p, and leaves the rest pending.
func (s *Stream) advance(p []byte) {
	src := p
	if len(s.pending) > 0 {
		s.pending = append(s.pending, p...)
		src = s.pending
	}
	done := s.step(src, false)
	s.pending = append(s.pending[:0], src[done:]...)
	s.enforceLimit()
}

func (s *Stream) enforceLimit() {
	if len(s.out) >= s.limit {
		s.out = s.out[:s.limit]
		s.cut = true
		s.pending = s.pending[:0]
	}
}

// step redacts the complete units of src and returns their length. Once the output has reached the limit, it discards
// the rest unread. The input is never cut for that, so a secret that crosses the limit is still seen as a whole.
func (s *Stream) step(src []byte, final bool) int {
	done := 0
	if !s.started {
		done = s.begin(src)
		if !s.started {
			return done
		}
	}
	for {
		if s.skip {
			n, ended := s.skipUnit(src[done:])
			done += n
			if !ended {
				return done
			}
			s.skip = false
		}
		was := s.form
		var n int
		switch s.form {
		case formJSON:
			s.out, n = s.stepJSON(s.out, src[done:], final)
		case formQuery:
			s.out, n = s.stepQuery(s.out, src[done:], final)
		case formXML:
			s.out, n = s.stepXML(s.out, src[done:], final)
		case formMultipart:
			s.out, n = s.stepMultipart(s.out, src[done:], final)
		default:
			s.out, n = s.stepText(s.out, src[done:], final)
		}
		done += n
		if len(s.out) >= s.limit {
			return len(src)
		}
		if s.form != was {
			continue
		}
		if len(src)-done <= maxUnit || final {
			return done
		}
		s.out = s.tooLong(s.out)
		if s.hasNoKnownEnd(src[done:]) {
			s.cut = true
			return len(src)
		}
		s.skip, s.slash = true, false
		switch s.form {
		case formJSON:
			done++ // the opening quote
		case formXML:
			done += s.beginLongXML(src[done:])
		}
	}
}

// begin keeps the blanks and the byte order mark before the body, and checks whether the format is another
// than declared: clients send JSON with any media type.
func (s *Stream) begin(src []byte) int {
	n := 0
	for n < len(src) && (src[n] <= ' ' || src[n] == 0xef || src[n] == 0xbb || src[n] == 0xbf) {
		n++
	}
	s.out = append(s.out, src[:n]...)
	if n == len(src) {
		return n
	}
	s.started = true
	switch c := src[n]; {
	case c == '{' && (s.form == formText || s.form == formQuery), c == '[' && s.form == formText:
		s.form = formJSON
	case c == '<' && s.form == formText:
		s.form = formXML
	}
	return n
}

// tooLong appends the mark for a unit that is too long.
func (s *Stream) tooLong(dst []byte) []byte {
	if s.form == formJSON {
		if s.json.dropping > 0 {
			return dst
		}
		s.json.key = false
		return s.r.quotedMark(dst, Long)
	}
	return s.r.mark(s.flushPart(dst), Long, nil)
}

// hasNoKnownEnd reports whether a unit that is too long is a value of several lines, or a tag that has run into others.
// Whatever follows it may be a part of a secret.
func (s *Stream) hasNoKnownEnd(unit []byte) bool {
	switch s.form {
	case formText:
		return bytes.IndexByte(unit, '\n') >= 0
	case formXML:
		isSection := bytes.HasPrefix(unit, cdata) || bytes.HasPrefix(unit, comment)
		return !isSection && bytes.IndexByte(unit[1:], '<') >= 0
	}
	return false
}

// skipUnit returns how much of src belongs to a unit that is too long, and whether the unit ends in src.
func (s *Stream) skipUnit(src []byte) (n int, ended bool) {
	switch s.form {
	case formJSON:
		for i, c := range src {
			switch {
			case s.slash:
				s.slash = false
			case c == '\\':
				s.slash = true
			case c == '"':
				return i + 1, true
			}
		}
		return len(src), false
	case formQuery:
		n = bytes.IndexByte(src, '&')
	case formXML:
		return s.xml.skipLong(src)
	default:
		n = bytes.IndexByte(src, '\n')
	}
	if n < 0 {
		return len(src), false
	}
	return n, true
}

func (s *Stream) stepQuery(dst, src []byte, final bool) ([]byte, int) {
	done := 0
	for len(dst) < s.limit {
		end := bytes.IndexByte(src[done:], '&')
		if end < 0 {
			if final {
				return s.r.pair(dst, src[done:]), len(src)
			}
			return dst, done
		}
		dst = s.r.pair(dst, src[done:done+end])
		dst = append(dst, '&')
		done += end + 1
	}
	return dst, done
}

// stepText redacts complete lines. The lines of a private key or of a quoted secret stay together.
func (s *Stream) stepText(dst, src []byte, final bool) ([]byte, int) {
	end := len(src)
	if !final {
		end = bytes.LastIndexByte(src, '\n') + 1
		const pem = "PRIVATE KEY-----"
		k := max(0, bytes.LastIndex(src, []byte(pem)))
		if bytes.LastIndex(src[:k], []byte("-----BEGIN ")) > bytes.LastIndex(src[:k], []byte("-----END ")) {
			end = min(end, bytes.LastIndexByte(src[:k], '\n')+1)
		}
	}
	p := passage{
		src: src[:end], on: s.r.on, end: end, copied: s.text.covered, limit: s.limit, continues: !final,
		events: s.text.events, hasErrors: s.text.hasErrors,
	}
	dst = s.r.passage(dst, &p, s.r.patterns)
	if p.end < end { // the line of an open value is read again, from its start for the sake of anchors
		end = bytes.LastIndexByte(src[:p.end], '\n') + 1
	}
	s.text.covered = max(p.copied, p.end) - end
	s.text.hasErrors = p.hasErrors
	return dst, end
}

// Finish returns the redacted body, which is valid until Release, the size of the original body, and whether
// the result covers all of it. whole means that the body was complete. Otherwise its last, incomplete unit is
// left out, because half a secret is not recognised.
func (s *Stream) Finish(whole bool) (body []byte, size int64, all bool) {
	whole = whole && !s.skimmed
	if !whole && len(s.pending) > 0 {
		s.advance(nil)
	}
	if !whole && !s.cut {
		s.out = s.flushPart(s.out)
	}
	if !s.cut && s.form != formBinary {
		if whole {
			n := s.step(s.pending, true)
			if n < len(s.pending) && !s.skip { // the rest was found to be text
				s.out = s.r.text(s.out, s.pending[n:], s.r.on)
			}
		} else if len(s.pending) > 0 || s.skip || s.skimmed || s.parts.part != nil {
			s.cut = true
		}
		s.pending = s.pending[:0]
		if s.form == formJSON && s.json.dropping > 0 {
			s.out = s.r.quotedMark(s.out, Field)
		}
	}
	s.enforceLimit()
	return s.out, s.size, !s.cut && s.form != formBinary
}

// Release returns the stream to its pool. It must not be used afterwards.
func (s *Stream) Release() {
	const most = 256 << 10
	if cap(s.pending) > most || cap(s.out) > most {
		s.pending, s.out = nil, nil
	}
	s.parts.reset()
	json := jsonState{stack: s.json.stack[:0]}
	*s = Stream{r: s.r, pending: s.pending[:0], out: s.out[:0], json: json, parts: s.parts}
	s.r.streams.Put(s)
}
