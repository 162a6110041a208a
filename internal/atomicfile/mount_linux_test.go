package atomicfile

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"sluice/internal/testkit/long"
)

// A container may have one file of the data directory as a mount, which cannot be replaced.
func TestAMountedFileIsOverwritten(t *testing.T) {
	long.Needs(t, "unshare")
	const inside = "SLUICE_TEST_MOUNTED_FILE"
	if path := os.Getenv(inside); path != "" { // the process below
		if err := WriteSynced(path, []byte("new"), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	dir := t.TempDir()
	origin, mounted := filepath.Join(dir, "origin"), filepath.Join(dir, "mounted")
	for path, text := range map[string]string{origin: "the old content", mounted: ""} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := exec.Command("unshare", "--user", "--map-root-user", "--mount", "sh", "-c",
		`mount --bind "$1" "$2" && exec "$0" -test.run '^TestAMountedFileIsOverwritten$'`, os.Args[0], origin, mounted)
	c.Env = append(os.Environ(), inside+"="+mounted)
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if got, err := os.ReadFile(origin); err != nil || string(got) != "new" {
		t.Errorf("the mounted file has %q, %v", got, err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*.new")); left != nil {
		t.Errorf("%q is left", left)
	}
}
