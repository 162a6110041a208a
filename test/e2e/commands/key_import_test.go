package commands

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
)

const keyImportConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth: {api_keys: {}}
routes: [{path: /*, auth: required, respond: {status: 200}}]
`

func TestARepeatedImportKeepsAKeyRevoked(t *testing.T) {
	t.Parallel()
	const leaked, later = "mR4t9ZkQ2vX7bN1cL8sD5fG3hJ6pW0yA", "Yq7Lw2Ne9Rt4Ub6Ic1Od8Pf3Ag5Sh0Dk"
	current, released := testkit.Sluice(t), testkit.Released(t, testkit.LastRelease)
	for name, c := range map[string]struct{ command, node string }{
		"this version":               {current, current},
		"the last release's command": {released, current},
		"the last release's node":    {current, released},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := testkit.StartGatewayWith(t, testkit.Command{Path: c.node}, keyImportConfig, nil)
			run := func(args ...string) string {
				t.Helper()
				out, err := exec.Command(c.command, append(args, "-c", g.Config)...).CombinedOutput()
				if err != nil {
					t.Fatalf("%q: %v: %s", args, err, out)
				}
				return string(out)
			}
			status := func(key string) int { return g.Client(t).Get("/", testkit.Header("X-API-Key", key)).Status }
			await := func(key string, want int) {
				t.Helper()
				testkit.Await(t, http.StatusText(want), func() bool { return status(key) == want })
			}
			file := filepath.Join(t.TempDir(), "keys.csv")
			rows := "tenant,name,key\nacme,leaked," + leaked + "\n"
			must.Do(os.WriteFile(file, []byte(rows), 0o600))
			run("key", "import", file)
			await(leaked, http.StatusOK)
			run("key", "delete", leaked, "--reason", "leaked")
			await(leaked, http.StatusUnauthorized)

			must.Do(os.WriteFile(file, []byte(rows+"acme,later,"+later+"\n"), 0o600))
			outputs := []string{run("key", "import", file, "--dry-run"), run("key", "import", file)}
			await(later, http.StatusOK) // nodes apply changes in their order
			if got := status(leaked); got != http.StatusUnauthorized {
				t.Errorf("the revoked key gets %d", got)
			}
			for _, out := range outputs {
				if !strings.Contains(out, "(acme, leaked) was revoked here") || strings.Contains(out, leaked) {
					t.Errorf("want the name of the revoked key, and not its text: %s", out)
				}
			}
			run("key", "import", file, "--restore-revoked")
			await(leaked, http.StatusOK)
		})
	}
}
