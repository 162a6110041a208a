package proxy

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/must"
)

func TestRoutesAnswerThemselves(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.html")
	if err := os.WriteFile(page, []byte("<p>hello</p>"), 0o600); err != nil {
		t.Fatal(err)
	}
	g := newFixture(t, http.HandlerFunc(seen), `
limits: {anonymous: {requests: 1}}
compress: {min_size: 1000B}
routes:
  - {path: /text, respond: hello}
  - {path: /robots.txt, respond: {text: "User-agent: *\nDisallow: /\n", headers: {Cache-Control: max-age=60}}}
  - {path: /json, respond: {status: 410, text: '{"gone": true}', type: application/json}}
  - {path: /page, respond: {file: `+page+`}}
  - {path: /empty, respond: {status: 204}}
  - {path: /large, respond: {text: '`+longText(2000)+`', type: application/json}}
  - {path: /members, respond: secret, auth: required}
  - {path: /acme, respond: hello acme, tenants: [acme]}
  - {path: /down/*, service: app, maintenance: 30m}
  - {path: /down/here, maintenance: {retry_after: 1h, message: "Back at noon."}}
`)
	for _, c := range []struct {
		target string
		status int
		media  string
		body   string
	}{
		{"/text", 200, "text/plain; charset=utf-8", "hello"},
		{"/robots.txt", 200, "text/plain; charset=utf-8", "User-agent: *\nDisallow: /\n"},
		{"/json", 410, "application/json", `{"gone": true}`},
		{"/page", 200, "text/html; charset=utf-8", "<p>hello</p>"},
		{"/empty", 204, "", ""},
		{"/members", 401, "application/problem+json", "-"},
		{"/acme", 404, "application/problem+json", "-"},
	} {
		for range 3 { // it takes nothing from the quota
			for _, method := range []string{"GET", "HEAD", "POST"} {
				a := g.do(method, c.target, nil)
				body := c.body
				if method == "HEAD" {
					body = ""
				}
				if a.StatusCode != c.status || a.Header.Get("Content-Type") != c.media || a.body != body && c.body != "-" {
					t.Errorf("%s %s: %d %v %q", method, c.target, a.StatusCode, a.Header, a.body)
				}
			}
		}
	}
	for target, want := range map[string][2]string{
		"/down/x": {"1800", "This service is being worked on."}, "/down/here": {"3600", "Back at noon."},
	} {
		a := g.get(target)
		if p := a.problem(t); a.StatusCode != 503 || a.Header.Get("Retry-After") != want[0] || p.Detail != want[1] || p.Title != "Down for maintenance" {
			t.Errorf("%s: %d %v %+v", target, a.StatusCode, a.Header, p)
		}
	}
	if a := g.get("/large", "Accept-Encoding: gzip"); a.Header.Get("Content-Encoding") != "gzip" || unpacked(t, a) != longText(2000) {
		t.Errorf("large: %v", a.Header)
	}
	origins := map[any]int{}
	for _, line := range g.lines() {
		origins[line["origin"]]++
	}
	if origins["answer"] != 46 || origins["maintenance"] != 2 || origins["unauthenticated"] != 9 || origins["no-route"] != 9 {
		t.Errorf("the access log has the origins %v", origins)
	}
}

func TestAReloadSharesOnlyFilesWithTheSameContent(t *testing.T) {
	file := filepath.Join(t.TempDir(), "page.txt")
	write := func(text string) { // its size and time never change
		must.Do(os.WriteFile(file, []byte(text), 0o600))
		must.Do(os.Chtimes(file, time.Unix(1, 0), time.Unix(1, 0)))
	}
	write("one")
	g := newFixture(t, http.HandlerFunc(echo), "routes: [{path: /*, auth: none, respond: {file: "+file+"}}]\n")
	first := g.live().files[file]
	g.apply(g.text)
	if g.live().files[file] != first {
		t.Error("an unchanged file is held twice")
	}
	write("two")
	g.apply(g.text)
	if a := g.get("/"); a.body != "two" {
		t.Errorf("after a reload, the response is %q", a.body)
	}
}
