package tls

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
)

func TestAdminListenerWithTLS(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	catest.WriteCert(t, dir, "admin", 1, "localhost")
	const token = "kq3Vx8mZ7rT2wLp9Yc4N"
	g := testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: `+token+`, tls: {cert: admin.pem, key: admin-key.pem}}
waf: {mode: off}
services: {app: {upstreams: ["http://127.0.0.1:1"]}}
routes:
  - path: /*
    service: app
    auth: none
    headers: {X-Hook-Secret: do-not-print}
    request: {headers: {set: {X-Internal: do-not-print, X-Client: "{client_ip}"}}}
`, map[string]any{"Dir": dir})
	address := strings.TrimPrefix(g.AdminURL, "http://")
	silent, err := net.Dial("tcp", address) // it must not keep others waiting
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	_, port, _ := net.SplitHostPort(address)
	remote := []string{"status", "--admin", "https://localhost:" + port, "--token", token}
	if _, said, code := cli.Run(t, remote...); code == 0 || !strings.Contains(said, "--admin-ca") {
		t.Errorf("without the authority: exit code %d, %s", code, said)
	}
	remote = append(remote, "--admin-ca", filepath.Join(dir, "admin.pem"))
	for _, args := range [][]string{remote, {"reload", "--config", g.Config}, remote} {
		if _, said, code := cli.Run(t, args...); code != 0 {
			t.Errorf("%s: exit code %d, %s", args[0], code, said)
		}
	}
	if link, said, _ := cli.Run(t, "ui", "--config", g.Config); !strings.HasPrefix(link, "http://"+address+"/ui/") {
		t.Errorf("the link is %q, want plain HTTP, as the certificate need not have the address; %s", link, said)
	}
	catest.WriteCert(t, dir, "admin", 2, "localhost")
	g.Eventually(testkit.Timeout, func() error {
		if _, _, code := cli.Run(t, remote...); code != 0 {
			return os.ErrNotExist
		}
		return nil
	})
	for _, path := range []string{"/api/v1/config", "/api/v1/routes"} {
		body := string(testkit.NewClient(t, g.AdminURL).Get(path, testkit.Bearer(token)).Want(200).Body)
		if strings.Contains(body, "do-not-print") || path == "/api/v1/config" && !strings.Contains(body, "{client_ip}") {
			t.Errorf("%s: %s", path, body)
		}
	}
}

// What released versions have accepted still starts, but check says no.
func TestCheckRefusesWhatOthersCanGuess(t *testing.T) {
	t.Parallel()
	const zeros = "AAAAAAAAAAAAAAAAAAAAAA=="
	for settings, want := range map[string]int{
		`admin: {address: ":9090", token: a}`:                    1,
		`admin: {address: ":9090", token: abababababababababab}`: 1,
		`admin: {url: "https://sluice.example.com", token: a}`:   1,
		`admin: {token: a}`: 0,
		`admin: {address: ":9090", token: kq3Vx8mZ7rT2wLp9Yc4N}`:                       0,
		`cluster: {secret: ` + zeros + `}`:                                             1,
		`cluster: {secret: AAECAwQFBgcICQoLDA0ODw==}`:                                  1,
		`cluster: {secret: kq3Vx8mZ7rT2wLp9Yc4NbQ==, accept_secrets: [` + zeros + `]}`: 0,
	} {
		file := filepath.Join(t.TempDir(), "sluice.yaml")
		if err := os.WriteFile(file, []byte(settings+"\nwaf: {mode: off}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, said, code := cli.Run(t, "check", file); code != want {
			t.Errorf("%s: exit code %d, want %d\n%s%s", settings, code, want, out, said)
		}
	}
	g := testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", url: "https://sluice.example.com", token: a}
waf: {mode: off}
`, nil)
	g.WaitOutput("the token can be guessed", testkit.Timeout)
}

func TestOnlyItsOwnerReadsANewConfiguration(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "sluice.yaml")
	for _, want := range []os.FileMode{0o600, 0o640} { // a replaced one keeps its mode
		cli.Run(t, "init", "--force", "--config", file)
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != want {
			t.Fatalf("got %v (%v), want %v", info, err, want)
		}
		if err := os.Chmod(file, 0o640); err != nil {
			t.Fatal(err)
		}
	}
}
