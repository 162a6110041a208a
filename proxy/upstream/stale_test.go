package upstream

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/proxy/wire/rawsock"
)

func TestConnectionClosedWhileIdleIsReplaced(t *testing.T) {
	e := endpointOf(t, script(t, func(_ int, c *net.TCPConn, r *bufio.Reader) {
		if req := readRequest(r); req != nil {
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
		}
	}))
	for i := range 100 {
		out := get("/")
		if i%2 == 1 {
			out = post(strings.NewReader("x"), 1)
		}
		if i%4 == 3 {
			out.BodyLength = -1 // cannot be sent twice
		}
		var idle []*conn
		for c := e.pool.take(forAny); c != nil; c = e.pool.take(forAny) {
			idle = append(idle, c)
		}
		for _, c := range idle {
			testkit.Await(t, "the connection has ended", func() bool { return c.probe() != nil })
			e.pool.put(c)
		}
		fetch(t, e, out)
	}
}

// The peer closes connections at random between two requests, often while the next request is on its way. No
// request may fail, be lost or reach the server twice. A POST is sent again only if the server certainly did
// not see it.
func TestInvariant4_NoErrorWhenIdleConnectionsAreClosed(t *testing.T) {
	const requests, workers = 10000, 8
	var served atomic.Int64
	e := endpointOf(t, script(t, func(_ int, c *net.TCPConn, r *bufio.Reader) {
		for {
			if readRequest(r) == nil {
				return
			}
			served.Add(1)
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
			switch rand.IntN(20) {
			case 0:
				return
			case 1:
				time.Sleep(time.Duration(rand.IntN(50)) * time.Microsecond)
				if r.Buffered() == 0 && rand.IntN(2) == 0 {
					c.CloseWrite() // half-closed: only the end of stream shows it
					io.Copy(io.Discard, r)
				}
				return
			}
		}
	}))
	var all sync.WaitGroup
	var lost atomic.Int64
	for range workers {
		all.Go(func() {
			var in Response
			for i := range requests / workers {
				out := get("/")
				if i%8 == 0 {
					out = post(strings.NewReader("hello"), 5)
				}
				_, err := exchange(e, out, &in)
				if i%8 != 0 && MaybeStale(err) { // the caller's one retry
					out = get("/")
					out.NewConn = true
					_, err = exchange(e, out, &in)
				}
				var f *Error
				switch {
				case err == nil:
				case out.Method == "" && errors.As(err, &f) && f.Kind == Reset && f.Sent && i%8 == 0:
					lost.Add(1) // the server's kernel received it after the server had closed: must not be repeated
				default:
					t.Errorf("request %d: %v", i, err)
				}
			}
		})
	}
	all.Wait()
	t.Logf("%d served, %d POSTs not repeated", served.Load(), lost.Load())
	if n := lost.Load(); n > requests/8/20 {
		t.Errorf("%d POSTs were not repeated", n)
	}
	awaitIdle(t, e)
}

func TestHalfClosedConnectionIsFoundByTheProbe(t *testing.T) {
	e := endpointOf(t, script(t, func(n int, c *net.TCPConn, r *bufio.Reader) {
		readRequest(r)
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
		if n == 0 {
			c.CloseWrite() // keeps reading, as nginx's lingering close does
		}
		io.Copy(io.Discard, r)
	}))
	fetch(t, e, get("/"))
	c := e.pool.take(forAny)
	testkit.Await(t, "the end of stream has arrived", func() bool { return c.probe() != nil })
	e.pool.put(c)
	fetch(t, e, post(strings.NewReader("x"), 1))
}

func TestUnaskedBytesEndAConnection(t *testing.T) {
	speak, spoken := make(chan bool), make(chan bool)
	e := endpointOf(t, script(t, func(n int, c *net.TCPConn, r *bufio.Reader) {
		for readRequest(r) != nil {
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
			if n == 0 {
				<-speak
				io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\npoison")
				spoken <- true
			}
		}
	}))
	fetch(t, e, get("/"))
	speak <- true
	<-spoken
	c := e.pool.take(forAny)
	testkit.Await(t, "the bytes have arrived", func() bool { return c.probe() != nil })
	e.pool.put(c)
	if _, body := fetch(t, e, get("/")); body != "ok" {
		t.Errorf("got %q: unexpected bytes were read as the response", body)
	}
}

// A reset of a new connection does not mean that the connection was stale.
func TestFreshConnectionIsNotTriedAgain(t *testing.T) {
	var conns atomic.Int64
	e := endpointOf(t, script(t, func(_ int, c *net.TCPConn, r *bufio.Reader) {
		conns.Add(1)
		readRequest(r)
	}))
	_, err := exchange(e, get("/"), new(Response))
	var f *Error
	if !errors.As(err, &f) || f.Kind != Reset || !f.Sent || f.BodyRead {
		t.Errorf("got %+v", err)
	}
	if n := conns.Load(); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
}

// A POST that the upstream has received is not sent again when the connection then ends.
func TestReceivedPostIsNotRepeated(t *testing.T) {
	var posts atomic.Int64
	e := endpointOf(t, script(t, func(_ int, c *net.TCPConn, r *bufio.Reader) {
		for {
			req := readRequest(r)
			if req == nil {
				return
			}
			if req.Method == "POST" {
				posts.Add(1)
				return
			}
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
		}
	}))
	for range 20 {
		fetch(t, e, get("/"))
		out := post(strings.NewReader("once"), 4)
		err := e.Do(context.Background(), out, new(Response))
		var f *Error
		if !errors.As(err, &f) || f.Kind != Reset || !f.Sent || f.BodyRead {
			t.Fatalf("got %+v, want a reset with the body buffered", err)
		}
		out.Release()
	}
	if n := posts.Load(); n != 20 {
		t.Errorf("the server saw %d POSTs, want 20", n)
	}
}

func TestABufferedRequestCanBeTriedElsewhere(t *testing.T) {
	dead := endpointOf(t, "http://127.0.0.1:1")
	live := endpointOf(t, serve(t, echo))
	out := post(strings.NewReader("hello"), 5)
	err := dead.Do(context.Background(), out, new(Response))
	var f *Error
	if !errors.As(err, &f) || f.Kind != Connect || f.Sent || f.BodyRead {
		t.Fatalf("got %+v", err)
	}
	if _, body := fetch(t, live, out); body != "POST hello" {
		t.Errorf("got %q", body)
	}
}

func TestIdleConnectionsAreEvictedByAge(t *testing.T) {
	long.Test(t)
	r := running(t, Options{IdleTimeout: 50 * time.Millisecond})
	e := use(t, r, conf.Service{}, serve(t, echo)).Pick(0, nil)
	fetch(t, e, get("/"))
	testkit.Await(t, "the idle connection is gone", func() bool { return e.pool.open.Load() == 0 })
}

func TestOldConnectionsAreNotUsedAgain(t *testing.T) {
	r := NewRegistry(Options{}) // not running: the test sets the clock
	var made atomic.Int64
	s := httptest.NewUnstartedServer(http.HandlerFunc(echo))
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			made.Add(1)
		}
	}
	s.Start()
	defer s.Close()
	kept := conf.Service{Timeout: conf.ServiceTimeouts{Keepalive: conf.Duration(2 * time.Hour)}}
	e := use(t, r, kept, s.URL).Pick(0, nil)
	for _, step := range []struct {
		age  time.Duration
		made int64
	}{{0, 1}, {time.Hour, 1}, {time.Hour + 1, 1}, {time.Hour + 1, 2}} {
		r.clock.Store(int64(step.age))
		fetch(t, e, get("/"))
		if made.Load() != step.made {
			t.Errorf("at the age of %v: %d connections were made, want %d", step.age, made.Load(), step.made)
		}
	}
}

// The decision whether the upstream saw the next request depends on all bytes that a connection has carried,
// bodies included.
func TestBytesOfAnUploadCount(t *testing.T) {
	e := endpointOf(t, serve(t, echo))
	fetch(t, e, post(strings.NewReader(strings.Repeat("x", 3*maxBufferedBody)), 3*maxBufferedBody))
	c := e.pool.take(forAny)
	if c == nil {
		t.Fatal("the connection is not kept")
	}
	defer e.pool.put(c)
	if _, ok := rawsock.Acknowledged(c.raw); !ok {
		if runtime.GOOS == "linux" {
			t.Error("the system does not tell what was acknowledged")
		}
		return
	}
	testkit.Await(t, "everything is acknowledged and counted", func() bool {
		acked, _ := rawsock.Acknowledged(c.raw)
		return acked == c.total+1
	})
}
