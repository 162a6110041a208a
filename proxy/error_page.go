package proxy

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	htmltemplate "html/template"
	"net/http"
	"strconv"
	"strings"
	"time"

	"sluice/internal/must"
	"sluice/internal/problem"
	"sluice/wire/header"
)

// errorPage is a page for people, in place of problem+json.
type errorPage struct {
	template func() *htmltemplate.Template
	policy   []string // its Content-Security-Policy; nil: what the configuration says
}

//go:embed error_page.html
var builtinPageText string

// builtinPage has the hash of its style in its policy, so that it looks right whatever the policy of the
// configuration allows.
var builtinPage = func() *errorPage {
	t := must.Get(parsePage([]byte(builtinPageText)))
	_, style, _ := strings.Cut(builtinPageText, "<style>")
	style, _, _ = strings.Cut(style, "</style>")
	hash := sha256.Sum256([]byte(style))
	return &errorPage{
		template: func() *htmltemplate.Template { return t },
		policy: []string{"default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) +
			"'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
	}
}()

// parsePage parses a page with {{.placeholders}}, whose values are escaped for where they stand. It also tries the
// page, because a wrong name is found only then.
func parsePage(text []byte) (*htmltemplate.Template, error) {
	t, err := htmltemplate.New("page").Option("missingkey=error").Parse(string(text))
	if err != nil {
		return nil, err
	}
	p := problem.Problem{Title: "Title", Status: http.StatusServiceUnavailable, Detail: "Detail", RequestID: "id"}
	return t, t.Execute(new(bytes.Buffer), pageValues(&p, time.Minute, link{"/", "Text"}))
}

// link is what a person can do next; zero: nothing.
type link struct{ url, text string }

func pageValues(p *problem.Problem, retry time.Duration, next link) map[string]any {
	return map[string]any{
		"status": p.Status, "title": p.Title, "detail": p.Detail, "request_id": p.RequestID, "wait": waitText(retry),
		"link": next.url, "link_text": next.text,
	}
}

// waitText returns a time to wait in words, rounded up, "" for none.
func waitText(d time.Duration) string {
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"day", 24 * time.Hour}, {"hour", time.Hour}, {"minute", time.Minute}, {"second", time.Second}} {
		switch n := (d + unit.length - 1) / unit.length; {
		case n >= 2:
			return fmt.Sprintf("%d %ss", n, unit.name)
		case n == 1 && unit.length == time.Second:
			return "1 second"
		}
	}
	return ""
}

// compileErrorPages reads the pages that replace the built-in one, by status or class.
func (c *compiler) compileErrorPages() {
	c.out.errorPages = make(map[string]*errorPage, len(c.doc.ErrorPage))
	for status, path := range c.doc.ErrorPage {
		file, err := newSentFile(path, parsePage, c.g.deps.Log)
		c.fault("error_pages."+status, err)
		c.out.errorPages[status] = &errorPage{template: file.content}
	}
}

// errorPage returns the page for a status if the client is a browser that shows it to a person, else nil. own is
// that of the refusal itself, if it has one.
func (req *request) errorPage(status int, own *errorPage) *errorPage {
	if !prefersHTML(req.field("Accept")) {
		return nil
	}
	code, pages := strconv.Itoa(status), req.snapshot.errorPages
	return cmp.Or(own, pages[code], pages[code[:1]+"xx"], builtinPage)
}

// prefersHTML reports whether a client would rather have HTML than JSON. Browsers say so when a page is opened;
// their scripts, curl and others take anything.
func prefersHTML(accepted []string) bool {
	var html, others int
	json := -1
	for _, line := range accepted {
		for element := range strings.SplitSeq(line, ",") {
			switch media, weight := header.SplitWeight(element); strings.ToLower(media) {
			case "text/html":
				html = weight
			case problem.ContentType, "application/json", "application/*":
				json = max(json, weight)
			case "*/*":
				others = weight
			}
		}
	}
	return html > 0 && html > json && html >= others
}

// write sends the page like [problem.Problem.Write].
func (e *errorPage) write(w http.ResponseWriter, p *problem.Problem, retry time.Duration, next link, head bool) int {
	var body bytes.Buffer
	if err := e.template().Execute(&body, pageValues(p, retry, next)); err != nil {
		return p.Write(w, head)
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	return problem.WriteBody(w, p.Status, body.Bytes(), head)
}
