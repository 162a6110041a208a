package h2

import (
	"cmp"
	"context"
	"log"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"sluice/wire/h1"
)

// Server serves HTTP/2 connections to an [http.Handler]. Its fields must not change after the first ServeConn.
type Server struct {
	// Handler answers the requests. After it has returned, it must not use the request, its header, its URL or the
	// writer, because they then serve another request. It may keep strings from them, and the body, which then
	// returns http.ErrBodyReadAfterClose.
	Handler http.Handler

	// BadRequest answers a request that never reaches the handler, because its head is refused.
	BadRequest func(w http.ResponseWriter, proto, remote string, status int, reason string)

	// Limits bound the size of a head.
	Limits h1.Limits

	// The timeouts mean the same as in sluice/wire/httpserver, which has the defaults. All must be set.
	HeaderTimeout, IdleTimeout, BodyGrace, WriteTimeout time.Duration
	BodyRate                                            int

	// ErrorLog, if not nil, gets errors that belong to no response.
	ErrorLog *log.Logger

	date atomic.Pointer[[]byte] // the Date field, encoded

	mu       sync.Mutex // guards the following
	conns    map[*conn]struct{}
	sweeping bool
	leaving  bool          // clients are told to use other connections
	closed   bool          // no further connections are served
	ended    chan struct{} // closed when the last connection ends; nil when nobody waits

	background sync.WaitGroup // the sweeper
}

func (s *Server) headBytes() int { return cmp.Or(s.Limits.HeadBytes, h1.DefaultHeadBytes) }

// ServeConn serves a connection until it ends, and closes it. seen is what was already read from it, at most 32 KiB.
// added, if not nil, is called when Shutdown waits for the connection. After ServeConn has returned, no goroutine of
// the connection is left.
func (s *Server) ServeConn(sock net.Conn, seen []byte, added func()) {
	c := newConn(s, sock, seen)
	c.greet()
	ok, leaving := s.add(c)
	if added != nil {
		added()
	}
	switch {
	case !ok:
		c.end(nil)
		return
	case leaving:
		c.leave()
	}
	defer s.remove(c)
	c.serve()
}

func (s *Server) add(c *conn) (ok, leaving bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false, false
	}
	if s.conns == nil {
		s.conns = make(map[*conn]struct{})
	}
	s.conns[c] = struct{}{}
	if !s.sweeping {
		s.sweeping = true
		s.setDate(time.Now())
		s.background.Go(s.sweep)
	}
	return true, s.leaving
}

func (s *Server) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	if len(s.conns) == 0 && s.ended != nil {
		close(s.ended)
		s.ended = nil
	}
}

// Conns returns the number of open connections.
func (s *Server) Conns() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

func (s *Server) appendConns(to []*conn) []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		to = append(to, c)
	}
	return to
}

// retireSweeper ends the sweeper when there are no connections. It reports whether it did.
func (s *Server) retireSweeper() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) > 0 {
		return false
	}
	s.sweeping = false
	return true
}

// Leave tells the clients to use other connections. Requests that they have sent before are answered, also on
// connections that begin later.
func (s *Server) Leave() {
	s.mu.Lock()
	s.leaving = true
	s.mu.Unlock()
	for _, c := range s.appendConns(nil) {
		c.leave()
	}
}

// Wait waits until the last connection has ended, after Leave or Close.
func (s *Server) Wait(ctx context.Context) error {
	s.mu.Lock()
	if len(s.conns) > 0 && s.ended == nil {
		s.ended = make(chan struct{})
	}
	ended := s.ended
	s.mu.Unlock()
	if ended != nil {
		select {
		case <-ended:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	s.background.Wait()
	return nil
}

// Close closes every connection. It does not wait for handlers.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	for _, c := range s.appendConns(nil) {
		c.mu.Lock()
		c.fail(net.ErrClosed)
		c.mu.Unlock()
	}
}

// setDate updates the Date field, encoded with its index in HPACK's static table.
func (s *Server) setDate(now time.Time) {
	field := appendField(nil, "Date", now.UTC().Format(http.TimeFormat))
	s.date.Store(&field)
}

func (s *Server) logf(format string, args ...any) {
	if s.ErrorLog != nil {
		s.ErrorLog.Printf("http2: "+format, args...)
	}
}
