package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/container"
)

// upgradeMistakes are edits of a machine after which the service would not start, each with words of its error.
var upgradeMistakes = []struct{ edit, says string }{
	{"echo 'unknown: 1' >>sluice.yaml", "unknown: unknown key"},
	{`echo 'routes: [{path: /rule, allow: "tenant =", respond: ok}]' >extra.yaml`, "allow"},
	{"sed -i /TEXT/d environment", "TEXT is not set"},
	{"chmod 0600 extra.yaml", "permission denied"}, // root can read it
}

// startable is a file that a start accepts although sluice check does not, because its test fails.
const startable = `
	cd /etc/sluice
	echo TEXT=hello >environment
	echo '# more routes' >extra.yaml
	chmod 0644 extra.yaml
	cat >sluice.yaml <<'END'
include: extra.yaml
node: {data_dir: /var/lib/sluice}
routes: [{path: /*, auth: none, respond: "${TEXT}"}]
tests: [{request: GET /, expect: 404}]
END
`

func TestAPackagesUpgradeFailsIfTheServiceWouldNotStart(t *testing.T) {
	t.Parallel()
	packages := container.Pack(t, map[string]string{"sluice.deb": "v1.5.0", "sluice.rpm": "v1.5.0"})
	const rpm = "rpm --upgrade --replacepkgs --nodeps /run/packages/sluice.rpm"
	for format, c := range map[string]struct{ install, failure, finish string }{
		"deb": {"dpkg --install /run/packages/sluice.deb", "returned error exit status 1", "dpkg --configure sluice"},
		"rpm": {rpm, "scriptlet failed, exit status 1", "sluice reload --upgrade"}, // rpm itself may exit with 0
	} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			m := startMachine(t, packages)
			m.run("sh", "-c", c.install)
			for _, state := range []string{"stop", "start"} {
				for _, mistake := range upgradeMistakes {
					m.run("sh", "-ec", startable+"systemctl "+state+" sluice; "+mistake.edit)
					out, err := m.try("env", "TEXT=of the shell", "sh", "-c", c.install)
					if err == nil && format == "deb" {
						t.Errorf("after %s and %s, dpkg exits with 0", state, mistake.edit)
					}
					for _, want := range []string{mistake.says, "The upgrade has failed", c.failure, c.finish} {
						if !strings.Contains(out, want) {
							t.Errorf("after %s and %s, the output lacks %q:\n%s", state, mistake.edit, want, out)
						}
					}
				}
			}
			if got := m.run("curl", "-s", "http://127.0.0.1:8080/"); got != "hello" {
				t.Errorf("the running gateway responds with %q", got)
			}

			m.run("sh", "-ec", startable+"sed -i s/404/200/ sluice.yaml")
			if out := m.run("sh", "-c", c.finish); !strings.Contains(out, "serves as generation 2") {
				t.Errorf("after the correction, the upgrade says %s", out)
			}
			m.run("sh", "-ec", startable+"systemctl stop sluice")
			if out := m.run("sh", "-c", c.install); strings.Contains(out, "failed") {
				t.Errorf("with a file that a start accepts, the upgrade says %s", out)
			}
		})
	}
}

// startWithAdmin starts the service with a file that the last release accepts, too.
const startWithAdmin = `
	cat >/etc/sluice/sluice.yaml <<'END'
node: {data_dir: /var/lib/sluice}
admin: {address: "127.0.0.1:9090", token: token-of-the-package-test-0123456789}
routes: [{path: /*, auth: none, respond: hello}]
END
	systemctl stop sluice
	systemctl start sluice
`

// TestAPackageUpgradesFromTheLastRelease also goes back to it. Each step runs scripts of both packages, and must hand
// the running gateway over to the binary that it installs.
func TestAPackageUpgradesFromTheLastRelease(t *testing.T) {
	t.Parallel()
	packages := container.Pack(t, map[string]string{"new.deb": "v1.5.0", "new.rpm": "v1.5.0"})
	released := container.PackLastRelease(t, map[string]string{"old.deb": "v1.4.0", "old.rpm": "v1.4.0"})
	for _, name := range []string{"old.deb", "old.rpm"} {
		must.Do(os.Rename(filepath.Join(released, name), filepath.Join(packages, name)))
	}
	for format, install := range map[string]string{"deb": "dpkg --install", "rpm": "rpm --upgrade --oldpackage --nodeps"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			m := startMachine(t, packages)
			m.run("sh", "-ec", install+" /run/packages/old."+format+startWithAdmin)
			m.run("sluice", "tenant", "set", "acme", "--notes", "from-before")
			for _, step := range []struct {
				name, says string
				isReleased bool
			}{
				{"new", "serves as generation 2", false},
				{"old", "serves as generation 3", true},
				{"new", "serves as generation 4", false},
			} {
				// The shell of an operator may name another gateway.
				out := m.run("env", "SLUICE_ADMIN=127.0.0.1:1", "sh", "-c", install+" /run/packages/"+step.name+"."+format)
				if !strings.Contains(out, step.says) || strings.Contains(out, "failed") {
					t.Fatalf("the %s package says %s\nwant %q", step.name, out, step.says)
				}
				if status := m.run("sluice", "status"); strings.Contains(status, testkit.LastRelease) != step.isReleased {
					t.Errorf("with the %s package, the wrong version runs:\n%s", step.name, status)
				}
				if got := m.run("curl", "-s", "http://127.0.0.1:8080/"); got != "hello" {
					t.Errorf("with the %s package, the gateway responds with %q", step.name, got)
				}
				if got := m.run("sluice", "tenant", "get", "acme"); !strings.Contains(got, "from-before") {
					t.Errorf("with the %s package, the tenant has lost its notes:\n%s", step.name, got)
				}
			}
		})
	}
}
