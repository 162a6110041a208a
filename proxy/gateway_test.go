package proxy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/conf/conftest"
	"sluice/internal/issuer"
	"sluice/internal/task"
	"sluice/internal/testkit"
	"sluice/internal/testkit/midnight"
	"sluice/limiter"
	"sluice/proxy/ban"
	"sluice/proxy/mcp"
	"sluice/proxy/upstream"
	"sluice/proxy/wire/httpserver"
	"sluice/telemetry"
	"sluice/telemetry/outage"
	"sluice/telemetry/payload"
	"sluice/telemetry/redact"
	"sluice/telemetry/trace"
	"sluice/telemetry/usage"
	"sluice/tenant/auth"
	"sluice/tls/tlsconfig"
	"sluice/waf/detector"
	"sluice/waf/event"
	"sluice/waf/geo"
)

// fixture is a gateway with its components, an issuer and an upstream, in this process and with real sockets.
type fixture struct {
	*Gateway
	t        testing.TB
	issuer   *issuer.Issuer
	upstream *httptest.Server
	server   struct{ URL string }
	network  fixtureNetwork
	logFile  string
	payloads payloadLines
	events   textLog // the security log
	spans    textLog
	log      textLog // the operational log
	text     string  // the configuration that it began with
	stopLog  func()
	serving  atomic.Int64 // requests
	panics   bool         // the test causes a panic in the gateway; any other one fails it

	stopBacklog func() // afterwards each request reports itself

	sent   atomic.Int64 // requests of do
	places sync.Map     // their numbers, by request id
}

// lineWriter makes an [io.Writer] from a function that takes lines.
type lineWriter struct{ lines *textLog }

func (w lineWriter) Write(line []byte) (int, error) {
	w.lines.Write(bytes.TrimSuffix(line, []byte("\n")))
	return len(line), nil
}

// common is the part of the configuration that every fixture has. If the listener of a fixture trusts proxies, it
// also trusts their tenant header.
const common = `
listeners:
  - address: ":0"
    %s
auth:
  issuers:
    - {issuer: %q, audience: https://api.acme.example, jwks_url: %q, tier_claim: https://sluice.example/tier}
  super_admin_permission: platform:admin
  tenant_header: {trust: %s}
services:
  app: {upstreams: [%q]}
`

// newFixture starts a gateway with the given sections added to common.
func newFixture(t testing.TB, handler http.Handler, sections string, listener ...string) *fixture {
	t.Helper()
	return newFixtureWithout(t, httptest.NewServer(handler), sections, listener...)
}

// newFixtureWithout starts a gateway for an upstream that exists already.
func newFixtureWithout(t testing.TB, up *httptest.Server, sections string, listener ...string) *fixture {
	t.Helper()
	midnight.Avoid(t, time.Minute)
	g := &fixture{t: t, logFile: filepath.Join(t.TempDir(), "access.log"), upstream: up, network: networkOf(t, up)}
	t.Cleanup(func() {
		if up.Config.Handler != nil {
			up.Close()
			return
		}
		up.Listener.Close()
	})
	tokens, err := issuer.New(issuer.Options{Keys: testKeys(t)})
	if err != nil {
		t.Fatal(err)
	}
	g.issuer = tokens
	keyFile := filepath.Join(t.TempDir(), "jwks.json")
	if err := os.WriteFile(keyFile, tokens.JWKS(), 0o600); err != nil {
		t.Fatal(err)
	}
	stream, err := telemetry.OpenStream(telemetry.StreamOptions{Name: "access", File: g.logFile})
	if err != nil {
		t.Fatal(err)
	}
	access := telemetry.NewAccessLog(stream, "gw-1", 0, nil)
	keys := auth.NewKeyStore(auth.KeyStoreOptions{})
	upstreams := upstream.NewRegistry(upstream.Options{TLS: tlsconfig.Client, Dial: g.network.dialUpstream})
	metrics, banned := telemetry.NewMetrics(telemetry.MetricsOptions{}), newBook()
	securityLog := event.New(&g.events, redact.Default())
	g.Gateway = New(Deps{
		Limiter: limiter.New(limiter.Options{}), Keys: keys, Upstreams: upstreams,
		Metrics: metrics, AccessLog: access, Health: new(telemetry.Health),
		Payloads: payload.New(payload.Options{Writer: &g.payloads, Redact: redact.Default()}),
		Log:      slog.New(slog.NewTextHandler(lineWriter{&g.log}, nil)),
		Traces:   trace.NewMemory(), Tracer: trace.NewTracer(&g.spans, redact.Default()),
		Bans: banned, GeoIP: geo.NewFiles(nil), SecurityLog: securityLog,
		Detector:  detector.New(detector.Options{Bans: banned, Report: ban.DetectorEvents(securityLog)}),
		Usage:     usage.NewCounter(metrics.Stripes()),
		Customers: outage.New(time.Time{}, 1, func() int { return 0 }),
		Domains:   new(auth.Domains),
		MCP:       mcp.NewNode(func() [32]byte { return [32]byte{1} }),
		Challenge: func(token string) (string, bool) { return token + ".thumbprint", token == "known" },
	})
	trust := "never"
	if len(listener) > 0 {
		trust = "trusted_proxies"
	}
	g.text = fmt.Sprintf(common, strings.Join(listener, "\n    "), tokens.URL(), "file://"+keyFile, trust, g.upstream.URL) + sections
	g.apply(g.text)

	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{}, 3)
	logEnded := make(chan struct{})
	logCtx, stopLog := context.WithCancel(context.Background())
	go func() { access.Run(logCtx); close(logEnded) }()
	g.stopLog = func() { stopLog(); <-logEnded }
	for _, run := range []func(context.Context) error{keys.Run, upstreams.Run} {
		go func() { run(ctx); ended <- struct{}{} }()
	}
	if err := keys.AwaitKeys(t.Context()); err != nil {
		t.Fatal(err)
	}
	g.startBacklog()
	socket := g.network.socket
	g.server.URL = "http://" + socket.Addr().String()
	// Overwritten requests show whether anything keeps one for too long.
	handler := g.listenerHandler(":0")
	counted := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.serving.Add(1)
		defer g.serving.Add(-1)
		handler.ServeHTTP(w, r)
	})
	server := &httpserver.Server{Handler: counted, BadRequest: g.listenerHandler(":0").rejectUnparsed, H2C: true}
	served := make(chan error, 1)
	go func() { served <- server.Serve(socket) }()
	t.Cleanup(func() {
		server.Close()
		<-served
		g.stopBacklog()
		g.AwaitReports()
		g.EndMirrors()
		g.forwarding.EndAbandoned()
		g.stopLog()
		cancel()
		<-ended
		<-ended
		if log := g.log.text(); strings.Contains(log, "panic while serving") && !g.panics {
			t.Errorf("the gateway has survived a panic:\n%s", log)
		}
	})
	return g
}

// startBacklog has the gateway report in batches, as a node does. So a test calls awaitVerdicts before it reads
// metrics, traces, the security log or the detector.
func (f *fixture) startBacklog() {
	worker := task.Start(f.RunBacklog)
	f.stopBacklog = sync.OnceFunc(func() { worker.Stop(context.Background()) })
	for !f.backlog.running.Load() {
		runtime.Gosched()
	}
}

// testKeys are made once for all tests: an RSA key takes a while.
func testKeys(t testing.TB) []issuer.Key {
	t.Helper()
	signer, err := issuer.Generate(issuer.ES256)
	if err != nil {
		t.Fatal(err)
	}
	key, err := issuer.NewKey(signer)
	if err != nil {
		t.Fatal(err)
	}
	return []issuer.Key{key}
}

func (f *fixture) apply(text string) {
	f.t.Helper()
	doc := conftest.Document(f.t, text)
	if _, bench := f.t.(*testing.B); !bench && !doc.Given("waf.mode") {
		doc.WAF.Mode = "off" // compiling its rules for each fixture takes seconds with the race detector
	}
	revision, problems := f.Compile(doc)
	if err := problems.Err(); err != nil {
		f.t.Fatal(err)
	}
	f.Apply(revision)
}

func (f *fixture) token(c issuer.Claims) string {
	f.t.Helper()
	token, err := f.issuer.Token(c)
	if err != nil {
		f.t.Fatal(err)
	}
	return "Bearer " + token
}

// answer is a response read whole.
type answer struct {
	*http.Response
	body string
}

// problem decodes the body as problem+json.
func (a answer) problem(t *testing.T) (p struct {
	Type, Title, Detail string
	Status              int
	RequestID           string `json:"request_id"`
	Limit, Remaining    int64
	RetryAfter          int64 `json:"retry_after"`
}) {
	t.Helper()
	if ct := a.Header.Get("Content-Type"); ct != "application/problem+json" {
		t.Fatalf("content type %q of %s", ct, a.body)
	}
	if err := json.Unmarshal([]byte(a.body), &p); err != nil {
		t.Fatalf("%v in %s", err, a.body)
	}
	if p.Status != a.StatusCode || p.RequestID == "" || p.RequestID != a.Header.Get("X-Request-ID") {
		t.Errorf("problem %+v of an answer with status %d and request id %s", p, a.StatusCode, a.Header.Get("X-Request-ID"))
	}
	return p
}

// withoutID is the body without the id of the request, which is random and so may contain any short number.
func (a answer) withoutID() string {
	return strings.ReplaceAll(a.body, a.Header.Get("X-Request-ID"), "")
}

// do sends a request; headers are "Name: value".
func (f *fixture) do(method, path string, body io.Reader, headers ...string) answer {
	f.t.Helper()
	r, err := http.NewRequestWithContext(f.t.Context(), method, f.server.URL+path, body)
	if err != nil {
		f.t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		if name == "Host" {
			r.Host = value
			continue
		}
		r.Header.Add(name, value)
	}
	resp, err := f.network.transport.RoundTrip(r)
	if err != nil {
		f.t.Fatal(err)
	}
	defer resp.Body.Close()
	f.places.LoadOrStore(resp.Header.Get("X-Request-ID"), f.sent.Add(1))
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		f.t.Fatal(err)
	}
	return answer{resp, string(text)}
}

func (f *fixture) get(path string, headers ...string) answer {
	f.t.Helper()
	return f.do(http.MethodGet, path, nil, headers...)
}

// awaitVerdicts waits for the requests in flight, and for the inspections that their lines wait for.
func (f *fixture) awaitVerdicts() {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
	defer cancel()
	for f.serving.Load() > 0 && ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}
	f.Streams().Await(ctx) // a tunnel outlives its handler
	if ctx.Err() != nil {
		f.t.Fatal("a request or a stream has not ended")
	}
	f.AwaitReports()
	f.serving.Add(0) // shows the race detector that the next request comes after the wait
}

// lines stops the access log and returns what was written. A client may get its response before the line is written,
// so it waits until all requests and streams have ended.
func (f *fixture) lines() []map[string]any {
	f.t.Helper()
	f.awaitVerdicts()
	f.stopLog()
	data, err := os.ReadFile(f.logFile)
	if err != nil {
		f.t.Fatal(err)
	}
	var out []map[string]any
	for line := range strings.Lines(string(data)) {
		var m map[string]any
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			f.t.Fatalf("%v in %s", err, line)
		}
		out = append(out, m)
	}
	f.sortAsSent(out)
	return out
}

// sortAsSent orders lines like their requests, if do has sent them all. The log keeps only the order of each processor.
func (f *fixture) sortAsSent(lines []map[string]any) {
	place := func(line map[string]any) int64 {
		stored, _ := f.places.Load(line["request_id"])
		n, _ := stored.(int64)
		return n
	}
	if !slices.ContainsFunc(lines, func(line map[string]any) bool { return place(line) == 0 }) {
		slices.SortStableFunc(lines, func(a, b map[string]any) int { return cmp.Compare(place(a), place(b)) })
	}
}

// seen answers with the request's header and path as JSON.
func seen(w http.ResponseWriter, r *http.Request) {
	h := r.Header.Clone()
	h.Set("Seen-Path", r.RequestURI)
	h.Set("Seen-Host", r.Host)
	if r.Method == http.MethodOptions { // the response to a preflight may lose its body
		text, _ := json.Marshal(h)
		w.Header().Set("Seen", string(text))
	}
	json.NewEncoder(w).Encode(h)
}

func (a answer) seen(t *testing.T) http.Header {
	t.Helper()
	var h http.Header
	if err := json.Unmarshal([]byte(cmp.Or(a.body, a.Header.Get("Seen"))), &h); err != nil {
		t.Fatalf("%v in %d %s", err, a.StatusCode, a.body)
	}
	return h
}
