package proxy

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
)

// In detect mode a body is forwarded as it comes. The service gets its beginning while the client still writes,
// and a body that is too large for inspection arrives complete. Findings are recorded.
func TestDetectModeDelaysNothing(t *testing.T) {
	long.Test(t)
	const attack = `{"note":"1' UNION SELECT password FROM users--"}`
	began := make(chan struct{}, 1)
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first := make([]byte, 1)
		if n, _ := io.ReadFull(r.Body, first); n == 0 {
			return
		}
		began <- struct{}{}
		rest, _ := io.ReadAll(r.Body)
		_, _ = w.Write(append(first, rest...))
	}), `
waf: {mode: detect, limits: {body: 64KiB}}
routes: [{path: /*, service: app, auth: none}]
`)
	head := []string{"Content-Type: application/json", "Host: api.example.com", "Accept: */*", "User-Agent: python-httpx/0.27.0"}
	in, out := io.Pipe()
	go func() {
		_, _ = io.WriteString(out, attack[:20])
		<-began // the service reads before the client has written the end
		_, _ = io.WriteString(out, attack[20:])
		_ = out.Close()
	}()
	if a := g.do("POST", "/slow", in, head...); a.StatusCode != 200 || a.body != attack {
		t.Errorf("a slow body: status %d, the service got %q", a.StatusCode, a.body)
	}
	large := `{"note":"` + strings.Repeat("good day ", 20_000) + `"}`
	for _, body := range []io.Reader{strings.NewReader(large), struct{ io.Reader }{strings.NewReader(large)}} { // of known and of unknown length
		if a := g.do("POST", "/large", body, head...); a.StatusCode != 200 || a.body != large {
			t.Errorf("a large body: status %d, the service got %d bytes of %d", a.StatusCode, len(a.body), len(large))
		}
		<-began
	}
	file := "\x7fELF\x02\x01\x01\x00" + strings.Repeat("\x00' or 1=1", 1000)
	if a := g.do("PUT", "/file", strings.NewReader(file), head[1:]...); a.StatusCode != 200 || a.body != file {
		t.Errorf("a file without a type: status %d, the service got %d bytes of %d", a.StatusCode, len(a.body), len(file))
	}
	<-began
	g.get("/") // is answered after the previous request on the connection has ended
	for _, l := range g.lines() {
		w, _ := l["waf"].(map[string]any)
		if attacked := l["path"] == "/slow"; attacked != (w != nil && w["action"] == "detect" && len(w["rules"].([]any)) > 0 || attacked && w["limit"] == "overload") {
			t.Errorf("the access log says of %v: %v", l["path"], l["waf"])
		}
		// Operators must see beforehand what block would refuse.
		if l["path"] == "/large" && (w == nil || w["limit"] != "body" && w["limit"] != "overload") {
			t.Errorf("the access log does not say that a body was too large: %v", l)
		}
	}
}

// A body that cannot be decompressed within the limits does not hide the rest of the request.
func TestDetectInspectsTheHeadOfAPackedBody(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
	}), `
waf: {mode: detect, limits: {body: 64KiB}}
routes: [{path: /*, service: app, auth: none}]
`)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(bytes.Repeat([]byte("a"), 1<<20))
	_ = w.Close()
	for coding, body := range map[string]string{"gzip": packed.String(), "deflate": "no deflate", "gzip, gzip": packed.String()[:40], "br": "of a coding that is not known"} {
		const attack = "/items?id=1%27%20UNION%20SELECT%20password%20FROM%20users--"
		g.do("POST", attack, strings.NewReader(body), "Content-Type: application/json", "Content-Encoding: "+coding, "Host: api.example.com", "Accept: */*", "User-Agent: python-httpx/0.27.0")
	}
	g.get("/")
	seen := 0
	for _, l := range g.lines() {
		if l["path"] != "/items" {
			continue
		}
		seen++
		if w, _ := l["waf"].(map[string]any); w == nil || w["limit"] != "overload" && len(w["rules"].([]any)) == 0 {
			t.Errorf("the access log says nothing of the attack: %v", l)
		}
	}
	if seen != 4 {
		t.Errorf("the access log has %d of 4 requests", seen)
	}
}

// A small body is first inspected without the engine. Its record is the same as in block, whether that is enough or
// not, and the service gets it either way.
func TestDetectRecordsOfSmallBodiesWhatBlockDoes(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}), `
waf: {mode: detect, limits: {depth: 2}}
routes:
  - {path: /detect/*, service: app, auth: none}
  - {path: /block/*, service: app, auth: none, waf: {mode: block}}
`)
	head := []string{"Content-Type: application/json", "Host: api.example.com", "Accept: */*", "User-Agent: curl/8.5.0"}
	cases := []struct {
		name, query, body string
		recorded          bool
	}{
		{"harmless", "", `{"id":"6f1c7a52","note":"Please call before noon."}`, false},
		{"deep", "", `{"a":{"b":{"c":1}}}`, true},
		{"attack", "", `{"id":"1' UNION SELECT password FROM users--"}`, true},
		{"query", "?id=1%27%20UNION%20SELECT%20password%20FROM%20users--", `{"a":1}`, true},
	}
	for _, c := range cases {
		g.do("POST", "/block/"+c.name+c.query, strings.NewReader(c.body), head...)
		if a := g.do("POST", "/detect/"+c.name+c.query, strings.NewReader(c.body), head...); a.body != c.body {
			t.Errorf("%s: status %d, the service got %q", c.name, a.StatusCode, a.body)
		}
		g.awaitVerdicts()
	}
	records := make(map[any]string)
	for _, l := range g.lines() {
		w, _ := l["waf"].(map[string]any)
		delete(w, "action")
		records[l["path"]] = fmt.Sprint(w)
	}
	for _, c := range cases {
		got, want := records["/detect/"+c.name], records["/block/"+c.name]
		if got != want || (got != "map[]") != c.recorded {
			t.Errorf("%s: the access log has %q in detect and %q in block", c.name, got, want)
		}
	}
}

// A route without a quota protects itself with max_body. That must also hold for a body that declares no length.
func TestNothingBeyondMaxBodyIsInspected(t *testing.T) {
	const attack = `{"note":"1' UNION SELECT password FROM users--"}`
	bodies := map[string]string{"application/json": attack, "application/connect+json": enveloped(0, attack)}
	for _, mode := range []string{"detect", "block"} {
		g := newFixture(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
		}), "waf: {mode: "+mode+"}\nroutes: [{path: /health, service: app, auth: none, cost: 0, max_body: 1B}]\n")
		for media, text := range bodies {
			withoutLength := struct{ io.Reader }{strings.NewReader(text)}
			g.do("POST", "/health", withoutLength, "Content-Type: "+media, "Host: api.example.com", "Accept: */*")
		}
		lines := g.lines()
		if len(lines) != len(bodies) {
			t.Fatalf("%s: got %d lines, want %d", mode, len(lines), len(bodies))
		}
		for _, l := range lines {
			if l["status"] != float64(http.StatusRequestEntityTooLarge) || l["waf"] != nil {
				t.Errorf("%s: got %v, want 413 without findings", mode, l)
			}
		}
	}
}
