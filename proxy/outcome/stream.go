package outcome

import (
	"bytes"
	"io"
	"net/http"
	"strings"

	"sluice/proxy/meter"
	"sluice/proxy/wire/header"
)

// Stream follows a response whose parts arrive one by one: events, lines of JSON, or the messages of a call. The zero
// value follows none.
type Stream struct {
	next      io.Writer    // also gets the body; nil: nobody does
	events    *meter.Watch // nil: the response is no event stream, or has delivered an event
	envelopes *envelopes   // nil: the body has no status at its end
	saysPing  bool         // the data of the present event does
	delivered bool
	failed    bool // by the status of gRPC in the head
}

// Begin begins to follow the response with the header h. The caller writes the body to s, and s passes it on to next,
// which may be nil. Then it calls End.
func (s *Stream) Begin(h http.Header, next io.Writer) {
	s.next = next
	s.failed = isFailure(header.Single(h["Grpc-Status"]))
	switch media := header.MediaType(h); {
	case media == "text/event-stream":
		s.events = new(meter.Watch)
		s.events.Begin(h, s.seeValue, s.seeEvent)
	case strings.HasPrefix(media, "application/grpc-web"), strings.HasPrefix(media, "application/connect+"):
		s.envelopes = &envelopes{isBase64: strings.HasPrefix(media, "application/grpc-web-text")}
	}
}

func (s *Stream) seeValue(v meter.Value) { s.saysPing = s.saysPing || v.Is("ping", "type") }

func (s *Stream) seeEvent(e meter.Event) {
	isPing := e.IsPing || s.saysPing
	s.delivered = s.delivered || (e.HasData && !isPing)
	s.saysPing = false
}

// Write implements io.Writer. It never fails.
func (s *Stream) Write(p []byte) (int, error) {
	switch {
	case s.envelopes != nil:
		s.envelopes.write(p)
		s.delivered = s.envelopes.hasMessage
	case s.delivered:
	case s.events != nil:
		_, _ = s.events.Write(p) // it never fails
		if s.delivered {
			s.End() // the stream may stay open for days
		}
	default:
		s.delivered = len(bytes.TrimSpace(p)) > 0 // empty lines keep a stream of JSON alive
	}
	if s.next != nil {
		return s.next.Write(p)
	}
	return len(p), nil
}

// End frees what the stream holds.
func (s *Stream) End() {
	if s.events != nil {
		s.events.End()
		s.events = nil
	}
}

// Delivered reports whether an event or a message has passed.
func (s *Stream) Delivered() bool { return s.delivered }

// Failed reports whether a call has ended with a status that stands for 5xx. trailer may be nil.
func (s *Stream) Failed(trailer http.Header) bool {
	if s.envelopes != nil && isFailure(s.envelopes.status()) {
		return true
	}
	return s.failed || isFailure(header.Single(trailer["Grpc-Status"]))
}

// isFailure reports whether a status of gRPC, or its name in Connect, stands for 5xx (google.rpc.Code).
func isFailure(status string) bool {
	switch status {
	case "2", "unknown", "4", "deadline_exceeded", "12", "unimplemented":
		return true
	case "13", "internal", "14", "unavailable", "15", "data_loss":
		return true
	}
	return false
}
