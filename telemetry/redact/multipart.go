package redact

import (
	"bytes"
	"mime"
)

// multipart is the state of the reader of multipart bodies (RFC 7578, RFC 2046 §5.1).
type multipart struct {
	delimiter []byte // --boundary
	header    []byte // the current field of a part's header, with its continuation lines
	inBody    bool
	kind      partKind
	media     form    // format of a part that is redacted
	part      *Stream // redacts the current part; nil: none of it has come yet
	marked    bool    // the mark of this part has been written
}

type partKind uint8

const (
	partOpen partKind = iota // is redacted
	partSecret
	partBinary
	partAmbiguous
	partName // may be a person's
)

func (m *multipart) start(boundary string) {
	m.delimiter = append(append(m.delimiter[:0], "--"...), boundary...)
}

func (m *multipart) reset() {
	if m.part != nil {
		m.part.Release()
	}
	*m = multipart{delimiter: m.delimiter[:0], header: m.header[:0]}
}

// stepMultipart redacts complete lines, according to their part.
func (s *Stream) stepMultipart(dst, src []byte, final bool) ([]byte, int) {
	done := 0
	for line := range bytes.Lines(src) {
		incomplete := !final && line[len(line)-1] != '\n'
		if incomplete || len(dst) >= s.limit {
			break
		}
		dst = s.partLine(dst, line)
		done += len(line)
	}
	if final {
		dst = s.endPart(dst)
	}
	return dst, done
}

func (s *Stream) partLine(dst, line []byte) []byte {
	m := &s.parts
	text := bytes.TrimRight(line, "\r\n")
	switch {
	case bytes.HasPrefix(text, m.delimiter) && len(bytes.Trim(text[len(m.delimiter):], "- \t")) == 0:
		dst = s.endPart(dst)
		m.inBody = false
		m.kind = partOpen
		m.media = formText
		m.marked = false
		return append(dst, line...)
	case !m.inBody:
		if len(text) > 0 && (text[0] == ' ' || text[0] == '\t') {
			m.header = append(m.header, text...)
		} else {
			s.partHeader(m.header)
			m.header = append(m.header[:0], text...)
		}
		m.inBody = len(text) == 0
		return s.r.text(dst, line, s.r.on)
	case m.kind == partOpen, m.kind == partAmbiguous && !couldBeCredential(text),
		m.kind == partName && !couldBePerson(text):
		if m.part == nil {
			m.part = s.r.stream(m.media)
			m.part.limit = s.limit
		}
		m.part.Write(line) // it never fails
		return s.drainPart(dst)
	case len(text) == 0:
		return append(dst, line...)
	case m.marked:
		return dst
	}
	m.marked = true
	dst = s.flushPart(dst)
	if m.kind == partBinary {
		dst = append(dst, "[binary]"...)
	} else {
		dst = s.r.markField(dst, text)
	}
	return append(dst, line[len(text):]...)
}

// drainPart appends the output of the current part so far.
func (s *Stream) drainPart(dst []byte) []byte {
	p := s.parts.part
	dst = append(dst, p.out...)
	p.out = p.out[:0]
	return dst
}

// flushPart appends the complete units that the current part has gathered, if there is such a part.
func (s *Stream) flushPart(dst []byte) []byte {
	if s.parts.part == nil {
		return dst
	}
	s.parts.part.advance(nil)
	return s.drainPart(dst)
}

// endPart appends the rest of a part.
func (s *Stream) endPart(dst []byte) []byte {
	p := s.parts.part
	if p == nil {
		return dst
	}
	left, _, _ := p.Finish(true)
	dst = append(dst, left...)
	p.Release()
	s.parts.part = nil
	return dst
}

// partHeader evaluates a field of a part's header. When the field is malformed, the part's body is not shown.
func (s *Stream) partHeader(field []byte) {
	m := &s.parts
	name, value, ok := bytes.Cut(field, []byte(":"))
	if !ok || m.kind == partSecret {
		return
	}
	switch foldString(string(name)) {
	case "contentdisposition":
		_, params, err := mime.ParseMediaType(string(value))
		_, file := params["filename"]
		switch v := s.r.names.of([]byte(params["name"])); {
		case v.isSecret():
			m.kind = partSecret
		case err != nil, file:
			m.kind = partBinary // unless its Content-Type is text
		case v == ambiguous:
			m.kind = partAmbiguous
		case v == anyName:
			m.kind = partName
		}
	case "contenttype":
		m.media = formOf(string(bytes.TrimSpace(value)))
		switch {
		case m.media == formBinary, m.media == formMultipart:
			m.kind = partBinary
		case m.kind == partBinary:
			m.kind = partOpen
		}
	case "contenttransferencoding":
		if e := foldString(string(bytes.TrimSpace(value))); e != "7bit" && e != "8bit" {
			m.kind = partBinary
		}
	}
}
