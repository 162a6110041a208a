package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/textproto"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/proxy/caller"
	"sluice/proxy/split"
)

// refusing returns an address at which nothing listens.
func refusing(t *testing.T) string { return "http://" + testkit.FreeAddr(t) }

// counting serves handler and counts the requests.
func counting(t *testing.T, handler http.HandlerFunc) (url string, n *atomic.Int64) {
	t.Helper()
	n = new(atomic.Int64)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.Add(1)
		handler(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL, n
}

// hangUp takes the request and breaks the connection.
func hangUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func forwardFixture(t *testing.T, service string) *fixture {
	t.Helper()
	return newFixture(t, http.HandlerFunc(seen), "  other: "+service+"\nroutes:\n  - {path: /*, service: other, auth: none, cost: 0}\n")
}

// earnRetries counts requests to the service, so that its budget allows retries from the first one on.
func (f *fixture) earnRetries() {
	for range 1000 {
		f.current.Load().service("other").Budget().Count(time.Now())
	}
}

func TestRefusedConnectionsAreTriedElsewhere(t *testing.T) {
	up, n := counting(t, func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) })
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q, %q], balance: round_robin}", refusing(t), up))
	for i := range 10 {
		if a := g.do("POST", "/x", strings.NewReader("body")); a.StatusCode != 200 || a.body != "body" {
			t.Fatalf("request %d: %d %s", i, a.StatusCode, a.body)
		}
	}
	if n.Load() != 10 {
		t.Errorf("the living upstream saw %d requests", n.Load())
	}
}

func TestOnlyIdempotentRequestsAreRepeatedOnceSent(t *testing.T) {
	up, n := counting(t, hangUp)
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q], retry: {attempts: 3}}", up))
	g.earnRetries()
	for method, want := range map[string]int64{"GET": 3, "POST": 1} {
		n.Store(0)
		a := g.do(method, "/x", nil)
		if a.StatusCode != 502 || !strings.HasSuffix(a.problem(t).Type, "/upstream-reset") {
			t.Errorf("%s: %d %s", method, a.StatusCode, a.body)
		}
		if n.Load() != want {
			t.Errorf("%s was sent %d times, want %d", method, n.Load(), want)
		}
	}
}

func TestStatusesAreRetriedWhereTheServiceSaysSo(t *testing.T) {
	sick, sickN := counting(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "sick", http.StatusServiceUnavailable) })
	well, wellN := counting(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "well") })
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q, %q], balance: round_robin, retry: {on: [503]}}", sick, well))
	g.earnRetries()
	for range 6 {
		if a := g.get("/x"); a.StatusCode != 200 || a.body != "well" {
			t.Fatalf("%d %s", a.StatusCode, a.body)
		}
	}
	if sickN.Load() == 0 || wellN.Load() != 6 {
		t.Errorf("sick saw %d, well saw %d", sickN.Load(), wellN.Load())
	}
}

func TestRetriesStayWithinTheBudget(t *testing.T) {
	long.Test(t)
	up, n := counting(t, hangUp)
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q], retry: {attempts: 2, budget: 10%%}}", up))
	const requests = 400
	for range requests {
		g.get("/x")
	}
	if tries := n.Load(); tries < requests || tries > requests*5/4 {
		t.Errorf("%d tries for %d requests under a budget of 10 %%", tries, requests)
	}
}

func TestNoUpstreamHasItsOwnCode(t *testing.T) {
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q], retry: {attempts: 1}}", refusing(t)))
	if a := g.get("/x"); a.StatusCode != 502 || !strings.HasSuffix(a.problem(t).Type, "/connect-failed") {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
	if line := g.lines()[0]; line["origin"] != "connect-failed" || !strings.Contains(fmt.Sprint(line["error"]), "refused") {
		t.Errorf("line %v", line)
	}
}

func TestInterimResponsesAndTrailersPass(t *testing.T) {
	up, _ := counting(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Link", "</style.css>; rel=preload")
		w.WriteHeader(http.StatusEarlyHints)
		w.Header().Set("Trailer", "X-Checksum")
		io.WriteString(w, "body")
		w.(http.Flusher).Flush()
		w.Header().Set("X-Checksum", "abc")
		w.Header().Set(http.TrailerPrefix+"X-Late", "yes")
	})
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q]}", up))
	hints := ""
	trace := &httptrace.ClientTrace{Got1xxResponse: func(code int, h textproto.MIMEHeader) error {
		hints = fmt.Sprint(code, h.Get("Link"))
		return nil
	}}
	r, err := http.NewRequestWithContext(httptrace.WithClientTrace(t.Context(), trace), "GET", g.server.URL+"/x", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || string(body) != "body" || hints != "103</style.css>; rel=preload" {
		t.Errorf("%q, %v, hints %q", body, err, hints)
	}
	if resp.Trailer.Get("X-Checksum") != "abc" || resp.Trailer.Get("X-Late") != "yes" {
		t.Errorf("trailer %v", resp.Trailer)
	}
}

func TestAnswersWithoutBodies(t *testing.T) {
	up, _ := counting(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/204" {
			w.WriteHeader(204)
			return
		}
		w.Header().Set("Content-Length", "5")
		if r.Method != http.MethodHead {
			io.WriteString(w, "hello")
		}
	})
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q]}", up))
	for range 2 { // on one connection: nothing may be left over
		if a := g.do("HEAD", "/x", nil); a.StatusCode != 200 || a.ContentLength != 5 || a.body != "" {
			t.Errorf("HEAD: %d, length %d, %q", a.StatusCode, a.ContentLength, a.body)
		}
		if a := g.get("/204"); a.StatusCode != 204 || a.body != "" {
			t.Errorf("204: %d %q", a.StatusCode, a.body)
		}
		if a := g.get("/x"); a.body != "hello" {
			t.Errorf("GET: %d %q", a.StatusCode, a.body)
		}
	}
}

func TestPanicEndsOneRequest(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes)
	g.panics = true
	broken := *g.current.Load()
	broken.routes = append([]*route(nil), broken.routes...)
	one := *broken.routes[0]
	one.access, one.services = &caller.Route{Mode: caller.Ignored}, split.Rules[*service]{} // without a service
	broken.routes[0] = &one
	broken.callers.Routes = append([]*caller.Route{one.access}, broken.callers.Routes[1:]...)
	g.current.Store(&broken)
	if a := g.get("/api/x"); a.StatusCode != 500 || !strings.HasSuffix(a.problem(t).Type, "/internal") || strings.Contains(a.body, "nil") {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
	if a := g.get("/public/x"); a.StatusCode != 200 {
		t.Errorf("the next request: %d", a.StatusCode)
	}
	if lines := g.lines(); len(lines) != 2 || !strings.Contains(fmt.Sprint(lines[0]["error"]), "panic") {
		t.Errorf("lines %v", lines)
	}
}

// The time of transferring bodies depends on client and upstream, and does not count as overhead of the gateway.
func TestOverheadIsWithoutTheTimeOfBodies(t *testing.T) {
	const pause = 100 * time.Millisecond
	release := make(chan bool)
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if r.Header.Get("Upgrade") != "" {
			c, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\nbegun")
			<-release
			return
		}
		if r.Method == "GET" {
			io.WriteString(w, "begun")
			http.NewResponseController(w).Flush()
			<-release
		}
	}), `
accept: {depth: 3}
`+apiRoutes)
	// The pause begins when the client has received signal, which the gateway sends only during the transfer.
	send := func(request, signal, rest string) {
		t.Helper()
		c, err := net.Dial("tcp", strings.TrimPrefix(g.server.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(testkit.Timeout))
		io.WriteString(c, request)
		for received, r := "", bufio.NewReader(c); !strings.HasSuffix(received, signal); {
			b, err := r.ReadByte()
			if err != nil {
				t.Fatalf("got %q and %v, want %q", received, err, signal)
			}
			received += string(b)
		}
		time.Sleep(pause)
		if rest == "" {
			release <- true
		}
		io.WriteString(c, rest)
		io.Copy(io.Discard, c)
	}
	send("GET /public/events HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", "begun", "")
	send("GET /public/ws HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n", "begun", "")
	send("POST /public/upload HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Type: application/json\r\n"+
		"Content-Length: 2\r\nExpect: 100-continue\r\n\r\n", "100 Continue", "[]")
	lines := g.lines()
	if len(lines) != 3 {
		t.Errorf("%d lines, want 3", len(lines))
	}
	for _, line := range lines {
		waited := line["duration_ms"].(float64) - line["overhead_ms"].(float64)
		if waited < float64(pause/time.Millisecond) {
			t.Errorf("%v: overhead %v ms of %v", line["path"], line["overhead_ms"], line["duration_ms"])
		}
	}
}
