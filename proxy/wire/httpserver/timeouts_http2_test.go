package httpserver

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"sluice/internal/testkit/long"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// h2Client is an HTTP/2 client that can behave as no library would.
type h2Client struct {
	t      *testing.T
	conn   net.Conn
	framer *http2.Framer
}

// Timeouts are those of a [Server].
type Timeouts struct {
	IdleTimeout, BodyGrace, WriteTimeout time.Duration
	BodyRate                             int
}

// http2Servers are the two servers of HTTP/2: that of net/http, and that of a [Server].
var http2Servers = map[string]func(t *testing.T, p Timeouts, h http.HandlerFunc) (address string){
	"net/http": func(t *testing.T, p Timeouts, h http.HandlerFunc) string {
		s := httptest.NewUnstartedServer(h)
		s.EnableHTTP2 = true
		s.StartTLS()
		t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
		return s.Listener.Addr().String()
	},
	"ours": func(t *testing.T, p Timeouts, h http.HandlerFunc) string {
		cert, _ := certificate(t)
		return start(t, &Server{
			Handler: h, TLSConfig: &tls.Config{Certificates: []tls.Certificate{cert}},
			IdleTimeout: p.IdleTimeout, BodyRate: p.BodyRate, BodyGrace: p.BodyGrace, WriteTimeout: p.WriteTimeout,
		}).addr
	},
}

// onHTTP2 runs the test with a [Server].
func onHTTP2(t *testing.T, test func(t *testing.T, dial func(Timeouts, http.HandlerFunc) *h2Client)) {
	t.Parallel()
	test(t, func(p Timeouts, h http.HandlerFunc) *h2Client { return dialHTTP2(t, http2Servers["ours"](t, p, h)) })
}

func dialHTTP2(t *testing.T, address string) *h2Client {
	t.Helper()
	conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}) // a certificate made for this test
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	c := &h2Client{t, conn, http2.NewFramer(conn, conn)}
	io.WriteString(conn, http2.ClientPreface)
	c.must(c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1}))
	return c
}

func (c *h2Client) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *h2Client) request(id uint32, method string, end bool) {
	c.t.Helper()
	c.must(c.tryRequest(id, method, end))
}

func (c *h2Client) tryRequest(id uint32, method string, end bool) error {
	return c.send(id, end, [][2]string{{":method", method}, {":scheme", "https"}, {":authority", "a"}, {":path", "/"}})
}

// send sends a header block.
func (c *h2Client) send(id uint32, end bool, fields [][2]string) error {
	var block bytes.Buffer
	e := hpack.NewEncoder(&block)
	for _, f := range fields {
		c.must(e.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]}))
	}
	return c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block.Bytes(), EndHeaders: true, EndStream: end})
}

// reset waits until the server resets a stream.
func (c *h2Client) reset() error {
	for {
		f, err := c.framer.ReadFrame()
		if err != nil {
			return err
		}
		if _, ok := f.(*http2.RSTStreamFrame); ok {
			return nil
		}
	}
}

func TestASlowBodyOfHTTP2IsGivenUp(t *testing.T) {
	onHTTP2(t, func(t *testing.T, dial func(Timeouts, http.HandlerFunc) *h2Client) {
		got := make(chan error, 1)
		c := dial(Timeouts{BodyRate: 10_000, BodyGrace: 100 * time.Millisecond}, func(_ http.ResponseWriter, r *http.Request) {
			_, err := io.Copy(io.Discard, r.Body)
			got <- err
		})
		c.request(1, "POST", false)
		drip := time.NewTicker(10 * time.Millisecond)
		defer drip.Stop()
		for {
			select {
			case <-drip.C:
				_ = c.framer.WriteData(1, false, []byte("x")) // a hundred bytes per second
			case err := <-got:
				if !errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("the handler reads %v", err)
				}
				return
			}
		}
	})
}

func TestABodyOfHTTP2ThatIsFastEnoughArrives(t *testing.T) {
	onHTTP2(t, func(t *testing.T, dial func(Timeouts, http.HandlerFunc) *h2Client) {
		got := make(chan int64, 1)
		c := dial(Timeouts{BodyRate: 1, BodyGrace: 20 * time.Second}, func(_ http.ResponseWriter, r *http.Request) {
			n, _ := io.Copy(io.Discard, r.Body)
			got <- n
		})
		c.request(1, "POST", false)
		for range 20 {
			c.must(c.framer.WriteData(1, false, make([]byte, 100)))
		}
		c.must(c.framer.WriteData(1, true, nil))
		if n := <-got; n != 2000 {
			t.Errorf("%d bytes", n)
		}
	})
}

// The handler of a client that opens no window returns, whether it waits in a write or has left the last write
// to the server.
func TestAClientThatOpensNoWindowIsGivenUp(t *testing.T) {
	long.Test(t)
	onHTTP2(t, func(t *testing.T, dial func(Timeouts, http.HandlerFunc) *h2Client) {
		for name, size := range map[string]int{"large": 1 << 20, "small": 100} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				done := make(chan error, 1)
				c := dial(Timeouts{WriteTimeout: 200 * time.Millisecond}, func(w http.ResponseWriter, _ *http.Request) {
					_, err := w.Write(make([]byte, size))
					done <- err
				})
				c.request(1, "GET", true)
				c.must(c.reset())
				if err := <-done; err == nil && name == "large" {
					t.Error("a write of which the client accepts nothing succeeds")
				}
			})
		}
	})
}

// A bidirectional stream continues when its client is silent after the response has begun.
func TestConversationsMayBeSilent(t *testing.T) {
	onHTTP2(t, func(t *testing.T, dial func(Timeouts, http.HandlerFunc) *h2Client) {
		got := make(chan error, 1)
		c := dial(Timeouts{BodyRate: 1 << 20, BodyGrace: 50 * time.Millisecond}, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(200)
			_ = http.NewResponseController(w).Flush()
			_, err := io.Copy(io.Discard, r.Body)
			got <- err
		})
		c.request(1, "POST", false)
		time.Sleep(300 * time.Millisecond) // the client is silent
		c.must(c.framer.WriteData(1, true, []byte("x")))
		if err := <-got; err != nil {
			t.Error(err)
		}
	})
}
