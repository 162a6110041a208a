package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

const ballastConfig = `
node: {data_dir: "{{.Dir}}/data", upgrade_timeout: 3m}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
routes:
{{- range $i, $file := .Files}}
  - {path: /{{$i}}, auth: none, respond: {file: "{{$file}}"} }
{{- end}}
`

// TestTheProcessesOfAnUpgradeShareOneMemoryLimit upgrades a node whose configuration holds 120 MiB.
func TestTheProcessesOfAnUpgradeShareOneMemoryLimit(t *testing.T) {
	t.Parallel()
	var files []string
	for dir := t.TempDir(); len(files) < 30; {
		files = append(files, filepath.Join(dir, fmt.Sprint(len(files))))
		if err := os.WriteFile(files[len(files)-1], make([]byte, 4<<20), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		what      string
		hardMiB   int64
		softLimit string
		code      int
		says      string
	}{
		{"two fit", 400, "", 0, ""},
		{"two do not fit", 256, "", 1, "raise the limit (MemoryMax of the unit)"},
		{"a soft limit declines nothing", 1024, "200MiB", 0, ""},
	} {
		command := testkit.InControlGroup(testkit.Sluice(t), c.hardMiB<<20, "")
		command.Env = []string{"GOMEMLIMIT=" + c.softLimit}
		g := testkit.StartGatewayWith(t, command, ballastConfig, map[string]any{"Files": files})
		out, code := cli.Combined(t, "reload", "--upgrade", "-c", g.Config)
		if code != c.code || !strings.Contains(out, c.says) {
			t.Errorf("%s: exit %d: %s", c.what, code, out)
		}
		if isSame := gateways.PID(t, g) == g.PID(); isSame != (c.code != 0) {
			t.Errorf("%s: the first process serves: %v", c.what, isSame)
		}
		g.WaitReady(g.URL + "/0")
		g.Stop()
	}
}
