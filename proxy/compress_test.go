package proxy

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"sluice/proxy/wire/coding"
	"sluice/telemetry/payload"
)

// asAsked answers with the status, header fields (h=Name:value) and size that the query says.
func asAsked(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	w.Header().Set("Content-Type", "application/json")
	for _, field := range q["h"] {
		name, value, _ := strings.Cut(field, ":")
		w.Header().Set(name, value)
	}
	status, _ := strconv.Atoi(q.Get("status"))
	status = max(status, 200)
	size, err := strconv.Atoi(q.Get("size"))
	if err != nil {
		size = 2000
	}
	if status != 304 && status != 204 && !q.Has("chunked") {
		w.Header().Set("Content-Length", strconv.Itoa(size))
	}
	w.WriteHeader(status)
	if status == 304 || status == 204 {
		return
	}
	io.WriteString(w, longText(size)[:size/2])
	if q.Has("chunked") {
		w.(http.Flusher).Flush()
	}
	io.WriteString(w, longText(size)[size/2:])
}

func longText(size int) string { return strings.Repeat(`{"id":42},`, size/10+1)[:size] }

// decompressed returns the body as it was before it was compressed.
func unpacked(t *testing.T, a answer) string {
	t.Helper()
	var r io.Reader = strings.NewReader(a.body)
	switch coding := a.Header.Get("Content-Encoding"); coding {
	case "gzip":
		z, err := gzip.NewReader(r)
		if err != nil {
			t.Fatal(err)
		}
		r = z
	case "zstd":
		z, err := zstd.NewReader(r, zstd.WithDecoderMaxWindow(8<<20))
		if err != nil {
			t.Fatal(err)
		}
		defer z.Close()
		r = z
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

const compressed = "compress: on\nroutes:\n  - {path: /*, service: app, auth: none, cost: 0}\n"

func TestAnswersAreCompressedAsTheClientAccepts(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(asAsked), compressed)
	for accepted, want := range map[string]string{
		"gzip, deflate, br, zstd":       "zstd", // Chrome, Firefox
		"gzip, deflate, br":             "gzip", // Safari
		"gzip;q=1.0, zstd;q=0.5":        "gzip",
		"GZIP ; Q=0.1":                  "gzip",
		"x-gzip":                        "gzip",
		"*":                             "gzip",
		"zstd;q=0, *":                   "gzip",
		"*;q=0, zstd":                   "zstd",
		"identity;q=0, gzip;q=0.001":    "gzip",
		"br;q=1, deflate":               "",
		"gzip;q=0":                      "",
		"gzip;q=0.0, zstd;q=0.000":      "",
		"gzip;q=0, *":                   "",
		"identity, gzip;q=0.5":          "",
		"identity;q=0.5, gzip;q=0.8":    "gzip",
		"gzip;q=high":                   "",
		"gzip;q=7":                      "",
		"identity":                      "",
		"gzip;q=0.5;level=1, zstd;q=.4": "gzip",
	} {
		a := g.get("/x", "Accept-Encoding: "+accepted)
		if got := a.Header.Get("Content-Encoding"); got != want || unpacked(t, a) != longText(2000) {
			t.Errorf("%q: Content-Encoding %q, want %q; %d bytes", accepted, got, want, len(a.body))
		}
		if got := a.Header.Get("Vary"); got != "Accept-Encoding" {
			t.Errorf("%q: Vary %q", accepted, got)
		}
		if (a.Header.Get("Content-Length") == "2000") != (want == "") {
			t.Errorf("%q: Content-Length %q", accepted, a.Header.Get("Content-Length"))
		}
	}
}

// What is compressed, and whether caches are told that it depends on the client.
func TestWhichAnswersAreCompressed(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(asAsked), `
compress: {min_size: 500B}
routes:
  - {path: /*, service: app, auth: none, cost: 0}
  - {path: /off/*, service: app, auth: none, cost: 0, compress: off}
  - {path: /images/*, service: app, auth: none, cost: 0, compress: {types: [image/*]}}
`)
	const yes, varies, no = "compressed", "varies", "unchanged"
	for _, c := range []struct{ target, want string }{
		{"/x", yes}, {"/x?chunked", yes}, {"/x?size=500", yes}, {"/x?size=499", no}, {"/x?size=499&chunked", yes},
		{"/x?status=404", yes}, {"/x?status=422", yes}, {"/x?size=200000", yes}, {"/x?size=200000&chunked", yes},
		{"/x?h=Content-Type:text/plain; charset=utf-8", yes}, {"/x?h=Content-Type:application/problem%2Bjson", yes},
		{"/x?h=Content-Type:image/svg%2Bxml", yes}, {"/x?h=Content-Type:image/png", no}, {"/x?h=Content-Type:application/x%2Bprotobuf", no},
		{"/images/x?h=Content-Type:image/bmp", yes}, {"/images/x", no}, {"/off/x", no},
		{"/x?h=Content-Encoding:br", no}, {"/x?h=Content-Encoding:identity", yes},
		{"/x?h=Cache-Control:max-age=60, No-Transform", no}, {"/x?status=206&h=Content-Range:bytes 0-1999/9999", no},
		{"/x?h=Content-Digest:sha-256=:AAAA:", no}, {"/x?h=Content-Type:text/event-stream&chunked", no},
		{"/x?h=Content-Type:application/grpc-web&chunked", no}, {"/x?h=Content-Type:application/x-ndjson&chunked", no},
		{"/x?h=Vary:Origin, accept-encoding", yes}, {"/x?status=204", no},
	} {
		target := strings.ReplaceAll(c.target, " ", "%20")
		for method, encodings := range map[string][2]string{"GET": {"gzip", "zstd"}, "HEAD": {"zstd", "gzip"}} {
			for _, encoding := range encodings {
				a := g.do(method, target, nil, "Accept-Encoding: "+encoding)
				got, tag := no, a.Header.Get("Vary")
				switch {
				case a.Header.Get("Content-Encoding") == encoding:
					got = yes
				case strings.Contains(strings.ToLower(tag), "accept-encoding"):
					got = varies
				}
				if got != c.want && !(method == "HEAD" && strings.Contains(target, "chunked")) {
					t.Errorf("%s %s: %s, want %s; Vary %q", method, c.target, got, c.want, tag)
				}
				if strings.Count(strings.ToLower(strings.Join(a.Header["Vary"], ",")), "accept-encoding") > 1 {
					t.Errorf("%s: Vary %q", c.target, a.Header["Vary"])
				}
				if method == "GET" && got == yes && !strings.HasPrefix(longText(200000), unpacked(t, a)) {
					t.Errorf("%s: another body", c.target)
				}
			}
		}
	}
	if a := g.get("/x", "Accept-Encoding: gzip", "Cache-Control: no-transform"); a.Header.Get("Content-Encoding") != "" {
		t.Error("the client wanted no transformation")
	}
	if a := g.get("/x?size=10", "Accept-Encoding: gzip, identity;q=0"); a.Header.Get("Content-Encoding") != "gzip" || unpacked(t, a) != longText(10) {
		t.Errorf("the client refuses what is not compressed, and got %v", a.Header)
	}
}

// A strong ETag promises the same bytes, which compression changes. A revalidated answer keeps the tag that the
// client knows.
func TestValidatorsOfCompressedAnswers(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(asAsked), compressed)
	tagged := "h=" + url.QueryEscape(`Etag:"v1"`) + "&h=Accept-Ranges:bytes"
	for _, c := range []struct{ target, headers, tag, ranges string }{
		{"/x?" + tagged, "Accept-Encoding: gzip", `W/"v1"`, ""},
		{"/x?" + tagged, "Accept-Encoding: br", `"v1"`, "bytes"},
		{"/x?h=" + url.QueryEscape(`Etag:W/"v1"`), "Accept-Encoding: gzip", `W/"v1"`, ""},
		{"/x?status=304&" + tagged, `If-None-Match: "v0", W/"v1"`, `W/"v1"`, "bytes"},
		{"/x?status=304&" + tagged, `If-None-Match: "v1"`, `"v1"`, "bytes"},
	} {
		for _, method := range []string{"GET", "HEAD"} {
			a := g.do(method, c.target, nil, c.headers)
			if a.Header.Get("Etag") != c.tag || a.Header.Get("Accept-Ranges") != c.ranges || a.Header.Get("Vary") != "Accept-Encoding" {
				t.Errorf("%s %s with %s: %v", method, c.target, c.headers, a.Header)
			}
		}
	}
}

// A page of another site could measure answers that depend on its visitor (BREACH).
func TestAnswersForForeignPagesAreNotCompressed(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(asAsked), "cors: {origins: [https://app.example], credentials: true}\n"+compressed)
	for want, requests := range map[string][][]string{
		"gzip": {
			{"Cookie: s=1"}, {"Cookie: s=1", "Sec-Fetch-Site: same-origin"}, {"Sec-Fetch-Site: cross-site"},
			{"Cookie: s=1", "Sec-Fetch-Site: cross-site", "Origin: https://app.example"},
		},
		"": {{"Cookie: s=1", "Sec-Fetch-Site: cross-site"}, {"Cookie: s=1", "Origin: https://evil.example"}},
	} {
		for _, headers := range requests {
			a := g.get("/x", append(headers, "Accept-Encoding: gzip")...)
			if got := a.Header.Get("Content-Encoding"); got != want || !strings.Contains(strings.Join(a.Header["Vary"], ","), "Accept-Encoding") {
				t.Errorf("%v: Content-Encoding %q, want %q; Vary %q", headers, got, want, a.Header["Vary"])
			}
		}
	}
}

// What the service has flushed reaches the client before the service goes on, through every server, and the log
// counts what was sent.
func TestCompressedAnswersAreNotDelayed(t *testing.T) {
	seen := make(chan bool)
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		w.(http.Flusher).Flush()
		<-seen
		for i := range 3 {
			fmt.Fprintf(w, "part %d\n", i)
			w.(http.Flusher).Flush()
			<-seen
		}
	}), compressed)
	for server, client := range g.servers() {
		for _, coding := range []string{"gzip", "zstd"} {
			r, err := http.NewRequestWithContext(t.Context(), "GET", "http://gateway/x", nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Accept-Encoding", coding)
			resp, err := client.Do(r) // returns after the head
			if err != nil {
				t.Fatal(err)
			}
			seen <- true
			var plain io.Reader
			if coding == "gzip" {
				plain, err = gzip.NewReader(resp.Body)
			} else {
				plain, err = zstd.NewReader(resp.Body, zstd.WithDecoderConcurrency(1))
			}
			if err != nil {
				t.Fatalf("%s, %s: %v", server, coding, err)
			}
			for i := range 3 {
				line := make([]byte, len("part 0\n"))
				if _, err := io.ReadFull(plain, line); err != nil || string(line) != fmt.Sprintf("part %d\n", i) {
					t.Fatalf("%s, %s: %q, %v", server, coding, line, err)
				}
				seen <- true
			}
			if rest, err := io.ReadAll(plain); err != nil || len(rest) > 0 {
				t.Errorf("%s, %s: %q, %v", server, coding, rest, err)
			}
			resp.Body.Close()
		}
	}
}

func TestBrokenCompressedAnswersAreSeenAsBroken(t *testing.T) {
	up, _ := rawService(t, "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 300000\r\n\r\n"+strings.Repeat("x", 200_000))
	g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf("  other: {upstreams: [%q]}\ncompress: on\nroutes: [{path: /*, service: other, auth: none, cost: 0}]\n", up))
	for server, client := range g.servers() {
		r, _ := http.NewRequestWithContext(t.Context(), "GET", "http://gateway/x", nil)
		r.Header.Set("Accept-Encoding", "gzip")
		resp, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(resp.Body); err == nil {
			t.Errorf("%s: the body ends as if it were whole", server)
		}
		resp.Body.Close()
	}
	g.awaitMemory(0)
}

// The payload log has the text, and the access log the bytes that were sent.
func TestLogsOfCompressedAnswers(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(asAsked), compressed)
	g.Gateway.deps.Payloads.Use([]payload.Rule{{Name: "all", Sample: 1, Until: time.Now().Add(time.Hour)}})
	a := g.get("/x?size=1200", "Accept-Encoding: gzip")
	if line := g.payloads.next(t); line["response_body"] != longText(1200) {
		t.Errorf("the payload log has %v", line)
	}
	if line := g.lines()[0]; line["bytes_out"] != float64(len(a.body)) || len(a.body) > 200 {
		t.Errorf("%d bytes came; the log has %v", len(a.body), line["bytes_out"])
	}
}

// BenchmarkCompress compresses a response of 64 KiB in the gateway.
func BenchmarkCompress(b *testing.B) {
	text := []byte(longText(64 << 10))
	for _, c := range []coding.Coding{coding.Gzip, coding.Zstd} {
		b.Run(map[coding.Coding]string{coding.Gzip: "gzip", coding.Zstd: "zstd"}[c], func(b *testing.B) {
			w := discarded{}
			b.SetBytes(int64(len(text)))
			b.ReportAllocs()
			for b.Loop() {
				z := coding.NewCompressor(c, w)
				for at := 0; at < len(text); at += 16 << 10 {
					z.Write(text[at : at+16<<10])
				}
				z.Close()
				z.Release()
			}
		})
	}
}

type discarded struct{}

func (discarded) Header() http.Header         { return nil }
func (discarded) WriteHeader(int)             {}
func (discarded) Write(b []byte) (int, error) { return len(b), nil }
