package upgrade

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// slowReader returns left bytes, at the speed of the download.
type slowReader struct{ left, sincePause int }

func (r *slowReader) Read(b []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	if r.sincePause >= peers.BigBytes/100 {
		r.sincePause = 0
		time.Sleep(peers.PieceDelay)
	}
	n := min(len(b), r.left)
	r.left -= n
	r.sincePause += n
	return n, nil
}

// load is a set of clients, and counts what they did.
type load struct {
	t    *testing.T
	addr string
	stop atomic.Bool
	wg   sync.WaitGroup

	requests, bytes, sockets, events atomic.Int64
	saturation                       *testkit.Process // wrk, which sends without a pause

	mu        sync.Mutex
	latencies []latency
}

type latency struct {
	at   time.Time
	took time.Duration
}

// startLoad saturates the gateway with every kind of traffic. secure is its listener with TLS, other a second one
// without.
func startLoad(t *testing.T, g *testkit.Gateway, secure, other string) *load {
	l := &load{t: t, addr: strings.TrimPrefix(g.URL, "http://")}
	for range 6 {
		l.wg.Go(func() { l.small(peers.StrictClient{Addr: l.addr}, 0) })
	}
	l.wg.Go(func() { l.small(peers.StrictClient{Addr: secure, TLS: true}, 0) })
	l.wg.Go(func() { l.small(peers.StrictClient{Addr: other}, 0) })
	for range 10 { // clients that are idle when the gateway closes their connection
		l.wg.Go(func() { l.small(peers.StrictClient{Addr: l.addr}, 400*time.Millisecond) })
		l.wg.Go(func() { l.small(peers.StrictClient{Addr: secure, TLS: true}, 400*time.Millisecond) })
		l.wg.Go(func() { l.small(peers.StrictClient{Addr: other}, 400*time.Millisecond) })
	}
	l.wg.Go(func() {
		l.big("POST", "/upload", func() io.Reader { return &slowReader{left: peers.BigBytes} })
	})
	l.wg.Go(func() { l.big("GET", "/download", func() io.Reader { return nil }) })
	for range 5 {
		l.wg.Go(l.socket)
		l.wg.Go(l.stream)
	}
	l.wg.Go(l.http2)
	l.saturation = testkit.Start(t, testkit.Command{Path: "wrk",
		Args: []string{"--threads", "2", "--connections", "32", "--duration", "1h", "--timeout", "30s", "--latency", g.URL + "/x"}})
	return l
}

// saturated stops wrk and returns its counts. Errors of any kind fail the test.
func (l *load) saturated() string {
	l.saturation.Signal(syscall.SIGINT) // wrk prints its results
	if code := l.saturation.Wait(bound.Wait(30 * time.Second)); code != 0 {
		l.t.Errorf("wrk: exit code %d", code)
	}
	out := l.saturation.Output()
	count := regexp.MustCompile(`(\d+) requests in`).FindStringSubmatch(out)
	rate := regexp.MustCompile(`Requests/sec: +(\S+)`).FindStringSubmatch(out)
	p99 := regexp.MustCompile(`99% +(\S+)`).FindStringSubmatch(out)
	if count == nil || rate == nil || p99 == nil || strings.Contains(out, "errors") || strings.Contains(out, "Non-2xx") {
		l.t.Fatalf("wrk: %s", out)
	}
	return fmt.Sprintf("wrk: %s requests, %s a second, p99 %s", count[1], rate[1], p99[1])
}

// small sends requests that must not be repeated, one after the other.
func (l *load) small(c peers.StrictClient, pause time.Duration) {
	defer c.Close()
	var own []latency
	for !l.stop.Load() {
		began := time.Now()
		resp, text, err := c.Do("POST", "/x", "", strings.NewReader("hello"), 5)
		if err != nil || resp.StatusCode != 200 || string(text) != "ok" {
			l.t.Errorf("request: %v %v %q", err, resp, text)
			return
		}
		own = append(own, latency{began, time.Since(began)})
		l.requests.Add(1)
		time.Sleep(pause)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latencies = append(l.latencies, own...)
}

func (l *load) big(method, path string, body func() io.Reader) {
	c := peers.StrictClient{Addr: l.addr}
	defer c.Close()
	for began := time.Now(); !l.stop.Load(); {
		before := began
		began = time.Now()
		resp, text, err := c.Do(method, path, "", body(), peers.BigBytes)
		want := peers.BigBytes
		if method == "POST" {
			want = len(strconv.Itoa(peers.BigBytes))
		}
		if err != nil && time.Since(before) > gateways.PublicDrain { // a busy machine needs so long that the upgrade may end it, or the next one
			c.Close()
			continue
		}
		if err != nil || resp.StatusCode != 200 || len(text) != want {
			l.t.Errorf("%s: %v, %d bytes", path, err, len(text))
			return
		}
		l.bytes.Add(peers.BigBytes)
	}
}

// http2 sends concurrent requests over HTTP/2. Its client handles GOAWAY.
func (l *load) http2() {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for !l.stop.Load() {
				r, err := http.NewRequest("GET", "http://"+l.addr+"/x", nil)
				if err != nil {
					l.t.Error(err)
					return
				}
				resp, err := transport.RoundTrip(r)
				if err != nil || resp.ProtoMajor != 2 || resp.StatusCode != 200 {
					l.t.Errorf("over HTTP/2: %v %v", err, resp)
					return
				}
				if _, err := io.Copy(io.Discard, resp.Body); err != nil {
					l.t.Errorf("over HTTP/2: %v", err)
				}
				resp.Body.Close()
				l.requests.Add(1)
			}
		})
	}
	wg.Wait()
}

// socket sends messages on a WebSocket and checks their echo. It opens a new one after a close with 1001. Any other
// end is an error.
func (l *load) socket() {
	for !l.stop.Load() {
		ws, _, err := websocket.Dial(context.Background(), "ws://"+l.addr+"/ws", nil)
		if err != nil {
			l.t.Errorf("open WebSocket: %v", err)
			return
		}
		for err == nil && !l.stop.Load() {
			var text []byte
			if err = ws.Write(context.Background(), websocket.MessageText, []byte("hi")); err == nil {
				_, text, err = ws.Read(context.Background())
			}
			if err == nil && string(text) != "hi" {
				err = fmt.Errorf("echo %q", text)
			}
			time.Sleep(5 * time.Millisecond)
		}
		if err != nil && websocket.CloseStatus(err) != websocket.StatusGoingAway {
			// A write may fail because the gateway has closed the connection. Then the close frame can still be read.
			if _, _, rerr := ws.Read(context.Background()); websocket.CloseStatus(rerr) != websocket.StatusGoingAway {
				l.t.Errorf("WebSocket: %v, then %v", err, rerr)
			}
		}
		ws.CloseNow()
		l.sockets.Add(1)
	}
}

// stream reads events. The stream must end as if the service had ended it.
func (l *load) stream() {
	transport := &http.Transport{DisableKeepAlives: true}
	for !l.stop.Load() {
		ctx, cancel := context.WithCancel(context.Background())
		r, err := http.NewRequestWithContext(ctx, "GET", "http://"+l.addr+"/events", nil)
		if err != nil {
			l.t.Error(err)
		}
		resp, err := transport.RoundTrip(r)
		if err != nil {
			cancel()
			l.t.Errorf("open event stream: %v", err)
			return
		}
		lines := bufio.NewScanner(resp.Body)
		for !l.stop.Load() && lines.Scan() {
			l.events.Add(1)
		}
		if err := lines.Err(); err != nil {
			l.t.Errorf("event stream: %v", err)
		}
		resp.Body.Close()
		cancel()
	}
}

func (l *load) end() {
	l.stop.Store(true)
	l.wg.Wait()
}

// p99 returns the 99th percentile of the requests that began in the second after at.
func (l *load) p99(at time.Time) time.Duration {
	var took []time.Duration
	for _, one := range l.latencies {
		if d := one.at.Sub(at); d >= 0 && d < time.Second {
			took = append(took, one.took)
		}
	}
	if len(took) == 0 {
		return 0
	}
	return percentile(took, 0.99)
}
