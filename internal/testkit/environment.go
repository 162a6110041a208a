package testkit

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/source"
)

// Environment returns the folder in which make env-NAME has installed the programs of test/environments/NAME.yml.
func Environment(t testing.TB, name string) string {
	t.Helper()
	long.Test(t)
	dir, installed := environment(t, name)
	if !installed {
		t.Fatalf("This test needs the programs of test/environments/%[1]s.yml: run make env-%[1]s.", name)
	}
	return dir
}

func environment(t testing.TB, name string) (dir string, installed bool) {
	t.Helper()
	dir = filepath.Join(Root(t), "bin/env", name)
	_, err := os.Stat(filepath.Join(dir, "installed"))
	return dir, err == nil
}

// hasFastAPI has a func() error for each interpreter, which asks it once.
var hasFastAPI sync.Map

// Python returns an interpreter that has FastAPI and uvicorn: that of [EnvPython], or that of make env-fastapi, or else
// the system's.
func Python(t testing.TB) string {
	t.Helper()
	long.Test(t)
	source.Uncached()
	python := os.Getenv(EnvPython)
	if python == "" {
		python = "/usr/bin/python3"
		if dir, installed := environment(t, "fastapi"); installed {
			python = filepath.Join(dir, "bin/python")
		}
	}
	const find = "import importlib.util as u, sys; sys.exit(not (u.find_spec('fastapi') and u.find_spec('uvicorn')))"
	ask, _ := hasFastAPI.LoadOrStore(python, sync.OnceValue(exec.Command(python, "-c", find).Run))
	if ask.(func() error)() != nil {
		long.Missing(t, "FastAPI and uvicorn for "+python)
	}
	return python
}
