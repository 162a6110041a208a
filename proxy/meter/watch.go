package meter

import (
	"bytes"
	"net/http"

	"sluice/proxy/wire/coding"
)

// Watch shows a caller the values in a response of JSON or of events, while it passes. It holds no more than a few
// hundred bytes of the response, and must not be copied.
type Watch struct {
	events       eventLines
	decompressor *decompressor // nil: the response is not compressed
}

// Value is a string, number or literal in a response. It is valid during the call that gets it.
type Value struct{ scanner *scanner }

// Below reports whether the value is anywhere within this member of the outermost object.
func (v Value) Below(name string) bool { return v.scanner.is(0, name) }

// Is reports whether the value has the path, and this text without quotes and escapes.
func (v Value) Is(text string, path ...string) bool {
	return v.scanner.at(path...) && string(v.scanner.text()) == text
}

// Text returns the value without quotes and escapes, or nil if it is long.
func (v Value) Text() []byte { return v.scanner.text() }

// Event is what an event of a stream has. A comment has nothing.
type Event struct {
	HasData bool
	HasID   bool
	IsPing  bool // by its type
}

// Begin begins to watch the response with the header h. The caller writes the body to w, and then calls End. onEvent is
// called after the values of each event.
func (w *Watch) Begin(h http.Header, onValue func(Value), onEvent func(Event)) {
	w.events.body.onValue = func(s *scanner) { onValue(Value{s}) }
	w.events.onEvent = onEvent
	if c := coding.Of(h); c.CanDecode() {
		w.decompressor = newDecompressor(c.DecodeStream, &w.events)
	}
}

// Write implements io.Writer. It never fails.
func (w *Watch) Write(p []byte) (int, error) {
	if w.decompressor != nil {
		return w.decompressor.Write(p)
	}
	return w.events.Write(p)
}

// End shows the values that a decoder still has. It may be called without Begin, and again.
func (w *Watch) End() {
	if w.decompressor != nil {
		w.decompressor.end()
	}
}

// eventLines passes a response on to body, and reports each event that ends in it.
type eventLines struct {
	body    body
	onEvent func(Event)

	event   Event
	line    [len("event: ping") + 1]byte // the beginning of the present one
	length  int                          // of line
	afterCR bool
}

// Write implements io.Writer. It never fails.
func (l *eventLines) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		end := bytes.IndexAny(rest, "\r\n")
		if end < 0 || l.body.form == plainJSON {
			l.length += copy(l.line[l.length:], rest)
			_, _ = l.body.Write(rest) // it never fails
			break
		}
		l.length += copy(l.line[l.length:], rest[:end])
		_, _ = l.body.Write(rest[:end+1])
		isSecondHalf := l.afterCR && l.length == 0 && rest[end] == '\n'
		l.afterCR = rest[end] == '\r'
		if !isSecondHalf && l.body.form == events {
			l.endLine()
		}
		l.length = 0
		rest = rest[end+1:]
	}
	return len(p), nil
}

func (l *eventLines) endLine() {
	if l.length == 0 {
		l.onEvent(l.event)
		l.event = Event{}
		return
	}
	field, content, _ := bytes.Cut(bytes.TrimPrefix(l.line[:l.length], []byte("\xef\xbb\xbf")), []byte(":"))
	content = bytes.TrimPrefix(content, []byte(" "))
	switch string(field) {
	case "data":
		l.event.HasData = l.event.HasData || len(content) > 0
	case "id":
		l.event.HasID = len(content) > 0
	case "event":
		l.event.IsPing = string(content) == "ping"
	}
}
