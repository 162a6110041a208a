package proxy

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"

	"sluice/internal/testkit"
)

func sendBack(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // completely: HTTP/1.1 servers drop what comes after the response has begun
	w.Write(body)
}

// If one replica cannot serve any request, however it fails, no client notices: the other one answers, whatever
// the method and however few retries the service allows.
func TestAReplicaThatIsDownCostsNoRequest(t *testing.T) {
	up, _ := counting(t, sendBack)
	plain, h2c := strings.TrimPrefix(up, "http://"), http2Server(t, sendBack)
	strange := httptest.NewTLSServer(http.NotFoundHandler()) // with an untrusted certificate
	strange.Config.ErrorLog = log.New(io.Discard, "", 0)
	defer strange.Close()
	for name, service := range map[string]string{
		"one refuses":                  fmt.Sprintf("{upstreams: [%q, %q]", up, refusing(t)),
		"two refuse":                   fmt.Sprintf("{upstreams: [%q, %q, %q]", refusing(t), up, refusing(t)),
		"in turn":                      fmt.Sprintf("{balance: round_robin, upstreams: [%q, %q]", up, refusing(t)),
		"by hash":                      fmt.Sprintf("{balance: hash, upstreams: [%q, %q, %q]", refusing(t), refusing(t), up),
		"it does not speak TLS":        fmt.Sprintf("{upstreams: [%q, %q]", up, "https://"+plain),
		"its certificate is not valid": fmt.Sprintf("{upstreams: [%q, %q]", up, strange.URL),
		"HTTP/2: one refuses":          fmt.Sprintf("{protocol: h2c, upstreams: [%q, %q]", h2c, refusing(t)),
		"HTTP/2: it refuses streams":   fmt.Sprintf("{protocol: h2c, upstreams: [%q, %q]", h2c, refusingStreams(t)),
	} {
		t.Run(name, func(t *testing.T) {
			g := forwardFixture(t, service+", retry: {budget: 1%}}")
			var clients sync.WaitGroup
			for range 4 {
				clients.Go(func() {
					for i := range 15 {
						method := []string{"POST", "PATCH", "PUT"}[i%3]
						if a := g.do(method, "/x", strings.NewReader("body")); a.StatusCode != 200 || a.body != "body" {
							t.Errorf("%s: %d %s", method, a.StatusCode, a.body)
							return
						}
					}
				})
			}
			clients.Wait()
			if strings.Contains(name, "streams") {
				return // a body that is too large to be held cannot be sent again
			}
			large := strings.Repeat("x", 200<<10)
			if a := g.do("POST", "/x", strings.NewReader(large)); a.StatusCode != 200 || a.body != large {
				t.Errorf("a large body: %d, %d bytes", a.StatusCode, len(a.body))
			}
		})
	}
}

// http2Server serves HTTP/2 without TLS.
func http2Server(t *testing.T, h http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewUnstartedServer(h)
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return s.URL
}

// refusingStreams is an HTTP/2 server that refuses every stream without processing it.
func refusingStreams(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var conns sync.WaitGroup
	conns.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			conns.Go(func() {
				defer c.Close()
				io.CopyN(io.Discard, c, int64(len(http2.ClientPreface)))
				f := http2.NewFramer(c, c)
				f.WriteSettings()
				for {
					frame, err := f.ReadFrame()
					if err != nil {
						return
					}
					if head, ok := frame.(*http2.HeadersFrame); ok {
						f.WriteRSTStream(head.StreamID, http2.ErrCodeRefusedStream)
					}
				}
			})
		}
	})
	t.Cleanup(func() { l.Close(); conns.Wait() })
	return "http://" + l.Addr().String()
}

func TestAnswersWhenEveryReplicaIsDown(t *testing.T) {
	const upstreams = "{upstreams: [%q, %q]"
	g := forwardFixture(t, fmt.Sprintf(upstreams+"}", refusing(t), refusing(t)))
	for range 3 {
		if a := g.do("POST", "/x", nil); a.StatusCode != 502 || !strings.HasSuffix(a.problem(t).Type, "/connect-failed") {
			t.Errorf("%d %s", a.StatusCode, a.body)
		}
	}
	g = forwardFixture(t, fmt.Sprintf(upstreams+", health: {interval: 100ms, timeout: 100ms}}", refusing(t), refusing(t)))
	testkit.Await(t, "the health checks have found out", func() bool {
		a := g.do("POST", "/x", nil)
		return a.StatusCode == 503 && a.Header.Get("Retry-After") == "1" &&
			strings.HasSuffix(a.problem(t).Type, "/no-upstream")
	})
}

func TestOneAttemptIsNotRetried(t *testing.T) {
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q, %q], retry: {attempts: 1}}", refusing(t), refusing(t)))
	g.get("/x")
	if line := g.lines()[0]; line["attempts"] != 1.0 {
		t.Errorf("line %v", line)
	}
}

// A service may answer only for its own name, as with Starlette's TrustedHostMiddleware. Health checks then use
// services.NAME.host, or else the name that its clients use.
func TestHealthChecksAskForWhatClientsAskFor(t *testing.T) {
	for name, c := range map[string]struct{ service, route, want string }{
		"the service's host":   {"host: api.internal, ", "host: api.example, ", "api.internal"},
		"the route's":          {"", "host: api.example, ", "api.example"},
		"that of the upstream": {"", `host: "*.example", `, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var asked atomic.Value
			up, _ := counting(t, func(_ http.ResponseWriter, r *http.Request) { asked.Store(r.Host) })
			if c.want == "" {
				c.want = strings.TrimPrefix(up, "http://")
			}
			newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`
  other: {%supstreams: [%q], health: {}}
routes:
  - {%spath: /*, service: other, auth: none}
`, c.service, up, c.route))
			testkit.Await(t, "a check for "+c.want, func() bool { return asked.Load() == c.want })
		})
	}
}
