package testkit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/source"

	"go.uber.org/goleak"
)

// Environment variables that change what is tested.
const (
	// EnvBinary names a sluice binary to use instead of building one.
	EnvBinary = "SLUICE_TEST_BINARY"
	// EnvRace builds with the race detector when it is not empty.
	EnvRace = "SLUICE_TEST_RACE"
	// EnvPython names the interpreter that has FastAPI; see [Python].
	EnvPython = "SLUICE_TEST_PYTHON"
)

var builds struct {
	sync.Mutex
	dir      string
	byTarget map[string]*build
}

// build is one binary. The first test that needs it builds it.
type build struct {
	once sync.Once
	path string
	err  error
}

var atEnd struct {
	sync.Mutex
	todo []func()
}

// AtEnd makes [Main] call f after the last test. It cleans up what tests share.
func AtEnd(f func()) {
	atEnd.Lock()
	defer atEnd.Unlock()
	atEnd.todo = append(atEnd.todo, f)
}

// Main runs a package's tests, removes the binaries that they built, fails if goroutines are left, and exits. A test
// package calls it from TestMain.
func Main(m *testing.M) {
	code := m.Run()
	for _, f := range atEnd.todo {
		f()
	}
	builds.Lock()
	dir := builds.dir
	builds.Unlock()
	if dir != "" {
		if err := os.RemoveAll(dir); err != nil {
			fmt.Fprintf(os.Stderr, "testkit: %v\n", err)
			code = max(code, 1)
		}
	}
	if code == 0 {
		if err := goleak.Find(); err != nil {
			fmt.Fprintf(os.Stderr, "testkit: goroutines still run after all tests: %v\n", err)
			code = 1
		}
	}
	os.Exit(code)
}

// Sluice returns the path of the sluice binary of this checkout, which is built once. See [EnvBinary] and [EnvRace].
func Sluice(t testing.TB) string {
	t.Helper()
	long.Test(t)
	source.Uncached()
	if path := os.Getenv(EnvBinary); path != "" {
		return path
	}
	return Build(t, "./cmd/sluice")
}

// Build returns the path of the binary of a main package, which is named relative to the root of the checkout. A test
// binary builds each package once. Its TestMain must call [Main].
func Build(t testing.TB, target string) string {
	t.Helper()
	long.Needs(t, "go")
	source.Uncached()
	b, dir := buildOf(t, target)
	b.once.Do(func() {
		b.path = filepath.Join(dir, filepath.Base(target))
		args := []string{"build", "-pgo=off", "-ldflags=-s -w", "-o", b.path}
		if os.Getenv(EnvRace) != "" {
			args = append(args, "-race")
		}
		cmd := exec.Command("go", args...)
		cmd.Dir = filepath.Join(Root(t), target) // it may be in another module
		if os.Getenv(EnvRace) == "" {
			cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as make build does
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			b.err = fmt.Errorf("%v: %w\n%s", cmd.Args, err, out)
		}
	})
	if b.err != nil {
		t.Fatal(b.err)
	}
	return b.path
}

func buildOf(t testing.TB, target string) (b *build, dir string) {
	t.Helper()
	builds.Lock()
	defer builds.Unlock()
	if builds.dir == "" {
		dir, err := os.MkdirTemp("", "sluice-test-")
		if err != nil {
			t.Fatal(err)
		}
		builds.dir, builds.byTarget = dir, make(map[string]*build)
	}
	b = builds.byTarget[target]
	if b == nil {
		b = new(build)
		builds.byTarget[target] = b
	}
	return b, builds.dir
}

// Root returns the root of the checkout: the directory with go.mod above the working directory.
func Root(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "cmd/sluice")); err == nil {
			return dir
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			t.Fatal("no checkout of sluice above the working directory")
		}
		dir = parent
	}
}

// CheckLeaks fails the test if goroutines that it started still run after the clean-ups that were registered later
// than this call.
func CheckLeaks(t *testing.T) {
	t.Helper()
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() {
		if err := goleak.Find(before); err != nil {
			t.Errorf("goroutines still run after the test: %v", err)
		}
	})
}
