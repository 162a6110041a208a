//go:build screenshots

package ui

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

// moreViews are the tabs and pages that only screenshots show. Other tests check them as they use them.
var moreViews = []struct{ name, path string }{
	{"tenant-keys", "/ui/tenants/acme?tab=keys"},
	{"tenant-domains", "/ui/tenants/acme?tab=domains"},
	{"tenant-sessions", "/ui/tenants/acme?tab=sessions"},
	{"sessions", "/ui/sessions"},
	{"route", "/ui/routes/%2Fapi%2F*"},
	{"security-rules", "/ui/security?tab=rules"},
	{"security-bans", "/ui/security?tab=bans"},
	{"security-other", "/ui/security?kind=invalid"},
	{"security-events", "/ui/security?tab=events"},
	{"security-changes", "/ui/security?tab=events&event=audit"},
	{"bypasses", "/ui/bypasses"},
	{"captures", "/ui/captures"},
	{"alerts-rules", "/ui/alerts?tab=rules"},
}

// TestScreenshots saves the pages of a demo to out/screenshots for people to look at. The environment variable PAGES
// selects pages, TENANT the tenant, DEMO names the folder of a running demo, and UI another address for its admin UI.
func TestScreenshots(t *testing.T) {
	dir := os.Getenv("DEMO")
	if dir == "" {
		dir = startDemo(t)
	}
	var demo struct {
		Admin string `json:"admin"`
		Token string `json:"admin_token_file"`
	}
	text, err := os.ReadFile(filepath.Join(dir, "demo.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &demo); err != nil {
		t.Fatal(err)
	}
	token, err := os.ReadFile(demo.Token)
	if err != nil {
		t.Fatal(err)
	}
	only := strings.Fields(os.Getenv("PAGES"))
	u := &ui{Gateway: &testkit.Gateway{AdminURL: cmp.Or(os.Getenv("UI"), demo.Admin)}, token: strings.TrimSpace(string(token))}
	p := u.open(t, "/ui/")
	for _, v := range slices.Concat(views, moreViews) {
		if len(only) > 0 && !slices.Contains(only, v.name) {
			continue
		}
		visit(p, strings.Replace(v.path, "acme", cmp.Or(os.Getenv("TENANT"), "hooli"), 1))
		savePictures(t, p, v.name)
	}
}

func init() { browser.Picture = savePictures }

// savePictures saves the page on a desktop and on a phone, in both colour schemes, if PAGES is empty or names it.
func savePictures(t *testing.T, p *browser.Page, name string) {
	if only := strings.Fields(os.Getenv("PAGES")); len(only) > 0 && !slices.Contains(only, name) {
		return
	}
	for device, size := range map[string]browser.Size{"desktop": browser.Desktop, "phone": browser.Phone} {
		p.Resize(size)
		for _, scheme := range []string{"dark", "light"} {
			p.Dark(scheme == "dark")
			browser.Eval[any](p, `new Promise(done => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done, 200))))`)
			p.Screenshot(filepath.Join(testkit.Root(t), "out", "screenshots", name+"-"+device+"-"+scheme+".png"))
		}
	}
	p.Resize(browser.Desktop)
}

// TestScreenshotsOfStates saves pages that are empty, that wait, that fail, and that have many and awkward names.
func TestScreenshotsOfStates(t *testing.T) {
	u := &ui{issuer: issuers.Start(t)}
	u.Gateway = testkit.StartGateway(t, uiConfig, map[string]any{"Upstream": testkit.StartFastAPI(t).URL, "Issuer": u.issuer.URL()})
	u.readToken(t)
	p := u.open(t, "/ui/")
	pages := func(state string, paths ...string) {
		for i := 0; i < len(paths); i += 2 {
			visit(p, paths[i+1])
			savePictures(t, p, state+"-"+paths[i])
		}
	}
	pages("empty", "overview", "/ui/", "tenant", "/ui/tenants/acme")

	long := "org_" + strings.Repeat("8Yx2kQ7w", 15)
	policies := "tenants:\n  " + long + ": {name: " + strings.Repeat("Very Long Holding ", 10) + "}\n  amal: {name: شركة الأمل للتجارة (2)}\n"
	for i := range 5000 {
		policies += fmt.Sprintf("  tenant-%04d: {name: Company %d, tier: premium}\n", i, i)
	}
	file := filepath.Join(t.TempDir(), "policies.yaml")
	if err := os.WriteFile(file, []byte(policies), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, code := cli.Combined(t, "config", "apply", "-f", file, "-c", u.Config); code != 0 {
		t.Fatal(out)
	}
	for _, tenant := range []string{long, "amal"} {
		for _, path := range []string{"/api/items", "/api/" + strings.Repeat(long, 2)} {
			u.Client(t).Get(path, testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: tenant})))
		}
		rename := testkit.JSON(map[string]string{"name": "שלום בע״מ (3)"})
		testkit.NewClient(t, u.AdminURL).Do("PATCH", "/api/v1/tenants/"+tenant[:len(tenant)-1], rename, testkit.Bearer(u.token))
	}
	testkit.Await(t, "the requests are in the log", func() bool {
		visit(p, "/ui/tiers")
		visit(p, "/ui/requests")
		return strings.Contains(p.Text(), "amal") || strings.Contains(p.Text(), "شركة")
	})
	pages("names", "tenants", "/ui/tenants", "requests", "/ui/requests", "audit", "/ui/audit", "tenant", "/ui/tenants/"+long, "overview", "/ui/")

	for state, answer := range map[string]string{
		"loading": `new Promise(() => {})`,
		"failing": `Promise.resolve(Response.json({title: "Unavailable", detail: "The database does not answer."}, {status: 503}))`,
	} {
		visit(p, "/ui/tiers")
		browser.Eval[any](p, `window.real ??= fetch; window.fetch = () => `+answer+`; 0`)
		p.Click("Overview")
		savePictures(t, p, state+"-overview")
		browser.Eval[any](p, `window.fetch = window.real; 0`)
	}
}

// startDemo runs a demo until the test ends, and returns its folder when the demo has some traffic.
func startDemo(t *testing.T) string {
	dir := t.TempDir()
	demo := testkit.Start(t, testkit.Command{Path: testkit.Sluice(t), Args: []string{"demo", "--redis", "off", "--dir", dir, "--port-base", strconv.Itoa(testkit.FreePorts(t, 11))}})
	demo.WaitOutput("Ctrl-C stops everything", time.Minute)
	return dir
}
