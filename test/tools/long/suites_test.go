package main

import (
	"go/ast"
	"go/types"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit/source"
)

const root = "../../.."

func tests() []function {
	all := must.Get(functions(os.DirFS(root), "Test"))
	return slices.DeleteFunc(all, func(f function) bool { return f.Name.Name == "TestMain" })
}

func (s step) selects(test function) bool {
	matches := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(test.Name.Name) }
	return s.dir == test.dir && matches(s.run) && (s.skip == "" || !matches(s.skip))
}

func (s suite) selects(test function) bool {
	return slices.ContainsFunc(s.steps, func(s step) bool { return s.selects(test) })
}

// hasLongForm matches the calls with which a test does more in a long run.
var hasLongForm = regexp.MustCompile(`^(long\.(Only|On|Size|Seed|Seeds|SharedSeeds|Shuffled|Sample)|growth\.Check)\b`)

// calls returns the calls in the body of a function, as text.
func (f function) calls() (calls []string) {
	ast.Inspect(f.Body, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			calls = append(calls, types.ExprString(call))
		}
		return true
	})
	return calls
}

func TestSomeSuiteRunsWhatTestAllLeavesOut(t *testing.T) {
	byFolder := regexp.MustCompile(`^test/(timed|drills|external)\b`)
	only := regexp.MustCompile(`^long\.Only\(t, "(.*)"\)`)
	mayRunByName := []string{"test/external/conformance", "test/external/k6"}
	for _, test := range tests() {
		calls := test.calls()
		var names []string
		for _, s := range suites {
			if s.selects(test) && (!s.byName || slices.Contains(mayRunByName, test.dir)) {
				names = append(names, s.name)
			}
		}
		isLong := byFolder.MatchString(test.dir) || strings.HasPrefix(test.Name.Name, "TestGrowthWith") ||
			slices.ContainsFunc(calls, hasLongForm.MatchString)
		if isLong && len(names) == 0 {
			t.Errorf("no nightly suite runs %s in %s: add it to suites.go", test.Name, test.dir)
		}
		for _, call := range calls {
			if m := only.FindStringSubmatch(call); m != nil && !slices.Contains(names, m[1]) {
				t.Errorf("%s in %s says that the suite %s runs it, but those that do are %v", test.Name, test.dir, m[1], names)
			}
		}
	}
}

// k6 is under the AGPL, so users bring their own.
func TestNothingInstallsK6(t *testing.T) {
	for _, s := range nightlySuites() {
		if slices.Contains(s.needs, "bin/k6") {
			t.Errorf("the nightly suite %s needs k6", s.name)
		}
	}
	installs := regexp.MustCompile(`(?m)(go|dl)\.k6\.io|grafana/[\w-]*k6|\binstall .*\bk6\b|^ *- k6\b`)
	files := source.Files(t, root, "Makefile", ".ci/*", "*.sh", "*.yaml", "*.yml", "*go.mod", "*Dockerfile", "*.md")
	for _, file := range files {
		if found := installs.Find(must.Get(os.ReadFile(path.Join(root, file)))); found != nil {
			t.Errorf("%s installs k6: %s", file, found)
		}
	}
}

func TestEachPartOfAPatternSelectsATest(t *testing.T) {
	all := tests()
	for _, s := range suites {
		for _, whole := range s.steps {
			for run := range strings.SplitSeq(whole.run, "|") {
				if !slices.ContainsFunc(all, step{dir: whole.dir, run: run}.selects) {
					t.Errorf("the suite %s: no test in %s matches %q", s.name, whole.dir, run)
				}
			}
		}
	}
}

// A file in another folder, or behind another tag, would run nowhere.
func TestOnlyFoldersSayWhenATestRuns(t *testing.T) {
	knownFolder := regexp.MustCompile(`^test/(story|e2e|timed|generated|drills|external|internal|tools)/`)
	mayHaveBounds := regexp.MustCompile(`^test/(timed|drills)/`)
	knownTag := regexp.MustCompile(`^//go:build (linux|unix|screenshots)$`)
	must.Do(eachTestFile(os.DirFS(root), func(name string, file *ast.File) {
		if strings.HasPrefix(name, "test/") && !knownFolder.MatchString(name) {
			t.Errorf("%s is in a folder that neither make test-all nor a suite runs", name)
		}
		for _, group := range file.Comments {
			if line := group.List[0].Text; strings.HasPrefix(line, "//go:build") && !knownTag.MatchString(line) {
				t.Errorf("%s has %s: use race.Skip, long.Only or a folder", name, line)
			}
		}
		for _, spec := range file.Imports {
			if path.Base(strings.Trim(spec.Path.Value, `"`)) == "bound" && !mayHaveBounds.MatchString(name) {
				t.Errorf("%s has a bound on time, which only test/timed and test/drills enforce", name)
			}
		}
	}))
}

func TestSuitesInDocumentsExist(t *testing.T) {
	named := regexp.MustCompile(`SUITE=([a-z0-9-]+)`)
	for _, file := range source.Files(t, root, "*.md", "*.go", ":!CHANGELOG.md") {
		for _, m := range named.FindAllStringSubmatch(string(must.Get(os.ReadFile(path.Join(root, file)))), -1) {
			if _, err := choose(m[1], false); err != nil {
				t.Errorf("%s names the suite %s, which does not exist", file, m[1])
			}
		}
	}
}

func TestAMistakeOfTheCallerIsNamed(t *testing.T) {
	for _, c := range []struct {
		name    string
		nightly bool
		minutes int
		want    string
	}{
		{"", false, 1, "Usage: make long"},
		{"sim access", false, 1, `no suite "sim access"`},
		{"sim", true, 1, "make long SUITE=sim"},
		{"", true, 1, "make nightly takes no MINUTES"},
		{"growth", false, 1, "fixed size"},
		{"sim", false, 0, "at least 1"},
	} {
		chosen, err := choose(c.name, c.nightly)
		if err == nil {
			err = setMinutes(chosen, c.minutes)
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
