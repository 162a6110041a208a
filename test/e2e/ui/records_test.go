package ui

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

// exportCSV clicks CSV, and returns the file.
func exportCSV(t *testing.T, p *browser.Page) string {
	t.Helper()
	browser.Eval[any](p, `window.exported = ""; HTMLAnchorElement.prototype.click = () => {};
		URL.createObjectURL = blob => (blob.text().then(text => exported = text), ""); 0`)
	p.Click("CSV")
	testkit.Await(t, "the file is exported", func() bool { return browser.Eval[string](p, "exported") != "" })
	return browser.Eval[string](p, "exported")
}

func wantTexts(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("%s is not in %.1000s", text, got)
		}
	}
}

func TestUIRecords(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, "logs: {", `logs: {security: {file: "{{.Dir}}/security.log"}, `, 1))
	client := u.Client(t)
	for range 70 {
		client.Get("/public/info")
	}
	const id = "Root=1-67891233-abc"
	client.Get("/public/first", testkit.Header("X-Request-ID", id))
	first := time.Now().UnixMilli()
	testkit.Await(t, "the retry has another time", func() bool { return time.Now().UnixMilli() > first })
	client.Get("/public/second?q="+url.QueryEscape("' or 1=1 --"), testkit.Header("X-Request-ID", id))

	// Enter waits for the hits of what was typed last.
	p := u.open(t, "/ui/tiers")
	p.Fill("Search", "item")
	p.Has("items service")
	p.Fill("Search", id)
	p.Press(kb.Enter)
	p.Sees("Request ID: "+id, "Several requests have this ID", "Detected, not blocked")

	// The row of the first request opens that one, without the second one's findings, and leads back to the filters.
	visit(p, "/ui/requests")
	p.Fill("Path", "/public/fi")
	p.Fill("Status", "4XX")
	const filters = "?path=%2Fpublic%2Ffi*&status=4XX"
	p.At("/ui/requests" + filters)
	p.Gone("/public/info")
	p.Sees("/public/first")
	wantTexts(t, exportCSV(t, p), `"Duration","Request ID"`, id, `"127.0.0.1:`)
	browser.Eval[any](p, `document.querySelector("tbody a").dispatchEvent(new MouseEvent("click", {bubbles: true, cancelable: true}))`)
	p.Sees("/public/first (this one)")
	p.Gone("Detected, not blocked")
	p.Gone("Only its access log entry")
	p.Accessible()
	browser.Picture(t, p, "repeated-id")
	if back := browser.Eval[string](p, `document.querySelector(".back a").search`); back != filters {
		t.Errorf("the link back has %q, but the list was %q", back, filters)
	}

	browser.Eval[any](p, "performance.clearResourceTimings(); 0")
	visit(p, "/ui/requests?slower_than=2,000")
	testkit.Await(t, "2,000 is two thousand", func() bool {
		return browser.Eval[bool](p, `performance.getEntriesByType("resource").some(r => r.name.includes("slower_than=2000ms"))`)
	})
	p.Fill("Status", "teapot")
	p.Sees(`Status: "teapot" is not a status`)
	p.Gone("errors has the details")

	// Previous leads to the page before, also after Back.
	visit(p, "/ui/requests")
	p.Click("Next")
	second := p.Address()
	p.Click("Next")
	browser.Eval[any](p, "history.back(); 0")
	p.At(second)
	p.Has("Next")
	p.Click("Previous")
	testkit.Await(t, "the first page is shown", func() bool { return p.Address() == "/ui/requests" })
	if lines := strings.Count(exportCSV(t, p), "\n"); lines != 1+40+70+2 {
		t.Errorf("the file has %d lines", lines)
	}

	visit(p, "/ui/security?tab=events")
	p.Sees("not blocked")
	wantTexts(t, exportCSV(t, p), `"Request","Outcome","Action"`, `"not blocked","detect"`)
	browser.Picture(t, p, "events")

	visit(p, "/ui/audit")
	wantTexts(t, exportCSV(t, p), `"Changes","Operator name","Role","IP address"`, `"bootstrap","admin","127.0.0.1"`)
}
