package body

import (
	"net/http"
	"strings"
)

// Stream is the kind of a body whose parts arrive one by one, and that may never end.
type Stream uint8

// Kinds of streams.
const (
	NoStream   Stream = iota
	Events            // Server-Sent Events and the like, whose clients reconnect after an early end
	Completion        // events in response to a POST, as from a language model; its client does not reconnect
	Messages          // its client could take an early end for the complete body
	GRPC
)

// StreamOf returns the kind of stream that a header announces.
func StreamOf(h http.Header) Stream {
	v := h["Content-Type"]
	if len(v) == 0 {
		return NoStream
	}
	begins := func(media string) bool { return strings.HasPrefix(v[0], media) }
	switch {
	case begins("text/event-stream"), begins("multipart/x-mixed-replace"):
		return Events
	case !begins("application/"), v[0] == "application/json":
		return NoStream
	case begins("application/grpc-web"), begins("application/connect+"): // their status is in the body
		return Messages
	case begins("application/grpc"):
		return GRPC
	case begins("application/x-ndjson"), begins("application/ndjson"), begins("application/jsonl"),
		begins("application/json-seq"), begins("application/stream+json"):
		return Messages
	}
	return NoStream
}
