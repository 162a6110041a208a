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
	return pack(t, testkit.Root(t), testkit.Build(t, "./test/tools/dist"), testkit.Sluice(t), files)
}

// PackLastRelease is [Pack] for the last release, with that release's own binary, unit, scripts and packer.
func PackLastRelease(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	program := testkit.Released(t, testkit.LastRelease)
	source := t.TempDir()
	// The packer reads only licences from node_modules.
	prepare := exec.Command("sh", "-ec", `
		git -C "$1" archive "$2" | tar -x
		ln -s "$1/node/admin/ui/node_modules" node/admin/ui/node_modules
		go build -C test/tools -o "$PWD/packer" ./dist`, "sh", testkit.Root(t), testkit.LastRelease)
	prepare.Dir = source
	mustRun(t, prepare)
	return pack(t, source, filepath.Join(source, "packer"), program, files)
}

func pack(t *testing.T, source, packer, program string, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	install := exec.Command(filepath.Join(source, "deploy/install.sh"), program)
	install.Env = append(os.Environ(), "PREFIX=/usr", "DESTDIR="+dir+"/tree", "SOURCE_DATE_EPOCH=0")
	mustRun(t, install)
	for name, version := range files {
		mustRun(t, exec.Command(packer, "-source", source, "-version", version, dir+"/tree", filepath.Join(dir, name)))
	}
	return dir
}

func mustRun(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
}
