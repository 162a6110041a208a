package actions

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/issuers"
)

const config = `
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
  - {name: api, path: /api/*, service: items}
  - {name: public, path: /public/*, service: items, auth: none}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

type object = map[string]any

// world is a gateway whose tenant acme has sent a request.
type world struct {
	*testkit.Gateway
	t      *testing.T
	issuer *issuer.Issuer
	token  string // the bootstrap token

	pages  string               // the URL that an action's page is relative to
	signIn func() *browser.Page // opens a browser with a session of its own
	notes  map[string]string    // ids and secrets that an action has prepared
}

func startWorld(t *testing.T, config string) *world {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok") }))
	t.Cleanup(service.Close)
	w := &world{t: t, issuer: issuers.Start(t), notes: map[string]string{}}
	w.Gateway = testkit.StartGateway(t, config, map[string]any{"Upstream": service.URL, "Issuer": w.issuer.URL()})
	text, err := os.ReadFile(filepath.Join(w.Dir, "data/admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	w.token = strings.TrimSpace(string(text))
	w.pages = w.AdminURL + "/ui"
	w.signIn = func() *browser.Page {
		p := browser.Open(t, w.pages+"/operators")
		p.Fill("Token", w.token)
		p.Click("Sign in")
		p.Has("Sign out")
		return p
	}
	w.status("/api/items", w.as("acme"))
	return w
}

// call calls the admin API as another operator would, and fails unless that succeeds. path is below /api/v1/.
func (w *world) call(method, path string, body any, options ...testkit.Option) *testkit.Response {
	w.t.Helper()
	options = append(options, testkit.Bearer(w.token))
	if body != nil {
		options = append(options, testkit.JSON(body))
	}
	r := testkit.NewClient(w.t, w.AdminURL).Do(method, "/api/v1/"+path, options...)
	if r.Status >= 300 {
		w.t.Fatalf("%s %s: %d %s", method, path, r.Status, r.Body)
	}
	return r
}

// anyRevision lets a PUT replace an object.
var anyRevision = testkit.Header("If-Match", "*")

// as returns the credential of a tenant's user.
func (w *world) as(tenant string) testkit.Option {
	return testkit.Bearer(issuers.Token(w.t, w.issuer, issuer.Claims{Tenant: tenant}))
}

// status sends a request through the gateway, and returns its status.
func (w *world) status(path string, options ...testkit.Option) string {
	return strconv.Itoa(w.Client(w.t).Get(path, options...).Status)
}
