package main

import (
	"os/exec"
	"slices"
	"testing"
)

func TestOnlyWhatHasFailedIsRepeated(t *testing.T) {
	for _, c := range []struct{ target, flag, with string }{
		{"test", "-short", " WITH=short"},
		{"test-race", "-json", " WITH=race"},
		{"test-e2e", "-json", ""},
	} {
		cmd := exec.Command("go", "test", c.flag, "-vet=off", "./testdata/fails", "./testdata/passes", "./testdata/exits")
		output, _ := cmd.CombinedOutput() // it fails
		want := []string{
			"make only DIR=test/tools/repeat/testdata/exits" + c.with,
			"make only DIR=test/tools/repeat/testdata/fails RUN='TestFails|TestASubtestFails'" + c.with,
		}
		if got := commands(c.target, string(output)); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q, for:\n%s", c.target, got, want, output)
		}
	}
}

func TestAFailureOutsideOfTestsRepeatsTheTarget(t *testing.T) {
	got := commands("lint-go", "gofmt would change: a.go\n")
	if !slices.Equal(got, []string{"make lint-go"}) {
		t.Errorf("got %q", got)
	}
}
