package commands

import (
	"fmt"
	"net"
	"os"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

const textConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}{{.Listener}}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
routes: [{path: /, respond: {{.Text}} }]
`

func awaitText(t *testing.T, g *testkit.Gateway, text string) {
	t.Helper()
	client := g.Client(t)
	testkit.Await(t, "the response "+text, func() bool { return string(client.Get("/").Want(200).Body) == text })
}

func TestAFaultyFileIsRejectedAndThenStopsARestart(t *testing.T) {
	t.Parallel()
	taken := must.Get(net.Listen("tcp", testkit.FreeAddr(t)))
	defer taken.Close()
	for listener, reason := range map[string]string{
		`, {adress: ":1"}`:                           "adress",
		fmt.Sprintf(`, {address: %q}`, taken.Addr()): "in use",
		`, {address: "127.0.0.1:1", tls: {certificates: [{cert: sluice.yaml, key: sluice.yaml}]}}`: "is not PEM",
	} {
		g := testkit.StartGateway(t, textConfig, map[string]any{"Text": "good", "Listener": ""})
		g.WriteConfig(t, textConfig, map[string]any{"Text": "bad", "Listener": listener})
		cli.Says(t, 1, []string{reason}, "reload", "-c", g.Config)
		g.WaitOutput("ERROR.*"+reason, testkit.Timeout)
		awaitText(t, g, "good")
		if gateways.Metric(t, g, "sluice_config_last_reload_success") != 0 {
			t.Errorf("%s: the reload counts as a success", reason)
		}
		g.Stop()
		g.Launch()
		if code := g.Wait(testkit.Timeout); code != 1 {
			t.Errorf("%s: a restart exits with %d", reason, code)
		}
		g.WaitOutput(reason, testkit.Timeout)
	}
}

func TestAFileThatIsGoneChangesNothingUntilItIsBack(t *testing.T) {
	t.Parallel()
	g := testkit.StartGateway(t, textConfig, map[string]any{"Text": "first", "Listener": ""})
	must.Do(os.Rename(g.Config, g.Config+".good"))
	g.WaitOutput("WARN.*configuration file cannot be read", testkit.Timeout)
	awaitText(t, g, "first")
	g.WriteConfig(t, textConfig, map[string]any{"Text": "second"})
	awaitText(t, g, "second")

	// The manual undoes a change in this way.
	cli.Says(t, 0, []string{"first -> second"}, "reload", "-c", g.Config)
	must.Do(os.Rename(g.Config+".good", g.Config))
	cli.Says(t, 0, []string{"second -> first"}, "reload", "-c", g.Config)
	awaitText(t, g, "first")
}
