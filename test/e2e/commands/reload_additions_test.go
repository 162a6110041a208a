package commands

import (
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

const additionsConfig = `
node: {data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth:
  api_keys: {}
  issuers: [{issuer: "{{.Issuer}}", audience: api}{{.Second}}]
routes:
  - {path: /*, allow: 'tenant != "{{.Tenant}}"', respond: {status: 200}}
  - {path: /edit, host: edit.example, auth: none, respond: "{{.Edit}}"}
waf:
  bans:
    - {target: tenant={{.Tenant}}, reason: unpaid, until: 2999-01-01T00:00:00Z}
    - {target: path=/export and tenant={{.Tenant}}, reason: abuse, until: 2999-01-01T00:00:00Z}
alerts: {rules: {theirs: "error_rate of tenant {{.Tenant}} > 5%"}}
`

// startWithGlobex starts a gateway that knows the tenant org_1 by the name Globex.
func startWithGlobex(t *testing.T) *testkit.Gateway {
	t.Helper()
	vars := map[string]any{"Issuer": issuers.Start(t).URL(), "Second": "", "Tenant": "org_1", "Edit": "first"}
	g := testkit.StartGateway(t, additionsConfig, vars)
	cli.Says(t, 0, []string{"org_1"}, "tenant", "set", "org_1", "--name", "Globex", "-c", g.Config)
	cli.Says(t, 0, []string{"org_1"}, "tenant", "get", "Globex", "-c", g.Config)
	return g
}

func TestOnlyAReloadOrAnUpgradeRejectsWhatAnEditAdds(t *testing.T) {
	t.Parallel()
	theirs := `, {audience: api, issuer: "` + issuers.Start(t).URL() + `"`
	for name, c := range map[string]struct {
		key, mistake, corrected, message string
		paths                            []string
	}{
		"an issuer without tenants": {
			key: "Second", message: "a further issuer without tenants", paths: []string{"auth.issuers[1]"},
			mistake:   theirs + "}",
			corrected: theirs + ", tenants: all}",
		},
		"a name in place of an id": {
			key: "Tenant", mistake: "globex", corrected: "org_2", message: "is the name of org_1",
			paths: []string{"routes[0].allow", "waf.bans[0].target", "waf.bans[1].target", "alerts.rules.theirs"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := startWithGlobex(t)
			before, _, _ := cli.Run(t, "config", "-c", g.Config)
			// reports runs a command, which must give the message for each path.
			reports := func(code int, command ...string) {
				t.Helper()
				out, got := cli.Combined(t, append(command, "-c", g.Config)...)
				for _, path := range c.paths {
					if got != code || !strings.Contains(out, path+": ") || !strings.Contains(out, c.message) {
						t.Fatalf("%s: exit %d, %s\nwant exit %d, and %q at %s", command, got, out, code, c.message, path)
					}
				}
			}

			g.WriteConfig(t, additionsConfig, map[string]any{c.key: c.mistake, "Edit": "second"})
			g.WaitOutput("configuration refused", testkit.Timeout)
			reports(1, "reload")
			reports(1, "reload", "--upgrade")
			if after, _, _ := cli.Run(t, "config", "-c", g.Config); after != before {
				t.Fatalf("the configuration in force has changed to\n%s", after)
			}

			g.Stop()
			g.Start()
			g.WriteConfig(t, additionsConfig, map[string]any{"Edit": "third"})
			reports(0, "reload")

			g.WriteConfig(t, additionsConfig, map[string]any{c.key: c.corrected})
			if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 || strings.Contains(out, c.message) {
				t.Errorf("after the correction: exit %d, %s", code, out)
			}
		})
	}
}

func TestANewTenantMayHaveAnothersNameAsItsID(t *testing.T) {
	t.Parallel()
	g := startWithGlobex(t)
	g.WriteConfig(t, additionsConfig, map[string]any{"Tenant": "globex"})
	cli.Says(t, 1, []string{"run sluice tenant set ID --create --name NAME"}, "reload", "-c", g.Config)
	cli.Says(t, 0, []string{"globex"}, "tenant", "set", "globex", "--create", "--name", "Other", "-c", g.Config)
	cli.Says(t, 0, []string{"is in force"}, "reload", "-c", g.Config)
}
