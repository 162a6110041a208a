package stream

// Meter gets the messages that a service sends on a WebSocket. The goroutine of the request calls it, after the bytes
// were passed on.
type Meter interface {
	BeginMessage(compressed bool)
	// Payload gets the next part of a message. It must not keep p.
	Payload(p []byte)
	// EndMessage reports whether the caller's budget is spent, which ends the WebSocket.
	EndMessage() (spent bool)
}

// messageReader finds the messages in the frames that a service sends.
type messageReader struct {
	meter  Meter
	tunnel *Tunnel
	frames frameParser
}

// Bits of the first byte of a frame (RFC 6455 §5.2, RFC 7692 §6).
const (
	frameFinal      = 0x80
	frameCompressed = 0x40
)

// read reads the next bytes of the frames, which a server does not mask.
func (m *messageReader) read(p []byte) {
	f := &m.frames
	for len(p) > 0 {
		isPayload := f.left > 0
		part := p[:1]
		if isPayload {
			part = p
		}
		part = part[:f.take(part)]
		p = p[len(part):]
		if f.have > 0 || f.opcode >= opcodeClose { // the head is incomplete, or that of a control frame
			continue
		}
		if isPayload {
			m.meter.Payload(part)
		} else if f.opcode != 0 { // the frame continues no message
			m.meter.BeginMessage(f.head[0]&frameCompressed != 0)
		}
		if f.boundary() && f.head[0]&frameFinal != 0 && m.meter.EndMessage() {
			m.tunnel.end(endBudget)
		}
	}
}
