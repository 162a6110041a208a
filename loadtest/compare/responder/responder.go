// Package responder is the upstream of the comparison. It answers every request with one of a few prepared responses,
// so that only the proxy is measured.
//
// One goroutine serves all connections with one epoll loop: a request costs one read and one write. It supports
// keep-alive requests, also split and pipelined, and small bodies with a Content-Length. It is not a complete HTTP
// server.
package responder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"sluice/loadtest/compare/poll"
)

// maxHead is the largest request, with its body; a longer one closes the connection.
const maxHead = 16 << 10

// Server answers on one listener.
type Server struct {
	responses map[string][]byte // by path
	subtrees  map[string][]byte // by the first segment of the path
	listener  *net.TCPListener
	stop      [2]int // pipe: closing the second end wakes the loop
}

// Listen returns a Server on address (host:port) that answers GET path with
// bodies[path] as application/json. A key such as /api/* stands for every method and every path with this first
// segment. Anything else gets 404. Run serves.
func Listen(address string, bodies map[string][]byte) (*Server, error) {
	l, err := net.Listen("tcp4", address)
	if err != nil {
		return nil, err
	}
	s := &Server{responses: map[string][]byte{}, subtrees: map[string][]byte{}, listener: l.(*net.TCPListener)}
	for path, body := range bodies {
		if prefix, ok := strings.CutSuffix(path, "/*"); ok {
			s.subtrees[strings.TrimPrefix(prefix, "/")] = response("200 OK", body)
		} else {
			s.responses[path] = response("200 OK", body)
		}
	}
	if err := unix.Pipe2(s.stop[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
		return nil, errors.Join(fmt.Errorf("pipe: %w", err), l.Close())
	}
	return s, nil
}

// response returns a complete response. It has a fixed date, because a proxy would otherwise have to add one, at
// its own cost.
func response(status string, body []byte) []byte {
	head := "HTTP/1.1 " + status + "\r\n" +
		"Date: Mon, 02 Jan 2006 15:04:05 GMT\r\n" +
		"Content-Type: application/json\r\n" +
		"Content-Length: " + strconv.Itoa(len(body)) + "\r\n\r\n"
	return slices.Clip(append([]byte(head), body...))
}

// conn is one client connection.
type conn struct {
	head    []byte // bytes of a request not yet complete
	out     []byte // the rest of the responses; may be part of a shared response
	waiting bool   // watched for writing instead of reading
}

// loop is the state of one Run.
type loop struct {
	server   *Server
	poller   *poll.Poller
	listenFD int
	conns    map[int]*conn
	buf      [maxHead]byte
	notFound []byte
}

// Run serves until ctx ends, then closes every connection and the listener.
func (s *Server) Run(ctx context.Context) error {
	runtime.LockOSThread() // epoll, read and write stay on one warm thread
	defer runtime.UnlockOSThread()
	file, err := s.listener.File()
	if err != nil {
		return err
	}
	defer file.Close()
	defer s.listener.Close()
	p, err := poll.New()
	if err != nil {
		return err
	}
	defer p.Close()
	defer unix.Close(s.stop[0])
	wake := func() { unix.Close(s.stop[1]) }
	release := context.AfterFunc(ctx, wake)
	defer func() {
		if release() {
			wake() // Run failed before ctx ended
		}
	}()

	l := &loop{server: s, poller: p, listenFD: int(file.Fd()), conns: map[int]*conn{}, notFound: response("404 Not Found", nil)}
	defer l.closeAll()
	if err := unix.SetNonblock(l.listenFD, true); err != nil {
		return fmt.Errorf("set listener non-blocking: %w", err)
	}
	for _, fd := range []int{l.listenFD, s.stop[0]} {
		if err := p.Add(fd, poll.Read); err != nil {
			return err
		}
	}
	for {
		events, err := p.Wait()
		if err != nil {
			return err
		}
		for _, e := range events {
			switch fd := int(e.Fd); fd {
			case s.stop[0]:
				return nil
			case l.listenFD:
				if err := l.accept(); err != nil {
					return err
				}
			default:
				if !l.serve(fd) {
					l.drop(fd)
				}
			}
		}
	}
}

func (l *loop) accept() error {
	for {
		fd, _, err := unix.Accept4(l.listenFD, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
		switch err {
		case nil:
		case unix.EAGAIN:
			return nil
		case unix.EINTR, unix.ECONNABORTED:
			continue
		default:
			return fmt.Errorf("accept: %w", err)
		}
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1); err != nil {
			return fmt.Errorf("set TCP_NODELAY: %w", err)
		}
		if err := l.poller.Add(fd, poll.Read); err != nil {
			return err
		}
		l.conns[fd] = &conn{}
	}
}

// serve answers the requests on fd. It returns false when the connection has ended.
func (l *loop) serve(fd int) bool {
	c := l.conns[fd]
	if c == nil {
		return true // dropped earlier in this batch of events
	}
	if c.waiting {
		return l.flush(fd, c) // read nothing until the client has received its response
	}
	n, err := unix.Read(fd, l.buf[:])
	if err == unix.EAGAIN || err == unix.EINTR {
		return true
	}
	if err != nil || n == 0 {
		return false
	}
	in := l.buf[:n]
	if len(c.head) > 0 {
		c.head = append(c.head, in...)
		in = c.head
	}
	for {
		end := bytes.Index(in, []byte("\r\n\r\n"))
		if end < 0 {
			break
		}
		size := end + 4 + bodySize(in[:end])
		if size > len(in) {
			break
		}
		// Responses have no spare capacity, so the append of a pipelined
		// request's response copies and the shared bytes stay as they are.
		if r := l.answer(in[:end]); len(c.out) == 0 {
			c.out = r
		} else {
			c.out = append(c.out, r...)
		}
		in = in[size:]
	}
	if len(in) > maxHead {
		return false
	}
	c.head = append(c.head[:0], in...)
	return l.flush(fd, c)
}

// bodySize returns the Content-Length of a request head. It does not search the head of a GET, which has no body.
func bodySize(head []byte) int {
	if bytes.HasPrefix(head, []byte("GET ")) {
		return 0
	}
	for line := range bytes.Lines(head) {
		name, value, _ := bytes.Cut(line, []byte(":"))
		if bytes.EqualFold(name, []byte("Content-Length")) {
			size, _ := strconv.ParseUint(string(bytes.TrimSpace(value)), 10, 30)
			return int(size)
		}
	}
	return 0
}

// answer returns the response for a request head by its path.
func (l *loop) answer(head []byte) []byte {
	method, rest, _ := bytes.Cut(head, []byte(" "))
	path, _, _ := bytes.Cut(rest, []byte(" "))
	if r := l.server.responses[string(path)]; r != nil && string(method) == "GET" {
		return r
	}
	segment, _, _ := bytes.Cut(bytes.TrimPrefix(path, []byte("/")), []byte("/"))
	if r := l.server.subtrees[string(segment)]; r != nil {
		return r
	}
	return l.notFound
}

// flush writes the rest of the responses. It returns false when the connection has ended.
func (l *loop) flush(fd int, c *conn) bool {
	for len(c.out) > 0 {
		n, err := unix.Write(fd, c.out)
		switch {
		case err == unix.EINTR:
		case err == unix.EAGAIN:
			return l.watch(fd, c, true)
		case err != nil:
			return false
		default:
			c.out = c.out[n:]
		}
	}
	c.out = nil
	return l.watch(fd, c, false)
}

// watch makes the poller report that fd is writable, or that it is readable.
func (l *loop) watch(fd int, c *conn, write bool) bool {
	if c.waiting == write {
		return true
	}
	c.waiting = write
	interest := uint32(poll.Read)
	if write {
		interest = poll.Write
	}
	return l.poller.Change(fd, interest) == nil
}

func (l *loop) drop(fd int) {
	delete(l.conns, fd)
	unix.Close(fd)
}

func (l *loop) closeAll() {
	for fd := range l.conns {
		l.drop(fd)
	}
}
