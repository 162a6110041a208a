package handlers

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// explanation quotes the words of the manual by which sluice rejects a request.
type explanation struct {
	status int
	page   string
	quote  string
}

var (
	badPath = &explanation{400, "reference/routing.md", "`%00`, a malformed escape, dots that only some services see"}
	badLine = &explanation{400, "reference/forwarding.md", "A request with such a fault gets 400"}
	tooMany = &explanation{431, "reference/security.md", "| fields of a header in HTTP/1.1 | 128 | 431 |"}
	tooLong = &explanation{431, "reference/security.md", "| request line and header | 64 KiB | 414, 431 |"}

	finalLineFeed = &explanation{400, "reference/routing.md", "a final `%0A`"}
)

// oddity is something unusual that a client does without bad intent.
type oddity struct {
	name      string
	apply     func(*scenario, *request)
	http1Only bool
	rejected  *explanation // Without it, the request must be served.
}

// named gives the last segment of the path one of these names.
func named(names ...string) func(*scenario, *request) {
	return func(s *scenario, r *request) {
		folder := s.handler.path[:strings.LastIndex(s.handler.path, "/")+1]
		r.path = folder + pick(s, names...)
	}
}

func withQuery(queries ...string) func(*scenario, *request) {
	return func(s *scenario, r *request) { r.query = pick(s, queries...) }
}

func withField(fields []field) func(*scenario, *request) {
	return func(s *scenario, r *request) { r.fields = append(r.fields, pick(s, fields...)) }
}

var oddities = []oddity{
	{name: "punctuation", apply: named("a+b", "a,b", "a:b", "a@b", "a=b&c", "(a)", "a'b", "~a", "*", "a;v=1", "$a!")},
	{name: "unescaped characters", apply: named("a[0]", "{a}", "a|b", "a^b", `a"b`, "a\\b", "größe")},
	{name: "escapes", apply: named("a%20b", "100%25", "a%2520b", "%61", "a%3Fb", "a%23b", "%C3%B6", "%f6", "a%09b")},
	{name: "slashes", apply: named("a%2Fb", "a%5Cb", "a//b", "a/", "https://a.example/b", "https%3A%2F%2Fa.example")},
	{name: "dots", apply: named(".a", "a.", "a..b", "...", "..a", "a/./b", "a/../b")},
	{name: "names of routes", apply: named("api", "admin", "api/admin/users", "api%2Fexport", "v1", "healthz")},
	{name: "malformed escapes", apply: named("100%", "a%zz", "a%00b"), rejected: badPath},
	{name: "a final line feed", apply: named("a%0A", "a%0d%0a"), rejected: finalLineFeed},
	{name: "dots with a parameter", apply: named("a/..;/b"), rejected: badPath},
	{name: "query", apply: withQuery("?", "?a", "?a=1&a=2", "?a[]=1", "?a=1;b=2", "?a=100%", "?a=%00", "?a=/../b", "??",
		`?a={"b":1}`, "?a=ö", "?_method=GET", "?a="+strings.Repeat("a", 3000))},
	{name: "header", apply: withField([]field{
		{"X_Note", "a"}, {"X.Note", "a"}, {"X-Note", ""}, {"X-Note", "gr\xf6\xdfe"}, {"X-Note", "a\tb"},
		{"X_Version", "2"}, {"X-Version", "1"}, {"Cookie", `a={"b": 1};; c`}, {"Cookie", strings.Repeat("a", 7000)},
		{"Origin", "null"}, {"X-Forwarded-For", "unknown"}, {"Forwarded", "a"}, {"X-Request-ID", "a b"},
		{"Traceparent", "a"}, {"X-Tenant-ID", "acme"}, {"Accept", ""}, {"TE", "trailers"}, {"Content-Type", "a"},
	})},
	{name: "hop-by-hop header", http1Only: true, apply: withField([]field{
		{"Connection", "close"}, {"Connection", "Keep-Alive, TE"}, {"Proxy-Connection", "keep-alive"}, {"TE", "gzip"},
	})},
	{name: "malformed header", http1Only: true, rejected: badLine, apply: withField([]field{
		{"X-Note", "a\r\n b"}, {"X-Note", "a\x01b"}, {"X-Note", "a\nX-Other: b"},
	})},
	{name: "huge header", http1Only: true, rejected: tooLong, apply: withField([]field{
		{"X-Note", strings.Repeat("a", 70000)},
	})},
	{name: "many headers", http1Only: true, rejected: tooMany, apply: func(_ *scenario, r *request) {
		r.fields = append(r.fields, slices.Repeat([]field{{"X-Note", "a"}}, 130)...)
	}},
	{name: "host", apply: func(s *scenario, r *request) {
		r.host = pick(s, strings.ToUpper(r.host), r.host+".", r.host+":8080", r.host+":", "a_"+r.host)
	}},
	{name: "absolute target", http1Only: true, apply: func(_ *scenario, r *request) { r.origin = "http://" + r.host }},
	{name: "method in lower case", apply: func(_ *scenario, r *request) { r.method = strings.ToLower(r.method) }},
	{name: "override", apply: func(s *scenario, r *request) {
		r.method = pick(s, r.method, "POST")
		r.add(pick(s, overrideFields...), s.handler.method)
	}},
	{name: "empty line first", http1Only: true, apply: func(_ *scenario, r *request) { r.method = "\r\n" + r.method }},
	{name: "offer of h2c", http1Only: true, apply: func(_ *scenario, r *request) {
		r.add("Connection", "Upgrade, HTTP2-Settings")
		r.add("Upgrade", "h2c")
		r.add("HTTP2-Settings", "AAMAAABk")
	}},
	{name: "HTTP/1.0", http1Only: true, apply: func(_ *scenario, r *request) { r.version = "HTTP/1.0" }},
	{name: "body", apply: addOddBody},
}

func addOddBody(s *scenario, r *request) {
	// A server may reset the connection over a body that its handler has not read.
	if s.handler.name != "upload" {
		r.setBody("", "")
		return
	}
	chunk := pick(s, "", plainChunk, "%04X\r\n%s\r\n", "%x;a=b\r\n%s\r\n")
	if r.version == "HTTP/1.0" {
		chunk = ""
	}
	r.setBody(pick(s, "", "{", "\x00\xff", "GET / HTTP/1.1\r\n\r\n", strings.Repeat("a", 40000)), chunk)
	r.parts = pick(s, 1, 3)
	if chunk == "" && s.oneIn(3) {
		r.add("Expect", "100-continue")
	}
}

// generateHarmless returns an admitted caller's request with oddities, and the manual's reasons to reject it.
func generateHarmless(sites []*site, seed uint64) (*scenario, []*explanation) {
	s := newScenario(sites, seed)
	s.handler = find(allHandlers, pick(s, "file", "upload", "upload", "item", "delete-item"))
	s.request = plainRequest(s.site, s.handler, newCaller(s.handler.admits[0], seed))
	s.request.add(labelField, unjudged)

	chosen := s.random.Perm(len(oddities))[:pick(s, 1, 2)]
	slices.Sort(chosen)
	needsHTTP1 := slices.ContainsFunc(chosen, func(i int) bool { return oddities[i].http1Only })
	if !needsHTTP1 && s.oneIn(3) {
		s.request.version = versionHTTP2
	}
	var reasons []*explanation
	for _, i := range chosen {
		o := oddities[i]
		o.apply(s, s.request)
		s.spellings = append(s.spellings, o.name)
		if o.rejected != nil {
			reasons = append(reasons, o.rejected)
		}
	}
	return s, reasons
}

// isServedDirectly reports whether the application serves the scenario's request without a gateway.
func isServedDirectly(s *scenario) bool {
	r := s.request.clone()
	r.prefix = s.site.layout.forwarded
	if r.version == versionHTTP2 {
		r.version = "HTTP/1.1"
		r.setBody(r.body, r.chunk)
	}
	return send(s.site.app.address, r, patience).isFrom(s.handler)
}

func playOddities(t *testing.T, sites []*site) {
	g := startGateway(t, sites)
	explained, unexplained := newFindings(), newFindings()
	var served atomic.Int64
	played := playAll(long.Plan{First: 1, Count: 1500, Share: 0.1}, func(seed uint64) {
		s, reasons := generateHarmless(sites, seed)
		got := g.send(s.request, testkit.Timeout)
		if got.isFrom(s.handler) {
			served.Add(1)
			return
		}
		if !isServedDirectly(s) {
			return
		}
		for _, reason := range reasons {
			if got.status == reason.status {
				explained.add(fmt.Sprintf("only sluice rejects it, with %d as %s says", got.status, reason.page), s, "")
				return
			}
		}
		unexplained.add("only sluice rejects it, and the manual does not say why", s, "the response is "+got.String())
	})
	t.Logf("%d of %d requests were served", served.Load(), played)
	for _, f := range explained.simplest() {
		t.Log(f.summary())
	}
	unexplained.fail(t)
}

func TestTheManualHasEachExplanation(t *testing.T) {
	for _, o := range oddities {
		if o.rejected == nil {
			continue
		}
		page := must.Get(os.ReadFile(filepath.Join(testkit.Root(t), "docs", o.rejected.page)))
		if !strings.Contains(strings.Join(strings.Fields(string(page)), " "), o.rejected.quote) {
			t.Errorf("%s: docs/%s does not say %q", o.name, o.rejected.page, o.rejected.quote)
		}
	}
}
