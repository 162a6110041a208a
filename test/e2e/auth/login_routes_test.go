package auth

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/issuer/providertest"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
)

const loginRoutesConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
cors: {origins: [https://partner.example, "https://*.partner.example"], credentials: true}
auth:
  issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example}]
  logins:
    portal: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret}
    staff: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret, routes: staff}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /*, service: app}
  - {path: /public/*, service: app, auth: none}
  - {path: /maybe/*, strip: /maybe, service: app, auth: optional, require: [], opens: [/maybe/admin/*, /maybe/anywhere/*]}
  - {path: /admin/*, service: app, require: [admin]}
  - {host: "*", path: /anywhere/*, service: app} # any host in its other spelling
  - {name: staff, host: staff.example, path: /*, service: app, opens: [/admin/*]}
logs: {access: {file: "{{.Dir}}/access.log"}, payload: {sample: 100%, until: "{{.Until}}"}}
`

var wantsPage = testkit.Header("Accept", "text/html,*/*;q=0.8")

// logInWithoutBrowser logs a user of an organization in, and returns the session's cookie and the code.
func logInWithoutBrowser(t *testing.T, c *testkit.Client, user, organization string) (cookie, code string) {
	t.Helper()
	pair := func(r *testkit.Response) string {
		text, _, _ := strings.Cut(r.Header.Get("Set-Cookie"), ";")
		return text
	}
	begun := c.Get("/oauth2/login?organization="+organization, wantsPage).Want(302)
	answer := testkit.NewClient(t, begun.Header.Get("Location")).Get("&username=" + user).Want(302)
	back, err := url.Parse(answer.Header.Get("Location"))
	if err != nil {
		t.Fatal(err)
	}
	done := c.Get(back.RequestURI(), wantsPage, testkit.Header("Cookie", pair(begun))).Want(302)
	if done.Header.Get("Cache-Control") != "no-store" || begun.Header.Get("Cache-Control") != "no-store" {
		t.Errorf("a cache may keep a cookie: %v, %v", begun.Header, done.Header)
	}
	return pair(done), back.Query().Get("code")
}

func TestBrowserLoginOnRoutes(t *testing.T) {
	t.Parallel()
	provider := providertest.Start(t)
	app := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test", "testdata"), "portal:app")
	g := testkit.StartGateway(t, loginRoutesConfig, map[string]any{
		"Issuer": provider.URL(), "Upstream": app.URL, "Until": time.Now().Add(time.Hour).Format(time.RFC3339),
	})
	c, with, dir := g.Client(t), testkit.Header, g.Dir
	cookie, code := logInWithoutBrowser(t, c, "ada", "acme")
	session := with("Cookie", "theme=dark; "+cookie+"; sluice-login-portal=K")

	var demand struct {
		LoginURL string `json:"login_url"`
	}
	c.Get("/api/me", with("Referer", g.URL+"/app/orders?page=2")).Want(401).JSON(&demand)
	if demand.LoginURL != "/oauth2/login?return_to=%2Fapp%2Forders%3Fpage%3D2" {
		t.Errorf("a script is told to go to %s", demand.LoginURL)
	}
	for agent, want := range map[string]string{
		"curl/8.5.0":                      "A valid bearer token is required.",
		"Mozilla/5.0 (X11; Linux x86_64)": "Open login_url",
	} {
		if said := string(c.Get("/api/me", with("User-Agent", agent)).Want(401).Body); !strings.Contains(said, want) {
			t.Errorf("%s is told %s, want %q", agent, said, want)
		}
	}
	for path, want := range map[string][2]string{"/public/headers": {}, "/maybe/public/headers": {"acme", "private"}} {
		var seen map[string]string
		r := c.Get(path, session).Want(200)
		if r.JSON(&seen); seen["cookie"] != "theme=dark" || seen["x-tenant-id"] != want[0] ||
			(seen["authorization"] == "") != (want[0] == "") || r.Header.Get("Cache-Control") != want[1] {
			t.Errorf("%s: the service gets %v, the client %v", path, seen, r.Header)
		}
	}
	var seen map[string]string
	c.Get("/maybe/public/headers", session, with("Connection", "x-hop, AUTHORIZATION"), with("X-Hop", "1")).JSON(&seen)
	if seen["authorization"] == "" || seen["x-hop"] != "" {
		t.Errorf("with a Connection that names Authorization and X-Hop, the service gets %v", seen)
	}
	c.Get("/maybe/public/headers", wantsPage).Want(200)
	if r := c.Get("/admin/x", wantsPage, session).Want(403); !strings.Contains(string(r.Body), `"/oauth2/logout"`) {
		t.Errorf("without the permission, there is no way out: %s", r.Body)
	}
	c.Get("/api/me", session, with("Host", "staff.example")).Want(401)
	c.Get("/api/me", with("Cookie", strings.Replace(cookie, "portal", "staff", 1)), with("Host", "staff.example")).Want(401)
	c.Get("/api/me", session, testkit.Bearer("a.b.c")).Want(401)
	bearer := testkit.Bearer(issuertest.Token(t, provider.Issuer, issuer.Claims{Tenant: "globex", Audience: []string{issuer.DefaultAudience}}))
	if r := c.Post("/api/me", session, bearer).Want(200); !strings.Contains(string(r.Body), "globex") {
		t.Errorf("with a token of its own, the caller is %s", r.Body)
	}
	for _, from := range []struct {
		origin, site string
		status       int
	}{
		{g.URL, "same-origin", 200}, {"null", "same-origin", 200}, {"https://partner.example", "cross-site", 200},
		{"https://other.example", "cross-site", 403}, {"http://127.0.0.1:1", "same-site", 403}, {"null", "", 403},
		{"https://globex.partner.example", "same-site", 403},
	} {
		page := []testkit.Option{session, with("Origin", from.origin), with("Sec-Fetch-Site", from.site)}
		c.Post("/api/me", page...).Want(from.status)
		if from.status != 200 {
			c.Get("/api/socket", append(page, with("Connection", "upgrade"), with("Upgrade", "websocket"))...).Want(403)
			c.Post("/oauth2/logout", page...).Want(403)
		}
	}
	c.Get("/app/linked", session, wantsPage, with("Sec-Fetch-Site", "cross-site")).Want(200)

	// A crash, the provider's back channel, and a suspension.
	g.Kill()
	g.Start()
	c = g.Client(t)
	c.Get("/api/me", session).Want(200)
	form := testkit.Body("application/x-www-form-urlencoded", []byte(provider.LogoutToken(map[string]any{"sub": "ada"})))
	c.Post("/oauth2/backchannel-logout", form).Want(200)
	c.Get("/api/me", session).Want(401)
	other, _ := logInWithoutBrowser(t, c, "gus", "globex")
	if out, code := cli.Combined(t, "tenant", "suspend", "globex", "--reason", "unpaid", "-c", g.Config); code != 0 {
		t.Fatal(out)
	}
	testkit.Await(t, "the end of the tenant's session", func() bool {
		return c.Get("/oauth2/session", with("Cookie", other)).Status == http.StatusUnauthorized
	})

	// The pages that people and operators see.
	other, _ = logInWithoutBrowser(t, c, "dee", "acme")
	c.Get("/oauth2/logout", wantsPage, with("Cookie", other)).Want(302) // with the ID token, which no log may have
	logInWithoutBrowser(t, c, "bob", "acme")
	cookie, _ = logInWithoutBrowser(t, c, "cy", "acme")
	p := browser.Open(t, g.URL+"/oauth2/callback?state=old")
	p.Allow(provider.URL(), g.AdminURL)
	p.Sees("Log-in did not succeed", "old bookmark")
	p.Accessible()
	browser.Follow(p, "Try again")
	p.Has("Login")
	p.Go("/oauth2/logged-out")
	p.Sees("You are logged out", "Log in again")
	link, _ := cli.Combined(t, "ui", "-c", g.Config)
	p.Go(strings.TrimSpace(link))
	p.Has("Sign out")
	p.Fill("Search", "BOB@acme")
	p.Click("bob@acme.example user")
	p.Sees("bob@acme.example", "portal")
	p.Gone("cy@acme.example")
	p.Click("acme")
	p.Click("Sessions")
	p.Sees("bob@acme.example", "cy@acme.example")
	p.Accessible()
	p.Click("End all sessions")
	p.Click("End sessions")
	p.Sees("2 sessions ended")
	c.Get("/api/me", with("Cookie", cookie)).Want(401)

	g.Stop()
	for _, file := range []string{"access.log", "data/payload.log"} {
		text, err := os.ReadFile(filepath.Join(dir, file))
		for _, secret := range []string{cookie[strings.Index(cookie, "=")+1:], code, "eyJhbGci"} {
			if err != nil || len(text) == 0 || strings.Contains(string(text), secret) {
				t.Errorf("%s has %d bytes, and %q: %v", file, len(text), secret, err)
			}
		}
	}
}
