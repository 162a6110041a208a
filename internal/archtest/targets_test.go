package archtest

import (
	"fmt"
	"go/build/constraint"
	"os/exec"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
)

// testTargets are the targets of the Makefile that together must run every test.
var testTargets = []string{
	"test", "unit-race", "unit-plain", "unit-computing", "integration", "nightly-unit", "nightly-integration",
	"conformance", "conformance-drills", "screenshots", "mcp", "soak",
}

var (
	testFunc    = regexp.MustCompile(`(?m)^func (Test\w*)\(\w+ \*testing\.T\)`)
	buildLine   = regexp.MustCompile(`(?m)^//go:build .*`)
	asksForRace = regexp.MustCompile(`race\.(Enabled|Skip)`)
)

func TestEveryTestRunsInSomeTarget(t *testing.T) {
	long.Needs(t, "git") // the Makefile selects tests with git grep
	commands := testCommands(t)
	seen := 0
	for _, file := range tracked(t, "*_test.go", ":!*/testdata/*") {
		text := content(t, file)
		// Such a file has checks that the race detector turns off.
		needsPlain := asksForRace.MatchString(text)
		for _, m := range testFunc.FindAllStringSubmatch(text, -1) {
			seen++
			runs := func(c testCommand) bool { return c.runs(file, text, m[1]) && !(needsPlain && c.tags["race"]) }
			if !slices.ContainsFunc(commands, runs) {
				t.Errorf("%s: no target runs %s (without the race detector: %v)", file, m[1], needsPlain)
			}
		}
	}
	if seen < 1000 {
		t.Fatalf("saw %d tests; the list is not complete", seen)
	}
}

func TestHelpListsEveryDescribedTarget(t *testing.T) {
	help, err := runMake("help-all")
	if err != nil {
		t.Fatalf("%v: %s", err, help)
	}
	for _, m := range regexp.MustCompile(`(?m)^([a-z0-9-]+):.*## (.+)`).FindAllStringSubmatch(content(t, "Makefile"), -1) {
		if line := fmt.Sprintf("\n  %-18s %s\n", m[1], m[2]); !strings.Contains(help, line) {
			t.Errorf("make help-all lacks the target %s", m[1])
		}
	}
}

func TestEachSuiteOfTheLongRunsGetsTheSeed(t *testing.T) {
	var usage string
	for _, suite := range []string{"", "clean", "sim access"} {
		var err error
		usage, err = runMake("long", "SUITE="+suite, "MAKE=true")
		if err == nil || !strings.Contains(usage, "Usage: make long") {
			t.Fatalf("SUITE=%s: %v: %s; want a failure with the usage", suite, err, usage)
		}
	}
	suites := regexp.MustCompile(`(?m)^  (\S+)`).FindAllStringSubmatch(usage, -1)
	if len(suites) == 0 {
		t.Fatalf("the usage has no suites: %s", usage)
	}
	for _, m := range suites {
		if m[1] == "growth" { // it generates nothing by chance
			continue
		}
		out, err := runMake("--dry-run", "long", "SUITE="+m[1], "SEED=4711")
		if tests := strings.Count(out, "go test "); err != nil || tests == 0 || strings.Count(out, " -seed 4711") != tests {
			t.Errorf("SUITE=%s: %v: %s; want -seed 4711 in each go test", m[1], err, out)
		}
	}
}

// runMake returns all that make prints.
func runMake(args ...string) (string, error) {
	cmd := exec.Command("make", append([]string{"-C", root}, args...)...)
	cmd.Env = append(cmd.Environ(), "MAKEFLAGS=", "GO=go") // not those of a make that runs this test
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestACommandRunsOnlyTheTestsThatItSelects(t *testing.T) {
	c := parseTestCommand(`A=b go test -C test -race -tags 'integration k6' -run Load -skip '^TestLoadAll$' . ./access/...`)
	for _, test := range []struct {
		file, head, name string
		want             bool
	}{
		{"test/a_test.go", "//go:build integration && k6", "TestLoad", true},
		{"test/generated/access/model/a_test.go", "", "TestLoad", true},
		{"test/a_test.go", "//go:build drills", "TestLoad", false},
		{"test/a_test.go", "//go:build !race", "TestLoad", false},
		{"test/a_test.go", "", "TestOther", false},
		{"test/a_test.go", "", "TestLoadAll", false},
		{"test/generated/differ/a_test.go", "", "TestLoad", false},
		{"proxy/a_test.go", "", "TestLoad", false},
	} {
		if got := c.runs(test.file, test.head+"\npackage a", test.name); got != test.want {
			t.Errorf("%+v: runs: %v", test, got)
		}
	}
}

// testCommand is one call of go test.
type testCommand struct {
	module    string // its directory
	packages  []string
	tags      map[string]bool
	run, skip *regexp.Regexp // nil: none
}

// testCommands returns the calls of go test that make would run for the targets.
func testCommands(t *testing.T) (commands []testCommand) {
	t.Helper()
	out, err := runMake(append([]string{"--dry-run"}, testTargets...)...)
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for line := range strings.Lines(strings.ReplaceAll(out, "\\\n", " ")) {
		if strings.Contains(line, "go test ") && !strings.Contains(line, " -short ") { // -short skips tests
			commands = append(commands, parseTestCommand(line))
		}
	}
	return commands
}

func parseTestCommand(line string) testCommand {
	c := testCommand{module: ".", tags: map[string]bool{runtime.GOOS: true, "unix": true}}
	words := regexp.MustCompile(`'[^']*'|\S+`).FindAllString(line, -1)
	for i, word := range words {
		value := strings.Trim(words[min(i+1, len(words)-1)], "'")
		switch {
		case word == "-C":
			c.module = value
		case word == "-race":
			c.tags["race"] = true
		case word == "-run":
			c.run = regexp.MustCompile(value)
		case word == "-skip":
			c.skip = regexp.MustCompile(value)
		case word == "-tags":
			for tag := range strings.FieldsSeq(value) {
				c.tags[tag] = true
			}
		case word == "." || strings.HasPrefix(word, "./"):
			c.packages = append(c.packages, word)
		}
	}
	return c
}

// modules are the directories with a go.mod of their own, inner ones first.
var modules = []string{"deploy/helm/check", "test/external/conformance", "test/tools", "test"}

// runs reports whether the command runs a test of a file with this text.
func (c testCommand) runs(file, text, name string) bool {
	dir, module := path.Dir(file), "."
	if i := slices.IndexFunc(modules, func(m string) bool { return isBelow(dir, m) }); i >= 0 {
		module = modules[i]
	}
	selectsDir := func(pattern string) bool {
		parent, all := strings.CutSuffix(pattern, "/...")
		parent = path.Join(c.module, parent)
		return dir == parent || (all && isBelow(dir, parent))
	}
	if module != c.module || !slices.ContainsFunc(c.packages, selectsDir) {
		return false
	}
	if line := buildLine.FindString(text[:strings.Index(text, "package ")]); line != "" {
		condition, err := constraint.Parse(line)
		if err != nil || !condition.Eval(func(tag string) bool { return c.tags[tag] }) {
			return false
		}
	}
	return (c.run == nil || c.run.MatchString(name)) && (c.skip == nil || !c.skip.MatchString(name))
}

func isBelow(dir, parent string) bool { return parent == "." || strings.HasPrefix(dir+"/", parent+"/") }
