// Package serving has what the servers of HTTP/1.1 and HTTP/2 share: their settings, the request that a handler gets,
// what they learn from the header that it sets, and the measure of a client's pace. It reads and writes no connection.
package serving

import (
	"crypto/tls"
	"errors"
	"log"
	"net"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/wire/h1"
)

// Settings are those of [sluice/proxy/wire/httpserver.Server], which describes them and has the defaults.
type Settings struct {
	Handler    http.Handler
	BadRequest func(w http.ResponseWriter, proto, remote string, status int, reason string)
	Limits     h1.Limits
	ErrorLog   *log.Logger
	Memory     *memory.Budget
	MaxStreams int

	HeaderTimeout, IdleTimeout, BodyGrace, WriteTimeout time.Duration
	BodyRate                                            int

	date atomic.Pointer[string]
}

// SetDate sets the value of the Date field. The sweeper calls it several times a second.
func (s *Settings) SetDate(now time.Time) { s.date.Store(new(now.UTC().Format(http.TimeFormat))) }

// Date returns the value of the Date field.
func (s *Settings) Date() string { return *s.date.Load() }

// Conn is a client's connection, in either version.
type Conn struct {
	*Settings
	Sock      net.Conn             // the TCP connection, or TLS over it
	Socket    syscall.RawConn      // of the TCP connection; nil for other types than sockets
	TLS       *tls.ConnectionState // nil for plain connections
	Remote    string
	MinIdle   time.Duration // it may wait this long between requests, even if IdleTimeout is shorter
	Slot      Slot          // the handlers'
	LogPrefix string
}

// Logf logs an error that belongs to no response.
func (c *Conn) Logf(format string, args ...any) {
	if c.ErrorLog != nil {
		c.ErrorLog.Printf(c.LogPrefix+format, args...)
	}
}

// Call calls a handler. It reports whether the handler returned normally. A panic is logged, unless it is
// http.ErrAbortHandler.
func (c *Conn) Call(h http.Handler, w http.ResponseWriter, r *http.Request) (returned bool) {
	defer func() {
		if returned {
			return
		}
		cause := recover()
		if err, ok := cause.(error); !ok || !errors.Is(err, http.ErrAbortHandler) {
			c.Logf("panic serving %s: %v\n%s", c.Remote, cause, debug.Stack())
		}
	}()
	h.ServeHTTP(w, r)
	return true
}

// Refuse is Call for a request that does not reach the handler.
func (c *Conn) Refuse(w http.ResponseWriter, proto string, why *h1.Error) (returned bool) {
	return c.Call(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		c.BadRequest(w, proto, c.Remote, why.Status, why.Reason)
	}), w, nil)
}
