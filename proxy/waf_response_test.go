package proxy

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"

	"sluice/internal/issuer"
	"sluice/proxy/wire/coding"
)

const traceback = "Traceback (most recent call last):\n  File \"/app/main.py\", line 7, in read\n"

// packed is a text in a coding.
func packed(t testing.TB, coding, text string) string {
	t.Helper()
	var b bytes.Buffer
	var w io.WriteCloser
	switch coding {
	case "gzip", "x-gzip":
		w = gzip.NewWriter(&b)
	case "deflate":
		w = zlib.NewWriter(&b)
	case "raw deflate":
		w, _ = flate.NewWriter(&b, 5)
	case "br":
		w = brotli.NewWriter(&b)
	case "zstd":
		w, _ = zstd.NewWriter(&b)
	default:
		return text
	}
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// leakingPage answers as the query says.
func leakingPage(t testing.TB) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		body := q.Get("say")
		if q.Get("leak") != "" {
			body += traceback
		}
		body += strings.Repeat("x", len(q.Get("pad"))*1024)
		h := w.Header()
		h.Set("Content-Type", "text/plain")
		if ct := q.Get("type"); ct != "" {
			h.Set("Content-Type", ct)
		}
		h.Set("X-Accepted", r.Header.Get("Accept-Encoding"))
		h.Set("Set-Cookie", "secret=1")
		if c := q.Get("coding"); c != "" {
			body = packed(t, c, body)
			h.Set("Content-Encoding", strings.TrimPrefix(c, "raw "))
		}
		if q.Get("trailer") != "" {
			h.Set("Trailer", "X-Sum")
			defer h.Set("X-Sum", "7")
		}
		status := http.StatusOK
		if s := q.Get("status"); s != "" {
			fmt.Sscan(s, &status)
		}
		if q.Get("chunked") == "" {
			h.Set("Content-Length", fmt.Sprint(len(body)))
		}
		if status == http.StatusNoContent || status == http.StatusNotModified {
			h.Del("Content-Length")
			body = ""
		}
		w.WriteHeader(status)
		if q.Get("chunked") != "" {
			_ = http.NewResponseController(w).Flush()
		}
		_, _ = io.WriteString(w, body)
		if q.Get("die") != "" {
			panic(http.ErrAbortHandler)
		}
	}
}

// Answers are withheld, only reported, or not inspected, as the route and the tenant say. A response that passes
// reaches the client unchanged, with its length and its trailer.
func TestResponsesAreInspectedInThePipeline(t *testing.T) {
	g := newFixture(t, leakingPage(t), `
waf:
  mode: detect
  responses: {mode: block, body: 4KiB}
  tenants: {lab: {responses: {mode: "off"}}}
  exclude: [{route: /known/*, rule: 770900, reason: "a paste bin"}]
routes:
  - {path: /block/*, service: app, auth: optional}
  - {path: /strict/*, service: app, auth: none, waf: {responses: {over: block}}}
  - {path: /detect/*, service: app, auth: none, waf: {responses: {mode: detect, over: block}}}
  - {path: /off/*, service: app, auth: none, waf: {responses: {mode: "off"}}}
  - {path: /known/*, service: app, auth: none}
  - {path: /score/*, service: app, auth: none, waf: {responses: {threshold: 100}}}
`)
	lab := "Authorization: " + g.token(issuer.Claims{Tenant: "lab"})
	acme := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	cases := []struct {
		what, method, target string
		header               string
		status               int
		found                string // what the access log says: action and limit
	}{
		{"nothing", "GET", "/block/x?say=hello", "", 200, ""},
		{"nothing, no length", "GET", "/block/x?say=hello&chunked=1", "", 200, ""},
		{"no body", "GET", "/block/x", "", 200, ""},
		{"leak", "GET", "/block/x?leak=1", "", 502, "block"},
		{"leak, no length", "GET", "/block/x?leak=1&chunked=1&trailer=1", "", 502, "block"},
		{"leak of an error", "GET", "/block/x?leak=1&status=500", "", 502, "block"},
		{"leak in JSON", "GET", "/block/x?leak=1&type=application/problem%2bjson", "", 502, "block"},
		{"leak in HTML", "GET", "/block/x?leak=1&type=text/html;charset=utf-8", "", 502, "block"},
		{"leak to a tenant", "GET", "/block/x?leak=1", acme, 502, "block"},
		{"leak to a tenant without", "GET", "/block/x?leak=1", lab, 200, ""},
		{"picture", "GET", "/block/x?leak=1&type=image/png", "", 200, ""},
		{"events", "GET", "/block/x?leak=1&chunked=1&type=text/event-stream", "", 200, ""},
		{"gRPC", "GET", "/block/x?leak=1&chunked=1&type=application/grpc", "", 200, ""},
		{"gzip", "GET", "/block/x?leak=1&coding=gzip", "", 502, "block"},
		{"gzip, ordinary", "GET", "/block/x?say=hello&coding=gzip", "", 200, ""},
		{"x-gzip", "GET", "/block/x?leak=1&coding=x-gzip", "", 502, "block"},
		{"deflate", "GET", "/block/x?leak=1&coding=deflate", "", 502, "block"},
		{"raw deflate", "GET", "/block/x?leak=1&coding=raw+deflate", "", 502, "block"},
		{"zstd", "GET", "/block/x?leak=1&coding=zstd&chunked=1", "", 502, "block"},
		{"brotli", "GET", "/block/x?leak=1&coding=br", "", 200, "detect encoding"},
		{"brotli, strict", "GET", "/strict/x?leak=1&coding=br", "", 502, "block encoding"},
		{"large", "GET", "/block/x?leak=1&pad=12345", "", 200, "detect body"},
		{"large, no length", "GET", "/block/x?leak=1&pad=12345&chunked=1&trailer=1", "", 200, "detect body"},
		{"large, strict", "GET", "/strict/x?leak=1&pad=12345", "", 502, "block body"},
		{"large when unpacked", "GET", "/block/x?leak=1&pad=12345&coding=gzip", "", 200, "detect body"},
		{"large when unpacked, strict", "GET", "/strict/x?leak=1&pad=12345&coding=gzip&chunked=1", "", 502, "block body"},
		{"part", "GET", "/block/x?leak=1&status=206", "", 200 + 6, "detect range"},
		{"part, strict", "GET", "/strict/x?leak=1&status=206", "", 502, "block range"},
		{"detect", "GET", "/detect/x?leak=1", "", 200, "detect"},
		{"detect, large", "GET", "/detect/x?leak=1&pad=12345", "", 200, "detect body"},
		{"off", "GET", "/off/x?leak=1", "", 200, ""},
		{"excluded", "GET", "/known/x?leak=1", "", 200, ""},
		{"below the threshold", "GET", "/score/x?leak=1", "", 200, "detect"},
		{"HEAD", "HEAD", "/block/x?leak=1", "", 200, ""},
		{"no content", "GET", "/block/x?status=204", "", 204, ""},
		{"not modified", "GET", "/block/x?status=304", "", 304, ""},
	}
	for i, c := range cases {
		headers := []string{fmt.Sprintf("X-Request-Id: answer-%03d", i)}
		if c.header != "" {
			headers = append(headers, c.header)
		}
		direct := recordOf(t, leakingPage(t), c.method, c.target)
		a := g.do(c.method, c.target, nil, append(headers, "Accept-Encoding: gzip, br")...)
		if a.StatusCode != c.status {
			t.Errorf("%s: status %d, want %d: %.200s", c.what, a.StatusCode, c.status, a.body)
			continue
		}
		if c.status == 502 {
			if !strings.HasSuffix(a.problem(t).Type, "/response-withheld") {
				t.Errorf("%s: %s", c.what, a.body)
			}
			if strings.Contains(a.withoutID(), "770") || strings.Contains(a.body, "Traceback") || a.Header.Get("Set-Cookie") != "" || a.Header.Get("Content-Encoding") != "" || len(a.Trailer) > 0 {
				t.Errorf("%s: something of the answer is left: %v %s", c.what, a.Header, a.body)
			}
		} else {
			if a.body != direct.body || a.Header.Get("Content-Encoding") != direct.header.Get("Content-Encoding") {
				t.Errorf("%s: got %.200q, want %.200q", c.what, a.body, direct.body)
			}
			if want := direct.header.Get("Content-Length"); want != "" && a.Header.Get("Content-Length") != want {
				t.Errorf("%s: Content-Length %q, want %q", c.what, a.Header.Get("Content-Length"), want)
			}
			if strings.Contains(c.target, "trailer") && a.Trailer.Get("X-Sum") != "7" {
				t.Errorf("%s: trailer %v", c.what, a.Trailer)
			}
		}
	}
	lines := make(map[any]map[string]any)
	for _, l := range g.lines() {
		lines[l["request_id"]] = l
	}
	if len(lines) != len(cases) {
		t.Fatalf("%d access lines for %d requests", len(lines), len(cases))
	}
	for i, c := range cases {
		l, _ := lines[fmt.Sprintf("answer-%03d", i)]["waf_response"].(map[string]any)
		said := ""
		if l != nil {
			limit, _ := l["limit"].(string)
			said = strings.TrimSpace(l["action"].(string) + " " + limit)
		}
		if said != c.found {
			t.Errorf("%s: the access log says %q, want %q: %v", c.what, said, c.found, l)
		}
	}
	events := g.events.text()
	for _, want := range []string{`"kind":"waf_response","action":"block"`, `"kind":"waf_response","action":"detect"`, `"rule":"770900"`, `"reason":"disclosure"`, `"reason":"not inspected whole: body"`, "RESPONSE_BODY aaa"} {
		if !strings.Contains(events, want) {
			t.Errorf("the security log has no %s", want)
		}
	}
	if strings.Contains(events, "Traceback") || strings.Contains(events, "/app/main") {
		t.Errorf("the security log quotes the answer: %s", events)
	}
}

// plainAnswer returns the service's response to a request without a gateway.
type plainAnswer struct {
	header http.Header
	body   string
}

func recordOf(t testing.TB, h http.Handler, method, target string) plainAnswer {
	t.Helper()
	r, err := http.NewRequest(method, target, nil)
	if err != nil {
		t.Fatal(err)
	}
	w := &recorded{header: http.Header{}}
	h.ServeHTTP(w, r)
	if method == "HEAD" {
		w.body.Reset()
	}
	return plainAnswer{w.header, w.body.String()}
}

type recorded struct {
	header http.Header
	body   bytes.Buffer
}

func (r *recorded) Header() http.Header         { return r.header }
func (r *recorded) WriteHeader(int)             {}
func (r *recorded) Write(b []byte) (int, error) { return r.body.Write(b) }
func (r *recorded) Flush()                      {}

// If responses are inspected, the service is asked for a coding that the gateway can read.
func TestCodingsThatCanBeRead(t *testing.T) {
	for accepted, want := range map[string]string{
		"gzip, deflate, br, zstd": "gzip", "br, GZIP;q=0.5": "gzip", "br": "identity", "gzip;q=0": "identity", "gzip; q=0.0, br": "identity", "gzip;q=0.01": "gzip", "": "identity", "*": "identity",
	} {
		if got := coding.AcceptDecodable([]string{accepted}); got != want {
			t.Errorf("%q: %q, want %q", accepted, got, want)
		}
	}
	g := newFixture(t, leakingPage(t), `
waf: {responses: {mode: detect}}
routes:
  - {path: /on/*, service: app, auth: none}
  - {path: /off/*, service: app, auth: none, waf: {responses: {mode: "off"}}}
`)
	for target, want := range map[string]string{"/on/x": "gzip", "/off/x": "br, gzip"} {
		if got := g.do("GET", target, nil, "Accept-Encoding: br, gzip").Header.Get("X-Accepted"); got != want {
			t.Errorf("%s: the service was asked for %q, want %q", target, got, want)
		}
	}
}

// If a service fails while its response is held, the client gets an error and not half a response.
func TestServiceDiesWhileItsAnswerIsHeld(t *testing.T) {
	g := newFixture(t, leakingPage(t), `
waf: {responses: {mode: block}}
routes: [{path: /*, service: app, auth: none}]
`)
	a := g.do("GET", "/x?say=hello&chunked=1&die=1", nil)
	if a.StatusCode != 502 || !strings.HasSuffix(a.problem(t).Type, "/upstream-reset") {
		t.Errorf("status %d: %s", a.StatusCode, a.body)
	}
}

// A response whose memory was not given back would leave none for later ones, which would then pass uninspected.
func TestHeldResponsesGiveTheirMemoryBack(t *testing.T) {
	g := newFixture(t, leakingPage(t), `
waf: {responses: {mode: block, body: 256KiB, memory: 1MiB}}
routes: [{path: /*, service: app, auth: none}]
`)
	pad := "&pad=" + strings.Repeat("p", 200) // in KiB
	for range 6 {
		for target, want := range map[string]int{"/x?say=hello" + pad: 200, "/x?leak=1" + pad: 502} {
			if a := g.do("GET", target, nil); a.StatusCode != want {
				t.Fatalf("%.30s: status %d, want %d", target, a.StatusCode, want)
			}
		}
	}
}

// A stream of tokens is not held back until its end.
func TestAnswersThatTakeLongAreNotHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := make(chan struct{})
		g := newSimulatedFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain")
			for {
				fmt.Fprintln(w, `{"token": 1}`)
				if http.NewResponseController(w).Flush() != nil {
					return
				}
				select {
				case <-seen:
					return
				case <-time.After(50 * time.Millisecond):
				}
			}
		}), `
waf: {responses: {mode: block}}
routes:
  - {path: /*, service: app, auth: none, timeout: 1s}
`)
		client := http.Client{Transport: g.network.transport}
		resp, err := client.Get(g.server.URL + "/tokens")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		_, err = resp.Body.Read(make([]byte, 1))
		close(seen)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Errorf("status %d, %v", resp.StatusCode, err)
		}
		if _, err := io.Copy(io.Discard, resp.Body); err != nil {
			t.Error(err)
		}
		if l := fmt.Sprint(g.lines()[0]["waf_response"]); !strings.Contains(l, "limit:time") {
			t.Errorf("the access log says %s", l)
		}
	})
}
