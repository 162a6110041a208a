package apps

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

// gateway is a running node.
type gateway struct {
	*testkit.Process
	dir   string
	pages chan string // the first notification of the severity page
}

// startGateway applies the edits, and directs the logs and the pages to the test.
func startGateway(t *testing.T, config mapping, edits []edit) *gateway {
	g := &gateway{dir: t.TempDir(), pages: make(chan string, 1)}
	pager := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		select {
		case g.pages <- string(body):
		default:
		}
	}))
	t.Cleanup(pager.Close)

	for _, e := range edits {
		e.apply(t, config)
	}
	set(config, "node.data_dir", filepath.Join(g.dir, "data"))
	set(config, "logs.access.file", filepath.Join(g.dir, "access.log"))
	set(config, "logs.security.file", filepath.Join(g.dir, "security.log"))
	set(config, "alerts.webhooks", []mapping{{"name": "pager", "url": pager.URL, "severity": "page"}})
	if err := os.WriteFile(g.configPath(), must.Get(yaml.Marshal(config)), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"serve", "--config", g.configPath()}
	g.Process = testkit.Start(t, testkit.Command{Path: testkit.Sluice(t), Args: args, Dir: g.dir})
	g.WaitReady(adminURL + "/readyz")
	return g
}

func (g *gateway) configPath() string { return filepath.Join(g.dir, "sluice.yaml") }

// command runs a command of sluice, and decodes its output into result.
func (g *gateway) command(t *testing.T, result any, args ...string) {
	t.Helper()
	stdout, stderr, code := cli.Run(t, append(args, "--config", g.configPath(), "--output", "json")...)
	if err := json.Unmarshal([]byte(stdout), result); err != nil || code != 0 {
		t.Fatalf("sluice %v exits with %d (%v): %s%s", args, code, err, stdout, stderr)
	}
}

func (g *gateway) createKey(t *testing.T, tenant string) string {
	var created struct{ Key string }
	g.command(t, &created, "key", "create", "--tenant", tenant, "--create", "--name", "app")
	return created.Key
}

// metric returns the value of the first series of a metric, or "0" if it has none.
func metric(admin *testkit.Client, name string) string {
	for line := range strings.Lines(string(admin.Get("/metrics").Want(http.StatusOK).Body)) {
		if strings.HasPrefix(line, name) {
			return strings.Fields(line)[1]
		}
	}
	return "0"
}

// awaitDocument waits until the gateway validates requests.
func awaitDocument(t *testing.T) {
	admin := testkit.NewClient(t, adminURL)
	testkit.Await(t, "the OpenAPI document is in use", func() bool {
		return metric(admin, "sluice_openapi_operations") != "0"
	})
}
