package tls

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

func TestTheTicketNamesAnIntermediateThatExpiresFirst(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	issue := func(name, days string, more ...string) []byte {
		openssl(t, dir, append([]string{
			"req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", days,
			"-subj", "/CN=" + name, "-keyout", name + ".key", "-out", name + ".pem",
		}, more...)...)
		return must.Get(os.ReadFile(filepath.Join(dir, name+".pem")))
	}
	root := issue("Root", "1") // clients have their own copy
	intermediate := issue("R3", "4", "-CA", "Root.pem", "-CAkey", "Root.key")
	leaf := issue("api", "90", "-CA", "R3.pem", "-CAkey", "R3.key", "-addext", "subjectAltName=DNS:api.example")
	if err := os.WriteFile(filepath.Join(dir, "chain.pem"), slices.Concat(leaf, intermediate, root), 0o600); err != nil {
		t.Fatal(err)
	}
	g := testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}", tls: {certificates: [{cert: "{{.Files}}/chain.pem", key: "{{.Files}}/api.key"}]}}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
services: {app: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: /*, service: app, auth: none}]
`, map[string]any{"Files": dir})
	const which = "the intermediate certificate R3 in the chain of api.example expires"
	testkit.Await(t, "an alert names the intermediate", func() bool {
		alerts, _ := cli.Combined(t, "alert", "list", "--all", "-o", "json", "--config", g.Config)
		return strings.Contains(alerts, which+" in 3 days")
	})
	cli.Says(t, 0, []string{which}, "check", "--config", g.Config) // the alert's command
}
