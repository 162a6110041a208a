package outcome

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"slices"
	"strings"

	"sluice/internal/memory"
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
	status    string // of gRPC, in the head

	upload   Upload
	uploaded int64 // bytes of it, when the first message was delivered
}

// Upload is the body of the request. Received returns how many bytes of it have come so far, and does not block.
type Upload interface{ Received() int64 }

// Begin begins to follow the response with the header h. The caller writes the body to s, and s passes it on to next,
// which may be nil. Then it calls End.
func (s *Stream) Begin(h http.Header, account memory.Account, upload Upload, next io.Writer) {
	s.upload, s.next = upload, next
	s.status = header.Single(h["Grpc-Status"])
	switch media := header.MediaType(h); {
	case media == "text/event-stream":
		s.events = new(meter.Watch)
		s.events.Begin(h, account, s.seeValue, s.seeEvent)
	case strings.HasPrefix(media, "application/grpc-web"), strings.HasPrefix(media, "application/connect+"):
		s.envelopes = &envelopes{account: account, isBase64: strings.HasPrefix(media, "application/grpc-web-text")}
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
	if !s.delivered {
		s.uploaded = s.upload.Received()
	}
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

// Cause returns what has ended a call by its status: Failure for one that stands for 5xx, and else Response. trailer may
// be nil. A server also ends a call with INTERNAL or UNKNOWN when it cannot read a message. So the cause is Client if
// that has got messages, and has then sent more.
func (s *Stream) Cause(trailer http.Header) Cause {
	status := cmp.Or(s.status, header.Single(trailer["Grpc-Status"]))
	if s.envelopes != nil {
		status = cmp.Or(status, s.envelopes.status())
	}
	switch {
	case !isFailure(status):
		return Response
	case s.delivered && s.upload.Received() > s.uploaded && slices.Contains(unreadable, status):
		return Client
	}
	return Failure
}

var unreadable = []string{"2", "unknown", "13", "internal"}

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
