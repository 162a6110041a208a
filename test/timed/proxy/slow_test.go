package proxy

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"sluice/internal/testkit"
	"sluice/test/internal/catest"
)

const slowConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners:
  - {address: "{{.Listen}}", timeout: {header: 2s, body: 500ms, write: 1s}, min_rate: 10KiB}
  - {address: "{{.Secure}}", timeout: {header: 2s, body: 500ms, write: 1s}, min_rate: 10KiB, tls: {certificates: [{cert: "{{.Dir}}/api.pem", key: "{{.Dir}}/api-key.pem"}]}}
admin: {address: "{{.Admin}}"}
services:
  app: {upstreams: ["{{.Upstream}}"]}
routes:
  - {path: /*, service: app, auth: none}
limits: {anonymous: {requests: 10000000, per: 1h}}
waf: {mode: block}
logs: {access: {file: "{{.Dir}}/access.log"}, security: {file: "{{.Dir}}/security.log"}}
`

// slowGateway is a gateway with short time-outs. Its service can send large and slow responses, and counts its
// concurrent requests.
type slowGateway struct {
	*testkit.Gateway
	plain, secure string
	running, most atomic.Int64 // requests at the service: now, and at most
	requests      atomic.Int64
}

func startSlow(t *testing.T) *slowGateway {
	g := &slowGateway{secure: testkit.FreeAddr(t)}
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.requests.Add(1)
		n := g.running.Add(1)
		defer g.running.Add(-1)
		for m := g.most.Load(); n > m && !g.most.CompareAndSwap(m, n); m = g.most.Load() {
		}
		io.Copy(io.Discard, r.Body)
		switch r.URL.Path {
		case "/large":
			for chunk := make([]byte, 1<<20); r.Context().Err() == nil; {
				if _, err := w.Write(chunk); err != nil {
					return
				}
			}
		case "/slow":
			select {
			case <-r.Context().Done():
			case <-time.After(time.Second):
			}
		}
	}))
	t.Cleanup(up.Close)
	dir := t.TempDir()
	catest.WriteCert(t, dir, "api", 1, "api.example")
	g.Gateway = testkit.StartGateway(t, slowConfig, map[string]any{"Dir": dir, "Secure": g.secure, "Upstream": up.URL})
	g.plain = strings.TrimPrefix(g.URL, "http://")
	return g
}

// good sends ordinary requests until stop is called, and returns how many failed.
func (g *slowGateway) good(t *testing.T) (stop func() (sent, failed int)) {
	client, end, done := g.Client(t), make(chan struct{}), make(chan [2]int)
	go func() {
		var sent, failed int
		for {
			select {
			case <-end:
				done <- [2]int{sent, failed}
				return
			default:
			}
			sent++
			if a, err := client.Try(http.MethodGet, "/"); err != nil || a.Status != 200 {
				if failed++; failed == 1 {
					t.Logf("the good client's request %d: %+v, %v", sent, a, err)
				}
			}
		}
	}()
	return func() (int, int) { close(end); r := <-done; return r[0], r[1] }
}

// closedWithin reads from c until it is closed, and returns what it received.
func closedWithin(c net.Conn, d time.Duration) (string, error) {
	c.SetReadDeadline(time.Now().Add(d))
	b, err := io.ReadAll(c)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return string(b), err
	}
	return string(b), nil // closed or reset
}

func (g *slowGateway) dialTLS(t *testing.T, protocols ...string) net.Conn {
	t.Helper()
	c, err := tls.Dial("tcp", g.secure, &tls.Config{InsecureSkipVerify: true, NextProtos: protocols}) // a certificate made for this test
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// h2Attacker is an HTTP/2 client that can send frames in any order.
type h2Attacker struct {
	net.Conn
	*http2.Framer
}

func (g *slowGateway) attack(t *testing.T, window uint32) h2Attacker {
	c := g.dialTLS(t, "h2")
	io.WriteString(c, http2.ClientPreface)
	a := h2Attacker{c, http2.NewFramer(c, c)}
	if err := a.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: window}); err != nil {
		t.Fatal(err)
	}
	return a
}

func (a h2Attacker) head(id uint32, method, path string, endHeaders, end bool) error {
	var block bytes.Buffer
	e := hpack.NewEncoder(&block)
	for _, f := range [][2]string{{":method", method}, {":scheme", "https"}, {":authority", "api.example"}, {":path", path}} {
		if err := e.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]}); err != nil {
			return err
		}
	}
	return a.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block.Bytes(), EndHeaders: endHeaders, EndStream: end})
}

// await reads frames until want returns true or the connection ends.
func (a h2Attacker) await(want func(http2.Frame) bool) error {
	a.SetReadDeadline(time.Now().Add(20 * time.Second))
	for {
		f, err := a.ReadFrame()
		if err != nil {
			return err
		}
		if want(f) {
			return nil
		}
	}
}

// TestSlowClientsHoldNothing: the gateway ends connections with a slow header or body, and those whose client does
// not read the response, over HTTP/1.1 and HTTP/2. Meanwhile it serves other clients.
func TestSlowClientsHoldNothing(t *testing.T) {
	t.Parallel()
	g := startSlow(t)
	stop := g.good(t)

	// Slowloris: each client sends a byte of its header from time to time.
	var heads [100]net.Conn
	for i := range heads {
		c, err := net.Dial("tcp", g.plain)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		heads[i] = c
		io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\nX-A: ")
		ended := make(chan struct{})
		t.Cleanup(func() { <-ended })
		go func() {
			defer close(ended)
			for {
				if _, err := io.WriteString(c, "b"); err != nil {
					return
				}
				time.Sleep(100 * time.Millisecond) // the slow client
			}
		}()
	}
	for i, c := range heads {
		if text, err := closedWithin(c, 20*time.Second); err != nil || text != "" && !strings.HasPrefix(text, "HTTP/1.1 408") {
			t.Fatalf("head %d: %q, %v", i, text, err)
		}
		c.Close() // ends its writer
	}
	// A client that sends no TLS handshake.
	silent, err := net.Dial("tcp", g.secure)
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if _, err := closedWithin(silent, 20*time.Second); err != nil {
		t.Errorf("a handshake: %v", err)
	}

	// A body that stops after one byte.
	slow, err := net.Dial("tcp", g.plain)
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	io.WriteString(slow, "POST / HTTP/1.1\r\nHost: a\r\nContent-Type: image/png\r\nContent-Length: 100000\r\n\r\nx")
	if text, err := closedWithin(slow, 20*time.Second); err != nil || !strings.HasPrefix(text, "HTTP/1.1 408") {
		t.Errorf("a body of HTTP/1.1: %q, %v", text, err)
	}
	h2 := g.attack(t, 65535)
	if err := h2.head(1, "POST", "/", true, false); err != nil {
		t.Fatal(err)
	}
	var status string
	decoder := hpack.NewDecoder(4096, func(f hpack.HeaderField) {
		if f.Name == ":status" {
			status = f.Value
		}
	})
	if err := h2.await(func(f http2.Frame) bool {
		h, ok := f.(*http2.HeadersFrame)
		if ok {
			decoder.Write(h.HeaderBlockFragment())
		}
		return ok
	}); err != nil || status != "408" {
		t.Errorf("a body of HTTP/2: status %q, %v", status, err)
	}

	// Endless responses that the client does not read: over HTTP/1.1, and over HTTP/2 with a window of one
	// byte.
	deaf, err := net.Dial("tcp", g.plain)
	if err != nil {
		t.Fatal(err)
	}
	defer deaf.Close()
	io.WriteString(deaf, "GET /large HTTP/1.1\r\nHost: a\r\n\r\n")
	shut := g.attack(t, 1)
	if err := shut.head(1, "GET", "/large", true, true); err != nil {
		t.Fatal(err)
	}
	if err := shut.await(func(f http2.Frame) bool { _, ok := f.(*http2.RSTStreamFrame); return ok }); err != nil {
		t.Errorf("an answer of HTTP/2 without a window: %v", err)
	}
	sent, failed := stop()
	testkit.Eventually(t, testkit.Timeout, func() error {
		if n := g.running.Load(); n != 0 {
			return fmt.Errorf("the service still has %d requests of clients that do not read", n)
		}
		return nil
	})
	if failed > 0 || sent == 0 {
		t.Errorf("%d of %d requests of a good client failed", failed, sent)
	}
}

// TestFloodsOfHTTP2AreBounded sends streams that are reset at once (CVE-2023-44487), and a header that never ends
// (CVE-2024-24549 and similar ones).
func TestFloodsOfHTTP2AreBounded(t *testing.T) {
	g := startSlow(t)
	stop := g.good(t)

	const streams = 20_000
	resets := g.attack(t, 65535)
	ended := make(chan error, 1)
	go func() { // reads the frames of the server
		ended <- resets.await(func(http2.Frame) bool { return false })
	}()
	opened := 0
	for ; opened < streams; opened++ {
		id := uint32(2*opened + 1)
		if resets.head(id, "GET", "/slow", true, true) != nil || resets.WriteRSTStream(id, http2.ErrCodeCancel) != nil {
			break
		}
	}
	resets.Close()
	if err := <-ended; err == nil {
		t.Error("the connection did not end")
	}
	// This includes the requests of the good client.
	if most := g.most.Load(); most > 2*128 {
		t.Errorf("the service had %d requests at once", most)
	}
	t.Logf("%d streams were opened and reset; the service saw %d requests, %d at once", opened, g.requests.Load(), g.most.Load())

	heads := g.attack(t, 65535)
	if err := heads.head(1, "GET", "/", false, true); err != nil {
		t.Fatal(err)
	}
	go func() { ended <- heads.await(func(http2.Frame) bool { return false }) }()
	var bytes int
	for fragment := []byte(strings.Repeat("\x00\x01a\x7f\x81\x01"+strings.Repeat("b", 256), 60)); ; bytes += len(fragment) {
		if heads.WriteContinuation(1, false, fragment) != nil || bytes > 1<<30 {
			break
		}
	}
	if bytes > 64<<20 {
		t.Errorf("the gateway accepted a header of %d MiB", bytes>>20)
	}
	heads.Close()
	<-ended

	if sent, failed := stop(); failed > 0 || sent == 0 {
		t.Errorf("%d of %d requests of a good client failed", failed, sent)
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		if n := g.running.Load(); n != 0 {
			return fmt.Errorf("the service still has %d requests", n)
		}
		return nil
	})
}
