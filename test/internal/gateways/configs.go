// Package gateways has the configurations that several folders of tests use, and reads the state of running gateways.
package gateways

import (
	"strings"
	"testing"
	"time"

	"sluice/internal/atomicfile"
)

// PublicConfig is for a gateway without authentication and with one upstream.
const PublicConfig = `
node: {data_dir: "{{.Dir}}/data", drain_timeout: 3s}
listeners: [{address: "{{.Listen}}"{{with .Listener}}, {{.}}{{end}}}{{with .Listeners}}, {{.}}{{end}}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 10000000, per: 1h}}
services:
  app: {upstreams: ["{{.Upstream}}"]}
routes:
  - {path: /*, service: app, auth: none}
{{.More}}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// PublicDrain is the drain_timeout of PublicConfig.
const PublicDrain = 3 * time.Second

// GuardedConfig is PublicConfig with the firewall as it is by default. Compiling its rules takes two thirds of the
// processor time of a start, so tests that are not about requests leave it out.
var GuardedConfig = strings.Replace(PublicConfig, "waf: {mode: off}\n", "", 1)

// PatientConfig is PublicConfig with a drain that lasts longer than any test.
var PatientConfig = strings.Replace(PublicConfig, "drain_timeout: 3s", "drain_timeout: 10m", 1)

// DefaultDrainConfig is PublicConfig without drain_timeout.
var DefaultDrainConfig = strings.Replace(PublicConfig, ", drain_timeout: 3s", "", 1)

const OperatorToken = "0123456789abcdef0123456789"

const ClusterConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"{{if .KnowsSize}}, nodes: {{.Nodes}}{{end}}}
services: {app: {upstreams: ["http://127.0.0.1:9"]}}
routes: [{path: /*, service: app, auth: none}]
`

func ReplaceFile(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := atomicfile.Write(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

const SignInConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin:
  address: "{{.Admin}}"
  oidc: {issuer: "{{.Issuer}}", client_id: sluice-ui, audience: https://sluice.example/admin}
store: {url: "sqlite://{{.Dir}}/sluice.db"}
services: {app: {upstreams: ["http://127.0.0.1:9"]}}
routes: [{path: /*, service: app, auth: none}]
logs: {access: {file: "off"}}
`
