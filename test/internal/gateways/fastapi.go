package gateways

import (
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/issuers"
)

// itemsConfig is for a gateway with the FastAPI example.
const itemsConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth:
  issuers:
    - {issuer: "{{.Issuer}}", audience: https://api.acme.example, tier_claim: https://sluice.example/tier}
  super_admin_permission: platform:admin
tiers:
  standard:   {requests: 1000, per: 1h}
  premium:    {requests: 5000, per: 1h}
  enterprise: {requests: 10000, per: 1h}
services:
  items:
    upstreams: ["{{.Upstream}}"]
    timeout: {connect: 1s, request: 2s, idle: 30s}
routes:
  - {path: /api/*, service: items, strip: /api}
  - {path: /api/upload, service: items, strip: /api, max_body: 1MiB, timeout: 20s}
  - {path: /api/download, service: items, strip: /api, timeout: 20s}
  - {path: /api/items/export, service: items, strip: /api, limit: {requests: 2, per: 1h}}
  - {path: /public/*, service: items, auth: none}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// FastAPIStack is a gateway with the example service and an issuer.
type FastAPIStack struct {
	*testkit.Gateway
	Issuer *issuer.Issuer
	Client *testkit.Client
}

func StartFastAPIStack(t *testing.T) *FastAPIStack {
	t.Helper()
	i := issuers.Start(t)
	api := testkit.StartFastAPI(t)
	g := testkit.StartGateway(t, itemsConfig, map[string]any{"Issuer": i.URL(), "Upstream": api.URL})
	return &FastAPIStack{g, i, g.Client(t)}
}

func (s *FastAPIStack) As(t *testing.T, c issuer.Claims) testkit.Option {
	return testkit.Bearer(issuers.Token(t, s.Issuer, c))
}
