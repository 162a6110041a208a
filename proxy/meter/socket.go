package meter

import (
	"io"

	"github.com/klauspost/compress/flate"

	"sluice/conf"
	"sluice/proxy/wire/coding"
)

// Socket reads the messages that a service sends on a WebSocket. Each is like an event of a stream, but the
// connection carries any number of responses, and a message with numbers ends one.
type Socket struct {
	r          *Reading
	compressed bool // the present message
	began      bool // its first byte has been seen
	isJSON     bool
}

// Socket returns the reader for the messages after 101 Switching Protocols, or nil if r is nil or needs none.
func (r *Reading) Socket() *Socket {
	if r == nil || r.body.onValue == nil {
		return nil
	}
	r.body.form = events
	return &Socket{r: r}
}

// BeginMessage begins a message, which may be compressed by permessage-deflate (RFC 7692).
func (s *Socket) BeginMessage(compressed bool) {
	s.compressed, s.began = compressed, false
	s.r.body.reset()
	if compressed && s.r.decompressor == nil {
		// One decoder reads all messages, because each may refer to those before it.
		decode := func(from io.Reader, use func(io.Reader) error) error { return use(flate.NewReader(from)) }
		d := &decompressor{decoder: newPushDecoder(decode, (*content)(s)), memory: s.r.account.Reservation()}
		d.memory.Set(coding.Deflate.DecoderBytes(nil))
		s.r.decompressor = d
	}
}

// Payload takes a part of the message as it was sent.
func (s *Socket) Payload(p []byte) {
	var to io.Writer = (*content)(s)
	if s.compressed {
		to = s.r.decompressor
	}
	_, _ = to.Write(p) // neither fails
}

// content takes the parts of a message without compression.
type content Socket

func (c *content) Write(p []byte) (int, error) {
	for _, b := range p {
		if c.began {
			break
		}
		c.isJSON = b == '{'
		c.began = b > ' '
	}
	if c.began && c.isJSON { // others have sound, for example
		c.r.body.write(p)
	}
	return len(p), nil
}

// flushMark is what RFC 7692 §7.2.1 has removed from the end of each compressed message.
var flushMark = []byte{0, 0, 0xff, 0xff}

// EndMessage ends the message. If that ends a response, it returns its cost in steps of the unit, which limits are
// to be charged now.
func (s *Socket) EndMessage() (steps int64, ended bool) {
	r := s.r
	if s.compressed {
		_, _ = r.decompressor.Write(flushMark)
	}
	if r.m.kind != conf.FromUsage || !r.usage.reported {
		return 0, false
	}
	r.addResponse(r.usage.tokens())
	r.usage = usage{model: r.usage.model}
	r.responses++
	steps = r.m.wholeSteps(r.caller, r.cost.Amount-r.exact)
	r.exact = r.cost.Amount
	r.cost.Steps += steps
	return steps, true
}

// endSocket adds the cost of a response that the end of the connection has cut off.
func (r *Reading) endSocket() {
	unread := r.decompressor != nil && r.decompressor.failed()
	switch {
	case r.usage.pieces > 0:
		r.endUsage(false)
	case r.responses == 0 || unread:
		r.cost.Estimated = true
	}
}
