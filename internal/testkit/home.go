package testkit

import (
	"os"
	"testing"
)

// HomeIn returns the environment with which a program writes its settings, caches and temporary files into dir.
func HomeIn(dir string) []string {
	return []string{
		"HOME=" + dir, "TMPDIR=" + dir, "XDG_CONFIG_HOME=" + dir, "XDG_CACHE_HOME=" + dir, "XDG_DATA_HOME=" + dir,
	}
}

// OwnHome returns the environment of this process, with a home that is removed when the test ends. Chromium needs
// that: it writes to the user's home whatever its profile is.
func OwnHome(t testing.TB) []string {
	t.Helper()
	dir, err := os.MkdirTemp("", "home") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return append(os.Environ(), HomeIn(dir)...)
}
