package demo

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"sluice/internal/must"
)

// demoConfig is the configuration that the demo writes and its gateways use. Users can start their own from
// it.
var demoConfig = template.Must(template.New("sluice.yaml").Parse(`# The configuration of sluice demo. Change it while the demo runs: it is applied at once.
{{- if .Cluster}}
# One file for all nodes: variables distinguish them. The defaults are the first node's;
# node-2.env and so on have the other nodes' values.
node: {name: "demo-${NODE:-1}", data_dir: "{{.Dir}}/node-${NODE:-1}"}
listeners:
  - address: "127.0.0.1:${GATEWAY_PORT:-{{.First.Ports.Gateway}}}"
    min_rate: 240B                          # a second; slower uploads get 408
admin:
  address: "127.0.0.1:${ADMIN_PORT:-{{.First.Ports.Admin}}}"        # the admin UI, the API, /metrics, /healthz, /readyz
  oidc: {issuer: "{{.Issuer}}/", client_id: sluice-ui, audience: https://sluice.example/admin}
cluster:
  bind: "127.0.0.1:${GOSSIP_PORT:-{{.First.Ports.Gossip}}}"
  join: [{{range $i, $n := .Nodes}}{{if $i}}, {{end}}"127.0.0.1:{{$n.Ports.Gossip}}"{{end}}]
  secret: "{{.Secret}}"
  label: demo
  nodes: {{len .Nodes}}
{{- if .Redis}}
redis: {addresses: ["{{.Redis}}"]}          # has the counts of quotas; the nodes have them when it fails
{{- end}}
{{- else}}
node: {name: demo, data_dir: "{{.Dir}}/data"}
listeners:
  - address: "127.0.0.1:{{.First.Ports.Gateway}}"
    min_rate: 240B                          # a second; slower uploads get 408
admin:
  address: "127.0.0.1:{{.First.Ports.Admin}}"        # the admin UI, the API, /metrics, /healthz, /readyz
  oidc: {issuer: "{{.Issuer}}/", client_id: sluice-ui, audience: https://sluice.example/admin}
{{- end}}
store: {url: "sqlite://{{.Dir}}/sluice.db"}    # what sluice tenant, tier and key set; nodes on several machines share a PostgreSQL
auth:
  api_keys: {}                              # sluice key create --tenant acme --name try
  issuers:
    - issuer: "{{.Issuer}}/"
      audience: https://api.sluice.example
      tenant_claim: org_id
      tier_claim: https://sluice.example/tier
  logins:                                   # browsers log in to the customers' page, always as ann of acme
    account: {issuer: "{{.Issuer}}/", client_id: account, routes: [self-service], parameters: {login_hint: ann}}
  super_admin_permission: platform:admin    # its holders are exempt from limits
tiers:
  standard:   {requests: 1000,  per: 1h}
  premium:    {requests: 5000,  per: 1h}
  enterprise: {requests: 10000, per: 1h}
limits:
  default_tier: standard
  anonymous: {requests: 1000, per: 1h}      # callers without a tenant, by address
services:
  echo:
    upstreams: ["{{.Upstream}}"]
    openapi: {url: auto, validate: enforce, undocumented: pass}    # also names the endpoints in usage
cors: {origins: ["http://localhost:3000"]}  # the pages that may call the API
waf:
  detector:                                 # bans addresses that guess credentials, unless tenants use them
    mode: enforce                           # so try it with curl --interface 127.0.0.9
    brute_force: {for: 1m}
    credential_stuffing: {for: 1m}
    scanning: {action: observe}
    throttled: {action: observe}            # load tests exceed their quotas on purpose
routes:
  - {path: /api/*, service: echo, max_body: 1MiB}
  - {path: /api/admin/*, service: echo, max_body: 1MiB, require: [platform:admin]}
  - {path: /public/*, service: echo, max_body: 1MiB, auth: none}
  - path: /mcp                              # an MCP server: tools have rights, a cost and limits
    service: echo
    mcp:
      audience: [https://api.sluice.example, "{{.Gateway}}/mcp"]    # the first lets the API's tokens in, too
      require_scope: false                  # the demo's tokens have no scope; with Auth0, remove this
      tools:
        search:     {cost: 1}
        export:     {cost: 20, tiers: [premium, enterprise], limit: {requests: 10, per: day}}
        "delete_*": {require: [items:delete]}
        "*":        {deny: true}
self_service:                               # what tenants see of themselves; rejections link to it
  path: /account
  page: {name: Echo Cloud, logo: "{{.Dir}}/logo.svg", color: "#0b7285"}
logs: {access: {file: "{{if .Cluster}}{{.Dir}}/node-${NODE:-1}/access.log{{else}}{{.Dir}}/access.log{{end}}"}}
`))

// demoLogo is the logo on the page of self-service.
const demoLogo = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32" width="32" height="32">
<rect width="32" height="32" rx="8" fill="#0b7285"/>
<path d="M10 13a5 5 0 0 1 0 6m5-9a10 10 0 0 1 0 12m5-15a15 15 0 0 1 0 18"
 fill="none" stroke="#fff" stroke-width="2.5" stroke-linecap="round"/>
</svg>
`

// prepare writes what the nodes need to start: the configuration, and one operator token for all.
func (d *demo) prepare() error {
	if err := os.MkdirAll(d.Dir, 0o755); err != nil {
		return fmt.Errorf("make the demo's directory: %w", err)
	}
	d.token = rand.Text() + rand.Text()
	if text, err := os.ReadFile(d.Token); err == nil {
		d.token = strings.TrimSpace(string(text))
	}
	for _, end := range []string{"", "-wal", "-shm"} { // remove the policies of an earlier demo
		if err := os.Remove(d.file("sluice.db" + end)); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	for i, n := range d.Nodes {
		if err := os.MkdirAll(n.data, 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(n.data, "admin.token"), []byte(d.token+"\n"), 0o600); err != nil {
			return err
		}
		// Each start uses a new key for limits, so that quotas are unused even if Redis still has the old
		// counts.
		if err := os.Remove(filepath.Join(n.data, "limits.key")); err != nil && !os.IsNotExist(err) {
			return err
		}
		if i == 0 {
			continue
		}
		var env strings.Builder
		for _, name := range []string{"NODE", "GATEWAY_PORT", "ADMIN_PORT", "GOSSIP_PORT"} {
			fmt.Fprintf(&env, "%s=%s\n", name, n.Env[name])
		}
		if err := os.WriteFile(d.file(fmt.Sprintf("node-%d.env", i+1)), []byte(env.String()), 0o644); err != nil {
			return err
		}
	}
	if err := os.WriteFile(d.file("logo.svg"), []byte(demoLogo), 0o644); err != nil {
		return err
	}
	secret := make([]byte, 32)
	rand.Read(secret) // it never fails: the process would end instead
	d.Secret = base64.StdEncoding.EncodeToString(secret)
	var text strings.Builder
	must.Do(demoConfig.Execute(&text, d))
	return os.WriteFile(d.file("sluice.yaml"), []byte(text.String()), 0o600)
}
