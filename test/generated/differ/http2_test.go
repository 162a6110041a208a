package differ

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// http2Conn is a connection of HTTP/2, of the client or of the service.
type http2Conn struct {
	from   side // whose messages arrive here
	framer *http2.Framer

	mu      sync.Mutex // guards the following, and writing
	opened  sync.Cond  // a window has grown, or something has ended
	out     *bufio.Writer
	block   bytes.Buffer
	encoder *hpack.Encoder
	streams map[uint32]*http2Stream
	last    uint32 // the client's last stream
	window  int    // of the connection
	initial int    // window of a stream
	ended   bool
}

// http2Stream writes a message of HTTP/2.
type http2Stream struct {
	conn  *http2Conn
	id    uint32
	run   *run
	begun bool // the other side's head has come
	grown int  // its window, less the initial one; guarded by conn.mu
	ended bool // likewise
}

const ownWindow = 1 << 24

func newHTTP2(sock net.Conn, in io.Reader, from side) *http2Conn {
	c := &http2Conn{from: from, out: bufio.NewWriterSize(sock, 1<<16), streams: map[uint32]*http2Stream{}, window: 65535, initial: 65535}
	c.opened.L, c.encoder, c.framer = &c.mu, hpack.NewEncoder(&c.block), http2.NewFramer(c.out, in)
	c.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	if from == service {
		c.out.WriteString(http2.ClientPreface)
	}
	c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: ownWindow})
	c.framer.WriteWindowUpdate(0, ownWindow)
	c.out.Flush()
	return c
}

func dialHTTP2(sock net.Conn, workers *sync.WaitGroup) *http2Conn {
	c := newHTTP2(sock, sock, service)
	workers.Go(func() { c.read(nil) })
	return c
}

func serveHTTP2(sock net.Conn, in *bufio.Reader, s *stage) {
	in.Discard(len(http2.ClientPreface))
	newHTTP2(sock, in, client).read(s)
}

func (c *http2Conn) begin(r *run) sender {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = c.last + 1 | 1
	s := &http2Stream{conn: c, id: c.last, run: r}
	if c.streams[s.id] = s; c.ended {
		r.gotGone(c.from)
	}
	return s
}

// read reads frames until the connection ends. The service's stage gets new requests.
func (c *http2Conn) read(of *stage) {
	for {
		f, err := c.framer.ReadFrame()
		c.mu.Lock()
		if c.ended = err != nil; c.ended {
			for _, s := range c.streams {
				s.run.gotGone(c.from)
			}
		} else {
			c.handle(f, of)
		}
		c.opened.Broadcast()
		c.mu.Unlock()
		if err != nil {
			return
		}
	}
}

func (c *http2Conn) handle(f http2.Frame, of *stage) {
	s := c.streams[f.Header().StreamID]
	switch f := f.(type) {
	case *http2.SettingsFrame:
		if size, ok := f.Value(http2.SettingInitialWindowSize); ok {
			c.initial = int(size)
		}
		if size, ok := f.Value(http2.SettingHeaderTableSize); ok {
			c.encoder.SetMaxDynamicTableSizeLimit(size)
		}
		if !f.IsAck() {
			c.framer.WriteSettingsAck()
			c.out.Flush()
		}
	case *http2.PingFrame:
		c.framer.WritePing(true, f.Data)
		c.out.Flush()
	case *http2.WindowUpdateFrame:
		if f.StreamID == 0 {
			c.window += int(f.Increment)
		} else if s != nil {
			s.grown += int(f.Increment)
		}
	case *http2.MetaHeadersFrame:
		c.handleHeaders(f, s, of)
	case *http2.DataFrame:
		if f.Length > 0 {
			c.framer.WriteWindowUpdate(0, f.Length) // leaves with the next message
		}
		if s != nil {
			if s.run.gotPart(c.from, f.Data()); f.StreamEnded() {
				s.run.gotEnd(c.from, nil)
			}
		}
	case *http2.RSTStreamFrame:
		if s != nil {
			s.ended = true
			s.run.gotGone(c.from)
		}
	}
}

func (c *http2Conn) handleHeaders(f *http2.MetaHeadersFrame, s *http2Stream, of *stage) {
	h := head{method: f.PseudoValue("method"), target: f.PseudoValue("path"), host: f.PseudoValue("authority"), framing: unsized}
	h.status, _ = strconv.Atoi(f.PseudoValue("status"))
	for _, got := range f.RegularFields() {
		h.fields = append(h.fields, field{got.Name, got.Value})
	}
	if valuesOf(h.fields, "Content-Length") != nil {
		h.framing = sized
	} else if f.StreamEnded() {
		h.framing = noBody
	}
	switch {
	case s == nil && of != nil && h.method != "":
		s = &http2Stream{conn: c, id: f.StreamID, begun: true}
		if s.run = of.begin(h, s); s.run == nil {
			return
		}
		for id, old := range c.streams {
			if !old.run.await(0, func() bool { return !old.run.over }) {
				delete(c.streams, id)
			}
		}
		c.streams[s.id] = s
	case s == nil:
		return
	case s.begun:
		s.run.gotEnd(c.from, h.fields)
		return
	default:
		s.begun = h.status >= 200
		s.run.gotHead(c.from, h)
	}
	if f.StreamEnded() {
		s.run.gotEnd(c.from, nil)
	}
}

func (s *http2Stream) head(h head, last bool) {
	start := []field{{":status", strconv.Itoa(h.status)}}
	if h.method != "" {
		start = []field{{":method", h.method}, {":scheme", "http"}, {":authority", h.host}, {":path", h.target}}
	}
	s.fields(append(start, h.fields...), last)
}

func (s *http2Stream) fields(fields []field, last bool) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.ended {
		return
	}
	c.block.Reset()
	for _, f := range fields {
		c.encoder.WriteField(hpack.HeaderField{Name: strings.ToLower(f.name), Value: f.value})
	}
	c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: s.id, BlockFragment: c.block.Bytes(), EndStream: last, EndHeaders: true})
}

func (s *http2Stream) part(p []byte, last bool) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for !s.ended && !c.ended {
		n := max(0, min(len(p), 16384, c.window, c.initial+s.grown))
		if n == 0 && len(p) > 0 {
			c.out.Flush()
			c.opened.Wait()
			continue
		}
		c.framer.WriteData(s.id, last && n == len(p), p[:n])
		c.window, s.grown = c.window-n, s.grown-n
		if p = p[n:]; len(p) == 0 {
			return
		}
	}
}

func (s *http2Stream) end(trailer []field) {
	if trailer == nil {
		s.part(nil, true)
	} else {
		s.fields(trailer, true)
	}
}

func (s *http2Stream) reset() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.conn.framer.WriteRSTStream(s.id, http2.ErrCodeCancel)
}

func (s *http2Stream) flush() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.conn.out.Flush()
}
