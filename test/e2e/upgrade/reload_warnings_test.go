package upgrade

import (
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const withoutRoutes = `
node: {name: {{.Name}}, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
routes: []
`

func TestReloadRecommendsNoUpgradeThatIsolatesTheNode(t *testing.T) {
	t.Parallel()
	const newKey = "kq3Vx8mZ7rT2wLp9Yc4NbQ=="
	file := func(keys string) string { return withoutRoutes + `cluster: {bind: "{{.Gossip}}", ` + keys + "}" }
	g := testkit.StartGateway(t, file(`secret: "{{.Secret}}"`), nil)
	g.WriteConfig(t, file("secret: "+newKey), nil)
	out, code := cli.Combined(t, "reload", "-c", g.Config)
	if code != 0 || !strings.Contains(out, "accept_secrets") || strings.Contains(out, "--upgrade") {
		t.Errorf("got %d, %s; want 0, and accept_secrets in place of an upgrade", code, out)
	}
	g.WriteConfig(t, file(`secret: "{{.Secret}}", accept_secrets: [`+newKey+"]"), nil)
	cli.Says(t, 0, []string{"run sluice reload --upgrade"}, "reload", "-c", g.Config)
}

func TestReloadWarnsOfAnIDInTheFileThatHasBecomeAName(t *testing.T) {
	t.Parallel()
	g := testkit.StartGateway(t, withoutRoutes+"waf: {tenants: {initech: {mode: detect}}}", nil)
	cli.Says(t, 0, nil, "tenant", "set", "org_1", "--create", "--name", "Initech", "-c", g.Config)
	cli.Says(t, 0, []string{"it is the name of org_1"}, "reload", "-c", g.Config)
}
