package handlers

import (
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// variant says where an application has its handlers. It is also the name of an object in the modules of testdata.
type variant string

const (
	plain        variant = "plain"
	rooted       variant = "rooted"        // It has root_path="/api".
	deeplyRooted variant = "deeply_rooted" // It has root_path="/prod/api".
	told         variant = "told"          // It takes its root from X-Forwarded-Prefix.
	unnamed      variant = "unnamed"       // It has root_path="/api" and root_path_in_servers=False.
	mounted      variant = "mounted"       // It is mounted at /v1 of another application.
)

// The servers keep idle connections, so that no request meets one that is just being closed.
const (
	uvicorn   = "uvicorn --port PORT --no-access-log --timeout-keep-alive 3600"
	hypercorn = "hypercorn --bind 127.0.0.1:PORT --keep-alive 3600"
	granian   = "granian --port PORT"
	gunicorn  = "gunicorn --bind 127.0.0.1:PORT --keep-alive 3600"
)

// stack is a framework on a server.
type stack struct {
	framework string
	server    string
	command   string // It follows "python -m".
	variants  []variant
}

var allVariants = []variant{plain, rooted, deeplyRooted, told, unnamed, mounted}

var shortStacks = []stack{
	{"fastapi", "uvicorn", uvicorn, allVariants}, // It chooses httptools, which the pinned environments have.
	{"fastapi", "uvicorn with h11", uvicorn + " --http h11", []variant{plain, rooted}},
	{"fastapi", "uvicorn with --root-path", uvicorn + " --root-path /api", []variant{plain}},
}

var longStacks = []stack{
	{"fastapi", "hypercorn", hypercorn, []variant{plain, rooted, mounted}},
	{"fastapi", "granian", granian + " --interface asgi", []variant{plain, rooted, mounted}},
	{"django", "gunicorn", gunicorn + " --workers 2", []variant{plain}},
	{"django", "granian", granian + " --interface wsgi --blocking-threads 8", []variant{plain}},
	{"flask", "gunicorn with threads", gunicorn + " --threads 8", []variant{plain, mounted}},
}

// application is a running server with one variant.
type application struct {
	stack   stack
	variant variant
	address string
	remote  string // This address leads to it through a network.
}

func (a *application) has(h *handler) bool { return !h.websocket || a.stack.framework == "fastapi" }

func python(t *testing.T) string {
	if long.On() {
		return filepath.Join(testkit.Environment(t, "frameworks"), "bin/python")
	}
	return testkit.Python(t)
}

// removesRoot reports whether FastAPI serves paths that begin with its root, as it does since Starlette 0.33.
func removesRoot(t *testing.T) bool {
	const ask = "import starlette; print([int(n) for n in starlette.__version__.split('.')[:2]] >= [0, 33])"
	out, err := exec.Command(python(t), "-B", "-c", ask).Output()
	if err != nil {
		t.Fatalf("read the version of Starlette: %v", err)
	}
	return strings.TrimSpace(string(out)) == "True"
}

func startApplication(t *testing.T, s stack, v variant, journal string) *application {
	address := testkit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	args := strings.Fields("-m " + strings.ReplaceAll(s.command, "PORT", port))
	process := testkit.Start(t, testkit.Command{
		Path: python(t),
		Args: append(args, "on_"+s.framework+":"+string(v)),
		Dir:  filepath.Join(testkit.Root(t), "test/generated/handlers/testdata"),
		Env:  append(testkit.HomeIn(filepath.Dir(journal)), "PYTHONDONTWRITEBYTECODE=1", "JOURNAL="+journal),
	})
	t.Cleanup(process.Kill) // A graceful stop would wait for connections that a spelling has left hanging.
	prefix := ""
	if v == mounted {
		prefix = "/v1"
	}
	process.WaitReady("http://" + address + prefix + readyPath)
	return &application{stack: s, variant: v, address: address, remote: startNetwork(t, address)}
}

// readyPath is requested directly, to see that an application has started.
const readyPath = "/public/files/ready"
