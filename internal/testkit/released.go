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

// LastRelease is the commit of the newest release. It is the only one that works beside this version, and the only one
// that every run builds.
const LastRelease = "5f35315"

// Releases are the commits of all released versions, the oldest first. The data of each must open.
var Releases = []string{
	"056493c", "ac9e0d1", "0516d32", "30eff10", "35aad04", "b64c779", "60e6cc9", "7d16e93", "b5027b5", "f2c7db6",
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
