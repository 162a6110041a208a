package httpserver

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit/long"
)

// A test whose client must act before a timeout runs in simulated time. The others wait for the server to act.

func TestHeaderTimeout(t *testing.T) {
	onBoth(t, func(t *testing.T, e testServer) {
		synctest.Test(t, func(t *testing.T) {
			r := e.run(t, http.NotFoundHandler(), options{header: 300 * time.Millisecond, inMemory: true})
			silent, slow := r.dial(t), r.dial(t)
			_, _ = io.WriteString(slow, "GET / HTTP/1.1\r\nHost:")
			got := readAll(t, slow)
			// net/http closes without a response.
			saysWhy := strings.HasPrefix(got, "HTTP/1.1 408 ") && strings.Contains(got, "Connection: close")
			if e.name == "httpserver" && !saysWhy {
				t.Errorf("half a head got %q", got)
			}
			if got := readAll(t, silent); got != "" {
				t.Errorf("silence got %q", got)
			}
		})
	})
}

// A client that sends its head byte by byte gets no more time than others.
func TestHeaderTimeoutIsForTheWholeHead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := runOurs(t, http.NotFoundHandler(), options{header: 300 * time.Millisecond, inMemory: true})
		c := r.dial(t)
		drip := time.NewTicker(20 * time.Millisecond)
		defer drip.Stop()
		done := make(chan string, 1)
		go func() { b, _ := io.ReadAll(c); done <- string(b) }()
		_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nX: ")
		for {
			select {
			case <-drip.C:
				_, _ = io.WriteString(c, "x")
			case got := <-done:
				if !strings.HasPrefix(got, "HTTP/1.1 408 ") {
					t.Errorf("got %q", got)
				}
				return
			}
		}
	})
}

func TestIdleTimeout(t *testing.T) {
	long.Test(t)
	t.Parallel()
	onBoth(t, func(t *testing.T, e testServer) {
		r := e.run(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), options{idle: 300 * time.Millisecond})
		c := r.dial(t)
		br := bufio.NewReader(c)
		_, _ = io.WriteString(c, get)
		if a, err := readResponse(br, "GET"); err != nil || a.Close {
			t.Fatalf("got %+v, %v", a, err)
		}
		if b, err := io.ReadAll(br); err != nil || len(b) > 0 {
			t.Errorf("got %q, %v, want the end", b, err)
		}
	})
}

// bodyServer responds with the error that reading the body returned.
func bodyServer(t *testing.T, s *Server) *running {
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/duplex" {
			_ = http.NewResponseController(w).EnableFullDuplex()
		}
		_, err := io.Copy(io.Discard, r.Body)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			w.WriteHeader(http.StatusRequestTimeout)
		}
	})
	return start(t, s)
}

func TestBodyRate(t *testing.T) {
	long.Test(t)
	t.Parallel()
	r := bodyServer(t, &Server{BodyRate: 10_000, BodyGrace: 200 * time.Millisecond})
	c := r.dial(t)
	done := make(chan string, 1)
	go func() { b, _ := io.ReadAll(c); done <- string(b) }()
	_, _ = io.WriteString(c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\n\r\n")
	drip := time.NewTicker(10 * time.Millisecond)
	defer drip.Stop()
	for {
		select {
		case <-drip.C:
			_, _ = io.WriteString(c, "x") // a hundred bytes per second
		case got := <-done:
			if !strings.HasPrefix(got, "HTTP/1.1 408 ") || !strings.Contains(got, "Connection: close") {
				t.Errorf("got %q", got)
			}
			return
		}
	}
}

func TestSilentBodyIsGivenUpWithoutARate(t *testing.T) {
	long.Test(t)
	t.Parallel()
	r := bodyServer(t, &Server{BodyRate: -1, IdleTimeout: 300 * time.Millisecond})
	for _, path := range []string{"/", "/duplex"} {
		c := r.dial(t)
		_, _ = io.WriteString(c, "POST "+path+" HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\nx")
		if got := readAll(t, c); !strings.HasPrefix(got, "HTTP/1.1 408 ") {
			t.Errorf("%s: got %q", path, got)
		}
	}
}

// Time that a handler spends between reads does not count against the client.
func TestBodyRateCountsWaitingOnly(t *testing.T) {
	long.Test(t)
	t.Parallel()
	s := &Server{BodyRate: 1 << 20, BodyGrace: 3 * sweepEvery, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadFull(r.Body, make([]byte, 1))
		time.Sleep(6 * sweepEvery) // several sweeps during which nobody reads
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			t.Errorf("body: %v", err)
		}
	})}
	o := exchangeRaw(t, start(t, s).addr, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello", "POST")
	if !o.KeptOpen {
		t.Errorf("got %+v", o)
	}
}

func TestWriteTimeout(t *testing.T) {
	long.Test(t)
	t.Parallel()
	result := make(chan error, 1)
	canceled := make(chan error, 1)
	s := &Server{WriteTimeout: 300 * time.Millisecond, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var err error
		for err == nil {
			_, err = w.Write(make([]byte, 1<<20))
		}
		result <- err
		canceled <- r.Context().Err()
	})}
	c := start(t, s).dial(t)
	_, _ = io.WriteString(c, get)
	if err := <-result; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("Write: %v", err)
	}
	if <-canceled == nil {
		t.Error("the request continues although its client accepts no data")
	}
}

func TestOwnDeadlines(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, e testServer) {
		r := e.run(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			control := http.NewResponseController(w)
			switch r.URL.Path {
			case "/read":
				if err := control.SetReadDeadline(time.Now().Add(20 * time.Millisecond)); err != nil {
					t.Error(err)
				}
				if _, err := io.ReadAll(r.Body); !errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("%s: body: %v", e.name, err)
				}
			case "/write":
				if err := control.SetWriteDeadline(time.Now().Add(20 * time.Millisecond)); err != nil {
					t.Error(err)
				}
				var err error
				for err == nil {
					_, err = w.Write(make([]byte, 1<<20))
				}
				if !errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("%s: write: %v", e.name, err)
				}
			case "/restored":
				_ = control.SetReadDeadline(time.Now().Add(time.Millisecond))
				_ = control.SetWriteDeadline(time.Now().Add(time.Hour))
			}
		}), options{})
		o := exchangeRaw(t, r.addr, "POST /read HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\n", "POST")
		if o.KeptOpen || len(o.Responses) != 1 || o.Responses[0].Status != "200 OK" {
			t.Errorf("read: %+v", o)
		}
		c := r.dial(t)
		_, _ = io.WriteString(c, "GET /write HTTP/1.1\r\nHost: a\r\n\r\n")
		if _, err := io.Copy(io.Discard, c); err != nil && !errors.Is(err, net.ErrClosed) && endOf(err) != "ended" {
			t.Errorf("write: %v", err)
		}
		if e.name == "httpserver" { // net/http keeps the read deadline when it has no timeouts of its own
			if o := exchangeRaw(t, r.addr, "GET /restored HTTP/1.1\r\nHost: a\r\n\r\n", "GET"); !o.KeptOpen {
				t.Errorf("restored: %+v", o)
			}
		}
	})
}

// slowly reads n bytes per sweep, until it receives an error from until and returns it.
func slowly(c net.Conn, n int, until <-chan error) error {
	_ = c.(*net.TCPConn).SetReadBuffer(4 << 10)
	pace := time.NewTicker(sweepEvery)
	defer pace.Stop()
	for {
		select {
		case err := <-until:
			return err
		case <-pace.C:
			_, _ = io.CopyN(io.Discard, c, int64(n))
		}
	}
}

// largeResponse serves one write that no socket accepts at once, and reports its result.
func largeResponse(t *testing.T, s *Server) (net.Conn, <-chan error) {
	t.Helper()
	result := make(chan error, 1)
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, err := w.Write(make([]byte, 8<<20))
		result <- err
	})
	c := start(t, s).dial(t)
	_, _ = io.WriteString(c, get)
	return c, result
}

// A client that accepts very little data cannot hold a connection for ever.
func TestResponseRate(t *testing.T) {
	t.Parallel()
	c, result := largeResponse(t, &Server{BodyRate: 64 << 20, BodyGrace: sweepEvery})
	if err := slowly(c, 4<<10, result); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want a client disconnected that reads 20 KB/s instead of 64 MB/s", err)
	}
}

// The proxy's connection has been idle for longer than the client's when that is closed.
func TestAProxyMayStayIdleForLonger(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for _, version := range []string{"HTTP/1.1", "HTTP/2"} {
		var opened atomic.Int32
		r := start(t, &Server{
			Handler: write("a"), H2C: true, IdleTimeout: 300 * time.Millisecond,
			IsProxy: func(string) bool { return opened.Add(1) == 1 },
		})
		proxy := &http.Transport{Protocols: new(http.Protocols)}
		proxy.Protocols.SetHTTP1(version == "HTTP/1.1")
		proxy.Protocols.SetUnencryptedHTTP2(version == "HTTP/2")
		defer proxy.CloseIdleConnections()
		for range 3 {
			response, err := (&http.Client{Transport: proxy}).Get("http://" + r.addr)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = io.Copy(io.Discard, response.Body)
			response.Body.Close()
			client := r.dial(t)
			_, _ = io.WriteString(client, get)
			readAll(t, client)
		}
		if n := opened.Load() - 3; n != 1 {
			t.Errorf("%s: the proxy needed %d connections, want 1", version, n)
		}
	}
}
