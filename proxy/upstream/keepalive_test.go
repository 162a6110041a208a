package upstream

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
)

// How long an idle connection is reused depends on what the upstream announces and on the configuration. A request
// that could be retried takes no greater risk than others.
func TestIdleConnectionsAreLeftBeforeTheUpstreamClosesThem(t *testing.T) {
	for _, c := range []struct {
		name        string
		header      string
		set         time.Duration
		both        time.Duration // the longest idle time after which a GET and a POST use the connection
		neverReused bool
	}{
		{name: "uvicorn, gunicorn, Go: no announcement", both: 750 * time.Millisecond},
		{name: "Node", header: "Connection: keep-alive\r\nKeep-Alive: timeout=5\r\n", both: 4 * time.Second},
		{name: "Apache", header: "Keep-Alive: timeout=15, max=100\r\nConnection: Keep-Alive\r\n", both: 14 * time.Second},
		{name: "a short announced time", header: "Keep-Alive: max=9,Timeout=1\r\n", both: time.Second / 2},
		{name: "a quoted time", header: "Keep-Alive: timeout=\"3\"\r\n", both: 2 * time.Second},
		{name: "an unrealistic time", header: "Keep-Alive: timeout=99999999999\r\n", both: time.Minute},
		{name: "an hour", header: "Keep-Alive: timeout=3600\r\n", both: time.Minute},
		{name: "nonsense", header: "Keep-Alive: timeout=soon\r\n", both: 750 * time.Millisecond},
		{name: "set", set: 20 * time.Second, both: 20 * time.Second},
		{name: "shorter than configured", header: "Keep-Alive: timeout=5\r\n", set: 20 * time.Second, both: 4 * time.Second},
		{name: "longer than configured", header: "Keep-Alive: timeout=50\r\n", set: 2 * time.Second, both: 2 * time.Second},
		{name: "zero", header: "Keep-Alive: timeout=0\r\n", neverReused: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var made atomic.Int64
			url := script(t, func(_ int, conn *net.TCPConn, r *bufio.Reader) {
				made.Add(1)
				for readRequest(r) != nil {
					io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n"+c.header+"\r\nok")
				}
			})
			reused := func(method string, idle time.Duration) bool {
				r := NewRegistry(Options{}) // not running: the test sets the clock
				timeout := conf.ServiceTimeouts{Keepalive: conf.Duration(c.set)}
				e := use(t, r, conf.Service{Timeout: timeout}, url).Pick(0, nil)
				defer e.retire()
				fetch(t, e, get("/"))
				before := made.Load()
				r.clock.Add(int64(idle))
				out := get("/")
				if method == "POST" {
					out = post(strings.NewReader("x"), 1)
				}
				out.MayRetry = method != "GET without a retry"
				fetch(t, e, out)
				return made.Load() == before
			}
			for _, method := range []string{"GET", "POST", "GET without a retry"} {
				if !c.neverReused && !reused(method, c.both-1) {
					t.Errorf("%s: after %v a new connection was made", method, c.both-1)
				}
				if reused(method, c.both) {
					t.Errorf("%s: the connection was used after %v", method, c.both)
				}
			}
		})
	}
}

// A service that keeps connections for an unusually short time is detected. A restart is not mistaken for that.
func TestShortKeepalivesAreLearnt(t *testing.T) {
	var closing atomic.Bool
	closing.Store(true)
	url := script(t, func(_ int, c *net.TCPConn, r *bufio.Reader) {
		for readRequest(r) != nil {
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
			if closing.Load() {
				return
			}
		}
	})
	r := NewRegistry(Options{}) // not running: the test sets the clock
	e := use(t, r, conf.Service{}, url).Pick(0, nil)
	defer e.retire()
	idle := func(d time.Duration) (usable bool) {
		fetch(t, e, get("/"))
		if closing.Load() {
			testkit.Await(t, "the connection is closed", func() bool {
				c := e.pool.take(forAny)
				defer e.pool.store(c)
				return c.probe() != nil
			})
		}
		r.clock.Add(int64(d))
		e.pool.evict()
		c := e.pool.take(forUnrepeatable)
		if c != nil {
			e.pool.store(c)
		}
		return c != nil
	}
	if idle(100 * time.Millisecond) {
		t.Error("a closed connection is kept")
	}
	closing.Store(false)
	if idle(60 * time.Millisecond) {
		t.Error("a POST uses a connection that may be about to close")
	}
	if !idle(200 * time.Millisecond) {
		t.Error("it was not noticed that the upstream keeps connections again")
	}

	closing.Store(true)
	idle(100 * time.Millisecond)
	closing.Store(false)
	idle(time.Second)
	if !idle(60 * time.Millisecond) {
		t.Error("a connection that was open until it expired did not end the caution")
	}
}

// A worker that restarts closes connections of any age. Requests that can be retried go on using the others, so that a
// busy service does not get a new connection for each of them.
func TestOnlyUnrepeatableRequestsAvoidConnectionsAfterAnEarlyClose(t *testing.T) {
	r := NewRegistry(Options{}) // not running: the clock stands still
	e := use(t, r, conf.Service{}, serve(t, echo)).Pick(0, nil)
	defer e.retire()
	fetch(t, e, get("/"))
	c := e.pool.take(forAny)
	c.noteClosedIdle()
	e.pool.store(c)
	for _, want := range []struct {
		method           string
		mayRetry, reuses bool
	}{{"GET", true, true}, {"GET", false, false}, {"POST", true, false}} {
		reuses := e.takeIdle(&Request{Method: want.method, MayRetry: want.mayRetry}) != nil
		if reuses {
			e.pool.store(c)
		}
		if reuses != want.reuses {
			t.Errorf("the connection is reused: %t, want %+v", reuses, want)
		}
	}
}
