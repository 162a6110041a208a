package proxy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// This file has the table "When it fails" of docs/guides/upstreams.md: what the client and the operator see.

const failingUpstreamsConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
logs: {access: {file: "{{.Dir}}/access.log"}}
alerts: {rules: {error_rate: "of route slots > 1% for 0s min 1"}}
services:
{{- range $name, $settings := .Services}}
  {{$name}}: {{$settings}}
{{- end}}
routes:
{{- range $name, $settings := .Services}}
  - {name: {{$name}}, path: /{{$name}}/*, strip: /{{$name}}, service: {{$name}}, auth: none, cost: 0}
{{- end}}
`

// startWithServices starts a gateway that sends /NAME/* to the service of that name.
func startWithServices(t *testing.T, services map[string]string) *testkit.Gateway {
	t.Helper()
	return testkit.StartGateway(t, failingUpstreamsConfig, map[string]any{"Services": services})
}

// loggedRequest is a part of a line of the access log.
type loggedRequest struct {
	ID            string `json:"request_id"`
	Status        int
	Origin, Error string
}

// awaitLogged returns the line of a request from access.log in the gateway's directory.
func awaitLogged(t *testing.T, g *testkit.Gateway, id string) (line loggedRequest) {
	t.Helper()
	testkit.Await(t, "the line of the request "+id, func() bool {
		for text := range strings.Lines(string(must.Get(os.ReadFile(filepath.Join(g.Dir, "access.log"))))) {
			line = loggedRequest{}
			if json.Unmarshal([]byte(text), &line) == nil && line.ID == id {
				return true
			}
		}
		return false
	})
	return line
}

// misbehave does what the path names.
func misbehave(w http.ResponseWriter, r *http.Request) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	const ok = "HTTP/1.1 200 OK\r\n"
	io.WriteString(conn, map[string]string{
		"/malformed": ok + "no colon\r\n\r\n",
		"/ambiguous": ok + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab",
		"/oversized": ok + "X-Large: " + strings.Repeat("x", 2<<20) + "\r\n\r\n",
		"/aborts":    ok + "Content-Length: 9\r\n\r\nhalf",
		"/stalls":    ok + "Content-Length: 9\r\n\r\nhalf",
		"/surplus":   ok + "Content-Length: 2\r\n\r\nok" + ok + "Content-Length: 5\r\n\r\nextra",
		"/500":       "HTTP/1.1 500 Internal Server Error\r\nConnection: close\r\nContent-Length: 4\r\n\r\noops",
	}[r.URL.Path])
	switch r.URL.Path {
	case "/hangs", "/stalls", "/surplus":
		io.Copy(io.Discard, conn) // until the gateway closes the connection
	}
}

func TestEachFailureOfAnUpstreamHasItsStatusAndCause(t *testing.T) {
	t.Parallel()
	bad := httptest.NewServer(http.HandlerFunc(misbehave))
	t.Cleanup(bad.Close)
	untrusted := httptest.NewUnstartedServer(http.NotFoundHandler())
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0)
	untrusted.StartTLS()
	t.Cleanup(untrusted.Close)
	mute := must.Get(net.Listen("tcp", testkit.FreeAddr(t))) // it never begins a handshake
	t.Cleanup(func() { mute.Close() })
	g := startWithServices(t, map[string]string{
		"closed":    fmt.Sprintf(`{upstreams: ["http://%s"]}`, testkit.FreeAddr(t)),
		"untrusted": fmt.Sprintf(`{upstreams: [%q]}`, untrusted.URL),
		"mute":      fmt.Sprintf(`{upstreams: ["https://%s"], timeout: {connect: 100ms}}`, mute.Addr()),
		"bad":       fmt.Sprintf(`{upstreams: [%q]}`, bad.URL),
		"request":   fmt.Sprintf(`{upstreams: [%q], timeout: {request: 1s}}`, bad.URL),
		"header":    fmt.Sprintf(`{upstreams: [%q], timeout: {header: 100ms}}`, bad.URL),
		"idle":      fmt.Sprintf(`{upstreams: [%q], timeout: {idle: 100ms}}`, bad.URL),
	})
	const incomplete = "(incomplete)"
	for i, c := range []struct {
		path          string
		status        int // in the access log
		origin, cause string
		body          string // empty: a problem whose type is the origin
	}{
		{"/closed/", 502, "connect-failed", "upstream: connect: ", ""},
		{"/untrusted/", 502, "connect-failed", "unknown authority", ""},
		{"/mute/", 504, "upstream-timeout", "upstream: connect_timeout", ""},
		{"/request/hangs", 504, "upstream-timeout", "upstream: timeout", ""},
		{"/header/hangs", 504, "upstream-timeout", "upstream: header_timeout", ""},
		{"/bad/closes", 502, "upstream-reset", "upstream: reset: ", ""},
		{"/bad/malformed", 502, "upstream-malformed", "upstream: malformed: ", ""},
		{"/bad/ambiguous", 502, "upstream-malformed", "upstream: malformed: ", ""},
		{"/bad/oversized", 502, "upstream-malformed", "upstream: malformed: ", ""},
		{"/bad/aborts", 502, "upstream-reset", "upstream: reset: ", incomplete},
		{"/idle/stalls", 504, "upstream-timeout", "upstream: idle_timeout", incomplete},
		{"/bad/surplus", 200, "upstream", "", "ok"},
		{"/bad/500", 500, "upstream", "", "oops"}, // and not the surplus of the response before
	} {
		id := fmt.Sprint("failure-", i)
		r, err := g.Client(t).Try(http.MethodPost, c.path, testkit.Header("X-Request-Id", id))
		switch {
		case (err != nil) != (c.body == incomplete):
			t.Errorf("%s: the client's error is %v", c.path, err)
		case err != nil:
		case r.Status != c.status || !strings.Contains(string(r.Body), cmp.Or(c.body, "/"+c.origin+`"`)):
			t.Errorf("%s: the client gets %d %s, want %+v", c.path, r.Status, r.Body, c)
		}
		line := awaitLogged(t, g, id)
		if line.Status != c.status || line.Origin != c.origin || !strings.Contains(line.Error, c.cause) {
			t.Errorf("%s: the access log has %+v, want %+v", c.path, line, c)
		}
	}
	for service, url := range map[string]string{"untrusted": untrusted.URL, "mute": "https://" + mute.Addr().String()} {
		g.WaitOutput(`WARN.*upstream accepts no connections.*`+service, testkit.Timeout)
		state := fmt.Sprintf(`sluice_upstream_state{service=%q,upstream=%q,state="unhealthy"}`, service, url)
		if gateways.Metric(t, g, state) != 1 {
			t.Errorf("%s is not 1", state)
		}
	}
	if gateways.Metric(t, g, `sluice_retries_total{service="closed"}`) == 0 {
		t.Error("no retry is counted")
	}
}

func TestAFullServiceRejectsUntilARequestEnds(t *testing.T) {
	t.Parallel()
	service := peers.StartHeldService(t)
	g := startWithServices(t, map[string]string{
		"slots":   fmt.Sprintf(`{upstreams: [%q], capacity: {requests: 1, wait: 1ms}, timeout: {request: 1m}}`, service.URL),
		"sockets": fmt.Sprintf(`{upstreams: [%q], max_connections: 1, timeout: {connect: 1s}}`, service.URL),
	})
	client := g.Client(t)
	wantBusy := func(r *testkit.Response, origin, cause string) {
		t.Helper()
		line := awaitLogged(t, g, r.Want(503).Header.Get("X-Request-Id"))
		if r.Header.Get("Retry-After") != "1" || line.Origin != origin || !strings.Contains(line.Error, cause) {
			t.Errorf("%v, and the access log has %+v; want %s", r.Header, line, origin)
		}
	}
	held := service.Hold(t, g.URL+"/sockets")
	wantBusy(client.Get("/sockets/"), "no-upstream", "upstream: exhausted: every connection is busy")
	service.Release <- struct{}{}
	<-held
	client.Get("/sockets/").Want(200)

	// Of two waiting requests, the first may wait for the route's timeout.
	held = service.Hold(t, g.URL+"/slots")
	waiting := make(chan *testkit.Response, 2)
	for range 2 {
		go func() { waiting <- must.Get(client.Try(http.MethodGet, "/slots/")) }()
	}
	wantBusy(<-waiting, "service-busy", "")
	if n := gateways.Metric(t, g, `sluice_capacity_refused_total{service="slots",reason="late"}`); n != 1 {
		t.Errorf("%v requests count as refused, want 1", n)
	}
	service.Release <- struct{}{}
	<-held
	(<-waiting).Want(200)
	testkit.Await(t, "the alert", func() bool { return gateways.Fires(t, g, "error_rate") })
}

func TestTheLogSaysWhenAnUpstreamIsTakenOutAndComesBack(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(service.Close)
	g := startWithServices(t, map[string]string{
		"checked": fmt.Sprintf(`{upstreams: [%q], health: {interval: 100ms, timeout: 1m}}`, service.URL),
		"judged":  fmt.Sprintf(`{upstreams: [%q], breaker: {window: 1s, for: 1h}}`, service.URL),
		"brief":   fmt.Sprintf(`{upstreams: [%q], breaker: {window: 1s, for: 1s}}`, service.URL),
	})
	client := g.Client(t)

	down.Store(true)
	g.WaitOutput(`WARN.*upstream unhealthy.*checked`, testkit.Timeout)
	tried := awaitLogged(t, g, client.Get("/checked/").Want(503).Header.Get("X-Request-Id"))
	if tried.Origin != "upstream" {
		t.Errorf("the only endpoint is not tried: %+v", tried)
	}
	var rejected *testkit.Response
	testkit.Await(t, "the circuit opens", func() bool {
		rejected = client.Get("/judged/").Want(503)
		return rejected.Header.Get("Retry-After") != ""
	})
	line := awaitLogged(t, g, rejected.Header.Get("X-Request-Id"))
	if line.Origin != "no-upstream" || line.Error != "the circuits of all upstreams are open" {
		t.Errorf("with an open circuit, the access log has %+v", line)
	}
	g.WaitOutput(`WARN.*upstream ejected.*judged`, testkit.Timeout)
	testkit.NewClient(t, g.AdminURL).Get("/readyz").Want(200)

	// A slow client may miss a circuit that is open for a second, but the log does not.
	ejected := regexp.MustCompile(`WARN.*upstream ejected.*brief`)
	testkit.Await(t, "the other circuit opens", func() bool {
		client.Get("/brief/").Want(503)
		return ejected.MatchString(g.Output())
	})

	down.Store(false)
	g.WaitOutput(`INFO.*upstream healthy.*checked`, testkit.Timeout)
	testkit.Await(t, "the circuit closes", func() bool {
		return client.Get("/brief/").Status == 200 && strings.Contains(g.Output(), "upstream readmitted")
	})
}
