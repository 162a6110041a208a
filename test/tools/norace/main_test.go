package main

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"
)

// If a mark were overlooked, its tests would run nowhere. So this reads the output of the real go test.
func TestWhatLeavesTheDetectorOutIsFound(t *testing.T) {
	const gcflags = "-gcflags=all=-l -dwarf=false" // as in the Makefile, so that the build cache has the standard library
	cmd := exec.Command("go", "test", "-json", "-race", gcflags, "-vet=off", "./testdata/counts", "./testdata/computes")
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1")
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	for kind, want := range map[string]string{
		"tests":    "sluice/test/tools/norace/testdata/counts -run ^(TestChecksLess|TestSkips)$",
		"packages": "sluice/test/tools/norace/testdata/computes",
	} {
		if got, err := arguments(kind, bytes.NewReader(output)); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, %v; want %s", kind, got, err, want)
		}
	}
	if bytes.Contains(output, []byte("TestComputes")) || !bytes.Contains(output, []byte("TestConcurrent")) {
		t.Errorf("of the package that computes, only TestConcurrent should run with the detector:\n%s", output)
	}
}

func TestOutputWithoutMarksIsAnError(t *testing.T) {
	if got, err := arguments("tests", strings.NewReader(`{"Action":"pass","Package":"a"}`)); err == nil {
		t.Errorf("got %q, with which go test would run other tests", got)
	}
}
