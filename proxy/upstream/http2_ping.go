package upstream

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"net"
	"slices"
	"sync"
	"sync/atomic"
)

// pinglessConn is a client's connection of HTTP/2 on which no PING is sent.
//
// The transport finds a dead connection by a PING. But a gRPC server with its default settings closes a connection,
// with all its calls, at the third PING that comes within five minutes of the one before (gRFC A8). An empty SETTINGS
// frame changes nothing and must be acknowledged at once, too (RFC 9113 §6.5.3). So it is sent in place of each PING,
// and the transport reads its acknowledgement as that of the PING.
//
// It also sets the windows of responses (http2_window.go), and notices when the upstream's settings are in force.
//
// One goroutine may read while another one writes.
type pinglessConn struct {
	net.Conn
	sock net.Conn // below TLS

	written frameCursor
	windows windows
	settled atomic.Bool // the transport has acknowledged the upstream's settings

	in       *bufio.Reader
	unread   int    // of the frame that is being read
	replaced []byte // what is left of a frame that is read in place of another

	mu    sync.Mutex // guards pings
	pings [][]byte   // the payloads of those that are not acknowledged, oldest first
}

// Of RFC 9113 §3.4, §4.1, §6.5 and §6.7.
const (
	prefaceBytes     = 24
	frameHeaderBytes = 9
	pingBytes        = frameHeaderBytes + 8

	frameHeaders      = 1
	frameSettings     = 4
	frameWindowUpdate = 8
)

var (
	pingHeader    = []byte{0, 0, 8, 6, 0, 0, 0, 0, 0}
	pingAckHeader = []byte{0, 0, 8, 6, 1, 0, 0, 0, 0}
	emptySettings = []byte{0, 0, 0, 4, 0, 0, 0, 0, 0}
	settingsAck   = []byte{0, 0, 0, 4, 1, 0, 0, 0, 0}
)

// newPinglessConn wraps nc, which is sock or TLS on it, before anything was sent.
func newPinglessConn(nc, sock net.Conn) *pinglessConn {
	return &pinglessConn{Conn: nc, sock: sock, written: frameCursor{left: prefaceBytes}, in: bufio.NewReader(nc)}
}

// Write replaces each PING that p has as a whole. The transport writes them so. p is the transport's own buffer, in
// which settings and windows are changed.
func (c *pinglessConn) Write(p []byte) (int, error) {
	out := p
	for rest := p; len(rest) > 0; {
		isPing := c.written.atFrame() && len(rest) >= pingBytes && bytes.HasPrefix(rest, pingHeader)
		if !isPing {
			rest = c.passFrame(rest)
			continue
		}
		c.mu.Lock()
		c.pings = append(c.pings, bytes.Clone(rest[frameHeaderBytes:pingBytes]))
		c.mu.Unlock()
		out = slices.Concat(out[:len(out)-len(rest)], emptySettings, rest[pingBytes:])
		rest = rest[pingBytes:]
	}
	if _, err := c.Conn.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}

// passFrame is frameCursor.advance, and looks at the frame that it passes.
func (c *pinglessConn) passFrame(p []byte) []byte {
	inHeader := c.written.left == 0
	rest := c.written.advance(p)
	if !inHeader || c.written.filled > 0 {
		return rest
	}
	header := c.written.header[:]
	kind, stream := header[3], binary.BigEndian.Uint32(header[5:])
	switch length := payloadLength(header); {
	case kind == frameHeaders:
		c.windows.noteHeaders(stream)
	case bytes.Equal(header, settingsAck):
		c.settled.Store(true)
	case length > len(rest): // the transport writes the following frames whole
	case kind == frameSettings:
		lowerSetting(rest[:length], settingInitialWindow, minWindow)
	case kind == frameWindowUpdate && stream != 0 && length == 4:
		c.windows.update(stream, rest[:length])
	}
	return rest
}

// Read reads no further than to the end of a frame.
func (c *pinglessConn) Read(p []byte) (int, error) {
	if c.unread == 0 && len(c.replaced) == 0 {
		if err := c.nextFrame(); err != nil {
			return 0, err
		}
	}
	if len(c.replaced) > 0 {
		n := copy(p, c.replaced)
		c.replaced = c.replaced[n:]
		return n, nil
	}
	n, err := c.in.Read(p[:min(len(p), c.unread)])
	c.unread -= n
	return n, err
}

// nextFrame waits for the header of a frame. The acknowledgement of the transport's own SETTINGS may be taken for that
// of a PING: they look the same, and the transport then gets the next one.
func (c *pinglessConn) nextFrame() error {
	header, err := c.in.Peek(frameHeaderBytes)
	if err != nil {
		return err
	}
	if bytes.Equal(header, settingsAck) {
		if payload := c.takePing(); payload != nil {
			c.replaced = slices.Concat(pingAckHeader, payload)
			_, err = c.in.Discard(frameHeaderBytes)
			return err
		}
	}
	c.unread = frameHeaderBytes + payloadLength(header)
	if header[3] != frameSettings || c.unread > c.in.Size() {
		return nil
	}
	frame, err := c.in.Peek(c.unread)
	if err != nil {
		return err
	}
	// Each upload holds a buffer of the largest frame that the upstream accepts, up to 512 KiB.
	lowerSetting(frame[frameHeaderBytes:], settingMaxFrameSize, size16K)
	return nil
}

// takePing returns the payload of the oldest PING that is not acknowledged, or nil.
func (c *pinglessConn) takePing() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.pings) == 0 {
		return nil
	}
	payload := c.pings[0]
	c.pings = c.pings[1:]
	return payload
}

// Close does not wait until TLS has said goodbye to a peer that may be dead.
func (c *pinglessConn) Close() error { return c.sock.Close() }

func payloadLength(header []byte) int { return int(header[0])<<16 | int(header[1])<<8 | int(header[2]) }

// frameCursor follows the boundaries of frames in bytes that come in arbitrary parts.
type frameCursor struct {
	header [frameHeaderBytes]byte
	filled int // bytes of header
	left   int // bytes until the next header
}

func (f *frameCursor) atFrame() bool { return f.filled == 0 && f.left == 0 }

// advance passes over the header or the payload with which p begins, and returns what follows.
func (f *frameCursor) advance(p []byte) []byte {
	if f.left > 0 {
		n := min(f.left, len(p))
		f.left -= n
		return p[n:]
	}
	n := copy(f.header[f.filled:], p)
	f.filled += n
	if f.filled == frameHeaderBytes {
		f.filled = 0
		f.left = payloadLength(f.header[:])
	}
	return p[n:]
}
