package main

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit"
)

type productionResult struct {
	OK       bool
	Problems conf.Problems
	Missing  []struct {
		Section  string
		Reason   string
		Add      []string
		Optional bool
	}
}

// checkProduction checks a file without its secrets and certificates, as CI does.
func checkProduction(t *testing.T, file map[string]any) (result productionResult, code int) {
	t.Helper()
	text, err := yaml.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	path := t.TempDir() + "/sluice.yaml"
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	out, code := run(t, newRoot(), []string{"check", "--production", "--without-secrets", "-o", "json", path})
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if result.OK != (code == 0) {
		t.Errorf("ok is %t, with the exit code %d", result.OK, code)
	}
	return result, code
}

func mapping(t *testing.T, text string) (m map[string]any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &m); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return m
}

// sectionOf returns a section of a file, such as routes[2] or services.items, and adds it if it is absent.
func sectionOf(file map[string]any, path string) map[string]any {
	for step := range strings.SplitSeq(path, ".") {
		name, index, inList := strings.Cut(strings.TrimSuffix(step, "]"), "[")
		switch {
		case inList:
			if file[name] == nil {
				file[name] = []any{map[string]any{}}
			}
			file = file[name].([]any)[must.Get(strconv.Atoi(index))].(map[string]any)
		default:
			if file[name] == nil {
				file[name] = map[string]any{}
			}
			file = file[name].(map[string]any)
		}
	}
	return file
}

// addLines adds what the check has printed. The lines of a route are for all routes.
func addLines(t *testing.T, file map[string]any, result productionResult) {
	for _, g := range result.Missing {
		lines := mapping(t, strings.Join(g.Add, "\n"))
		maps.Copy(sectionOf(file, g.Section), lines)
		if strings.HasPrefix(g.Section, "routes[") {
			for _, route := range file["routes"].([]any) {
				maps.Copy(route.(map[string]any), lines)
			}
		}
	}
}

func TestTheLinesOfCheckProductionMakeAFilePass(t *testing.T) {
	first, _ := run(t, newRoot(), []string{"init", "--config", "-"})
	const route = "routes: [{path: /, respond: hello}]\n"
	for _, text := range []string{
		first,
		route,
		route + `
listeners: [{address: ":8080", trusted_proxies: [10.0.0.2]}]
cluster: {secret: "${SLUICE_GOSSIP_KEY}", nodes: 2}
store: {url: "sqlite://sluice.db"}
redis: {addresses: ["redis.internal:6379"]}
limits: {mode: shadow}`,
	} {
		file := mapping(t, text)
		before, code := checkProduction(t, file)
		if code != 1 || len(before.Missing) == 0 {
			t.Errorf("exit code %d and %+v for\n%s", code, before, text)
		}
		addLines(t, file, before)
		if after, code := checkProduction(t, file); code != 0 || len(after.Missing) > 0 {
			t.Errorf("with the lines, exit code %d and %+v for\n%v", code, after, file)
		}
	}
}

func TestCheckProductionNoticesEachPartOfTheExample(t *testing.T) {
	t.Setenv("BALANCER_IP", "10.0.0.2")
	t.Setenv("NODE_IP", "10.0.0.5")
	t.Setenv("ADMIN_PORT", "9090")
	for _, c := range []struct {
		section, without string // "": without the whole section
		want             string // the section of the gap, or the path of the warning
		code             int
	}{
		{"absent", "", "", 0},
		{"listeners[0]", "proxy_protocol", "listeners[0].trusted_proxies", 1},
		{"listeners[0]", "proxy_protocol trusted_proxies", "listeners[0]", 1},
		{"listeners[0]", "tls", "listeners[0]", 0},
		{"admin", "tls", "admin.address", 1},
		{"admin", "address", "admin", 1},
		{"admin", "token", "admin", 1},
		{"node", "drain_delay", "node", 1},
		{"node", "data_dir", "node", 1},
		{"cluster", "", "cluster", 1},
		{"cluster", "nodes", "cluster", 1},
		{"store", "", "store", 1},
		{"redis", "", "redis", 0},
		{"redis", "password", "redis", 1},
		{"logs", "", "logs", 1},
		{"alerts", "", "alerts", 0},
		{"headers", "", "headers", 1},
		{"waf", "mode", "waf", 1},
		// 0.5.0 found a file without these ready.
		{"waf", "detector", "waf", 0},
		{"listeners[0]", "min_rate", "listeners[0]", 0},
		{"cors", "", "cors", 0},
		{"services.items", "capacity", "services.items", 0},
		{"services.items", "openapi", "services.items", 0},
		{"services.items.openapi", "validate", "services.items.openapi", 0},
		{"routes[1]", "max_body", "routes[1] routes[1]", 0}, // the gap, and the advice that the wider route has it
	} {
		file := testkit.ProductionSettings(t)
		delete(file, "tests") // they need all variables, and all parts
		if c.without == "" {
			delete(file, c.section)
		}
		for key := range strings.FieldsSeq(c.without) {
			delete(sectionOf(file, c.section), key)
		}
		result, code := checkProduction(t, file)
		var got []string
		for _, g := range result.Missing {
			got = append(got, g.Section)
		}
		for _, p := range result.Problems {
			got = append(got, p.Path)
		}
		if code != c.code || !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("without %s %s: exit code %d, %+v; want %d, %q", c.section, c.without, code, result, c.code, c.want)
		}
	}
}

func TestCheckProductionAcceptsDecisionsAgainstItsLines(t *testing.T) {
	result, code := checkProduction(t, mapping(t, `
listeners:
  - {address: ":80", redirect: https}
  - {address: ":443", trusted_proxies: [], tls: {certificates: [{cert: api.pem, key: api-key.pem}]}}
admin: {address: "127.0.0.1:9090", token: "${ADMIN_TOKEN}"}
node: {data_dir: /data, drain_delay: 0s}
cluster: {secret: "${SLUICE_GOSSIP_KEY}", nodes: "${NODES}"}
store: {url: "${NO_DATABASE_URL}"}
logs: {access: {file: stdout}}
headers: {set: {Strict-Transport-Security: max-age=300}}
waf: {mode: block}
routes: [{path: /, respond: "${NO_TEXT}"}]`))
	if code != 0 {
		t.Errorf("exit code %d, %+v", code, result)
	}
}

func TestCheckProductionNamesOnlyWhatIsNotDecided(t *testing.T) {
	result, _ := checkProduction(t, mapping(t, `
listeners: [{address: ":8080", timeout: {body: 1m}}]
waf: {detector: {mode: observe}}
services:
  items.v2: &items {upstreams: ["http://127.0.0.1:8000"], openapi: {url: auto, validate: report}}
  queued: {<<: *items, capacity: 40}
routes:
  - {path: /old, redirect: /a, cors: {origins: []}}
  - {path: /files, service: items.v2, auth: none, max_body: 1TiB}
  - {path: /a, service: items.v2, auth: none}
  - {path: /b, service: items.v2, auth: none}`))
	var got []string
	for _, g := range result.Missing {
		if g.Optional && g.Section != "redis" && g.Section != "alerts" {
			got = append(got, g.Section+": "+g.Reason)
		}
	}
	if want := []string{"routes[2]: Uploads may have any size on 2 routes: /a, /b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCheckProductionNamesAllServicesThatCouldHaveTheCapacity(t *testing.T) {
	result, _ := checkProduction(t, mapping(t, `
services: {items: {upstreams: ["http://127.0.0.1:8000"]}, aux: {upstreams: ["http://127.0.0.1:8000"]}}
routes: [{path: /*, service: items, auth: none}, {path: /health, service: aux, auth: none, cost: 0}]`))
	var reasons []string
	for _, g := range result.Missing {
		if strings.HasPrefix(g.Add[0], "capacity:") {
			reasons = append(reasons, g.Reason)
		}
	}
	if len(reasons) != 1 || !strings.Contains(reasons[0], "aux or items") {
		t.Errorf("got %q, want one suggestion that names both services", reasons)
	}
}

// 0.5.0 found such a file ready.
func TestAdviceOnMCPDoesNotFailTheCheckForProduction(t *testing.T) {
	file := mapping(t, `
auth: {issuers: [{issuer: "https://id.example/", audience: api}]}
services: {tools: {upstreams: ["http://127.0.0.1:8000"]}}
routes: [{path: /mcp, service: tools, mcp: {tools: {"delete_*": {require: [items:delete]}}}}]`)
	before, _ := checkProduction(t, file)
	addLines(t, file, before)
	if after, code := checkProduction(t, file); code != 0 || len(after.Problems) != 1 {
		t.Errorf("exit code %d and %+v, want 0 and one warning", code, after)
	}
}

func TestCheckProductionNamesAnIssuerFromADefault(t *testing.T) {
	const development = "https://dev.example/"
	t.Setenv("SAME_ISSUER", development)
	t.Setenv("EMPTY_ISSUER", "")
	for issuer, want := range map[string]string{ // the variable that the advice names
		"${NO_ISSUER:-" + development + "}":                  "NO_ISSUER",
		"${EMPTY_ISSUER:-" + development + "}":               "EMPTY_ISSUER",
		"https://${NO_DOMAIN:-dev.example}/":                 "NO_DOMAIN",
		"${NO_ISSUER:-${EMPTY_ISSUER:-" + development + "}}": "EMPTY_ISSUER",
		"${SAME_ISSUER:-" + development + "}":                "",
		"${NO_ISSUER:-${SAME_ISSUER}}":                       "",
		"${SAME_ISSUER}${NO_SUFFIX:-}":                       "",
		development:                                          "",
	} {
		file := mapping(t, `
auth: {issuers: [{issuer: "`+issuer+`", audience: "${NO_AUDIENCE:-api}"}]}
services: {app: {upstreams: ["${NO_URL:-http://10.0.0.8:8000}"]}}
routes: [{path: /*, service: app}]`)
		before, _ := checkProduction(t, file)
		addLines(t, file, before)
		after, code := checkProduction(t, file)
		var named string
		for _, p := range after.Problems {
			if p.Path != "auth.issuers[0].issuer" || named != "" {
				t.Errorf("%s: unexpected %v", issuer, p)
			}
			named, _, _ = strings.Cut(p.Message, " ")
		}
		if code != 0 || named != want {
			t.Errorf("%s: exit code %d and advice about %q, want 0 and %q", issuer, code, named, want)
		}

		path := t.TempDir() + "/sluice.yaml"
		must.Do(os.WriteFile(path, must.Get(yaml.Marshal(file)), 0o600))
		if out, _ := run(t, newRoot(), []string{"check", "--without-secrets", path}); strings.Contains(out, "default issuer") {
			t.Errorf("%s: the check for development prints\n%s", issuer, out)
		}
	}
}

func TestCheckProductionRejectsAServiceAtItsLoopbackDefault(t *testing.T) {
	t.Setenv("SIDECAR_URL", "http://127.0.0.1:8000")
	t.Setenv("EMPTY_URL", "")
	for upstreams, want := range map[string]string{ // the variable that the warning names
		`"${NO_URL:-http://127.0.0.1:8000}"`:                    "NO_URL",
		`["${EMPTY_URL:-http://localhost:8000}"]`:               "EMPTY_URL",
		`"${NO_URL:-http://10.0.0.8:8000,http://[::1]:8000}"`:   "NO_URL",
		`[{url: "${NO_URL:-http://0.0.0.0:8000}", weight: 2}]`:  "NO_URL",
		`"${SIDECAR_URL:-http://127.0.0.1:8000}"`:               "",
		`"${NO_URL:-http://items:8000}"`:                        "",
		`["http://127.0.0.1:${NO_PORT:-8000}"]`:                 "",
		`["http://127.0.0.1:8000", "${NO_URL:-http://a.test}"]`: "",
	} {
		file := mapping(t, "services: {app: {upstreams: "+upstreams+"}}\nroutes: [{path: /*, service: app, auth: none}]")
		before, _ := checkProduction(t, file)
		addLines(t, file, before)
		after, code := checkProduction(t, file)
		var named []string
		for _, p := range after.Problems {
			named = append(named, strings.Fields(p.Message)[0])
		}
		if strings.Join(named, " ") != want || (code == 0) != (want == "") {
			t.Errorf("%s: exit code %d and %v, want a failure about %q", upstreams, code, after.Problems, want)
		}
	}
}

func TestASecondIssuerIsReadyForProductionOnlyWithItsTenants(t *testing.T) {
	for tenants, want := range map[string]int{"": 1, ", tenants: all": 0, ", tenants: [globex]": 0} {
		file := mapping(t, `
auth:
  issuers:
    - {issuer: "https://id.example/", audience: api}
    - {issuer: "https://globex.example/", audience: api`+tenants+`}
services: {app: {upstreams: ["http://127.0.0.1:8000"]}}
routes: [{path: /*, service: app}]`)
		before, _ := checkProduction(t, file)
		addLines(t, file, before)
		if after, code := checkProduction(t, file); code != want || len(after.Problems) != want {
			t.Errorf("with %q: exit code %d and %v, want %d", tenants, code, after.Problems, want)
		}
	}
}
