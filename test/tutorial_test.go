//go:build integration

package test

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"sluice/internal/testkit"
)

// TestTheTutorial follows docs/tutorial.md in one shell, except for the command that needs k6.
func TestTheTutorial(t *testing.T) {
	t.Parallel()
	followTutorial(t, func(command string) bool { return !strings.HasPrefix(command, "k6 ") })
}

// TestTheTutorialsLoadBalancerPassesTheClientsAddress starts the HAProxy of the last step before a listener with the
// settings of that step. A client claims another address.
func TestTheTutorialsLoadBalancerPassesTheClientsAddress(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs/tutorial.md"))
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?sm)^   ```haproxy\n(.*?)^   ```.*?^   ```yaml\n(.*?)^   ```").FindStringSubmatch(string(page))
	if blocks == nil {
		t.Fatal("the tutorial has no configuration of HAProxy, followed by the listener's settings")
	}
	settings := strings.ReplaceAll(strings.TrimSpace(blocks[2]), "\n", ",")
	g, secure := startForConnections(t, ", "+strings.ReplaceAll(settings, "10.0.0.2", "127.0.0.1"))

	front := testkit.FreeAddr(t)
	config := regexp.MustCompile(`10\.0\.0\.\d:8443`).ReplaceAllString(blocks[1], secure)
	config = strings.Replace(config, "bind :443", "bind "+front+"\n  log stdout format raw local0\n  option log-health-checks", 1)
	file := filepath.Join(filepath.Dir(g.Config), "haproxy.cfg")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	haproxy := testkit.Start(t, testkit.Command{Path: "/usr/sbin/haproxy", Args: []string{"-db", "-f", file}})
	haproxy.WaitOutput(`Health check for server sluice/gw-1 succeeded`, testkit.Timeout)

	const client = "127.0.0.2"
	curl := exec.Command("curl", "-sSk", "--interface", client, "-H", "X-Forwarded-For: 203.0.113.9", "https://"+front)
	if out, err := curl.CombinedOutput(); err != nil || string(out) != client {
		t.Errorf("the service sees the client %q, want %s: %v", out, client, err)
	}
}

// tutorialStep is a command of the tutorial, and the lines that it must print in this order.
type tutorialStep struct {
	command string
	output  []string
}

// stepMark separates the outputs of the steps.
const stepMark = "--- next step ---"

// followTutorial runs the wanted commands as they are printed, but with free ports and with the test issuer in place of
// Auth0.
func followTutorial(t *testing.T, wanted func(command string) bool) {
	root := testkit.Root(t)
	page, err := os.ReadFile(filepath.Join(root, "docs/tutorial.md"))
	if err != nil {
		t.Fatal(err)
	}
	var replacements []string
	for _, printed := range []string{"8000", "8080", "8443", "9090", "7946"} {
		_, free, _ := net.SplitHostPort(testkit.FreeAddr(t))
		replacements = append(replacements, printed, free)
	}
	replacements = append(replacements, "https://YOUR-TENANT.eu.auth0.com/", newIssuer(t).URL())

	var steps []tutorialStep
	script := "set -e -o pipefail\n"
	for _, step := range readTutorial(t, strings.NewReplacer(replacements...).Replace(string(page))) {
		if wanted(step.command) {
			steps = append(steps, step)
			script += fmt.Sprintf("%s\necho; echo %q\n", step.command, stepMark)
		}
	}
	bin := t.TempDir()
	if err := os.Symlink(testkit.Sluice(t), filepath.Join(bin, "sluice")); err != nil {
		t.Fatal(err)
	}
	python := cmp.Or(os.Getenv(testkit.EnvPython), "/usr/bin/python3")
	k6 := filepath.Join(root, "bin/k6")
	path := strings.Join([]string{bin, filepath.Dir(python), filepath.Dir(k6), os.Getenv("PATH")}, ":")
	shell := testkit.Start(t, testkit.Command{
		Path: "bash", Args: []string{"-c", script}, Dir: t.TempDir(),
		Env: []string{"PATH=" + path, "SLUICE_REPO=" + root, "K6_NO_USAGE_REPORT=true"},
	})
	code := shell.Wait(5 * time.Minute)
	outputs := strings.Split(shell.Output(), stepMark)
	if len(outputs) <= len(steps) {
		t.Fatalf("exit code %d of: %s", code, steps[len(outputs)-1].command)
	}
	for i, step := range steps {
		if !outputPattern(step.output).MatchString(outputs[i]) {
			t.Errorf("%s\nprints%s\nwant\n%s", step.command, outputs[i], strings.Join(step.output, "\n"))
		}
	}
}

// readTutorial turns the blocks of the page into steps. A block of YAML adds or replaces sections of sluice.yaml. The
// last one must be the file that the others have made.
func readTutorial(t *testing.T, page string) []tutorialStep {
	blocks := regexp.MustCompile("(?sm)^```(\\w+)\n(.*?)^```").FindAllStringSubmatch(page, -1)
	var steps []tutorialStep
	config := map[string]any{}
	for _, block := range blocks[:len(blocks)-1] {
		switch language, text := block[1], block[2]; language {
		case "python":
			steps = append(steps, saveStep("main.py", text))
		case "yaml":
			maps.Copy(config, sectionsOf(t, text))
			file, err := yaml.Marshal(config)
			if err != nil {
				t.Fatal(err)
			}
			steps = append(steps, saveStep("sluice.yaml", string(file)))
		case "sh":
			steps = append(steps, tutorialStep{command: text})
		case "console":
			steps = append(steps, consoleSteps(text)...)
		default:
			t.Fatalf("the test cannot follow a block of %s", language)
		}
	}
	if diff := gocmp.Diff(config, sectionsOf(t, blocks[len(blocks)-1][2])); diff != "" {
		t.Errorf("the whole file is not what the steps make (-steps +file):\n%s", diff)
	}
	return steps
}

func sectionsOf(t *testing.T, text string) (sections map[string]any) {
	if err := yaml.Unmarshal([]byte(text), &sections); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return sections
}

func saveStep(name, text string) tutorialStep {
	return tutorialStep{command: fmt.Sprintf("cat >%s <<'END'\n%sEND", name, text)}
}

// consoleSteps reads commands, which begin with "$ " and continue after a backslash, and the output below each.
func consoleSteps(text string) []tutorialStep {
	var steps []tutorialStep
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		line = strings.TrimSpace(line)
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			steps = append(steps, tutorialStep{command: command})
			continue
		}
		last := &steps[len(steps)-1]
		last.output = append(last.output, line)
	}
	return steps
}

// outputPattern matches a text that has these whole lines, in which … stands for anything. Others may be between them.
func outputPattern(lines []string) *regexp.Regexp {
	pattern := "(?m)"
	for _, line := range lines {
		pattern += `^\s*` + strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*") + `\s*$(?s:.*)`
	}
	return regexp.MustCompile(pattern)
}
