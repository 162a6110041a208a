package firewall

import (
	"maps"
	"math"
	"net/http"

	"sluice/internal/sniff"
	"sluice/proxy/body"
	"sluice/proxy/wire/envelope"
	"sluice/proxy/wire/header"
	"sluice/waf/crs"
)

// messages follows the body of a call of gRPC or Connect, and copies what is inspected: messages that may be JSON, with
// their envelopes, or all of a body that turns out to have no envelopes.
type messages struct {
	declaredJSON bool // the media type names JSON
	form         envelope.Form
	copied       []byte
	complete     int   // how much of copied is complete messages
	skip         int64 // bytes to come that are not copied
}

func newMessages(h http.Header) messages { return messages{declaredJSON: declaresJSON(h)} }

func declaresJSON(h http.Header) bool {
	return crs.KindOf(header.Single(h["Content-Type"])) == crs.KindJSON
}

// add takes the next bytes of the body.
func (m *messages) add(b []byte) {
	skipped := min(m.skip, int64(len(b)))
	m.skip -= skipped
	m.copied = append(m.copied, b[skipped:]...)
	if m.form == envelope.Undecided {
		m.form = envelope.FormOf(m.copied)
	}
	if m.form != envelope.Messages {
		return
	}
	rest := m.copied[m.complete:]
	for len(rest) >= envelope.Size {
		size := envelope.MessageSize(rest)
		have := min(size, int64(len(rest)))
		begin := rest[envelope.Size:min(have, body.SniffBytes)]
		if size == envelope.Size || !m.mayBeJSON(rest[0], begin) {
			m.skip = size - have
			rest = rest[have:]
			continue
		}
		if have < size {
			break
		}
		m.complete += copy(m.copied[m.complete:], rest[:size])
		rest = rest[size:]
	}
	m.copied = append(m.copied[:m.complete], rest...)
}

// mayBeJSON reports whether a message with these flags and this beginning is inspected.
func (m *messages) mayBeJSON(flags byte, begin []byte) bool {
	if m.declaredJSON {
		return true
	}
	return flags&envelope.Compressed == 0 && sniff.MayBeJSON(begin)
}

// dropComplete forgets the complete messages.
func (m *messages) dropComplete() {
	if m.complete > 0 {
		m.copied = append(m.copied[:0], m.copied[m.complete:]...)
		m.complete = 0
	}
}

// dropIncomplete forgets the message that has begun, or a body without envelopes, and will not copy its rest.
func (m *messages) dropIncomplete() {
	m.skip = math.MaxInt64
	if m.form == envelope.Messages {
		begun := m.copied[m.complete:]
		m.skip = envelope.MessageSize(begun) - int64(len(begun))
	}
	m.copied = m.copied[:m.complete]
}

// runMessages inspects a request with what was copied of a call. The last message may be incomplete.
func (p *RequestPolicy) runMessages(r crs.Request, form envelope.Form, copied []byte) crs.Verdict {
	if form != envelope.Messages {
		decoded := fromWebText(r.Header, copied)
		if decoded == nil {
			return p.runBody(&r, copied)
		}
		copied = decoded
	}
	texts := p.newMessageTexts(r.Header, r.Waiter.Account)
	defer texts.memory.Release()
	for rest := copied; len(rest) >= envelope.Size && !texts.truncated; {
		size := envelope.MessageSize(rest)
		have := min(size, int64(len(rest)))
		texts.add(rest[0], rest[envelope.Size:have], have == size)
		if texts.short {
			return withoutMemory() // the head of a call is inspected before its messages
		}
		rest = rest[have:]
	}
	r.Header = maps.Clone(r.Header)
	r.Header["Content-Type"] = []string{"application/json"}
	delete(r.Header, "Content-Encoding") // it does not apply to a body that begins with an envelope
	if texts.undecodable {
		r.Header["Content-Encoding"] = []string{"compress"} // a rule rejects it, as it does a body that hides its text
	}
	r.Body = texts.sequence
	if texts.compressed {
		r.Packed = len(copied)
	}
	if texts.truncated && !texts.declaredJSON && p.over == denyTexts { // Protobuf may begin like JSON
		lenient := *p
		lenient.over = denyNone
		p = &lenient
	}
	return p.run(&r, nil, texts.truncated)
}
