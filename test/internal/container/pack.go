package container

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"sluice/internal/testkit"
)

// Pack installs the binary of the tests into a tree, and packs it as each of files, which has the versions by name. It
// returns the folder with the files.
func Pack(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	root, dist := testkit.Root(t), testkit.Build(t, "./test/tools/dist")
	install := exec.Command(filepath.Join(root, "deploy/install.sh"), testkit.Sluice(t))
	install.Env = append(os.Environ(), "PREFIX=/usr", "DESTDIR="+dir+"/tree", "SOURCE_DATE_EPOCH=0")
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for name, version := range files {
		if out, err := exec.Command(dist, "-source", root, "-version", version, dir+"/tree", filepath.Join(dir, name)).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	return dir
}
