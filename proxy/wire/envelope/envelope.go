// Package envelope recognises the body of a call of gRPC, gRPC-Web or Connect. That is a series of messages, each
// behind an envelope: a byte of flags and four bytes of length.
//
// The client of such a call may wait for a response before it sends any message, so the gateway never waits for more of
// the body than the end of a message that has begun.
package envelope

import (
	"encoding/binary"
	"net/http"
	"strings"

	"sluice/internal/sniff"
	"sluice/proxy/wire/header"
)

// Size is the length of an envelope.
const Size = 5

// Flags in the first byte of an envelope.
const (
	Compressed     = 0x01
	endOfStream    = 0x02 // Connect
	trailersFollow = 0x80 // gRPC-Web
)

// IsLast reports whether the envelope with these flags has the status of the call in place of a message.
func IsLast(flags byte) bool { return flags&(endOfStream|trailersFollow) != 0 }

// MessageSize returns the size of the message that b begins with, with its envelope.
func MessageSize(b []byte) int64 { return Size + int64(binary.BigEndian.Uint32(b[1:])) }

// Declared reports whether the media type says that the body has envelopes. That is only the sender's word.
func Declared(h http.Header) bool {
	media := sniff.MediaOf(header.Single(h["Content-Type"]))
	return strings.HasPrefix(media, "application/grpc") || strings.HasPrefix(media, "application/connect+")
}

// Form is what a body that is declared to have envelopes turns out to be.
type Form uint8

// The forms of a body.
const (
	Undecided Form = iota // too early to tell
	Messages
	Other // a service that ignores the media type reads it like any other body
)

// FormOf returns the form of a body by its beginning. JSON in UTF-16 and UTF-32 may begin with a zero like an
// envelope. That would announce more than 2,000 bytes, so some more may be awaited to tell them apart.
func FormOf(b []byte) Form {
	const units = 8
	switch {
	case len(b) > 0 && b[0]&^(Compressed|endOfStream|trailersFollow) != 0:
		return Other
	case len(b) < Size:
		return Undecided
	case b[0] != 0 || !sniff.MayBeJSON(b[:4]):
		return Messages
	case b[1] != 0: // UTF-16
		return Other
	}
	for i := range units {
		if len(b) < 4*i+4 {
			return Undecided
		}
		if r := binary.BigEndian.Uint32(b[4*i:]); r < '\t' || r > 0x10ffff {
			return Messages
		}
	}
	return Other
}
