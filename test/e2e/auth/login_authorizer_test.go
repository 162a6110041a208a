package auth

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"sluice/internal/issuer/providertest"
	"sluice/internal/testkit"
)

const loginAuthorizerConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
auth:
  logins:
    portal: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret, send_token: none}
services: {app: {upstreams: ["{{.Upstream}}"]}}
authorizers: {policy: {service: app, path: /decide, cache: {for: 1h, by: caller}}}
routes: [{path: /*, service: app, authorizer: policy}]
`

func TestSessionsOfOnePersonShareNoCachedDecision(t *testing.T) {
	t.Parallel()
	var decisions atomic.Int32
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/decide" && decisions.Add(1) > 1 {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(app.Close)
	provider := providertest.Start(t)
	g := testkit.StartGateway(t, loginAuthorizerConfig, map[string]any{"Issuer": provider.URL(), "Upstream": app.URL})
	c := g.Client(t)
	first, _ := logInWithoutBrowser(t, c, "ada", "acme")
	second, _ := logInWithoutBrowser(t, c, "ada", "acme")
	c.Get("/payroll", testkit.Header("Cookie", first)).Want(200)
	c.Get("/payroll", testkit.Header("Cookie", second)).Want(403)
	c.Get("/payroll", testkit.Header("Cookie", first)).Want(200)
}
