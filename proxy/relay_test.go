package proxy

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/proxy/wire/httpserver"
)

// rawService answers each request with these bytes and then closes the connection. n counts the requests.
func rawService(t *testing.T, answer string) (url string, n *atomic.Int64) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	n = new(atomic.Int64)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				r, err := http.ReadRequest(bufio.NewReader(c))
				if err != nil {
					return
				}
				io.Copy(io.Discard, r.Body)
				n.Add(1)
				io.WriteString(c, answer)
			}()
		}
	}()
	return "http://" + l.Addr().String(), n
}

// servers are the ways in which a client reaches f.
func (f *fixture) servers() map[string]*http.Client {
	f.t.Helper()
	h2c := new(http.Protocols)
	h2c.SetUnencryptedHTTP2(true)
	clients := map[string]*http.Client{
		"HTTP/1.1": {Transport: &http.Transport{}}, "HTTP/2": {Transport: &http.Transport{Protocols: h2c}},
	}
	for _, c := range clients {
		f.t.Cleanup(c.CloseIdleConnections)
		c.Timeout = testkit.Timeout
		c.Transport = toHost{c.Transport, strings.TrimPrefix(f.server.URL, "http://")}
	}
	return clients
}

// toHost sends every request to one server.
type toHost struct {
	http.RoundTripper
	host string
}

func (t toHost) RoundTrip(r *http.Request) (*http.Response, error) {
	r.URL.Host = t.host
	return t.RoundTripper.RoundTrip(r)
}

// A client must see that a response was broken off. If the connection were closed without a byte, it would look
// like an idle one, and the client would send the request again.
func TestBrokenAnswersAreSeenAsBroken(t *testing.T) {
	for name, c := range map[string]struct {
		answer string
		begun  bool // the service's own head reaches the client
		want   int  // in the access log
	}{
		"short":            {"HTTP/1.1 200 OK\r\nContent-Length: 20\r\n\r\n{\"id\": 7}", true, 502},
		"only a head":      {"HTTP/1.1 200 OK\r\nContent-Length: 20\r\n\r\n", true, 502},
		"no last chunk":    {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n9\r\n{\"id\": 7}\r\n", true, 502},
		"within a chunk":   {"HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n9\r\n{\"id\"", true, 502},
		"malformed chunk":  {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\nx\r\n", true, 502},
		"head without end": {"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n", false, 502},
		"nothing":          {"", false, 502},
		"large and short":  {"HTTP/1.1 200 OK\r\nContent-Length: 300000\r\n\r\n" + strings.Repeat("x", 200_000), true, 502},
	} {
		t.Run(name, func(t *testing.T) {
			url, n := rawService(t, c.answer)
			g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q]}", url))
			for server, client := range g.servers() {
				n.Store(0)
				resp, err := client.Post("http://gateway/order", "application/json", strings.NewReader("{}"))
				if err != nil {
					t.Errorf("%s: %v, want a head", server, err)
					continue
				}
				_, err = io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
				if begun := resp.StatusCode < 300; begun != c.begun || (err != nil) != c.begun {
					t.Errorf("%s: status %d, body ends with %v", server, resp.StatusCode, err)
				}
				if n.Load() != 1 {
					t.Errorf("%s: the service got %d requests", server, n.Load())
				}
			}
			lines := g.lines()
			if len(lines) != 2 {
				t.Errorf("%d lines", len(lines))
			}
			for _, line := range lines {
				origin := fmt.Sprint(line["origin"])
				if line["status"] != float64(c.want) || !strings.HasPrefix(origin, "upstream-") || line["error"] == nil {
					t.Errorf("status %v, origin %v, error %v", line["status"], line["origin"], line["error"])
				}
			}
		})
	}
}

// The same with a service that speaks HTTP/2, where a stream is reset.
func TestBrokenStreamsAreSeenAsBroken(t *testing.T) {
	up := http2Server(t, func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "hello")
		http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	})
	g := forwardFixture(t, fmt.Sprintf("{protocol: h2c, upstreams: [%q]}", up))
	for server, client := range g.servers() {
		resp, err := client.Post("http://gateway/order", "application/json", strings.NewReader("{}"))
		if err != nil {
			t.Errorf("%s: %v, want a head", server, err)
			continue
		}
		if _, err = io.Copy(io.Discard, resp.Body); err == nil {
			t.Errorf("%s: the body ends as if it were whole", server)
		}
		resp.Body.Close()
	}
	for _, line := range g.lines() {
		if line["status"] != 502. {
			t.Errorf("status %v in the access log", line["status"])
		}
	}
}

// panicky is a writer that panics after the head, as a fault in the gateway would.
type panicky struct{ http.ResponseWriter }

func (panicky) Write([]byte) (int, error)     { panic("a fault") }
func (p panicky) Unwrap() http.ResponseWriter { return p.ResponseWriter }

func TestPanicInAnAnswerBreaksItOff(t *testing.T) {
	url, _ := rawService(t, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q]}", url))
	g.panics = true
	own := &httpserver.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.listenerHandler(":0").ServeHTTP(panicky{w}, r)
	})}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go own.Serve(l)
	defer own.Close()
	resp, err := http.Post("http://"+l.Addr().String()+"/order", "text/plain", strings.NewReader("x"))
	if err != nil {
		t.Fatalf("%v, want a head", err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err == nil {
		t.Error("the body ends as if it were whole")
	}
	if line := g.lines()[0]; line["status"] != 500. || !strings.Contains(fmt.Sprint(line["error"]), "a fault") {
		t.Errorf("status %v, error %v in the access log", line["status"], line["error"])
	}
}

// For a client of HTTP/1.0, the end of the connection is the end of the body. Only a reset shows that it was
// broken off.
func TestBrokenAnswerToHTTP10IsReset(t *testing.T) {
	url, _ := rawService(t, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n")
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q]}", url))
	c, err := net.Dial("tcp", strings.TrimPrefix(g.server.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	io.WriteString(c, "GET / HTTP/1.0\r\n\r\n")
	if got, err := io.ReadAll(c); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %q, %v, want a reset", got, err)
	}
}

// The gateway adds nothing that the service did not say. With nosniff, a guessed type can turn a user's text into
// a page that runs scripts. Only Date is added, as RFC 9110 §6.6.1 requires.
func TestAnswersGetNoFieldsThatTheServiceDidNotSend(t *testing.T) {
	for _, body := range []string{"<script>alert(1)</script>", strings.Repeat("<p>", 5000)} {
		for name, answer := range map[string]string{
			"sized": fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body),
			"chunked": fmt.Sprintf("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n",
				len(body), body),
			"until close": "HTTP/1.1 200 OK\r\n\r\n" + body,
			"error":       fmt.Sprintf("HTTP/1.1 404 Not Found\r\nContent-Length: %d\r\n\r\n%s", len(body), body),
		} {
			url, _ := rawService(t, answer)
			g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q]}", url))
			g.earnRetries() // the service closes each connection without saying so, perhaps when the next request has arrived
			for server, client := range g.servers() {
				resp, err := client.Get("http://gateway/")
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(resp.Body)
				resp.Body.Close()
				if err != nil || string(got) != body {
					t.Errorf("%s, %s: %d bytes, %v", server, name, len(got), err)
				}
				for field := range resp.Header {
					switch field {
					case "Content-Length", "Date", "X-Request-Id":
					default:
						t.Errorf("%s, %s: %s: %q was added", server, name, field, resp.Header[field])
					}
				}
			}
		}
	}
}

// Over HTTP/1.1, the service's fields keep their order and spelling, and the gateway's own are written as in its docs.
func TestAnswersKeepTheirHead(t *testing.T) {
	const head = "HTTP/1.1 401 Subscription expired\r\nwww-authenticate: Basic\r\nSet-Cookie: a\r\nETAG: \"a\"\r\nset-cookie: b\r\n"
	url, _ := rawService(t, head+"Content-Length: 0\r\n\r\n")
	g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`  other: {upstreams: [%q]}
routes:
  - {path: /*, service: other, auth: none}
`, url))
	got := g.exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	if !strings.HasPrefix(got, head) {
		t.Errorf("got\n%s\nwant it to begin with\n%s", got, head)
	}
	for _, field := range []string{"X-RateLimit-Limit", "X-RateLimit-Remaining", "RateLimit", "RateLimit-Policy", "X-Request-ID"} {
		if !strings.Contains(got, "\r\n"+field+": ") {
			t.Errorf("no %s in\n%s", field, got)
		}
	}
}

// exchange sends a request whose response ends the connection, and returns that answer.
func (f *fixture) exchange(request string) string {
	f.t.Helper()
	return testkit.Raw(f.t, strings.TrimPrefix(f.server.URL, "http://"), request, testkit.Timeout)
}

// A response that is still coming is never cut off: timeout.request and a route's timeout only limit the wait for
// its head.
func TestTransfersThatFlowOutlastTheTimeout(t *testing.T) {
	long.Test(t)
	const timeout, lasts = 2 * time.Second, 3 * time.Second
	// drip sends a byte at a time for longer than the time-out.
	drip := func(give func() error) {
		for began := time.Now(); time.Since(began) < lasts; time.Sleep(lasts / 30) {
			if give() != nil {
				return
			}
		}
	}
	serve := func(w http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		if r.Method == http.MethodPut {
			fmt.Fprint(w, n)
			return
		}
		w.Header().Set("Content-Type", "application/x-ndjson")
		drip(func() error {
			fmt.Fprintln(w, "{}")
			return http.NewResponseController(w).Flush()
		})
	}
	up, _ := counting(t, serve)
	g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`  short: {upstreams: [%q], timeout: {request: %v}}
  long: {upstreams: [%q]}
  streams: {protocol: h2c, upstreams: [%q], timeout: {request: %v}}
routes:
  - {path: /streams, service: streams, auth: none, cost: 0}
  - {path: /service, service: short, auth: none, cost: 0}
  - {path: /route, service: long, auth: none, cost: 0, timeout: %v}
`, up, timeout, up, http2Server(t, serve), timeout, timeout))
	var all sync.WaitGroup
	defer all.Wait()
	for server, client := range g.servers() {
		for _, path := range []string{"/service", "/route", "/streams"} {
			for _, method := range []string{http.MethodGet, http.MethodPut} {
				all.Go(func() {
					var body io.Reader
					if method == http.MethodPut {
						r, w := io.Pipe()
						body = r
						go func() {
							drip(func() error { _, err := w.Write([]byte("x")); return err })
							w.Close()
						}()
					}
					r, err := http.NewRequestWithContext(t.Context(), method, "http://gateway"+path, body)
					if err != nil {
						t.Error(err)
						return
					}
					resp, err := client.Do(r)
					if err != nil {
						t.Errorf("%s: %s %s: %v", server, method, path, err)
						return
					}
					defer resp.Body.Close()
					got, err := io.ReadAll(resp.Body)
					if err != nil || resp.StatusCode != 200 || len(got) == 0 {
						t.Errorf("%s: %s %s: %d %.200q, %v", server, method, path, resp.StatusCode, got, err)
					}
				})
			}
		}
	}
}
