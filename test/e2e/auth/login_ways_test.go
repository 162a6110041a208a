package auth

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/issuer/providertest"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const loginWaysConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
auth:
  logins:
    shop: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret}
    wiki: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret, routes: [wiki, docs]}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /, service: app}
  - {path: /orders, service: app}
  - {path: /acme/*, service: app, tenants: [acme]}
  - {path: /rule, service: app, allow: 'tenant == "acme"'}
  - {name: wiki, host: 127.0.0.1, path: /wiki/*, service: app}
  - {name: docs, host: 127.0.0.1, path: /docs/*, service: app, tenants: [acme]}
  - {path: /docs/*, service: app}
`

// visitor opens pages without scripts. At the provider, it logs in as its user.
type visitor struct {
	t      *testing.T
	base   string
	client *http.Client
}

func newVisitor(t *testing.T, base, user string) *visitor {
	jar, _ := cookiejar.New(nil)
	logIn := func(r *http.Request, via []*http.Request) error {
		if len(via) > 10 {
			return http.ErrUseLastResponse
		}
		if strings.HasSuffix(r.URL.Path, "/authorize") {
			r.URL.RawQuery += "&username=" + user
		}
		return nil
	}
	return &visitor{t, base, &http.Client{Jar: jar, CheckRedirect: logIn, Timeout: testkit.Timeout}}
}

var pageLink = regexp.MustCompile(`<a href="([^"]*)"`)

// open returns the link of the page at which the browser arrives, which must have the status and the path.
func (v *visitor) open(target string, status int, path string) (link string) {
	v.t.Helper()
	r, _ := http.NewRequestWithContext(v.t.Context(), http.MethodGet, v.base+target, nil)
	r.Header.Set("Accept", "text/html")
	response, err := v.client.Do(r)
	if err != nil {
		v.t.Fatal(err)
	}
	defer response.Body.Close()
	page, _ := io.ReadAll(response.Body)
	if response.StatusCode != status || response.Request.URL.Path != path {
		v.t.Fatalf("%s leads to %d at %s, want %d at %s:\n%s",
			target, response.StatusCode, response.Request.URL, status, path, page)
	}
	if found := pageLink.FindSubmatch(page); found != nil {
		link = html.UnescapeString(string(found[1]))
	}
	return link
}

func TestALogInHasNoDeadEnds(t *testing.T) {
	t.Parallel()
	provider := providertest.Start(t)
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer app.Close()
	g := testkit.StartGateway(t, loginWaysConfig, map[string]any{"Issuer": provider.URL(), "Upstream": app.URL})
	belongTo := func(tenant string) {
		provider.Change(func(s *providertest.Settings) { s.Claims = map[string]any{"org_id": tenant} })
	}

	// A route for one tenant, in an application for all hosts. Another application names this host.
	belongTo("acme")
	ada := newVisitor(t, g.URL, "ada")
	ada.open("/acme/users", 200, "/acme/users")
	ada.open("/oauth2/session", 200, "/oauth2/session")
	ada.open("/wiki/start", 200, "/wiki/start")
	newVisitor(t, g.URL, "dee").open("/docs/a", 200, "/docs/a") // by a log-in to each application
	var demand struct {
		LoginURL string `json:"login_url"`
	}
	for _, path := range []string{"/acme/users", "/wiki/start"} {
		g.Client(t).Get(path).Want(401).JSON(&demand)
		newVisitor(t, g.URL, "cy").open(demand.LoginURL, 200, path)
	}
	ada.open("/oauth2/logout", 200, "/logout")
	ada.open("/oauth2/session", 401, "/oauth2/session")

	// The wrong account.
	belongTo("globex")
	bob := newVisitor(t, g.URL, "bob")
	bob.open("/wiki/start", 200, "/wiki/start")
	bob.open("/docs/a", 200, "/docs/a")
	links := []string{bob.open("/acme/users", 404, "/acme/users"), bob.open("/rule", 403, "/rule")}
	if out, code := cli.Combined(t, "tenant", "suspend", "globex", "--reason", "unpaid", "-c", g.Config); code != 0 {
		t.Fatal(out)
	}
	testkit.Await(t, "the suspension has ended the session", func() bool {
		response, err := bob.client.Get(g.URL + "/wiki/start")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusUnauthorized
	})
	links = append(links, newVisitor(t, g.URL, "bob").open("/orders", 403, "/oauth2/callback"))
	for i, link := range links {
		if link != "/oauth2/logout" {
			t.Errorf("refusal %d has the link %q", i, link)
		}
	}

	// The parameter by which a customer's own provider is chosen.
	begun := g.Client(t).Get("/oauth2/login?connection=acme-saml", wantsPage).Want(302)
	if to, err := url.Parse(begun.Header.Get("Location")); err != nil || to.Query().Get("connection") != "acme-saml" {
		t.Errorf("the provider gets %v", to)
	}
}

func TestASessionOutlastsAnAutomaticBanOfItsAddress(t *testing.T) {
	t.Parallel()
	provider := providertest.Start(t)
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer app.Close()
	g := testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off, detector: {mode: enforce, scanning: {count: 1}}}
auth: {logins: {portal: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret}}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /app, service: app}]
`, map[string]any{"Issuer": provider.URL(), "Upstream": app.URL})
	ada := newVisitor(t, g.URL, "ada")
	ada.open("/app", 200, "/app")
	testkit.Await(t, "the ban", func() bool { return g.Client(t).Get("/nowhere").Status == http.StatusForbidden })

	ada.open("/app", 200, "/app")
	ada.open("/oauth2/session", 200, "/oauth2/session")
	ada.open("/oauth2/login", 403, "/oauth2/login")
	ada.open("/oauth2/logout", 200, "/logout")
	ada.open("/app", 403, "/app")
}
