package mcp

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/internal/testkit"
	"sluice/test/internal/mcptest"
)

// mcpTool returns a path in the environment that has Node, Python and their packages.
func mcpTool(t *testing.T, path string) string {
	return filepath.Join(testkit.Environment(t, "mcp"), path)
}

func mcpScript(t *testing.T, name string) string {
	return filepath.Join(testkit.Root(t), "test", "testdata", "mcp", name)
}

// startFastMCP is mcptest.StartServer in Python.
func startFastMCP(t *testing.T, args ...string) string {
	address := testkit.FreeAddr(t)
	_, port, _ := strings.Cut(address, ":")
	testkit.Start(t, testkit.Command{
		Path: mcpTool(t, "bin/python"), Args: append([]string{mcpScript(t, "server.py"), port}, args...),
		Env: []string{"FASTMCP_CHECK_FOR_UPDATES=off"},
	}).WaitReady("http://" + address + "/ran")
	return "http://" + address
}

func TestMCPSpellingsAtTheServerOfPython(t *testing.T) {
	mcptest.PlaySpellings(t, startFastMCP(t, "stateless"))
}

func TestMCPClientsOfTypeScriptAndPythonThroughThreeNodes(t *testing.T) {
	s := mcptest.StartScene(t, startFastMCP(t), startFastMCP(t))
	script := mcpTool(t, "clients.mjs") // Node looks for packages beside the script
	testkit.CopyProgram(t, mcpScript(t, "clients.mjs"), script)
	node, python := mcpTool(t, "bin/node"), mcpTool(t, "bin/python")
	for _, c := range []struct {
		name, path string
		command    []string
	}{
		{"typescript-1", "/sessions/mcp", []string{node, script, "sdk"}},
		{"typescript-2", "/sessions/mcp", []string{node, script, "sessions"}},
		{"typescript-2-stateless", "/stateless/mcp", []string{node, script, "stateless"}},
		{"python", "/sessions/mcp", []string{python, mcpScript(t, "clients.py")}},
	} {
		t.Run(c.name, func(t *testing.T) {
			disturb := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { s.Disturb(t) }))
			defer disturb.Close()
			args := append(c.command[1:], s.URL+c.path, s.Token(c.name, c.path), disturb.URL)
			out, err := exec.CommandContext(t.Context(), c.command[0], args...).CombinedOutput()
			if err != nil || !strings.Contains(string(out), "20 finished") {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
	t.Run("a call that is cancelled through another node stays billed", s.CancelThroughAnotherNode)
}

// The rules close nothing that the suite uses, but make the guard filter every list and stream.
const conformanceConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: block}
limits: {anonymous: {requests: 100000}}
services: {tools: {upstreams: ["http://{{.Server}}"]}}
routes:
  - path: /mcp
    service: tools
    auth: none
    mcp: {tools: {closed: {deny: true}}, prompts: {closed: {deny: true}}, resources: {"closed:*": {deny: true}}}
logs: {access: {file: "off"}}
`

func TestMCPConformanceIsTheSameThroughTheGuard(t *testing.T) {
	program := filepath.Join(t.TempDir(), "server")
	build := exec.Command("go", "build", "-o", program, "github.com/modelcontextprotocol/go-sdk/conformance/everything-server")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for version, stateless := range map[string]bool{"2025-11-25": false, "2026-07-28": true} {
		t.Run(version, func(t *testing.T) {
			start := func() string { // the suite changes the server's lists
				address := testkit.FreeAddr(t)
				args := []string{"-http", address, fmt.Sprintf("-stateless=%v", stateless)}
				testkit.Start(t, testkit.Command{Path: program, Args: args}).WaitOutput("listening", testkit.Timeout)
				return address
			}
			direct := runConformance(t, "http://"+start(), version)
			gateway := testkit.StartGateway(t, conformanceConfig, map[string]any{"Server": start()})
			guarded := runConformance(t, gateway.URL, version)
			if diff := cmp.Diff(direct, guarded); diff != "" {
				t.Errorf("-directly +through the guard:\n%s", diff)
			}
			counts := map[string]int{}
			for _, checks := range guarded {
				for _, check := range checks {
					counts[check.Status]++
				}
			}
			t.Logf("%d scenarios with these checks: %v", len(guarded), counts)
			if counts["SUCCESS"] < 30 {
				t.Error("the suite has hardly checked anything")
			}
		})
	}
}

type conformanceCheck struct{ ID, Status string }

var timeOfRun = regexp.MustCompile(`-\d{4}-\d\d-\d\dT.*`)

// runConformance returns the checks of the official suite by scenario.
func runConformance(t *testing.T, base, version string) map[string][]conformanceCheck {
	dir := t.TempDir()
	suite := exec.CommandContext(t.Context(), mcpTool(t, "bin/node"), mcpTool(t, "node_modules/.bin/conformance"),
		"server", "--url", base+"/mcp", "--requirements", version, "--output-dir", dir)
	if out, err := suite.CombinedOutput(); err != nil {
		t.Errorf("the suite at %s: %v\n%s", base, err, out[max(0, len(out)-6000):])
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*", "checks.json"))
	results := map[string][]conformanceCheck{}
	for _, file := range files {
		var checks []conformanceCheck
		text, err := os.ReadFile(file)
		if err != nil || json.Unmarshal(text, &checks) != nil {
			t.Fatalf("%s: %v: %s", file, err, text)
		}
		results[timeOfRun.ReplaceAllString(filepath.Base(filepath.Dir(file)), "")] = checks
	}
	return results
}
