package outcome

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"

	"sluice/internal/memory"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/envelope"
)

// maxLast is how much of the last envelope is read. A call whose status is not found in that counts as served.
const maxLast = 16 << 10

// envelopes follows the body of gRPC-Web or of a stream of Connect, whose last envelope has the status of the call.
type envelopes struct {
	account  memory.Account
	isBase64 bool
	text     []byte // of base64, less than the four characters of a group

	head       []byte // of the present envelope
	left       int64  // bytes of its message that are still to come
	hasMessage bool   // a whole message has passed
	last       []byte // the last envelope with its head, once that has begun
}

func (e *envelopes) write(p []byte) {
	if !e.isBase64 {
		e.writeBinary(p)
		return
	}
	for _, c := range p { // in groups, because each message may have its own padding
		e.text = append(e.text, c)
		if len(e.text) == 4 {
			var group [3]byte
			n, _ := base64.StdEncoding.Decode(group[:], e.text) // what is no base64 has no status for the client either
			e.writeBinary(group[:n])
			e.text = e.text[:0]
		}
	}
}

func (e *envelopes) writeBinary(p []byte) {
	for len(p) > 0 {
		switch {
		case e.last != nil, len(e.head) == 0 && envelope.IsLast(p[0]):
			e.last = append(e.last, p[:min(len(p), maxLast-len(e.last))]...)
			return
		case len(e.head) < envelope.Size:
			e.head = append(e.head, p[0])
			p = p[1:]
			if len(e.head) < envelope.Size {
				continue
			}
			e.left = envelope.MessageSize(e.head) - envelope.Size
		default:
			n := min(e.left, int64(len(p)))
			e.left -= n
			p = p[n:]
		}
		if e.left == 0 {
			e.hasMessage = true
			e.head = e.head[:0]
		}
	}
}

// status returns the status in the last envelope, or "".
func (e *envelopes) status() string {
	if len(e.last) < envelope.Size {
		return ""
	}
	content := e.last[envelope.Size:]
	if e.last[0]&envelope.Compressed != 0 {
		var plain bytes.Buffer
		// gzip is the one compression that all implementations have.
		coding.Gzip.CopyResponse(&plain, content, maxLast, e.account)
		content = plain.Bytes()
	}
	var end struct{ Error struct{ Code string } }
	if json.Unmarshal(content, &end) == nil {
		return end.Error.Code
	}
	for line := range strings.Lines(string(content)) {
		if name, value, _ := strings.Cut(line, ":"); strings.EqualFold(name, "grpc-status") {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
