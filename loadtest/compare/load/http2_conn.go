package load

import (
	"bytes"
	"crypto/tls"
	"errors"
	"strconv"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"golang.org/x/sys/unix"
)

const (
	frameHeaderSize = 9    // RFC 9113, section 4.1
	headerTableSize = 4096 // the default of HPACK
	receiveWindow   = 1 << 24
)

// http2Conn is a client of HTTP/2 over TLS that never blocks after its handshake. It has too few and too small requests
// in flight to reach a server's window or its limit of streams. If it does, the server fails them.
type http2Conn struct {
	socket     rawSocket
	node, slot int
	end        func(request, status int)

	tls      *tls.Conn
	framer   *http2.Framer
	in, out  bytes.Buffer // frames
	encoder  *hpack.Encoder
	block    bytes.Buffer // of the encoder
	streams  map[uint32]stream
	nextID   uint32
	consumed uint32 // bytes of the receive window since its last update
}

// stream is a request in flight.
type stream struct{ request, status int }

// open makes the handshake of TLS, and sends the connection preface.
func (c *http2Conn) open() error {
	// The certificate was made for this run.
	c.tls = tls.Client(&c.socket, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{http2.NextProtoTLS}})
	c.socket.blocking = true
	if err := c.tls.Handshake(); err != nil {
		return err
	}
	c.socket.blocking = false
	if c.tls.ConnectionState().NegotiatedProtocol != http2.NextProtoTLS {
		return errors.New("the server does not offer it")
	}
	c.framer = http2.NewFramer(&c.out, &c.in)
	c.framer.ReadMetaHeaders = hpack.NewDecoder(headerTableSize, nil)
	c.encoder = hpack.NewEncoder(&c.block)
	c.streams = map[uint32]stream{}
	c.nextID = 1
	c.out.WriteString(http2.ClientPreface)
	return errors.Join(
		c.framer.WriteSettings(http2.Setting{ID: http2.SettingEnablePush, Val: 0}),
		c.framer.WriteWindowUpdate(0, receiveWindow),
		c.flush())
}

func (c *http2Conn) flush() error {
	_, err := c.out.WriteTo(c.tls)
	return err
}

// send translates a request from HTTP/1.1, and sends it in one write.
func (c *http2Conn) send(request int, http1 []byte) error {
	id := c.nextID
	c.nextID += 2
	c.streams[id] = stream{request: request}
	head, body, _ := bytes.Cut(http1, []byte("\r\n\r\n"))
	c.block.Reset()
	for _, field := range headerFields(string(head)) {
		if err := c.encoder.WriteField(field); err != nil {
			return err
		}
	}
	err := c.framer.WriteHeaders(http2.HeadersFrameParam{
		StreamID: id, BlockFragment: c.block.Bytes(), EndHeaders: true, EndStream: len(body) == 0,
	})
	if err == nil && len(body) > 0 {
		err = c.framer.WriteData(id, true, body)
	}
	return errors.Join(err, c.flush())
}

// headerFields translates the head of a request whose first header is Host. As nghttp2 and Python's h2 do, it marks
// the credentials as never indexed (RFC 7541, section 7.1.3), so each request has the whole token.
func headerFields(head string) []hpack.HeaderField {
	lines := strings.Split(head, "\r\n")
	method, rest, _ := strings.Cut(lines[0], " ")
	path, _, _ := strings.Cut(rest, " ")
	fields := []hpack.HeaderField{
		{Name: ":method", Value: method}, {Name: ":scheme", Value: "https"}, {Name: ":path", Value: path},
	}
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ": ")
		name = strings.ToLower(name)
		if name == "host" {
			name = ":authority"
		}
		fields = append(fields, hpack.HeaderField{Name: name, Value: value, Sensitive: name == "authorization"})
	}
	return fields
}

// receive reads from the socket once, and handles the frames that are complete.
func (c *http2Conn) receive(buf []byte) error {
	c.socket.readable = true
	var readErr error
	for readErr == nil {
		var n int
		n, readErr = c.tls.Read(buf)
		c.in.Write(buf[:n])
	}
	for hasFrame(c.in.Bytes()) {
		frame, err := c.framer.ReadFrame()
		if err != nil {
			return err
		}
		if err := c.handle(frame); err != nil {
			return err
		}
	}
	if !errors.Is(readErr, unix.EAGAIN) {
		return readErr
	}
	return c.flush()
}

// hasFrame reports whether data begins with a whole frame.
func hasFrame(data []byte) bool {
	if len(data) < frameHeaderSize {
		return false
	}
	length := int(data[0])<<16 | int(data[1])<<8 | int(data[2])
	return len(data) >= frameHeaderSize+length
}

func (c *http2Conn) handle(frame http2.Frame) error {
	switch f := frame.(type) {
	case *http2.MetaHeadersFrame:
		if s, ok := c.streams[f.StreamID]; ok && s.status == 0 {
			s.status, _ = strconv.Atoi(f.PseudoValue("status")) // without one, the request has failed
			c.streams[f.StreamID] = s
		}
		if f.StreamEnded() {
			c.finish(f.StreamID, c.streams[f.StreamID].status)
		}
	case *http2.DataFrame:
		if f.StreamEnded() {
			c.finish(f.StreamID, c.streams[f.StreamID].status)
		}
		return c.consume(f.Length)
	case *http2.RSTStreamFrame:
		c.finish(f.StreamID, 0)
	case *http2.SettingsFrame:
		if size, ok := f.Value(http2.SettingHeaderTableSize); ok {
			c.encoder.SetMaxDynamicTableSize(size)
		}
		if !f.IsAck() {
			return c.framer.WriteSettingsAck()
		}
	case *http2.PingFrame:
		if !f.IsAck() {
			return c.framer.WritePing(true, f.Data)
		}
	case *http2.GoAwayFrame:
		return http2.ConnectionError(f.ErrCode)
	}
	return nil
}

// finish ends a stream, unless it has ended. A server may reset a stream after its whole response.
func (c *http2Conn) finish(id uint32, status int) {
	if s, ok := c.streams[id]; ok {
		delete(c.streams, id)
		c.end(s.request, status)
	}
}

// consume renews the connection's receive window when half of it is used.
func (c *http2Conn) consume(size uint32) error {
	c.consumed += size
	if c.consumed < receiveWindow/2 {
		return nil
	}
	increment := c.consumed
	c.consumed = 0
	return c.framer.WriteWindowUpdate(0, increment)
}
