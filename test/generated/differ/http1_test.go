package differ

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
)

// http1Sender writes a message of HTTP/1.1.
type http1Sender struct {
	sock    *net.TCPConn
	framing framing
	out     []byte
}

func (s *http1Sender) head(h head, last bool) {
	if h.method != "" {
		s.out = fmt.Appendf(s.out, "%s %s HTTP/1.1\r\nHost: %s\r\n", h.method, h.target, h.host)
	} else {
		s.out = fmt.Appendf(s.out, "HTTP/1.1 %d %s\r\n", h.status, h.reason)
	}
	switch s.framing = h.framing; {
	case h.framing == unsized:
		h.fields = append(h.fields, field{"Transfer-Encoding", "chunked"})
	case h.framing == untilClose && valuesOf(h.fields, "Upgrade") == nil:
		h.fields = append(h.fields, field{"Connection", "close"})
	}
	if s.fields(h.fields); last && h.framing == untilClose {
		s.end(nil)
	}
}

func (s *http1Sender) fields(fields []field) {
	for _, f := range fields {
		s.out = fmt.Appendf(s.out, "%s: %s\r\n", f.name, f.value)
	}
	s.out = append(s.out, "\r\n"...)
}

func (s *http1Sender) part(p []byte, last bool) {
	if s.framing == unsized {
		p = fmt.Appendf(nil, "%x\r\n%s\r\n", len(p), p)
	}
	if s.out = append(s.out, p...); last {
		s.end(nil)
	}
}

func (s *http1Sender) end(trailer []field) {
	switch s.framing {
	case unsized:
		s.out = append(s.out, "0\r\n"...)
		s.fields(trailer)
	case untilClose:
		s.flush()
		s.sock.CloseWrite()
	}
}

func (s *http1Sender) reset() { s.sock.Close() }

func (s *http1Sender) flush() {
	if len(s.out) > 0 {
		s.sock.Write(s.out)
		s.out = s.out[:0]
	}
}

func readLine(in *bufio.Reader) (string, error) {
	line, err := in.ReadString('\n')
	return strings.TrimSuffix(line, "\r\n"), err
}

func readFields(in *bufio.Reader) (fields []field, err error) {
	for {
		line, err := readLine(in)
		if line == "" || err != nil {
			return fields, err
		}
		name, value, _ := strings.Cut(line, ":")
		fields = append(fields, field{name, strings.Trim(value, " \t")})
	}
}

// readHead reads the head of a request or of an answer.
func readHead(in *bufio.Reader) (h head, err error) {
	line, err := readLine(in)
	if err != nil {
		return h, err
	}
	first, rest, _ := strings.Cut(line, " ")
	second, third, _ := strings.Cut(rest, " ")
	if h.fields, err = readFields(in); strings.HasPrefix(first, "HTTP/") {
		h.status, _ = strconv.Atoi(second)
		h.reason, h.framing = third, untilClose
	} else {
		h.method, h.target, h.host, h.framing = first, second, strings.Join(valuesOf(h.fields, "Host"), ", "), noBody
	}
	switch {
	case valuesOf(h.fields, "Transfer-Encoding") != nil:
		h.framing = unsized
	case valuesOf(h.fields, "Content-Length") != nil:
		h.framing = sized
	case h.status == 204 || h.status == 304:
		h.framing = noBody
	case valuesOf(h.fields, "Upgrade") != nil:
		h.framing = untilClose
	}
	return h, err
}

// partRecorder records what is written as parts from one side.
type partRecorder struct {
	run  *run
	from side
}

func (n partRecorder) Write(p []byte) (int, error) {
	n.run.gotPart(n.from, p)
	return len(p), nil
}

// readBody reads the body that follows a head.
func readBody(in *bufio.Reader, h head, r *run, from side) (err error) {
	var trailer []field
	switch to := (partRecorder{r, from}); h.framing {
	case sized:
		length, _ := strconv.ParseInt(valuesOf(h.fields, "Content-Length")[0], 10, 64)
		_, err = io.CopyN(to, in, length)
	case untilClose:
		_, err = io.Copy(to, in)
	case unsized:
		trailer, err = readChunks(in, to)
	}
	if err == nil {
		r.gotEnd(from, trailer)
	}
	return err
}

func readChunks(in *bufio.Reader, to io.Writer) (trailer []field, err error) {
	for {
		line, err := readLine(in)
		size, malformed := strconv.ParseInt(line, 16, 64)
		if err != nil || malformed != nil {
			return nil, errors.Join(err, malformed)
		}
		if size == 0 {
			return readFields(in)
		}
		if _, err := io.CopyN(to, in, size); err != nil {
			return nil, err
		}
		if rest, err := readLine(in); rest != "" || err != nil {
			return nil, errors.New("a chunk does not end")
		}
	}
}

// serveHTTP1 serves a connection until it ends.
func serveHTTP1(sock net.Conn, in *bufio.Reader, s *stage) {
	var r *run
	for {
		h, err := readHead(in)
		if err != nil {
			break
		}
		if r = s.begin(h, &http1Sender{sock: sock.(*net.TCPConn)}); r == nil || readBody(in, h, r, client) != nil {
			break
		}
		if h.framing == untilClose { // the other half of a WebSocket is still open
			r.await(limit, func() bool { return false })
		}
	}
	if r != nil {
		r.gotGone(client)
	}
}

// http1Client is a client's connection of HTTP/1.1.
type http1Client struct {
	sock    net.Conn
	in      *bufio.Reader
	workers *sync.WaitGroup
}

func (c *http1Client) begin(r *run) sender {
	c.workers.Go(func() {
		h, err := readHead(c.in)
		for ; err == nil && h.status < 200 && h.status != 101; h, err = readHead(c.in) {
			r.gotHead(service, h)
		}
		if err == nil {
			if (r.x.method == "HEAD" || h.status == 304 || h.status == 204) && h.framing != sized {
				h.framing = noBody
			}
			if r.gotHead(service, h); r.x.method == "HEAD" || h.status == 304 || h.status == 204 {
				h.framing = noBody
			}
			err = readBody(c.in, h, r, service)
		}
		if err != nil {
			r.gotGone(service)
		}
	})
	return &http1Sender{sock: c.sock.(*net.TCPConn)}
}
