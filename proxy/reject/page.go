package reject

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	htmltemplate "html/template"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"sluice/internal/must"
	"sluice/internal/problem"
	"sluice/proxy/sentfile"
	"sluice/proxy/wire/header"
)

// Page is a page for people, in place of problem+json.
type Page struct {
	template func() *htmltemplate.Template
	policy   []string // its Content-Security-Policy; nil: that of the configuration
}

//go:embed page.html
var builtinPageText string

// BuiltinPage has the hash of its style in its policy, so that it looks right whatever the policy of the
// configuration allows.
var BuiltinPage = func() *Page {
	t := must.Get(parsePage([]byte(builtinPageText)))
	_, style, _ := strings.Cut(builtinPageText, "<style>")
	style, _, _ = strings.Cut(style, "</style>")
	hash := sha256.Sum256([]byte(style))
	return &Page{
		template: func() *htmltemplate.Template { return t },
		policy: []string{"default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) +
			"'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
	}
}()

// OpenPage reads a page from a file, and again when the file changes.
func OpenPage(path string, log *slog.Logger) (*Page, error) {
	file, err := sentfile.Open(path, parsePage, log)
	return &Page{template: file.Content}, err
}

// Pages replace the built-in page, by status (404) or class (4xx).
type Pages map[string]*Page

func (p Pages) forStatus(status int) *Page {
	code := strconv.Itoa(status)
	return cmp.Or(p[code], p[code[:1]+"xx"], BuiltinPage)
}

// parsePage parses a page with {{.placeholders}}, whose values are escaped for their context. It also executes the
// page, because a wrong name is found only then.
func parsePage(text []byte) (*htmltemplate.Template, error) {
	t, err := htmltemplate.New("page").Option("missingkey=error").Parse(string(text))
	if err != nil {
		return nil, err
	}
	p := problem.Problem{Title: "Title", Status: http.StatusServiceUnavailable, Detail: "Detail", RequestID: "id"}
	return t, t.Execute(new(bytes.Buffer), pageValues(&p, time.Minute, Link{"/", "Text"}))
}

// Link is the next step that a page offers; zero: none.
type Link struct{ URL, Text string }

func pageValues(p *problem.Problem, retry time.Duration, next Link) map[string]any {
	return map[string]any{
		"status": p.Status, "title": p.Title, "detail": p.Detail, "request_id": p.RequestID, "wait": waitText(retry),
		"link": next.URL, "link_text": next.Text,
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

// PrefersHTML reports whether a client would rather have HTML than JSON. Browsers do when a page is opened;
// their scripts, curl and others accept anything.
func PrefersHTML(accepted []string) bool {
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

// SetPolicy sets the page's own Content-Security-Policy, if it has one.
func (e *Page) SetPolicy(h http.Header) {
	if e.policy != nil {
		h["Content-Security-Policy"] = e.policy
	}
}

// Write sends the page like [problem.Problem.Write].
func (e *Page) Write(w http.ResponseWriter, p *problem.Problem, retry time.Duration, next Link, head bool) int {
	var body bytes.Buffer
	if err := e.template().Execute(&body, pageValues(p, retry, next)); err != nil {
		return p.Write(w, head)
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	return problem.WriteBody(w, p.Status, body.Bytes(), head)
}
