package testkit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"sluice/internal/testkit/long"
)

// The commits of the releases that every run uses. Only long runs use the others.
const (
	// LastRelease is the newest release.
	LastRelease = "5f35315"
	// Release010 is 0.10.0. It is the last release that imports a revoked API key again.
	Release010 = "f2c7db6"
	// Release09 is 0.9.0. It is the last release that does not count customers for the alert outage.
	Release09 = "b5027b5"
	// Release08 is 0.8.0. It is the last release that cannot share the counts of addresses.
	Release08 = "7d16e93"
	// Release07 is 0.7.0. It is the last release that has no side limits, does not report who holds the slots of a
	// service, and bans a subject across tenants.
	Release07 = "60e6cc9"
)

// Releases are the commits of all released versions, the oldest first.
var Releases = []string{
	"056493c", "ac9e0d1", "0516d32", "30eff10", "35aad04", "b64c779", Release07, Release08, Release09, Release010,
	LastRelease,
}

// releases has a func() (string, error) for each commit, which builds it once.
var releases sync.Map

// Released returns the binary of a released commit. It builds one that is missing; see [BuildRelease].
func Released(t testing.TB, commit string) string {
	t.Helper()
	long.Needs(t, "git")
	root := Root(t)
	build, _ := releases.LoadOrStore(commit, sync.OnceValues(func() (string, error) { return BuildRelease(root, commit) }))
	binary, err := build.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// BuildRelease builds a commit from the history of the checkout at root, unless bin/released has it, and returns its
// path there. It uses GOFLAGS and no profile, so that the build cache has most dependencies already.
func BuildRelease(root, commit string) (string, error) {
	binary := filepath.Join(root, "bin/released", commit)
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	if exec.Command("git", "-C", root, "cat-file", "-e", commit+"^{commit}").Run() != nil {
		return "", fmt.Errorf("the released commit %s is missing here; git fetch --unshallow gets the whole history", commit)
	}
	tree, err := os.MkdirTemp("", "sluice-release-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tree)

	unfinished := fmt.Sprint(binary, ".", os.Getpid()) // the tests of another package may build it, too
	for _, args := range [][]string{
		{"git", "-C", root, "archive", "--output", filepath.Join(tree, "tree.tar"), commit},
		{"tar", "-xf", "tree.tar"},
		{"go", "build", "-pgo=off", "-ldflags=-s -w -X main.version=" + commit, "-o", unfinished, "./cmd/sluice"},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = tree
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w\n%s", cmd.Args, err, out)
		}
	}
	return binary, os.Rename(unfinished, binary)
}
