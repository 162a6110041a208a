package h2

import (
	"encoding/binary"
	"errors"
	"slices"
)

// handle takes a frame from the client. An error ends the connection.
func (c *Conn) handle(h frameHeader, p []byte) error {
	if c.blockOf.stream != 0 && (h.kind != frameContinuation || h.stream != c.blockOf.stream) {
		return violation("a header block is interrupted")
	}
	if h.stream == 0 && (h.kind <= frameReset || h.kind == frameContinuation) {
		return violation("a frame needs a stream")
	}
	if h.stream != 0 && (h.kind == frameSettings || h.kind == framePing || h.kind == frameGoAway) {
		return violation("a frame of the connection has a stream")
	}
	c.mu.Lock() // for all functions below
	defer c.mu.Unlock()
	if err := c.awaitWriter(); err != nil {
		return err
	}
	switch h.kind {
	case frameData:
		return c.onData(h, p)
	case frameHeaders:
		return c.onHeaders(h, p)
	case frameContinuation:
		return c.onContinuation(h, p)
	case framePriority:
		return c.onPriority(h, p)
	case frameReset:
		return c.onReset(h, p)
	case frameSettings:
		return c.onSettings(h, p)
	case framePing:
		return c.onPing(h, p)
	case frameWindowUpdate:
		return c.onWindowUpdate(h, p)
	case framePushPromise:
		return violation("a client cannot push")
	case frameGoAway: // the client opens no further streams, and closes the connection itself
	}
	return nil // RFC 9113 §5.5: unknown frames are ignored
}

// stream returns an open stream. If it has ended, it returns nil, and an error when the client should have known.
func (c *Conn) stream(h frameHeader) (*stream, error) {
	s := c.streams[h.stream]
	switch {
	case s != nil:
		return s, nil
	case c.neverOpened(h.stream):
		return nil, violation("a frame is for a stream that was never opened")
	}
	for _, ended := range c.closed {
		if ended.id == h.stream && !ended.reset {
			return nil, &connError{codeStreamClosed, "a frame is for a stream that has ended"}
		}
	}
	return nil, nil
}

// neverOpened reports whether the client cannot have opened a stream. Its streams have odd, rising numbers.
func (c *Conn) neverOpened(stream uint32) bool { return stream > c.opened || stream%2 == 0 }

func (c *Conn) onData(h frameHeader, p []byte) error {
	data, err := payloadOf(h, p)
	if err != nil {
		return err
	}
	s, err := c.stream(h)
	if err != nil {
		return err
	}
	c.unread += len(p)
	if c.unread > c.connWindow() {
		return &connError{codeFlowControl, "more data than the connection's window"}
	}
	if s == nil {
		c.returnWindow(nil, len(p))
		c.dropBody(h.stream, len(p), h.has(flagEndStream))
		return nil
	}
	switch {
	case s.complete:
		c.returnWindow(nil, len(p))
		c.abort(s, codeStreamClosed)
		return nil
	case len(p) > s.window:
		c.returnWindow(nil, len(p))
		c.abort(s, codeFlowControl)
		return nil
	}
	s.window -= len(p)
	if s.readErr != nil { // nobody reads the body any more
		c.returnWindow(nil, len(p))
		data = nil
	} else if padding := len(p) - len(data); padding > 0 {
		c.returnWindow(s, padding)
	}
	s.received += int64(len(data))
	s.unread.write(data)
	if h.has(flagEndStream) {
		c.completeBody(s)
	} else if s.length >= 0 && s.received > s.length {
		c.abort(s, codeProtocol)
	}
	s.readable.Signal()
	return nil
}

// completeBody notes that the client has sent everything.
func (c *Conn) completeBody(s *stream) {
	s.complete = true
	if s.length >= 0 && s.received != s.length && s.readErr == nil {
		c.abort(s, codeProtocol) // RFC 9113 §8.1.1
	}
}

func (c *Conn) onHeaders(h frameHeader, p []byte) error {
	p, err := payloadOf(h, p)
	if err != nil {
		return err
	}
	if h.has(flagPriority) {
		if len(p) < 5 {
			return wrongSize("a HEADERS frame is too short for its priority")
		}
		if binary.BigEndian.Uint32(p)&maxWindow == h.stream {
			return violation("a stream depends on itself")
		}
		p = p[5:]
	}
	if h.has(flagEndHeaders) {
		return c.onBlock(h, p)
	}
	c.block = slices.Clone(p)
	c.blockOf = h
	return nil
}

func (c *Conn) onContinuation(h frameHeader, p []byte) error {
	if c.blockOf.stream == 0 {
		return violation("a CONTINUATION frame continues nothing")
	}
	tooLarge := len(c.block)+len(p) > 2*c.Limits.MaxHead()
	noProgress := len(p) == 0 && !h.has(flagEndHeaders) // such frames could go on for ever
	if tooLarge || noProgress {
		return &connError{codeEnhanceYourCalm, "a header block is too large"}
	}
	c.block = append(c.block, p...)
	if !h.has(flagEndHeaders) {
		return nil
	}
	first, block := c.blockOf, c.block
	c.blockOf, c.block = frameHeader{}, nil
	return c.onBlock(first, block)
}

// onBlock takes a complete header block: a request, or the end of its body. h is its first frame.
func (c *Conn) onBlock(h frameHeader, block []byte) error {
	switch s := c.streams[h.stream]; {
	case s != nil:
		return c.onTrailer(s, h, block)
	case h.stream%2 == 0:
		return violation("a client's streams have odd numbers")
	case h.stream <= c.opened:
		return c.lateBlock(h, block)
	}
	c.opened = h.stream
	if err := c.decode(block, c.Limits.MaxHead(), nil); err != nil {
		return err
	}
	bad := c.head.finish()
	if bad == "" && h.has(flagEndStream) && c.head.length > 0 {
		bad = "content-length announces a body, and there is none" // RFC 9113 §8.1.1
	}
	switch {
	case c.leaving >= refusing:
		return nil // RFC 9113 §6.8: the client asks again on another connection
	case len(c.streams) >= c.maxStreams:
		c.appendReset(h.stream, codeRefusedStream)
		c.noteClosed(h.stream, true)
		return nil
	}
	s := getStream(c, h.stream)
	s.malformed = bad
	s.parse(&c.head)
	s.headOnly = h.has(flagEndStream)
	s.complete = s.headOnly
	if bad == "" {
		s.length = c.head.length
	}
	c.streams[h.stream] = s
	return c.start(s)
}

// lateBlock takes a header block for a stream that has ended. It must be decoded, because it changes the dynamic
// table.
func (c *Conn) lateBlock(h frameHeader, block []byte) error {
	if err := c.decode(block, 0, nil); err != nil {
		return err
	}
	if c.dropBody(h.stream, 0, h.has(flagEndStream)) {
		return nil
	}
	i := slices.IndexFunc(c.closed[:], func(s closedStream) bool { return s.id == h.stream })
	switch {
	case i < 0:
		return violation("a stream has a lower number than earlier ones")
	case c.closed[i].reset:
		return nil
	}
	return &connError{codeStreamClosed, "a header block is for a stream that has ended"}
}

// onTrailer takes the trailer section of a body.
func (c *Conn) onTrailer(s *stream, h frameHeader, block []byte) error {
	trailer := make(map[string][]string)
	if err := c.decode(block, c.Limits.MaxHead(), trailer); err != nil {
		return err
	}
	switch bad := c.head.finish(); {
	case s.complete:
		c.abort(s, codeStreamClosed)
	case !h.has(flagEndStream) || bad != "" || c.head.tooLarge():
		c.abort(s, codeProtocol)
	default:
		s.trailer = trailer
		c.completeBody(s)
		s.readable.Signal()
	}
	return nil
}

func (c *Conn) onPriority(h frameHeader, p []byte) error {
	code := codeNone
	switch {
	case len(p) != 5:
		code = codeFrameSize
	case binary.BigEndian.Uint32(p)&maxWindow == h.stream:
		code = codeProtocol
	default:
		return nil // RFC 9113 §5.3.2: deprecated
	}
	if s := c.streams[h.stream]; s != nil {
		c.abort(s, code)
	} else {
		c.appendReset(h.stream, code)
	}
	return nil
}

var errReset = errors.New("http/2: the client has cancelled the request")

func (c *Conn) onReset(h frameHeader, p []byte) error {
	if len(p) != 4 {
		return wrongSize("a RST_STREAM frame has a wrong size")
	}
	if s := c.streams[h.stream]; s != nil {
		c.cancel(s, errReset)
		c.noteClosed(s.id, false)
	} else if !c.dropBody(h.stream, 0, true) && c.neverOpened(h.stream) {
		return violation("a RST_STREAM frame is for a stream that was never opened")
	}
	return nil
}

func (c *Conn) onSettings(h frameHeader, p []byte) error {
	switch {
	case h.has(flagAck) && len(p) > 0:
		return wrongSize("an acknowledgement of settings has content")
	case h.has(flagAck):
		c.noteRoundTrip()
		return nil
	case len(p)%6 != 0:
		return wrongSize("a SETTINGS frame has a wrong size")
	}
	for ; len(p) > 0; p = p[6:] {
		if err := c.set(binary.BigEndian.Uint16(p), binary.BigEndian.Uint32(p[2:])); err != nil {
			return err
		}
	}
	c.out = appendFrameHeader(c.outBuffer(), 0, frameSettings, flagAck, 0)
	c.wakeBlocked()
	return c.sendAck()
}

// set applies a setting of the client.
func (c *Conn) set(id uint16, value uint32) error {
	switch id {
	case settingHeaderTableSize:
		c.clearTable = c.clearTable || value < tableBytes
	case settingEnablePush:
		if value > 1 {
			return violation("ENABLE_PUSH is neither 0 nor 1")
		}
	case settingInitialWindow:
		if value > maxWindow {
			return &connError{codeFlowControl, "INITIAL_WINDOW_SIZE is too large"}
		}
		for _, s := range c.streams {
			s.sendWindow += int64(value) - c.initialWindow
			if s.sendWindow > maxWindow {
				return &connError{codeFlowControl, "a window is too large"}
			}
		}
		c.initialWindow = int64(value)
	case settingMaxFrameSize:
		if value < maxFrameBytes || value > 1<<24-1 {
			return violation("MAX_FRAME_SIZE is out of range")
		}
		c.frameSize = min(int(value), outBytes)
	}
	return nil
}

// sendAck counts the acknowledgement of a control frame, and makes the writer send it.
func (c *Conn) sendAck() error {
	c.wakeWriter()
	c.pending++
	if c.pending > maxPending {
		return &connError{codeEnhanceYourCalm, "too many control frames"}
	}
	return nil
}

func (c *Conn) onPing(h frameHeader, p []byte) error {
	if len(p) != 8 {
		return wrongSize("a PING frame has a wrong size")
	}
	if h.has(flagAck) {
		return nil
	}
	c.out = append(appendFrameHeader(c.outBuffer(), len(p), framePing, flagAck, 0), p...)
	return c.sendAck()
}

func (c *Conn) onWindowUpdate(h frameHeader, p []byte) error {
	if len(p) != 4 {
		return wrongSize("a WINDOW_UPDATE frame has a wrong size")
	}
	more := int64(binary.BigEndian.Uint32(p) & maxWindow)
	if h.stream == 0 {
		if more == 0 {
			return violation("a WINDOW_UPDATE frame adds nothing")
		}
		c.sendWindow += more
		if c.sendWindow > maxWindow {
			return &connError{codeFlowControl, "the connection's window is too large"}
		}
		c.wakeBlocked()
		return nil
	}
	s := c.streams[h.stream]
	switch {
	case s == nil && c.neverOpened(h.stream):
		return violation("a WINDOW_UPDATE frame is for a stream that was never opened")
	case s == nil:
		return nil // sent before the client knew that the stream has ended
	case more == 0:
		c.abort(s, codeProtocol)
		return nil
	}
	s.sendWindow += more
	if s.sendWindow > maxWindow {
		c.abort(s, codeFlowControl)
		return nil
	}
	s.writable.Signal()
	return nil
}
