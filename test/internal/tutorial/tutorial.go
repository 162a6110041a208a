// Package tutorial runs the commands of the pages that a reader follows step by step.
package tutorial

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// tutorialStep is a command of the tutorial, and the lines that it must print in this order.
type tutorialStep struct {
	command string
	output  []string
}

// stepMark separates the outputs of the steps.
const stepMark = "--- next step ---"

// Follow runs the wanted commands of docs/tutorial.md.
func Follow(t *testing.T, wanted func(command string) bool) {
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs/tutorial.md"))
	if err != nil {
		t.Fatal(err)
	}
	Run(t, string(page), nil, wanted)
}

// Run runs the wanted commands of a page in one shell and an empty folder, and compares their output with the page's.
// They run as they are printed, but with free ports, and with the reader's values in place of the placeholders.
func Run(t *testing.T, page string, placeholders map[string]string, wanted func(command string) bool) {
	root := testkit.Root(t)
	var replacements []string
	for _, port := range []string{"8000", "8080", "8443", "9090", "7946"} {
		_, free, _ := net.SplitHostPort(testkit.FreeAddr(t))
		replacements = append(replacements, port, free)
	}
	for placeholder, value := range placeholders {
		replacements = append(replacements, placeholder, value)
	}
	printed := strings.NewReplacer(replacements...)

	var steps []tutorialStep
	script := "set -e -o pipefail\n"
	for _, step := range readTutorial(t, printed.Replace(page)) {
		if strings.HasPrefix(step.command, "sluice init ") && !strings.Contains(step.command, "--prefix") {
			// The only change to its file: free ports in place of the default ones.
			step.command += "\nsed -i 's/:8080/:" + printed.Replace("8080") + "/' sluice.yaml"
			step.command += printed.Replace("\necho 'admin: {address: \"127.0.0.1:9090\"}' >>sluice.yaml")
		}
		if strings.HasPrefix(step.command, "sluice logs ") {
			// A line reaches its file up to 150 ms after the response. A person types slower, but a script does not.
			step.command = "until " + step.command + " | grep .; do sleep 0.1; done"
		}
		if wanted(step.command) {
			steps = append(steps, step)
			script += fmt.Sprintf("%s\necho; echo %q\n", step.command, stepMark)
		}
	}
	bin := t.TempDir()
	if err := os.Symlink(testkit.Sluice(t), filepath.Join(bin, "sluice")); err != nil {
		t.Fatal(err)
	}
	python := testkit.Python(t)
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

// readTutorial turns the blocks of the page into steps.
func readTutorial(t *testing.T, page string) []tutorialStep {
	var steps []tutorialStep
	for _, block := range regexp.MustCompile("(?sm)^```(\\w+)\n(.*?)^```").FindAllStringSubmatch(page, -1) {
		switch language, text := block[1], block[2]; language {
		case "python":
			steps = append(steps, tutorialStep{command: "cat >main.py <<'END'\n" + text + "END"})
		case "yaml":
			steps = append(steps, editStep(text))
		case "sh":
			steps = append(steps, tutorialStep{command: text})
		case "console":
			steps = append(steps, consoleSteps(text)...)
		case "js":
			// An Action runs at the issuer, and not in the reader's shell.
		default:
			t.Fatalf("the test cannot follow a block of %s", language)
		}
	}
	return steps
}

// editStep puts sections into sluice.yaml, in place of those with the same names.
func editStep(sections string) tutorialStep {
	var names []string
	for _, key := range regexp.MustCompile(`(?m)^(\w+):`).FindAllStringSubmatch(sections, -1) {
		names = append(names, key[1])
	}
	return tutorialStep{command: fmt.Sprintf(`awk '/^[a-z]/ { old = /^(%s):/ } !old' sluice.yaml >edited
cat >>edited <<'END'
%sEND
mv edited sluice.yaml`, strings.Join(names, "|"), sections)}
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
