package commands

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const boundsConfig = `
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth:
  issuers: [{issuer: https://id.example/, audience: api, jwks_url: "{{.Keys}}"}]
services:
  app: {upstreams: ["{{.Upstream}}"]}
  wide: {upstreams: ["{{.Upstream}}/wide"]}
accept: {depth: 32, arguments: 1000}
routes:
  - {path: /*, service: app, auth: none, max_body: 1MiB}
  - {path: /wide, service: wide, auth: none}
  - {path: /tokens, service: app}
`

// maxGrowth is how much the gateway's memory may grow while it refuses input just above a limit. It is several times
// the largest limit.
const maxGrowth = 256 << 20

// TestInputAboveALimitIsRefusedCheaply sends input just above each limit of docs/reference/security.md that applies to clients,
// services, issuers or operators.
func TestInputAboveALimitIsRefusedCheaply(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/wide") {
			w.Header().Set("X-Wide", strings.Repeat("w", 300<<10))
		}
	}))
	t.Cleanup(service.Close)
	keys := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys":[{"kty":"%s"}]}`, strings.Repeat("k", 512<<10))
	}))
	t.Cleanup(keys.Close)
	g := testkit.StartGateway(t, boundsConfig, map[string]any{"Upstream": service.URL, "Keys": keys.URL})
	client, admin := testkit.NewClient(t, g.URL), testkit.NewClient(t, g.AdminURL)
	token, err := os.ReadFile(filepath.Join(g.Dir, "data", "admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	operator := testkit.Bearer(strings.TrimSpace(string(token)))
	json := func(text string) testkit.Option { return testkit.Body("application/json", []byte(text)) }

	for _, c := range []struct {
		name   string
		client *testkit.Client
		method string
		path   string
		with   []testkit.Option
		status int
	}{
		{"a header of more than 64 KiB", client, "GET", "/", []testkit.Option{testkit.Header("X-Long", strings.Repeat("x", 70<<10))}, 431},
		{"a request line of more than 64 KiB", client, "GET", "/" + strings.Repeat("a/", 40<<10), nil, 414},
		{"a body above max_body", client, "POST", "/", []testkit.Option{json(strings.Repeat(" ", 1<<20+1))}, 413},
		{"a nested body", client, "POST", "/", []testkit.Option{json(strings.Repeat("[", 500_000))}, 400},
		{"more arguments than accept.arguments", client, "GET", "/?" + strings.Repeat("a&", 1001), nil, 400},
		{"a token of more than 16 KiB", client, "GET", "/tokens", []testkit.Option{testkit.Bearer(strings.Repeat("t", 17<<10))}, 401},
		{"a key set of more than 512 KiB", client, "GET", "/tokens", []testkit.Option{testkit.Bearer(unsigned)}, 503},
		{"a header of more than 64 KiB from a service", client, "GET", "/wide", nil, 502},
		{"a body of more than 4 MiB from an operator", admin, "PUT", "/api/v1/tenants/x", []testkit.Option{operator, json(strings.Repeat(" ", 4<<20+1))}, 413},
		{"a nested body from an operator", admin, "PUT", "/api/v1/tenants/x", []testkit.Option{operator, json(strings.Repeat(`{"a":`, 33) + "1")}, 400},
		{"an address list of more than 20,000", admin, "PUT", "/api/v1/address-lists/x",
			[]testkit.Option{operator, json(`{"networks":["10.0.0.0/8"` + strings.Repeat(`,"10.0.0.0/8"`, 20_000) + `]}`)}, 422},
		{"a header of more than 32 KiB from an operator", admin, "GET", "/api/v1/tenants", []testkit.Option{operator, testkit.Header("X-Long", strings.Repeat("x", 40<<10))}, 431},
	} {
		before := peakMemory(t, g.Process.PID())
		r, err := c.client.Try(c.method, c.path, c.with...)
		if err != nil || r.Status != c.status {
			t.Errorf("%s: %+v, %v; want %d", c.name, r, err, c.status)
			continue
		}
		if len(r.Body) > 64<<10 {
			t.Errorf("%s: an answer of %d bytes", c.name, len(r.Body))
		}
		if grown := peakMemory(t, g.Process.PID()) - before; grown > maxGrowth {
			t.Errorf("%s: the gateway grew by %d MiB", c.name, grown>>20)
		}
	}
}

// unsigned is a token that names a key, so that the gateway fetches the key set.
const unsigned = "eyJhbGciOiJSUzI1NiIsImtpZCI6ImEifQ.eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUvIiwiYXVkIjoiYXBpIn0.c2lnbmF0dXJl"

// peakMemory returns the peak resident memory of a process, in bytes.
func peakMemory(t *testing.T, pid int) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "VmHWM:")
	kilobytes, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Fatal(err)
	}
	return kilobytes << 10
}

// TestAFileAboveALimitIsRefused checks files that are too large or too deeply nested for a configuration.
func TestAFileAboveALimitIsRefused(t *testing.T) {
	t.Parallel()
	aliases := "x-a0: &a0 [1,1,1,1,1,1,1,1,1]\n"
	for i := range 12 {
		aliases += fmt.Sprintf("x-a%d: &a%d [%s]\n", i+1, i+1, strings.TrimSuffix(strings.Repeat(fmt.Sprintf("*a%d,", i), 9), ","))
	}
	for name, text := range map[string]string{
		"more than 8 MiB":                        strings.Repeat("# a comment\n", 8<<20/12+1),
		"nested more than 64 deep":               "x-a: " + strings.Repeat("[", 65) + strings.Repeat("]", 65) + "\n",
		"more than 524,288 values":               "x-a: [" + strings.Repeat("1,", 1<<19) + "1]\n",
		"aliases that expand to too many values": aliases + "routes: *a12\n",
	} {
		path := filepath.Join(t.TempDir(), "sluice.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		out, code := cli.Combined(t, "check", path)
		if code != 1 || !strings.Contains(out, path) || len(out) > 64<<10 {
			t.Errorf("%s: exit code %d, %.600s", name, code, out)
		}
	}
}
