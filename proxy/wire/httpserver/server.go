package httpserver

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/backoff"
	"sluice/internal/memory"
	"sluice/internal/wait"
	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/serving"
)

// Server serves HTTP/1.1 and HTTP/2 to an [http.Handler]. Its fields must not
// change after the first Serve. Only Handler is required. One Server may serve several
// listeners. It cannot be used again after Shutdown or Close.
type Server struct {
	// Handler responds to the requests.
	//
	// After it has returned, it must not use the request, its header, its URL or the writer, because they then
	// serve another request. It may keep strings from them. It may also keep the body, whose Read then returns
	// http.ErrBodyReadAfterClose.
	Handler http.Handler

	// TLSConfig, if not nil, makes Serve use TLS on every connection. If it names no protocols, h2 and http/1.1
	// are offered.
	TLSConfig *tls.Config

	// Limits bound the size of what a client can send.
	Limits h1.Limits

	// HeaderTimeout bounds the time from the start of a connection, or from the first byte of a later request,
	// to the end of the head. It includes the TLS handshake. Default 10 s. Like all timeouts here, it is
	// checked every 200 ms.
	HeaderTimeout time.Duration

	// IdleTimeout is how long a connection may wait for its next request. Default 75 s.
	IdleTimeout time.Duration

	// IsProxy, if not nil, selects the connections that may wait at least 920 s for their next request.
	IsProxy func(remote string) bool

	// BodyRate is the average number of bytes per second that a client must send of a body for which the
	// handler waits, and accept of a response. The first BodyGrace of waiting does not count. Default 240. With
	// a negative rate, a client only needs to transfer some byte in each IdleTimeout or WriteTimeout. The rate
	// does not apply to full-duplex requests, nor when the handler has set its own deadline.
	BodyRate int

	// BodyGrace is how long waiting for a body is not measured. Default 10 s.
	BodyGrace time.Duration

	// WriteTimeout is how long a client may accept no data of its response. Default 60 s. It does not apply
	// when the handler has set a write deadline.
	WriteTimeout time.Duration

	// BadRequest, if not nil, responds to a request that never reaches the handler: a head that is refused (400,
	// 414, 431, 501, 505) or late (408). The connection then
	// closes. reason is a sentence without any part of the request; remote is the client's address and port.
	BadRequest func(w http.ResponseWriter, proto, remote string, status int, reason string)

	// H2C also serves HTTP/2 on plain connections that begin with its preface (RFC 9113 §3.3).
	H2C bool

	// MaxStreams is how many requests of an HTTP/2 connection run at once. Default 128.
	MaxStreams int

	// Memory, if not nil, is the budget from which HTTP/2 streams borrow larger windows.
	Memory *memory.Budget

	// ErrorLog, if not nil, gets errors that belong to no response: panics, failed handshakes, errors of
	// Accept, and misuse of the writer.
	ErrorLog *log.Logger

	// HandshakeEnded, if not nil, is called for each TLS handshake, in the goroutine of its connection.
	HandshakeEnded func(*Handshake)

	start    sync.Once
	settings serving.Settings // the fields above, with their defaults
	tls      *tls.Config

	closing   atomic.Bool
	leaving   atomic.Bool     // HTTP/2 clients are told to use other connections
	noReuse   atomic.Bool     // see EndKeepAlives
	open      context.Context // ends when closing is set
	stop      context.CancelFunc
	accepting sync.RWMutex // each Serve holds it for reading

	registry   registry
	background sync.WaitGroup // the sweeper
}

func (s *Server) init() {
	s.start.Do(func() {
		s.open, s.stop = context.WithCancel(context.Background())
		s.registry.server = s
		s.registry.wake = wait.NewSignal()
		s.settings = serving.Settings{
			Handler: s.Handler, BadRequest: s.BadRequest, Limits: s.Limits, ErrorLog: s.ErrorLog,
			Memory: s.Memory, MaxStreams: s.MaxStreams,
			HeaderTimeout: cmp.Or(s.HeaderTimeout, 10*time.Second),
			IdleTimeout:   cmp.Or(s.IdleTimeout, 75*time.Second),
			WriteTimeout:  cmp.Or(s.WriteTimeout, time.Minute),
			BodyGrace:     cmp.Or(s.BodyGrace, 10*time.Second),
			BodyRate:      cmp.Or(s.BodyRate, 240),
		}
		if s.BadRequest == nil {
			s.settings.BadRequest = plainBadRequest
		}
		if s.TLSConfig != nil {
			s.tls = notingHellos(s.TLSConfig)
			if len(s.tls.NextProtos) == 0 {
				s.tls.NextProtos = []string{"h2", "http/1.1"}
			}
		}
		s.settings.SetDate(time.Now())
	})
}

// plainBadRequest responds like net/http.
func plainBadRequest(w http.ResponseWriter, _, _ string, status int, reason string) {
	http.Error(w, http.StatusText(status)+": "+reason, status)
}

// acceptBackoff is the delay after temporary errors of Accept.
var acceptBackoff = backoff.Exponential{Min: 5 * time.Millisecond, Max: time.Second}

// Serve accepts connections on l until Shutdown or Close, and then returns http.ErrServerClosed. Any other
// error is that of l. It closes l.
func (s *Server) Serve(l net.Listener) error {
	s.init()
	s.accepting.RLock()
	defer s.accepting.RUnlock()
	closeListener := sync.OnceFunc(func() { _ = l.Close() }) // an error concerns nobody any more
	defer closeListener()
	defer context.AfterFunc(s.open, closeListener)()
	failures := 0 // in a row
	for !s.closing.Load() {
		sock, err := l.Accept()
		if err == nil {
			failures = 0
			c := newConn(s, sock)
			s.registry.add(c)
			go c.serve()
			continue
		}
		if s.closing.Load() {
			break
		}
		// For example, the process has too many open files. The listener still works, and connections will end and
		// free their files.
		//lint:ignore SA1019 only Temporary says that Accept can succeed again
		if t, ok := errors.AsType[net.Error](err); !ok || !t.Temporary() {
			return err
		}
		failures++
		pause := acceptBackoff.After(failures)
		if s.ErrorLog != nil {
			s.ErrorLog.Printf(logPrefix+"accept: %v; again in %v", err, pause)
		}
		_ = wait.Sleep(s.open, pause)
	}
	return http.ErrServerClosed
}

// end stops accepting. Afterwards the listeners are closed, and the registry has all that they have accepted.
func (s *Server) end() {
	s.init()
	s.closing.Store(true)
	s.stop()
	s.accepting.Lock()
	defer s.accepting.Unlock()
}

// Leave tells HTTP/2 clients to use other connections. HTTP/1.1 clients learn it from their next response.
func (s *Server) Leave() {
	s.leaving.Store(true) // for connections that begin later
	for _, e := range s.registry.all() {
		if e.conn.state() == stateHTTP2 {
			e.conn.h2.Leave()
		}
	}
}

// EndKeepAlives closes each HTTP/1.1 connection after its present response.
func (s *Server) EndKeepAlives() { s.noReuse.Store(true) }

// Shutdown stops accepting and closes idle connections. It waits until the others have responded to their request
// (with Connection: close) and have ended, but not for hijacked connections. A request may be on its way on a
// new connection, or on one that became idle without being told to close. Such a connection has one more
// second. If ctx ends first, Shutdown returns its error, and the connections stay open.
func (s *Server) Shutdown(ctx context.Context) error {
	s.end()
	s.Leave()
	if err := s.registry.drain(ctx); err != nil {
		return err
	}
	s.background.Wait()
	return nil
}

// Close stops accepting and closes every connection in any state, except for hijacked ones. It does not wait
// for handlers.
func (s *Server) Close() error {
	s.end()
	s.registry.closeAll()
	return nil
}

// Connections returns the number of open connections, without hijacked ones.
func (s *Server) Connections() int { return len(s.registry.all()) }

const logPrefix = "httpserver: "
