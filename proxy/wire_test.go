package proxy

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/testkit"
)

type userKey struct{}

// windowsService logs in connections as IIS does, and answers with the user. open counts its connections.
func windowsService(t *testing.T, open *atomic.Int64) string {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user := r.Context().Value(userKey{}).(*string)
		if _, name, ok := strings.Cut(r.Header.Get("Authorization"), " "); ok {
			*user = name
		}
		io.WriteString(w, *user)
	}))
	s.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, userKey{}, new(string))
	}
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		open.Add(map[http.ConnState]int64{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	s.Start()
	t.Cleanup(s.Close)
	return s.URL
}

func TestALoggedInConnectionServesOnlyItsCaller(t *testing.T) {
	var open atomic.Int64
	g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`  iis: {upstreams: [%q, %q], balance: round_robin, max_connections: 1}
limits: {anonymous: {requests: 1000}}
routes: [{path: /*, service: iis, auth: none}]
`, windowsService(t, &open), windowsService(t, &open)), "trusted_proxies: [127.0.0.1]")
	user := func(c *http.Client, from, credential string) string {
		t.Helper()
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://gateway/", strings.NewReader("x"))
		r.Header.Set("X-Forwarded-For", from)
		if credential != "" {
			r.Header.Set("Authorization", credential)
		}
		resp, err := c.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		name, _ := io.ReadAll(resp.Body)
		return string(name)
	}
	for _, scheme := range []string{"NTLM", "negotiate", "Kerberos"} {
		others := g.servers()
		for version, anna := range g.servers() {
			user(anna, "192.0.2.1", scheme+" anna")
			for range 3 {
				if got := user(others[version], "192.0.2.1", ""); got != "" {
					t.Errorf("%s, %s: another connection is %q", version, scheme, got)
				}
				if got := user(anna, "192.0.2.2", ""); got != "" {
					t.Errorf("%s, %s: another client of a load balancer is %q", version, scheme, got)
				}
				if got := user(anna, "192.0.2.1", ""); got != "anna" {
					t.Errorf("%s, %s: after the log-in, anna is %q", version, scheme, got)
				}
			}
			anna.Transport.(toHost).RoundTripper.(*http.Transport).CloseIdleConnections()
		}
	}
	testkit.Await(t, "the end of the logged-in connections", func() bool { return open.Load() <= 2 })
}

func TestASmallBodyGetsItsLength(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprintf(w, "length %d, read %d, trailer %v.", r.ContentLength, n, r.Trailer)
	}), "routes: [{path: /*, service: app, auth: none}]\n")
	large := fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", 2<<20, strings.Repeat("x", 2<<20))
	for _, c := range []struct{ method, media, body, want string }{
		{"POST", "application/json", "1\r\n{\r\n1\r\n}\r\n0\r\n\r\n", "length 2, read 2, trailer map[]."},
		{"GET", "text/plain", "0\r\n\r\n", "length 0, read 0, trailer map[]."},
		{"POST", "application/json", "2\r\n{}\r\n0\r\nSum: 1\r\n\r\n", "length -1, read 2, trailer map[Sum:[1]]."},
		{"POST", "application/x-ndjson", "2\r\n{}\r\n0\r\n\r\n", "length -1, read 2, trailer map[]."},
		{"PUT", "text/plain", large, fmt.Sprintf("length -1, read %d, trailer map[].", 2<<20)},
	} {
		got := g.exchange(c.method + " / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Type: " + c.media +
			"\r\nTransfer-Encoding: chunked\r\n\r\n" + c.body)
		if !strings.HasSuffix(got, c.want) {
			t.Errorf("%s %s: got %q, want %s", c.method, c.media, got, c.want)
		}
	}
}

func TestTheServicesRequestIDPassesAndIsFound(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Request-Id", "req_8f1c22")
		w.WriteHeader(http.StatusConflict)
	}), "routes: [{path: /*, service: app, auth: none}]\n")
	if got := g.get("/", "X-Request-Id: ours").Header["X-Request-Id"]; len(got) != 1 || got[0] != "req_8f1c22" {
		t.Errorf("the client got %q", got)
	}
	for _, id := range []string{"ours", "req_8f1c22"} {
		if r, _ := g.remembered(t, id); r.RequestID != "ours" || r.ServiceID != "req_8f1c22" {
			t.Errorf("%s finds %+v", id, r)
		}
	}
	if line := g.lines()[0]; line["request_id"] != "ours" || line["upstream_request_id"] != "req_8f1c22" {
		t.Errorf("the log has %v", line)
	}
}

func TestTheServicesParentIsAnExportedSpanOrTheCallers(t *testing.T) {
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	g := newFixture(t, http.HandlerFunc(seen), "routes: [{path: /*, service: app, auth: none}]\n")
	got := g.do("PROPFIND", "/a?b=c", nil, "Traceparent: "+parent).seen(t).Get("Traceparent")
	var spans []struct {
		SpanID     string
		Kind       int
		Attributes []struct {
			Key   string
			Value struct{ StringValue, IntValue string }
		}
	}
	if err := json.Unmarshal([]byte("["+g.takeSpans(t, 1)[0]+"]"), &spans); err != nil {
		t.Fatal(err)
	}
	server, client := spans[0], spans[len(spans)-1]
	if want := parent[:36] + client.SpanID + "-01"; got != want || client.Kind != 3 {
		t.Errorf("the service got %s, want %s of the span of kind %d", got, want, client.Kind)
	}
	_, port, _ := net.SplitHostPort(g.upstream.Listener.Addr().String())
	for _, want := range []string{"{url.scheme {http }}", "{http.request.method {_OTHER }}", "{http.request.method_original {PROPFIND }}"} {
		if !strings.Contains(fmt.Sprint(server.Attributes), want) {
			t.Errorf("the server's span has no %s: %v", want, server.Attributes)
		}
	}
	for _, want := range []string{"{url.full {" + g.upstream.URL + "/a }}", "{server.address {127.0.0.1 }}", "{server.port { " + port + "}}"} {
		if !strings.Contains(fmt.Sprint(client.Attributes), want) {
			t.Errorf("the client's span has no %s: %v", want, client.Attributes)
		}
	}

	g = newFixture(t, http.HandlerFunc(seen), "routes: [{path: /*, service: app, auth: none}]\n")
	g.deps.Tracer = nil
	for _, sent := range [][]string{nil, {"Traceparent: " + parent, "Tracestate: a=b"}, {"Traceparent: new-kind", "Tracestate: a=b"}} {
		var arrived []string
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		for _, line := range sent {
			name, value, _ := strings.Cut(line, ": ")
			r.Header.Set(name, value)
		}
		g.listenerHandler(":0").ServeHTTP(w, r)
		h := answer{w.Result(), w.Body.String()}.seen(t)
		for _, name := range []string{"Traceparent", "Tracestate"} {
			for _, value := range h[name] {
				arrived = append(arrived, name+": "+value)
			}
		}
		if fmt.Sprint(arrived) != fmt.Sprint(sent) {
			t.Errorf("without an exporter, %q arrived as %q", sent, arrived)
		}
	}
}

func TestALoopEnds(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "routes: [{path: /*, service: app, auth: none}]\n")
	if h := g.get("/").seen(t); h["Cdn-Loop"] != nil {
		t.Errorf("the first pass adds CDN-Loop: %q", h["Cdn-Loop"])
	}
	g.apply(strings.Replace(g.text, g.upstream.URL, g.server.URL, 1))
	if a := g.get("/"); a.StatusCode != http.StatusLoopDetected {
		t.Errorf("status %d, want 508", a.StatusCode)
	}
}

func TestWebDAVsDestinationIsTheServicesAddress(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "routes: [{path: /dav/*, service: app, auth: none, strip: /dav}]\n")
	g.apply(strings.Replace(g.text, g.upstream.URL, g.upstream.URL+"/v1", 1))
	for sent, want := range map[string]string{
		"https://a.test/dav/b%20c": "http://a.test/v1/b%20c", "/dav/b": "/v1/b",
		"https://other.test/dav/b": "https://other.test/dav/b", "https://a.test/davit": "https://a.test/davit",
	} {
		if got := g.do("MOVE", "/dav/a", nil, "Host: a.test", "Destination: "+sent).seen(t).Get("Destination"); got != want {
			t.Errorf("%s became %s, want %s", sent, got, want)
		}
	}
}
