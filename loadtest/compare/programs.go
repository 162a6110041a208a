package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"sluice/loadtest/compare/report"
)

// program is an executable of the comparison.
type program struct {
	path string
	hint string // how to install it, if path is empty
}

// hints has the installation commands of the programs that are not part of this module.
var hints = map[string]string{
	"nginx":        "apt-get install nginx-light",
	"haproxy":      "apt-get install haproxy",
	"redis-server": "apt-get install redis-server",
	"wrk":          "apt-get install wrk",
	"h2load":       "apt-get install nghttp2-client",
	luaProgram:     "apt-get install nginx-light libnginx-mod-http-lua lua-nginx-redis",
	traefikProgram: "put traefik 3.4 or newer into bin/ or PATH; conda-forge has it",
	"caddy":        "GOBIN=$PWD/bin go install github.com/caddyserver/caddy/v2/cmd/caddy@v2.11.9",

	wholeProgram: "apt-get install libnginx-mod-http-lua libnginx-mod-http-modsecurity lua-nginx-redis lua-cjson " +
		"lua-luaossl libjemalloc2",
}

// findProgram searches the module's bin/, PATH, and the usual directories for servers, which may not be in PATH.
func findProgram(name string) program {
	switch name {
	case luaProgram:
		return findNginxWithLua(name)
	case wholeProgram:
		return findNginxWithLua(name, wholeFiles...)
	}
	for _, candidate := range []string{filepath.Join("bin", name), name, "/usr/sbin/" + name, "/usr/local/sbin/" + name} {
		if path, err := exec.LookPath(candidate); err == nil {
			if path, err = filepath.Abs(path); err == nil {
				return program{path: path}
			}
		}
	}
	return program{hint: hints[name]}
}

// findNginxWithLua returns nginx if Lua and Redis's client are installed, and a file for each of the other patterns.
func findNginxWithLua(name string, others ...string) program {
	nginx := program{path: findProgram("nginx").path, hint: hints[name]}
	for _, pattern := range slices.Concat([]string{luaRedis}, luaModules, others) {
		if files, _ := filepath.Glob(pattern); len(files) == 0 {
			nginx.path = ""
		}
	}
	return nginx
}

// versions returns the versions of the installed programs.
func versions() map[string]string {
	found := map[string]string{}
	arguments := map[string]string{
		"nginx": "-v", "haproxy": "-v", "wrk": "-v", "h2load": "--version", "redis-server": "--version", "caddy": "version",
		traefikProgram: "version",
	}
	for name, argument := range arguments {
		path := findProgram(name).path
		if path == "" {
			continue
		}
		found[name] = report.ProgramVersion(path, argument)
		if name == "caddy" && found[name] == "" { // not every build knows it
			found[name] = report.ModuleVersion(path, "github.com/caddyserver/caddy/v2")
		}
	}
	return found
}

// buildSluice builds the gateway from this tree as make build does. Call it from inside the module.
func buildSluice(ctx context.Context, dir, name string, flags ...string) (string, error) {
	say("building %s", name)
	path := filepath.Join(dir, name)
	args := append([]string{"build", "-trimpath", "-o", path}, flags...)
	cmd := exec.CommandContext(ctx, "go", append(args, "sluice/cmd/sluice")...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build sluice: %w\n%s", err, out)
	}
	return path, nil
}
