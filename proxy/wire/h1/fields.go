package h1

import (
	"bytes"
	"cmp"
	"net/http"
	"strings"
)

// Limits bound how much data a peer can make this side store. The zero value means the default.
type Limits struct {
	HeadBytes int // start line and fields with their line ends
}

const (
	DefaultHeadBytes = 64 << 10 // of [Limits]
	maxFields        = 128      // field lines of a head or a trailer section
	maxTrailerBytes  = 8 << 10
)

// MaxHead returns HeadBytes, or its default.
func (l Limits) MaxHead() int { return cmp.Or(l.HeadBytes, DefaultHeadBytes) }

// ConnOption is a set of options of the Connection field (RFC 9110 §7.6.1).
type ConnOption uint8

// The options that HTTP/1.1 defines. ConnOther stands for any field name that Connection lists.
const (
	ConnClose ConnOption = 1 << iota
	ConnKeepAlive
	ConnUpgrade
	ConnOther
)

// closes reports whether a message of version 1.minor with these options is the last of its connection (RFC 9112
// §9.3).
func (o ConnOption) closes(minor int) bool {
	if o&ConnClose != 0 {
		return true
	}
	return minor == 0 && o&ConnKeepAlive == 0
}

// Fields is the reusable storage of a header section: the map, the slices that are its values, and what the
// parser has learnt.
//
// The strings in Header stay valid. The slices do not: they belong to the Fields, and Reset clears them. Code
// that needs a list of values for longer must copy it. (Appending to a slice copies it.)
type Fields struct {
	// Header has every field except Host and Transfer-Encoding, which become parts of the message. Its owner
	// may change it until Reset.
	Header http.Header
	// Layout has the order and the spelling of the fields of Header.
	Layout Layout
	summary

	values  []string // backs the one-element slices of Header
	spans   []span   // positions of the fields in the current head
	respelt []byte   // the canonical forms of the unknown names that the head spells otherwise
}

// summary is what the parser has learnt about a header section.
type summary struct {
	// Known has the names that were present, including Host and Transfer-Encoding.
	Known Known
	// Connection has the options of the Connection field.
	Connection ConnOption

	hosts   int    // number of Host lines
	host    string // value of the last one
	lengths int    // number of Content-Length lines
	length  string // value of the last one
	codings int    // number of Transfer-Encoding lines
	coding  string // value of the last one
}

// span is the position of one field in its head. Spans are written and read in place, because a copy of a value whose
// parts were just written stalls the processor.
type span struct {
	name, nameEnd   int32
	value, valueEnd int32 // without the surrounding whitespace
	known           int16 // index in names, or -1
	respelt         bool  // the canonical name is the next one in Fields.respelt
}

// A Fields larger than these limits is not kept, so that one unusual request does not leave its size in every
// pooled object.
const (
	keepFields = 64
	keepValues = 64
	keepBytes  = 4 << 10
)

// Reset empties the storage and releases every string in it.
func (f *Fields) Reset() {
	if len(f.Header) > keepFields || f.Header == nil {
		f.Header = make(http.Header) // without a size: up to eight fields need no hashing and a quarter of the memory
	} else {
		clear(f.Header)
	}
	if cap(f.values) > keepValues {
		f.values = nil
	}
	if cap(f.spans) > keepFields {
		f.spans = nil
	}
	if cap(f.respelt) > keepBytes {
		f.respelt = nil
	}
	clear(f.values)
	f.Layout.Reset()
	f.summary = summary{}
	f.values = f.values[:0]
	f.spans = f.spans[:0]
	f.respelt = f.respelt[:0]
}

// Has reports whether any field of the set was present.
func (f *Fields) Has(k Known) bool { return f.Known&k != 0 }

// begin prepares f for a head, and returns where the LF of its start line is.
func (f *Fields) begin(head []byte, limits Limits) (lf int, err error) {
	if f.Header == nil {
		f.Header = make(http.Header)
	}
	if len(head) > limits.MaxHead() {
		return 0, errHeadTooLarge
	}
	lf = bytes.IndexByte(head, '\n')
	if lf < 0 {
		return 0, errIncomplete
	}
	return lf, nil
}

// scan parses the field lines of head from at to the empty line that ends it. It records their positions and
// the canonical forms of their names. head must end with the empty line.
//
// In a response, a line may end in a bare LF (RFC 9112 §2.2) or continue the previous field (§5.2), whitespace
// before the colon is removed (§5.1), and control characters become spaces (RFC 9110 §5.5).
func (f *Fields) scan(head []byte, at int, of messagePart) error {
	f.spans, f.respelt = f.spans[:0], f.respelt[:0]
	for {
		line := head[at:]
		end := bytes.IndexByte(line, '\n')
		if end < 0 {
			return errIncomplete
		}
		switch {
		case end > 0 && line[end-1] == '\r':
			line = line[:end-1]
		case of == responseHead:
			line = line[:end]
		default:
			return errBareLF
		}
		if len(line) == 0 {
			if at+end+1 != len(head) {
				return errIncomplete
			}
			return nil
		}
		if len(f.spans) == maxFields {
			return errManyFields
		}
		if line[0] == ' ' || line[0] == '\t' {
			if of != responseHead || len(f.spans) == 0 {
				return errFold // RFC 9112 §5.2: a server may refuse it
			}
			f.unfold(head, line)
			at += end + 1
			continue
		}
		colon := bytes.IndexByte(line, ':')
		if colon < 0 {
			return errNoColon
		}
		if colon == 0 {
			return errFieldName
		}
		name := line[:colon]
		if last := name[colon-1]; of == responseHead && (last == ' ' || last == '\t') {
			name = bytes.TrimRight(name, " \t")
		} // else a space before the colon is not a tchar, and so refused (RFC 9112 §5.1)
		known, respelt := lookup(name), false
		if known < 0 {
			from := len(f.respelt)
			f.respelt = append(f.respelt, name...)
			valid, changed := canonicalise(f.respelt[from:])
			if !valid {
				return errFieldName
			}
			if changed {
				known = lookup(f.respelt[from:])
			}
			respelt = changed && known < 0
			if !respelt {
				f.respelt = f.respelt[:from]
			}
		}
		value, valueEnd := colon+1, len(line)
		if !ValidValue(line[value:]) {
			if of != responseHead {
				return errFieldValue
			}
			replaceControls(line[value:])
		}
		for value < valueEnd && (line[value] == ' ' || line[value] == '\t') {
			value++
		}
		for valueEnd > value && (line[valueEnd-1] == ' ' || line[valueEnd-1] == '\t') {
			valueEnd--
		}
		f.spans = append(f.spans, span{})
		s := &f.spans[len(f.spans)-1]
		s.name, s.nameEnd = int32(at), int32(at+len(name))
		s.value, s.valueEnd = int32(at+value), int32(at+valueEnd)
		s.known = int16(known)
		s.respelt = respelt
		at += end + 1
	}
}

// unfold appends a continuation line to the value of the previous field, after a space.
func (f *Fields) unfold(head, line []byte) {
	replaceControls(line)
	last := &f.spans[len(f.spans)-1]
	more := TrimValue(line)
	if len(more) > 0 && last.valueEnd > last.value {
		head[last.valueEnd] = ' '
		last.valueEnd++
	}
	last.valueEnd += int32(copy(head[last.valueEnd:], more))
}

// replaceControls replaces characters that are not allowed in a value by spaces (RFC 9110 §5.5).
func replaceControls(value []byte) {
	for i, c := range value {
		if c < ' ' || c == 0x7f {
			value[i] = ' '
		}
	}
}

// keep returns one string with all of a scanned head but its repeated values, followed by the respelt names.
func (f *Fields) keep(scanned []byte) (head, respelt string) {
	size := len(scanned)
	for i := range f.spans {
		if s := &f.spans[i]; s.mayRepeat() {
			size -= int(s.valueEnd - s.value)
		}
	}
	var text strings.Builder
	text.Grow(size + len(f.respelt))
	from := int32(0)
	for i := range f.spans {
		if s := &f.spans[i]; s.mayRepeat() {
			text.Write(scanned[from:s.value])
			from = s.valueEnd
		}
	}
	text.Write(scanned[from:])
	text.Write(f.respelt)
	return text.String()[:size], text.String()[size:]
}

// fill puts the scanned fields into the map. It returns a string that begins with the start line.
func (f *Fields) fill(scanned []byte) (head string) {
	head, respelt := f.keep(scanned)
	if cap(f.values) < len(f.spans) {
		f.values = make([]string, 0, len(f.spans))
	}
	f.Layout.bytes = len(scanned)
	left := int32(0) // bytes of repeated values so far, which head leaves out
	for i := range f.spans {
		s := &f.spans[i]
		spelling, value := head[s.name-left:s.nameEnd-left], ""
		if s.mayRepeat() {
			value = repeated(scanned[s.value:s.valueEnd])
			left += s.valueEnd - s.value
		} else {
			value = head[s.value-left : s.valueEnd-left]
		}
		if s.known < 0 {
			name := spelling
			if s.respelt {
				name, respelt = respelt[:len(name)], respelt[len(name):]
			}
			f.add(name, spelling, value, false)
			continue
		}
		bit := Known(1) << s.known
		first := f.Known&bit == 0
		f.Known |= bit
		switch bit {
		case KnownHost:
			f.hosts++
			f.host = value
		case KnownTransferEncoding:
			f.codings++
			f.coding = value
		case KnownContentLength:
			f.lengths++
			f.length = value
		case KnownConnection:
			f.Connection |= connOptions(value)
		}
		if bit&(KnownHost|KnownTransferEncoding) == 0 {
			f.add(names[s.known], spelling, value, first)
		}
	}
	return head
}

// add adds a value under the canonical name. first says that the name is certainly not in the map yet.
func (f *Fields) add(name, spelling, value string, first bool) {
	f.Layout.add(name, spelling)
	if !first {
		if old, ok := f.Header[name]; ok {
			f.Header[name] = append(old, value)
			return
		}
	}
	f.values = append(f.values, value)
	n := len(f.values)
	f.Header[name] = f.values[n-1 : n : n]
}

// connOptions parses the options of one Connection value.
func connOptions(value string) (o ConnOption) {
	if value == "keep-alive" { // nearly always
		return ConnKeepAlive
	}
	for token := range Tokens(value) {
		switch {
		case equalFold(token, "close"):
			o |= ConnClose
		case equalFold(token, "keep-alive"):
			o |= ConnKeepAlive
		case equalFold(token, "upgrade"):
			o |= ConnUpgrade
		default:
			o |= ConnOther
		}
	}
	return o
}
