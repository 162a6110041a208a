package auth

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/letsencrypt/challtestsrv"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/issuer/providertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/apicontract"
	"sluice/test/internal/catest"
)

// In this configuration, all that customers must not see has the word hidden in its name.
const selfServiceConfig = `
node: {name: hidden-{{.Name}}, data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners:
  - {address: "{{.Listen}}", trusted_proxies: [127.0.0.1/32], trusted_headers: [X-Forwarded-For, X-Forwarded-Proto]}
admin: {address: "{{.Admin}}", token: the-operator-of-this-test}
store: {url: "{{if .Database}}{{.Database}}{{else}}sqlite://{{.Shared}}/sluice.db{{end}}"}
{{if .Peers}}cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}{{end}}
waf: {mode: off}
cors: {origins: ["https://app.platform.test", "https://*.customers.test"], credentials: true}
auth:
  api_keys: {}
  issuers: [{issuer: "{{.Issuer}}", audience: api{{with .Tenants}}, tenants: [{{.}}]{{end}}}]
  logins: {web: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret}}
  tenant_header: {trust: trusted_proxies}
  super_admin_permission: platform:admin
tiers:
  standard:
    limits:
      - {requests: 1000, per: month}
      - {name: exports, requests: 5, per: day, routes: [export]}
services:
  hidden-app: {upstreams: ["{{.Upstream}}"]}
  hidden-down: {upstreams: ["http://{{.Closed}}"]}
routes:
  - {name: items, path: /items/*, service: hidden-app}
  - {name: export, path: /export, service: hidden-app}
  - {name: search, path: /search, service: hidden-app, limit: {requests: 2, per: day, by: subject}}
  - {name: ruled, path: /ruled, service: hidden-app, allow: 'subject == "hidden-rule"'}
  - {name: down, path: /down, service: hidden-down}
  - {name: hidden-route, path: /special, service: hidden-app, tenants: [hidden-corp], limit: {requests: 9}}
  - {name: site, host: www.platform.test, path: /*, service: hidden-app}
  - {name: site-ruled, host: www.platform.test, path: /ruled, service: hidden-app}
self_service:
  path: /account
  keys: {max: 8}
  domains: {reserved: [platform.example], max: 2, resolvers: ["{{.Resolver}}"]}
  limit: {requests: {{.Calls}}, per: day}
  page: {name: Acme Cloud, logo: "{{.Shared}}/logo.svg", color: "#e8590c"}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

const selfServiceLogo = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32" width="32" height="32">
<rect width="32" height="32" rx="8" fill="#e8590c"/><path d="M8 23 16 8l8 15z" fill="#fff"/></svg>`

// mayAll are the permissions for all of self-service, and one more.
var mayAll = []string{"account:read", "account:keys", "account:domains", "items:read"}

// portal is a gateway with self-service, of one node or several.
type portal struct {
	t        *testing.T
	nodes    []*testkit.Gateway
	provider *providertest.Provider
	records  *challtestsrv.ChallSrv
	client   *testkit.Client // of the first node
	shared   string          // the directory with the database
	document []byte
	contract *apicontract.Contract
}

// startPortal starts nodes on one database. Each tenant may call self-service so many times.
func startPortal(t *testing.T, nodes, calls int) *portal { return startPortalOn(t, "", nodes, calls) }

// startPortalOn is startPortal with the URL of the database. An empty one stands for SQLite. With tenants, the issuer
// speaks only for those.
func startPortalOn(t *testing.T, database string, nodes, calls int, tenants ...string) *portal {
	p := &portal{t: t, provider: providertest.Start(t)}
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ok") }))
	t.Cleanup(app.Close)
	resolver := testkit.FreeAddr(t)
	p.records = catest.ServeRecords(t, resolver)
	shared := t.TempDir()
	p.shared = shared
	must.Do(os.WriteFile(filepath.Join(shared, "logo.svg"), []byte(selfServiceLogo), 0o600))
	vars := map[string]any{
		"Shared": shared, "Calls": calls, "Resolver": resolver, "Issuer": p.provider.URL(), "Upstream": app.URL,
		"Closed": testkit.FreeAddr(t), "Database": database, "Tenants": strings.Join(tenants, ", "),
	}
	p.nodes = testkit.StartCluster(t, testkit.ClusterOptions{Nodes: nodes, Config: selfServiceConfig, Vars: vars}).Nodes
	p.client = p.nodes[0].Client(t)
	p.document = p.client.Get("/account/api/v1/openapi.json", p.user("readers", "rita", "account:read")).Want(200).Body
	p.contract = must.Get(apicontract.New(p.document))
	return p
}

// user returns the token of a person.
func (p *portal) user(tenant, subject string, permissions ...string) testkit.Option {
	claims := issuer.Claims{Tenant: tenant, Subject: subject, Permissions: permissions, Audience: []string{"api"}}
	return testkit.Bearer(issuertest.Token(p.t, p.provider.Issuer, claims))
}

// nextLogin sets the claims of the next person who logs in.
func (p *portal) nextLogin(tenant, name string, permissions []string) {
	p.provider.Change(func(s *providertest.Settings) {
		s.Claims = map[string]any{"org_id": tenant, "org_name": name, "permissions": permissions}
	})
}

// session logs a person in, and returns their cookies.
func (p *portal) session(tenant, subject string, permissions ...string) testkit.Option {
	p.nextLogin(tenant, tenant, permissions)
	browser := &http.Client{Jar: must.Get(cookiejar.New(nil)), Timeout: testkit.Timeout}
	browser.CheckRedirect = func(r *http.Request, _ []*http.Request) error {
		if r.URL.Path == "/authorize" {
			r.URL.RawQuery += "&username=" + subject
		}
		return nil
	}
	defer browser.CloseIdleConnections()
	response := must.Get(browser.Get(p.nodes[0].URL + "/oauth2/login?return_to=/account/"))
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		p.t.Fatalf("the log-in ends at %s with %s", response.Request.URL, response.Status)
	}
	return testkit.Header("Cookie", response.Request.Header.Get("Cookie"))
}

// call calls self-service. It checks that the response is as the document says, and shows nothing hidden.
func (p *portal) call(method, path string, body any, options ...testkit.Option) *testkit.Response {
	p.t.Helper()
	if body != nil {
		options = append(options, testkit.JSON(body))
	}
	r := p.client.Do(method, "/account/api/v1"+path, options...)
	path, _, _ = strings.Cut(path, "?")
	if err := p.contract.Check(method, "/api/v1"+path, r.Status, r.Header.Get("Content-Type"), r.Body); err != nil {
		p.t.Errorf("not as documented: %v\n%s", err, r.Body)
	}
	if all := fmt.Sprint(r.Header, string(r.Body)); strings.Contains(all, "hidden-") {
		p.t.Errorf("%s %s shows what is hidden: %s", method, path, all)
	}
	return r
}

// operate calls the admin API of the first node.
func (p *portal) operate(method, path string, body any) *testkit.Response {
	p.t.Helper()
	options := []testkit.Option{testkit.Bearer("the-operator-of-this-test")}
	if body != nil {
		options = append(options, testkit.JSON(body))
	}
	r := testkit.NewClient(p.t, p.nodes[0].AdminURL).Do(method, "/api/v1"+path, options...)
	if r.Status >= 300 {
		p.t.Fatalf("%s %s: %d %s", method, path, r.Status, r.Body)
	}
	return r
}

// addDomain claims a domain, and proves the claim.
func (p *portal) addDomain(name string, by testkit.Option) {
	p.t.Helper()
	claim := func() *testkit.Response {
		return p.client.Post("/account/api/v1/domains", by, testkit.JSON(object{"name": name}))
	}
	var claimed struct {
		Records []struct{ Name, Value string }
	}
	claim().Want(201).JSON(&claimed)
	p.records.AddDNSTXTRecord(claimed.Records[0].Name+".", claimed.Records[0].Value)
	if r := claim().Want(200); !strings.Contains(string(r.Body), "is set up") {
		p.t.Fatalf("with its proof, the domain is %s", r.Body)
	}
}

type object = map[string]any

// madeKey is an API key with its text.
type madeKey struct {
	ID, Key                        string
	Permissions, Routes, Addresses []string
	Limit                          struct{ Requests int }
	Expires                        time.Time
}

func keyIn(r *testkit.Response) (k madeKey) {
	r.JSON(&k)
	return k
}

func (k madeKey) sent() testkit.Option { return testkit.Header("X-API-Key", k.Key) }

// makeKey makes a key by self-service, and waits until the node accepts it.
func (p *portal) makeKey(by testkit.Option, body object) madeKey {
	p.t.Helper()
	return p.awaitKey(keyIn(p.call("POST", "/keys", body, by).Want(201)))
}

func (p *portal) awaitKey(k madeKey) madeKey {
	p.t.Helper()
	testkit.Await(p.t, "the node knows the key", func() bool {
		return p.client.Get("/account/nothing", k.sent()).Status != 401
	})
	return k
}
