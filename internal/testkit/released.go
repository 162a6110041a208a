package testkit

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"sluice/internal/testkit/long"
)

// releases has a *sync.Once for each commit.
var releases sync.Map

// Released returns the binary of a released commit. The first call builds it from the repository's history, and
// bin/released keeps it.
func Released(t testing.TB, commit string) string {
	t.Helper()
	long.Needs(t, "git")
	root := Root(t)
	binary := filepath.Join(root, "bin/released", commit)
	once, _ := releases.LoadOrStore(commit, new(sync.Once))
	once.(*sync.Once).Do(func() {
		if _, err := os.Stat(binary); err == nil {
			return
		}
		if err := os.MkdirAll(filepath.Dir(binary), 0o755); err != nil {
			t.Fatal(err)
		}
		tree := t.TempDir()
		command := func(dir, name string, args ...string) {
			cmd := exec.Command(name, args...)
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
			}
		}
		if exec.Command("git", "-C", root, "cat-file", "-e", commit+"^{commit}").Run() != nil {
			t.Fatalf("the released commit %s is missing here; git fetch --unshallow gets the whole history", commit)
		}
		command(root, "git", "archive", "--output", filepath.Join(tree, "tree.tar"), commit)
		command(tree, "tar", "-xf", "tree.tar")
		command(tree, "go", "build", "-pgo=off", "-ldflags=-s -w -X main.version="+commit, "-o", binary+".new", "./cmd/sluice")
		if err := os.Rename(binary+".new", binary); err != nil {
			t.Fatal(err)
		}
	})
	if _, err := os.Stat(binary); err != nil {
		t.Fatalf("the released version was not built: %v", err)
	}
	return binary
}
