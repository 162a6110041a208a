package commands

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

// TestAConfigurationInSeveralFiles runs a gateway whose routes are in a folder as Kubernetes mounts it and whose token is
// in a file. An operator on another machine has only the address and the token.
func TestAConfigurationInSeveralFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const token = "0123456789-abcdef-0123456789"
	tokenFile, mounted := filepath.Join(dir, "token"), filepath.Join(dir, "conf.d")
	must(os.WriteFile(tokenFile, []byte("\ufeff"+token+"\r\n"), 0o600))
	mount := func(version, text string) {
		must(os.MkdirAll(filepath.Join(mounted, version), 0o700))
		must(os.WriteFile(filepath.Join(mounted, version, "shop.yaml"), []byte(text), 0o600))
		must(os.Symlink(version, filepath.Join(mounted, "..new")))
		must(os.Rename(filepath.Join(mounted, "..new"), filepath.Join(mounted, "..data")))
	}
	mount("..1", "routes: [{host: [a.example, münchen.example], path: /*, respond: {text: one}}]")
	must(os.Symlink("..data/shop.yaml", filepath.Join(mounted, "shop.yaml")))
	g := testkit.StartGateway(t, `
include: {{.Files}}/conf.d
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: "${file:{{.Files}}/token}"}
waf: {mode: off}
`, map[string]any{"Files": dir})
	answers := func(host, want string) {
		t.Helper()
		g.Eventually(time.Minute, func() error {
			if got := g.Client(t).Get("/", testkit.Header("Host", host)); string(got.Body) != want {
				return fmt.Errorf("%s answers %q, want %q", host, got.Body, want)
			}
			return nil
		})
	}
	remote := func(args ...string) string {
		cmd := exec.Command(testkit.Sluice(t), args...)
		cmd.Dir, cmd.Env = t.TempDir(), []string{"SLUICE_ADMIN=" + g.AdminURL + "/ui/", "SLUICE_ADMIN_TOKEN_FILE=" + tokenFile}
		out, _ := cmd.CombinedOutput()
		return string(out)
	}
	answers("a.example", "one")
	answers("xn--mnchen-3ya.example", "one")
	g.Client(t).Get("/", testkit.Header("Host", "b.example")).Want(http.StatusNotFound)

	mount("..2", "routes: [{host: [a.example, b.example], path: /*, respond: {text: two}}]")
	answers("b.example", "two")
	inForce := remote("config")
	if onDisk, _, _ := cli.Run(t, "config", "--on-disk", "-c", g.Config); inForce != onDisk || strings.Contains(inForce, token) ||
		!strings.Contains(inForce, "conf.d/shop.yaml\n") || !strings.Contains(inForce, "host: [a.example, b.example]") {
		t.Errorf("in force:\n%s\non disk:\n%s", inForce, onDisk)
	}

	mount("..3", "\nroutes: [{path: /*, service: none}]")
	for _, command := range []string{"reload", "check"} {
		out, code := cli.Combined(t, command, "-c", g.Config)
		if code != 1 || !strings.Contains(out, "conf.d/shop.yaml:2:30: error") || !strings.Contains(out, "2 | routes: [{path") {
			t.Errorf("%s exits with %d:\n%s", command, code, out)
		}
	}
	if out := remote("config"); !strings.Contains(out, "has rejected the last change") || !strings.HasSuffix(out, inForce) {
		t.Errorf("after a refused change:\n%s", out)
	}
}
