package main

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
)

// words returns the words that the group of a pattern matches anywhere in a file.
func words(file, pattern string) (all []string) {
	text := string(must.Get(os.ReadFile(path.Join(root, file))))
	for _, m := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, strings.Fields(strings.ReplaceAll(m[1], ",", ""))...)
	}
	return all
}

func TestTheWorkflowHasAJobForEachPhase(t *testing.T) {
	phases := words(".ci/run", `^readonly phases=\((.*)\)`)
	jobs := words(".github/workflows/ci.yaml", `phase: \[(.*)\]`)
	if len(phases) == 0 || !slices.Equal(jobs, phases) {
		t.Errorf("the workflow has the jobs %v, and .ci/run the phases %v", jobs, phases)
	}
}

func TestAPhaseOrASuiteRunsEachCheckOfTheMakefile(t *testing.T) {
	run := words(".ci/run", `^  \[\w+\]='?([\w -]+)`)
	for _, s := range nightlySuites() {
		run = append(run, s.needs...)
	}
	for _, target := range words("Makefile", `^((?:test|lint)-[\w-]+):`) {
		if target != "test-all" && !slices.Contains(run, target) {
			t.Errorf("neither .ci/run nor a nightly suite runs make %s", target)
		}
	}
}
