package meter

import (
	"net/http"

	"sluice/internal/memory"
	"sluice/proxy/wire/coding"
)

// Watch shows a caller the values in a response of JSON or of events, while it passes. If memory is short, those of a
// response in zstd may come as late as End. A Watch must not be copied.
type Watch struct {
	body         body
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
func (w *Watch) Begin(h http.Header, account memory.Account, onValue func(Value), onEvent func(Event)) {
	w.body.onValue = func(s *scanner) { onValue(Value{s}) }
	w.body.onEvent = onEvent
	if c := coding.Of(h); c.CanDecode() {
		w.decompressor = &decompressor{coding: c, to: onceOnly{next: &w.body}, eager: true, memory: account.Reservation()}
	}
}

// Write implements io.Writer. It never fails.
func (w *Watch) Write(p []byte) (int, error) {
	if w.decompressor != nil {
		return w.decompressor.Write(p)
	}
	return w.body.Write(p)
}

// End shows the values that a decoder still has. It may be called without Begin, and again.
func (w *Watch) End() {
	if w.decompressor != nil {
		w.decompressor.end()
	}
}
