package telemetry

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const redactedConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
logs:
  access: {file: "{{.Dir}}/access.log"}
  security: {file: "{{.Dir}}/security.log"}
  payload: {file: "{{.Dir}}/payload.log", sample: 100%, until: {{.Until}}}
  redact: {mode: hash, patterns: { {{.Patterns}} }}
waf: {mode: block}
routes: [{path: /*, respond: ok}]
tests: [{request: GET /, expect: {{.Status}} }]
`

func TestAReloadChangesTheRedactionOfAllLogs(t *testing.T) {
	t.Parallel()
	until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	g := testkit.StartGateway(t, redactedConfig, map[string]any{"Until": until, "Patterns": "", "Status": 200})
	reload := func(patterns string, status, want int) {
		t.Helper()
		g.WriteConfig(t, redactedConfig, map[string]any{"Until": until, "Patterns": patterns, "Status": status})
		if out, code := cli.Combined(t, "reload", "-c", g.Config); code != want || strings.Contains(out, "next start") {
			t.Fatalf("reload: exit %d, want %d: %s", code, want, out)
		}
	}
	// check sends an attack, which all three logs have. It returns the hash of its email address.
	check := func(id string, shown bool) (hash string) {
		t.Helper()
		g.Client(t).Get("/measles/ada@example.com?q=1%27%20UNION%20SELECT%20password%20FROM%20users--",
			testkit.Header("X-Request-ID", id), testkit.Header("User-Agent", "measles"))
		for _, name := range []string{"access.log", "security.log", "payload.log"} {
			var line []byte
			testkit.Await(t, id+" is in "+name, func() bool {
				text, _ := os.ReadFile(filepath.Join(g.Dir, name)) // the file may not exist yet
				line = regexp.MustCompile(`.*"` + id + `".*\n`).Find(text)
				return line != nil
			})
			if strings.Contains(string(line), "measles") != shown {
				t.Errorf("%s has %s, want the word shown: %t", name, line, shown)
			}
			hash = string(regexp.MustCompile(`\[email:\w+\]`).Find(line))
		}
		return hash
	}

	before := check("first", true)
	reload("finding: measles", 404, 1)
	check("rejected", true)
	reload("finding: measles", 200, 0)
	if after := check("applied", false); after != before || after == "" {
		t.Errorf("the address has the hash %q, and %q before the reload", after, before)
	}
}
