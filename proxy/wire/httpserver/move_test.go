package httpserver

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/netset"
	"sluice/internal/testkit"
	"sluice/proxy/wire/connlimit"
)

// goroutineID returns the number of the calling goroutine. The runtime never uses one twice.
func goroutineID() string {
	var buf [32]byte
	return strings.Fields(string(buf[:runtime.Stack(buf[:], false)]))[1]
}

// echoWithGoroutine responds with the request's body, and names the goroutine of the connection.
func echoWithGoroutine(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Goroutine", goroutineID())
	_, _ = w.Write(body)
}

func postOf(body string) string {
	return fmt.Sprintf("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
}

// withAndWithoutTLS runs the test with a nil configuration, and with one of a server.
func withAndWithoutTLS(t *testing.T, test func(t *testing.T, config *tls.Config)) {
	cert, _ := certificate(t)
	t.Run("plain", func(t *testing.T) { test(t, nil) })
	t.Run("TLS", func(t *testing.T) { test(t, &tls.Config{Certificates: []tls.Certificate{cert}}) })
}

// heldConn is a client's socket that can hold back what is written. So a test can cut a TLS record anywhere.
type heldConn struct {
	net.Conn
	held *bytes.Buffer // nil: writes pass
}

func (c *heldConn) Write(p []byte) (int, error) {
	if c.held != nil {
		return c.held.Write(p)
	}
	return c.Conn.Write(p)
}

// idleClient is the client of a connection to echoWithGoroutine.
type idleClient struct {
	t    *testing.T
	sock *heldConn
	out  io.Writer // sock, or TLS on it
	in   *bufio.Reader

	goroutine string // of the last response
	isLast    bool   // that response had Connection: close
}

// newIdleClient sends a first request on sock.
func newIdleClient(t *testing.T, sock net.Conn, config *tls.Config) *idleClient {
	t.Helper()
	c := &idleClient{t: t, sock: &heldConn{Conn: sock}}
	var top net.Conn = c.sock
	if config != nil {
		top = tls.Client(c.sock, &tls.Config{InsecureSkipVerify: true})
	}
	c.out, c.in = top, bufio.NewReader(top)
	if _, err := io.WriteString(top, postOf("first")); err != nil {
		t.Fatal(err)
	}
	c.receive("first")
	return c
}

// encode returns the bytes that carry text on the socket. They must be sent next.
func (c *idleClient) encode(text string) []byte {
	held := new(bytes.Buffer)
	c.sock.held = held
	_, _ = io.WriteString(c.out, text) // a buffer does not fail
	c.sock.held = nil
	return held.Bytes()
}

func (c *idleClient) send(wire []byte) {
	c.t.Helper()
	if _, err := c.sock.Write(wire); err != nil {
		c.t.Fatalf("sending a request: %v", err)
	}
}

// receive reads a response, which must have this body. It reports whether the connection has moved since the last one.
func (c *idleClient) receive(want string) (moved bool) {
	c.t.Helper()
	resp, err := http.ReadResponse(c.in, nil)
	if err != nil {
		c.t.Fatalf("the request %q has no response: %v", want, err)
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK || string(body) != want {
		c.t.Fatalf("got %s with %q, %v; want 200 with %q", resp.Status, body, err, want)
	}
	before := c.goroutine
	c.goroutine, c.isLast = resp.Header.Get("Goroutine"), resp.Close
	return c.goroutine != before
}

func (c *idleClient) roundTrip() (moved bool) {
	c.t.Helper()
	c.send(c.encode(postOf("next")))
	return c.receive("next")
}

// awaitEnd returns when the server has closed the connection without a further byte.
func (c *idleClient) awaitEnd() {
	c.t.Helper()
	if rest, err := io.ReadAll(c.in); err != nil || len(rest) > 0 {
		c.t.Fatalf("got %q, %v; want the end of the connection", rest, err)
	}
}

// idleConn returns the server's only connection as soon as it is idle, and its state word. It does not sleep, so it
// also works while simulated time stands still.
func (r *running) idleConn(t *testing.T) (*conn, uint64) {
	t.Helper()
	for {
		all := r.server.registry.all()
		if len(all) != 1 {
			t.Fatalf("the server has %d connections, want 1", len(all))
		}
		c := all[0].conn
		if word := c.stateWord.Load(); connState(word)&stateMask == stateIdle {
			return c, word
		}
		runtime.Gosched()
	}
}

// watchedPipes is a server in memory, whose reads a test can count and follow.
type watchedPipes struct {
	*testkit.PipeListener
	*running
	config      *tls.Config
	interrupted atomic.Int64           // reads that have timed out
	afterRead   atomic.Pointer[func()] // runs once, when the next read of the server is about to return
}

func newWatchedPipes(t *testing.T, s *Server) *watchedPipes {
	w := &watchedPipes{PipeListener: testkit.NewPipeListener(), config: s.TLSConfig}
	if s.Handler == nil {
		s.Handler = http.HandlerFunc(echoWithGoroutine)
	}
	w.running = startOn(t, s, w)
	return w
}

func (w *watchedPipes) Accept() (net.Conn, error) {
	c, err := w.PipeListener.Accept()
	return watchedPipe{c, w}, err
}

// connect returns the client of a connection that has served a request, and is idle.
func (w *watchedPipes) connect(t *testing.T) *idleClient {
	t.Helper()
	sock, err := w.Dial(t.Context(), "", "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sock.Close() })
	c := newIdleClient(t, sock, w.config)
	synctest.Wait()
	return c
}

type watchedPipe struct {
	net.Conn
	watch *watchedPipes
}

func (c watchedPipe) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if failure, ok := err.(net.Error); ok && failure.Timeout() {
		c.watch.interrupted.Add(1)
	}
	if hook := c.watch.afterRead.Swap(nil); hook != nil {
		(*hook)()
	}
	return n, err
}

func TestAConnectionMovesOnceInEachPauseOfTenSeconds(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		synctest.Test(t, func(t *testing.T) {
			w := newWatchedPipes(t, &Server{TLSConfig: config})
			client := w.connect(t)
			for _, c := range []struct {
				pause time.Duration
				moves int64
			}{{9900 * time.Millisecond, 0}, {11 * time.Second, 1}, {9 * time.Second, 0}, {time.Minute, 1}} {
				time.Sleep(c.pause)
				moved, moves := client.roundTrip(), w.interrupted.Swap(0)
				if moves != c.moves || moved != (c.moves > 0) {
					t.Errorf("a pause of %v has %d moves (new goroutine: %t), want %d", c.pause, moves, moved, c.moves)
				}
			}
		})
	})
}

func TestAMoveDoesNotChangeTheIdleTimeout(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		for _, timeout := range []time.Duration{moveAfter, moveAfter + sweepEvery, 15 * time.Second, 75 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				client := newWatchedPipes(t, &Server{TLSConfig: config, IdleTimeout: timeout}).connect(t)
				began := time.Now()
				client.awaitEnd()
				if took := time.Since(began); took < timeout || took > timeout+2*sweepEvery {
					t.Errorf("the connection ends after %v, want %v and up to two sweeps", took, timeout)
				}
			})
		}
	})
}

func TestASweepMovesAtMost256Connections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchedPipes(t, &Server{})
		for range batchConns + 100 {
			w.connect(t)
		}
		var moves []int64
		time.Sleep(sweepEvery / 2)
		for range 20 * time.Second / sweepEvery {
			time.Sleep(sweepEvery)
			if n := w.interrupted.Swap(0); n > 0 {
				moves = append(moves, n)
			}
		}
		if want := []int64{256, 256, 256, 256, 100}; !slices.Equal(moves, want) {
			t.Errorf("the sweeps move %v connections, want %v", moves, want)
		}
	})
}

// With TLS, the move interrupts the read of a record. Without it, the request has begun and the move is too late.
func TestAMoveAfterAnyByteOfARequestLosesNothing(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		synctest.Test(t, func(t *testing.T) {
			w := newWatchedPipes(t, &Server{TLSConfig: config})
			client := w.connect(t)
			for cut, size := 1, 2; cut < size; cut++ {
				c, word := w.idleConn(t)
				wire := client.encode(postOf("cut"))
				size = len(wire)
				client.send(wire[:cut])
				synctest.Wait()
				c.askToMove(word)
				synctest.Wait()
				client.send(wire[cut:])
				if moved, want := client.receive("cut"), config != nil; moved != want {
					t.Errorf("after %d of %d bytes, the connection has moved: %t, want %t", cut, size, moved, want)
				}
			}
		})
	})
}

// The sweeper sets its deadline when the first bytes are read, but the connection still counts as idle.
func TestARequestThatOvertakesAMoveDoesNotSeeItsDeadline(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		synctest.Test(t, func(t *testing.T) {
			w := newWatchedPipes(t, &Server{TLSConfig: config})
			client := w.connect(t)
			c, word := w.idleConn(t)
			asked := false
			w.afterRead.Store(new(func() { asked = c.askToMove(word) }))
			request := postOf("late")
			client.send(client.encode(request[:5]))
			synctest.Wait()
			if !asked || w.interrupted.Load() > 0 {
				t.Fatalf("asked to move: %t, reads that failed: %d; want true and 0", asked, w.interrupted.Load())
			}
			client.send(client.encode(request[5:]))
			if client.receive("late") || client.roundTrip() {
				t.Error("the connection has moved, although it was not idle")
			}
		})
	})
}

func TestAMoveDoesNotUndoTheClosingOfAConnection(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		synctest.Test(t, func(t *testing.T) {
			w := newWatchedPipes(t, &Server{TLSConfig: config})
			client := w.connect(t)
			c, word := w.idleConn(t)
			w.afterRead.Store(new(func() { c.closeIf(stateIdle) }))
			c.askToMove(word)
			synctest.Wait()
			if n := w.server.Connections(); n != 0 {
				t.Fatalf("the server has %d connections, want 0", n)
			}
			client.awaitEnd()
		})
	})
}

func TestALateMoveLeavesAHijackedConnectionAlone(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		synctest.Test(t, func(t *testing.T) {
			tunnel := func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost {
					echoWithGoroutine(w, r)
					return
				}
				sock, _, err := http.NewResponseController(w).Hijack()
				if err != nil {
					t.Error(err)
					return
				}
				defer sock.Close()
				_, _ = io.Copy(sock, sock)
			}
			w := newWatchedPipes(t, &Server{TLSConfig: config, Handler: http.HandlerFunc(tunnel)})
			client := w.connect(t)
			c, word := w.idleConn(t)
			client.send(client.encode(get))
			synctest.Wait()
			c.askToMove(word)
			time.Sleep(2 * moveAfter)
			client.send(client.encode("ping\n"))
			if got, err := client.in.ReadString('\n'); got != "ping\n" {
				t.Errorf("the tunnel returns %q, %v; want ping", got, err)
			}
		})
	})
}

func TestAMoveKeepsThePROXYHeaderAndTheCountOfAConnection(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		limits := connlimit.New(new(connlimit.Table), nil)
		balancer := netset.New([]netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")})
		limits.Use(connlimit.Rules{Max: 1, PerAddress: 1, Trusted: balancer, ProxyProtocol: true})
		handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.RemoteAddr != "192.0.2.1:1234" {
				t.Errorf("the client is %s, want 192.0.2.1:1234", r.RemoteAddr)
			}
			echoWithGoroutine(w, r)
		})
		r := startOn(t, &Server{TLSConfig: config, Handler: handler}, limits.Listen(listen(t)))
		sock := r.dial(t)
		_, _ = io.WriteString(sock, "PROXY TCP4 192.0.2.1 192.0.2.2 1234 80\r\n")
		client := newIdleClient(t, sock, config)
		c, word := r.idleConn(t)
		c.askToMove(word)
		testkit.Await(t, "the wait is interrupted", func() bool {
			c.move.mu.Lock()
			defer c.move.mu.Unlock()
			return !c.move.asked
		})
		if moved := client.roundTrip(); !moved || limits.Open() != 1 {
			t.Errorf("moved: %t, with %d open connections; want true and 1", moved, limits.Open())
		}
		_ = sock.Close()
		testkit.Await(t, "the connection does not count any more", func() bool { return limits.Open() == 0 })
	})
}

type closeCounter struct{ atomic.Int64 }

func (c *closeCounter) Close() error {
	c.Add(1)
	return nil
}

func TestShutdownWaitsForAConnectionThatHasMoved(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		synctest.Test(t, func(t *testing.T) {
			w := newWatchedPipes(t, &Server{TLSConfig: config})
			client := w.connect(t)
			c, _ := w.idleConn(t)
			var slot closeCounter
			c.Slot.Fill(&slot)
			time.Sleep(moveAfter + time.Second)
			request := postOf("slow")
			client.send(client.encode(request[:len(request)-1]))
			ended := make(chan error, 1)
			synctest.Wait()
			go func() { ended <- w.server.Shutdown(t.Context()) }()
			time.Sleep(2 * shutdownGrace)
			if n := w.server.Connections(); n != 1 || len(ended) > 0 || slot.Load() > 0 {
				t.Fatalf("%d connections, %d results of Shutdown, %d closed slots; want 1, 0, 0", n, len(ended), slot.Load())
			}
			client.send(client.encode(request[len(request)-1:]))
			if moved := client.receive("slow"); !moved || !client.isLast {
				t.Errorf("moved: %t, Connection: close: %t; want both", moved, client.isLast)
			}
			client.awaitEnd()
			if err := <-ended; err != nil || slot.Load() != 1 {
				t.Errorf("Shutdown returns %v, and the slot was closed %d times; want nil and 1", err, slot.Load())
			}
		})
	})
}
