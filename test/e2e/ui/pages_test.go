package ui

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/issuers"
)

// uiConfig is for the tests of the web page.
const uiConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
store: {url: "sqlite://{{.Dir}}/sluice.db"}
auth: {api_keys: {}, issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example, tenant_claim: org_id}]}
tiers:
  standard: {requests: 1000, per: 1h}
  premium: {requests: 5000, per: 1h}
limits: {default_tier: standard}
services: {items: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /api/*, service: items}
  - {path: /public/*, service: items, auth: none}
  - {path: /old/*, redirect: "/public/{path.*}"}
  - {path: /reports/*, service: items, maintenance: 30m}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// ui is a gateway that has had a few requests.
type ui struct {
	*testkit.Gateway
	issuer *issuer.Issuer
	token  string // the bootstrap token
}

func startUI(t *testing.T) *ui {
	t.Helper()
	return startUIWith(t, uiConfig)
}

func startUIWith(t *testing.T, config string) *ui {
	t.Helper()
	api := testkit.StartFastAPI(t)
	u := &ui{issuer: issuers.Start(t)}
	u.Gateway = testkit.StartGateway(t, config, map[string]any{"Upstream": api.URL, "Issuer": u.issuer.URL()})
	text, err := os.ReadFile(filepath.Join(filepath.Dir(u.Config), "data/admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	u.token = strings.TrimSpace(string(text))
	acme := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "acme"}))
	for range 20 {
		u.Client(t).Get("/public/info").Want(200)
		u.Client(t).Get("/api/items", acme)
	}
	return u
}

// open signs in with the bootstrap token and opens a page of the web UI.
func (u *ui) open(t *testing.T, path string) *browser.Page {
	t.Helper()
	p := browser.Open(t, u.AdminURL+path)
	p.Fill("Token", u.token)
	p.Click("Sign in")
	p.Has("Sign out")
	return p
}

// views are the pages of the web UI, with the names of their screenshots.
var views = []struct{ name, path string }{
	{"overview", "/ui/"},
	{"tenants", "/ui/tenants"},
	{"tenant", "/ui/tenants/acme"},
	{"tenant-traffic", "/ui/tenants/acme?tab=traffic"},
	{"tenant-usage", "/ui/tenants/acme?tab=usage"},
	{"tiers", "/ui/tiers"},
	{"keys", "/ui/keys"},
	{"domains", "/ui/domains"},
	{"routes", "/ui/routes"},
	{"requests", "/ui/requests"},
	{"security", "/ui/security"},
	{"alerts", "/ui/alerts"},
	{"cluster", "/ui/cluster"},
	{"operators", "/ui/operators"},
	{"audit", "/ui/audit"},
}

// TestUIEveryPage checks the accessibility of each page, in both colour schemes and on a phone. Package browser also
// fails the test if a page has an error, violates its Content-Security-Policy or sends a request to another host.
func TestUIEveryPage(t *testing.T) {
	t.Parallel()
	u := startUI(t)
	p := u.open(t, "/ui/")
	for _, v := range views {
		visit(p, v.path)
		p.Accessible()
		p.Dark(true)
		p.Accessible()
		p.Dark(false)
		p.Resize(browser.Phone)
		if wide := browser.Eval[int](p, `document.documentElement.scrollWidth`); wide > int(browser.Phone.Width) {
			t.Errorf("%s is %d pixels wide on a phone of %d", v.path, wide, browser.Phone.Width)
		}
		p.Resize(browser.Desktop)
	}
}

// TestUIByKeyboard signs in and opens a tenant and another page without a mouse.
func TestUIByKeyboard(t *testing.T) {
	t.Parallel()
	u := startUI(t)
	p := browser.Open(t, u.AdminURL+"/")
	p.Has("Token") // the field has the focus
	p.Press(u.token + kb.Enter)
	p.Sees("Requests by status", "acme")
	t.Logf("first paint after %.0f ms", browser.Eval[float64](p, `performance.getEntriesByName("first-contentful-paint")[0].startTime`))

	p.Press("?")
	p.Sees("Search tenants, users, requests, IP addresses, routes and services")
	p.Press(kb.Escape)
	p.Gone("Search tenants, users")

	p.Press("/")
	p.Press("acm")
	p.Has("acme tenant")
	p.Press(kb.Enter)
	p.At("/ui/tenants/acme")

	// The first Tab skips the navigation, and the next ones go through it.
	browser.Eval[any](p, `document.activeElement.blur()`)
	p.Press(kb.Tab)
	for range 40 {
		if browser.Eval[string](p, `document.activeElement.textContent`) == "Routes" {
			break
		}
		p.Press(kb.Tab)
	}
	p.Press(kb.Enter)
	p.At("/ui/routes")
}

// TestUIShowsEmergencies: every page shows an emergency until it ends.
func TestUIShowsEmergencies(t *testing.T) {
	t.Parallel()
	u := startUI(t)
	admin := testkit.NewClient(t, u.AdminURL)
	for path, body := range map[string]string{
		"/api/v1/bypasses": `{"tenant": "acme", "for": "1h", "reason": "<b>launch</b>"}`,
		"/api/v1/bans":     `{"target": "198.51.100.0/24", "for": "1h", "reason": "scans"}`,
	} {
		admin.Post(path, testkit.Bearer(u.token), testkit.Body("application/json", []byte(body))).Want(201)
	}
	p := u.open(t, "/ui/audit")
	p.Sees("Rate limits are bypassed for the tenant acme. Set by bootstrap until", "Reason: “<b>launch</b>”",
		"The network 198.51.100.0/24 is banned. Set by bootstrap until")
	p.Accessible()

	// A phone shows one filter, and the others on demand.
	p.Resize(browser.Phone)
	p.Choose("Type", "Bypass")
	p.Sees("Start bypass", "Tenant acme", "Ends ")
	p.Gone("ID or name")
	p.Click("Filters")
	p.Has("ID or name")

	p.Resize(browser.Desktop)
	p.Click("End bypass")
	p.Click("End now")
	p.Gone("Rate limits are bypassed")
}

// visit goes to another page of the web UI, as a link does, and waits until it is complete.
func visit(p *browser.Page, path string) {
	browser.Eval[any](p, fmt.Sprintf(`history.pushState(null, "", %q); dispatchEvent(new PopStateEvent("popstate")); 0`, path))
	browser.Eval[any](p, `new Promise(done => {
		const look = () => document.querySelector(".skeleton, .coming") ? setTimeout(look, 50) : requestAnimationFrame(() => setTimeout(done, 50));
		setTimeout(look, 50);
	})`)
}
