package proxy

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

const chromeAccept = "Accept: text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,image/apng,*/*;q=0.8"

// Only a person who opens a page sees one. Everybody else gets problem+json.
func TestWhoGetsAnErrorPage(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "headers: {preset: api, set: {Content-Security-Policy: \"default-src 'none'\"}}\nroutes: [{path: /x, service: app}]\n")
	for accept, page := range map[string]bool{
		chromeAccept: true, "Accept: text/html": true, "Accept: text/html, */*; q=0.01": true, "Accept: TEXT/HTML;charset=utf-8, application/json;q=0.5": true,
		"Accept: */*": false, "Accept: application/json": false, "Accept: application/json, text/plain, */*": false,
		"Accept: text/html, application/json": false, "Accept: text/html;q=0.4, application/problem+json": false,
		"Accept: text/html;q=0": false, "Accept: text/html;q=0.3, */*": false, "X-None: 1": false,
	} {
		for _, method := range []string{"GET", "HEAD", "POST"} {
			a := g.do(method, "/missing", nil, accept)
			id := a.Header.Get("X-Request-ID")
			if a.StatusCode != 404 || a.Header.Get("Vary") != "Accept" || a.Header.Get("Cache-Control") != "no-store" {
				t.Errorf("%s: status %d, %v", accept, a.StatusCode, a.Header)
			}
			switch {
			case a.Header.Get("Content-Type") != map[bool]string{true: "text/html; charset=utf-8", false: "application/problem+json"}[page]:
				t.Errorf("%s %s: %s", method, accept, a.Header.Get("Content-Type"))
			case method == "HEAD":
			case !page:
				a.problem(t)
			case !strings.Contains(a.body, "<h1>No such route</h1>") || !strings.Contains(a.body, "<code>"+id+"</code>") ||
				!strings.Contains(a.Header.Get("Content-Security-Policy"), "style-src 'sha256-"):
				t.Errorf("%s: %v\n%s", accept, a.Header, a.body)
			}
		}
	}
	if a := g.do("POST", "/missing", nil, chromeAccept, "Content-Type: application/grpc"); a.Header.Get("Grpc-Status") != "12" {
		t.Errorf("a gRPC client got %v", a.Header)
	}
}

// Operators' own pages escape what they show, and are read again when they change.
func TestOwnErrorPages(t *testing.T) {
	long.Test(t)
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	missing := file("404.html", `<p title="{{.title}}">{{.status}} {{.request_id}}</p>`)
	g := newFixture(t, http.HandlerFunc(seen), "error_pages: {404: "+missing+", 4xx: "+file("4xx.html", "<p>{{.detail}}</p>")+`}
routes:
  - {path: /x, service: app}
  - {path: /m, maintenance: {retry_after: 90m, message: "<b>Back</b> at 2", page: `+file("m.html", "{{.detail}} {{.wait}}")+"}}\n")
	for target, want := range map[string]string{
		"/missing": `<p title="No such route">404 id-1</p>`, "/x": "<p>A valid bearer token is required.</p>", "/m": "&lt;b&gt;Back&lt;/b&gt; at 2 2 hours",
	} {
		if a := g.get(target, chromeAccept, "X-Request-ID: id-1"); a.body != want {
			t.Errorf("%s: %s, want %s", target, a.body, want)
		}
	}
	file("404.html", "new")
	testkit.Await(t, "the new page is sent", func() bool { return g.get("/missing", chromeAccept).body == "new" })
	file("404.html", "{{.wrong}}")
	testkit.Await(t, "the wrong page is reported", func() bool {
		return g.get("/missing", chromeAccept).body == "new" && strings.Contains(g.log.text(), "404.html")
	})
}
