// Package archtest checks the layers of the codebase: a package imports only packages of lower layers, and
// packages of one layer do not import each other.
package archtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	programs         = 13 // the top layer
	partsOfTheBinary = 10 // and above: only cmd may import them
)

// layers has the layer of every package. Sub-packages without an entry belong to the package above them.
var layers = map[string]int{
	"cmd": programs, "test": programs, "loadtest": programs, "examples": programs, "deploy": programs,
	"cmd/demo": 12,
	"node":     11, "cmd/cli": 11,
	"node/upgrade": partsOfTheBinary,
	"node/kube":    9, "proxy": 9, "node/admin": 9,
	"proxy/forward": 8,
	"proxy/stream":  7, "proxy/decide": 7, "proxy/validate": 7, "proxy/mcp": 7,
	"proxy/ban": 6, "proxy/quota": 6, "proxy/rewrite": 6, "proxy/split": 6,
	"proxy/caller": 5, "proxy/outcome": 5, "proxy/response": 5,
	"proxy/inbound": 4, "proxy/cors": 4,
	"proxy/firewall": 4, "proxy/transform": 4, "proxy/weblogin": 4, "proxy/authz": 4, "proxy/meter": 4,
	"proxy/reject": 3, "proxy/router": 3, "proxy/upstream": 3, "proxy/inflight": 3, "proxy/rule": 3, "proxy/body": 3,
	"proxy/sentfile": 2, "proxy/wire": 2, "cmd/importer": 2, "tls/acme": 2,
	"tenant/login": 2, "tenant/consumption": 2, "tenant/plan": 2,
	"tenant/account": 3, "tenant/preview": 3, "tenant/hits": 1,
	"tenant/auth": 1, "tenant/store": 1, "telemetry/alert": 1, "limiter": 1, "cluster": 1, "waf": 1,
	"tls/acmedns": 1, "tls/certs": 1, "tls/tlsconfig": 1,
	"conf": 0, "telemetry": 0, "internal": 0, "proxy/bounded": 0,
}

// adminImports has the packages below node/admin, each with the others that it may import besides api. None may import
// the listener. A group that needs only a function of another one has a field for it, which node sets.
var adminImports = map[string][]string{
	"api": nil, "ui": nil,
	"alertapi": nil, "auditapi": nil, "clusterapi": nil, "configapi": nil, "domainapi": nil, "logapi": nil,
	"sessionapi":  nil,
	"banapi":      {"logapi"},                 // a preview counts requests in the logs
	"firewallapi": {"logapi"},                 // a false alarm is compared with the logs
	"tenantref":   {"logapi"},                 // the logs know tenants and their tiers
	"liveapi":     {"configapi"},              // traffic is listed by route
	"usageapi":    {"logapi", "tenantref"},    // usage is split by the logs
	"tenantapi":   {"tenantref", "usageapi"},  // a dry run compares new limits with their use
	"keyapi":      {"tenantapi", "tenantref"}, // a key's limit is raised like a tenant's
	"selfservice": {"domainapi", "keyapi", "logapi", "tenantref", "ui", "usageapi"},
}

// adminViolation is violation for two packages that are node/admin or below it.
func adminViolation(from, to string) string {
	const listener = "sluice/node/admin"
	a, b := strings.TrimPrefix(from, listener+"/"), strings.TrimPrefix(to, listener+"/")
	allowed, isListed := adminImports[a]
	switch {
	case to == listener:
		return "a group does not import the listener: move what it needs to node/admin/api"
	case from == listener && b != "api" && b != "ui":
		return "the listener imports no group: node passes the groups to it"
	case from == listener:
		return ""
	case !isListed:
		return "is not in adminImports: add it"
	case b != "api" && !slices.Contains(allowed, b):
		return "groups import each other only as adminImports says"
	}
	return ""
}

type listed struct {
	ImportPath string
	Imports    []string
}

// layerOf returns the longest listed path that contains the package, "" when there is none.
func layerOf(pkg string) string {
	for dir := strings.TrimPrefix(pkg, "sluice/"); dir != "."; dir = path.Dir(dir) {
		if _, ok := layers[dir]; ok {
			return dir
		}
	}
	return ""
}

// violation returns what is wrong when from imports to, or "" when it is allowed.
func violation(from, to string) string {
	a, b := layerOf(from), layerOf(to)
	switch {
	case a == "" || b == "":
		return "is in no layer: add it to layers"
	case a == "proxy" && from != "sluice/proxy":
		return "is a feature without a layer, and could import the pipeline: add it to layers"
	case a == "node/admin" && b == a:
		return adminViolation(from, to)
	case a == b:
		return ""
	case layers[b] == programs:
		return "nothing imports cmd/sluice, test, loadtest, examples or deploy"
	case layers[b] >= partsOfTheBinary && layers[a] == programs && a != "cmd":
		return "tests and tools run the binary, and do not import its parts"
	case layers[b] > layers[a]:
		return "imports go down only"
	case layers[b] == layers[a] && b != "internal":
		return "packages of one layer do not import each other: declare an interface, and let node connect them"
	}
	return ""
}

func TestImportsGoDownOnly(t *testing.T) {
	out, err := exec.Command("go", "list", "-pgo=off", "-json=ImportPath,Imports", "sluice/...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	seen := 0
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listed
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		seen++
		if layerOf(p.ImportPath) == "" {
			t.Errorf("%s is in no layer: add it to layers", p.ImportPath)
		}
		for _, imp := range p.Imports {
			if !strings.HasPrefix(imp, "sluice/") {
				continue
			}
			if v := violation(p.ImportPath, imp); v != "" {
				t.Errorf("%s imports %s: %s", p.ImportPath, imp, v)
			}
		}
	}
	if seen < 10 {
		t.Fatalf("saw %d packages; the list is not complete", seen)
	}
}

// TestTheCommandLineUsesTheAPI checks that commands ask a gateway instead of computing what it would do. It includes
// indirect imports.
func TestTheCommandLineUsesTheAPI(t *testing.T) {
	out, err := exec.Command("go", "list", "-pgo=off", "-deps", "sluice/cmd/cli").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	packages := strings.Fields(string(out))
	if !slices.Contains(packages, "sluice/node/admin") {
		t.Fatalf("the list of %d packages is not complete: it has no sluice/node/admin", len(packages))
	}
	for _, p := range packages {
		if strings.HasPrefix(p+"/", "sluice/proxy/") || strings.HasPrefix(p+"/", "sluice/limiter/") {
			t.Errorf("cli depends on %s: add a call to the admin API, or pass a function in cli.Commands", p)
		}
	}
}

func TestViolationsAreSeen(t *testing.T) {
	for _, c := range []struct {
		from, to string
		bad      bool
	}{
		{"sluice/proxy", "sluice/tenant/auth", false},
		{"sluice/proxy/upstream", "sluice/proxy/wire/h1", false},
		{"sluice/limiter", "sluice/limiter/core", false},
		{"sluice/tenant/auth", "sluice/limiter", true},
		{"sluice/tenant/auth", "sluice/proxy", true},
		{"sluice/proxy", "sluice/node/admin", true},
		{"sluice/node/admin", "sluice/node/admin/api", false},
		{"sluice/node/admin", "sluice/node/admin/keyapi", true},
		{"sluice/node/admin/keyapi", "sluice/node/admin", true},
		{"sluice/node/admin/keyapi", "sluice/node/admin/tenantapi", false},
		{"sluice/node/admin/keyapi", "sluice/node/admin/banapi", true},
		{"sluice/node/admin/api", "sluice/node/admin/logapi", true},
		{"sluice/node/admin/new", "sluice/node/admin/api", true},
		{"sluice/node/admin/keyapi", "sluice/proxy", true},
		{"sluice/conf", "sluice/telemetry", true},
		{"sluice/proxy/router", "sluice/proxy/upstream", true},
		{"sluice/proxy/firewall", "sluice/proxy/body", false},
		{"sluice/proxy/firewall", "sluice/proxy/transform", true},
		{"sluice/proxy/transform", "sluice/proxy", true},
		{"sluice/proxy/quota", "sluice/proxy", true},
		{"sluice/proxy/new", "sluice/proxy", true},
		{"sluice/proxy", "sluice/cmd/sluice", true},
		{"sluice/proxy", "sluice/nowhere", true},
		{"sluice/cmd/sluice", "sluice/cmd/cli", false},
		{"sluice/cmd/demo", "sluice/node/upgrade", false},
		{"sluice/node/policies", "sluice/cmd/cli", true},
		{"sluice/cmd/cli", "sluice/node", true},
		{"sluice/cmd/cli", "sluice/cmd/sluice", true},
		{"sluice/test", "sluice/cmd/cli", true},
		{"sluice/cmd/sluice", "sluice/loadtest/sim", true},
	} {
		if got := violation(c.from, c.to); (got != "") != c.bad {
			t.Errorf("%s importing %s: got %q, want a violation: %v", c.from, c.to, got, c.bad)
		}
	}
}

// The pipeline does not see a field that was put into the client's header in another way.
func TestOnlySetFieldAddsToAClientsHeader(t *testing.T) {
	adds := regexp.MustCompile(`.*(\.(HTTP|[Oo]ut)\.Header(\[.*\] = |\.Set\(|\.Add\()|Copy\([\w.]*\.HTTP\.Header,).*`)
	for _, line := range adds.FindAllString(strings.Join(contents(t, "proxy/*.go", ":!*_test.go"), ""), -1) {
		t.Errorf("use inbound.Head.SetField: %s", strings.TrimSpace(line))
	}
}

// A gateway is trusted with credentials, so all of its code can be read as Go, and none reaches into other modules.
func TestThereIsNoAssemblyAndNoLinkname(t *testing.T) {
	for _, file := range tracked(t, "*.s") {
		t.Errorf("%s is assembly", file)
	}
	linkname := regexp.MustCompile(`(?m)^//go:linkname .*`)
	for _, text := range contents(t, "*.go") {
		if line := linkname.FindString(text); line != "" {
			t.Error(line)
		}
	}
}

// Every part of the limiter depends on the members and the term, so all changes to them are in one place.
func TestOnlyTheViewOfALeaseNodeChangesItself(t *testing.T) {
	changes := regexp.MustCompile(`(?m)^\s*(\S+, )*\w+\.view\.[\w.]+(\[.*\])?(, \S+)*( [-+|]?= |\+\+|--).*`)
	for _, line := range changes.FindAllString(strings.Join(contents(t, "limiter/lease/*.go", ":!*_test.go"), ""), -1) {
		t.Errorf("use a method of the view: %s", strings.TrimSpace(line))
	}
}
