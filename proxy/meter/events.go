package meter

import (
	"bytes"
	"strings"
)

// body finds the JSON in a response: the whole of it, or the data of its events (HTML, "Server-sent events", §9.2.6).
// The first character tells which, since services are careless about the type of a stream.
type body struct {
	scanner
	form    form
	onEvent func(Event) // may be nil

	event   Event
	line    [len("event: ping") + 1]byte // the beginning of the present one
	column  int                          // bytes in line
	afterCR bool                         // the last line has ended with a carriage return, which a line feed may follow

	hasMembers bool // the reader of its values has seen some
	all, data  int  // bytes of the body, and of the data of its events
	events     int  // lines of data
}

type form uint8

const (
	unknownForm form = iota
	plainJSON
	events
)

const (
	dataField = "data:"
	// beforeValue has white space, the byte-order mark, and the separator of application/json-seq.
	beforeValue = " \t\r\n\xef\xbb\xbf\x1e"
)

// Write implements io.Writer. It never fails.
func (b *body) Write(p []byte) (int, error) {
	n := len(p)
	b.all += n
	for b.form == unknownForm && len(p) > 0 {
		switch {
		case strings.IndexByte(beforeValue, p[0]) >= 0:
			p = p[1:]
		case p[0] == '{' || p[0] == '[':
			b.form = plainJSON
		default:
			b.form = events
		}
	}
	if b.form == plainJSON {
		b.write(p)
	} else {
		b.writeEvents(p)
	}
	return n, nil
}

func (b *body) writeEvents(p []byte) {
	for end := bytes.IndexAny(p, "\r\n"); end >= 0; end = bytes.IndexAny(p, "\r\n") {
		b.addToLine(p[:end])
		if isSecondHalf := b.afterCR && b.column == 0 && p[end] == '\n'; !isSecondHalf {
			b.endLine()
		}
		b.afterCR = p[end] == '\r'
		p = p[end+1:]
	}
	b.addToLine(p)
}

// addToLine reads a part of a line, and passes data to the scanner.
func (b *body) addToLine(part []byte) {
	before := b.column
	b.column += copy(b.line[before:], part)
	if !bytes.HasPrefix(b.line[:b.column], []byte(dataField)) {
		return
	}
	if before < len(dataField) {
		b.events++
		part = part[len(dataField)-before:]
	}
	b.data += len(part)
	b.write(part)
}

func (b *body) endLine() {
	if b.column == 0 { // an empty line ends the event
		b.reset()
		if b.onEvent != nil {
			b.onEvent(b.event)
		}
		b.event = Event{}
		return
	}
	if b.state == inLiteral {
		b.endToken()
	}
	field, content, _ := bytes.Cut(b.line[:b.column], []byte(":"))
	content = bytes.TrimPrefix(content, []byte(" "))
	switch string(field) {
	case "data":
		b.event.HasData = b.event.HasData || len(content) > 0
	case "id":
		b.event.HasID = len(content) > 0
	case "event":
		b.event.IsPing = string(content) == "ping"
	}
	b.column = 0
}
