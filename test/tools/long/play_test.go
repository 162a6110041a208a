package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
)

const sampleTests = `package sample

import "testing"

func TestGood(t *testing.T) {}
func TestBad(t *testing.T)  { t.Error("a wrong result") }
`

func TestOnlyAFailedSuiteKeepsItsOutput(t *testing.T) {
	long.Needs(t, "make")
	t.Chdir(t.TempDir())
	must.Do(os.WriteFile("go.mod", []byte("module sample\n"), 0o644))
	must.Do(os.WriteFile("sample_test.go", []byte(sampleTests), 0o644))
	must.Do(os.WriteFile("Makefile", []byte("broken:\n\t@echo a message on stderr >&2; false\n"), 0o644))

	// All runs have the same name and seed, as when somebody repeats a failure.
	runs := []struct {
		suite suite
		want  string // in the kept file; empty: the suite passes
	}{
		{suite{name: "sim", steps: []step{{dir: ".", run: "Bad"}}}, "a wrong result"},
		{suite{name: "sim", needs: []string{"broken"}}, "a message on stderr"},
		{suite{name: "sim", steps: []step{{dir: ".", run: "Good"}}}, ""},
	}
	wantByFile := map[string]string{}
	for _, r := range runs {
		var terminal strings.Builder
		passed := playAll(&terminal, []suite{r.suite}, 17)
		_, file, named := strings.Cut(terminal.String(), "the output is in ")
		if fails := r.want != ""; passed == fails || named != fails || !strings.Contains(terminal.String(), r.want) {
			t.Fatalf("%+v: passed is %v, and the terminal shows\n%s", r, passed, &terminal)
		}
		if named {
			wantByFile[strings.TrimSpace(file)] = r.want
		}
	}

	files := must.Get(filepath.Glob("bin/test-output/*"))
	if len(files) != 2 {
		t.Fatalf("bin/test-output has %q, want a file for each of the two failures", files)
	}
	for _, file := range files {
		text := string(must.Get(os.ReadFile(file)))
		want, named := wantByFile[file]
		if !named || !strings.Contains(text, want) || !strings.Contains(text, "make long SUITE=sim SEED=17") {
			t.Errorf("%s has\n%s\nwant the command, and one of %q", file, text, wantByFile)
		}
	}
}
