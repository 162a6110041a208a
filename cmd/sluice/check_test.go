package main

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
)

// withSecrets has secrets of every kind: variables, files, items of lists, headers, and private keys.
const withSecrets = `
listeners: [{address: "127.0.0.1:8443", tls: {certificates: [{cert: gone.pem, key: gone-key.pem}]}}]
admin: {token: "${file:gone/token}"}
store: {url: "postgres://sluice:${NO_DB_PASSWORD:?ask Ann}@db/sluice"}
cluster: {secret: "${NO_GOSSIP_KEY}", accept_secrets: ["${NO_OLD_KEY}"]}
redis: {addresses: ["127.0.0.1:1"], password: "${NO_REDIS_PASSWORD}"}
auth:
  issuers: [{issuer: "https://id.example/", audience: api}]
  logins: {web: {issuer: "https://id.example/", client_id: web, client_secret: "${NO_CLIENT_SECRET}"}}
waf: {mode: "off"}
services: {app: {upstreams: ["https://127.0.0.1:1"], tls: {cert: gone.pem, key: gone-key.pem}}}
routes:
  - {path: /*, service: app, set_headers: {X-Key: "${NO_SERVICE_KEY}"}}
`

type checkResult struct {
	Problems   conf.Problems
	NotChecked conf.Problems `json:"not_checked"`
}

func checkText(t *testing.T, text string, flags ...string) (result checkResult, code int) {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.WriteFile("sluice.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	out, code := run(t, newRoot(), append([]string{"check", "sluice.yaml", "-o", "json"}, flags...))
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	return result, code
}

func TestCheckWithoutSecretsSaysWhatItLeavesOut(t *testing.T) {
	if _, code := checkText(t, withSecrets); code != 1 {
		t.Errorf("exit code %d without the flag, want 1", code)
	}
	result, code := checkText(t, withSecrets, "--without-secrets")
	var got []string
	for _, p := range result.NotChecked {
		got = append(got, p.Path)
	}
	want := []string{
		"listeners[0].tls", "admin.token", "store.url", "cluster.secret", "cluster.accept_secrets[0]", "redis.password",
		"auth.logins.web.client_secret", "services.app", "routes[0].set_headers.X-Key",
	}
	if code != 0 || len(result.Problems) > 0 || !slices.Equal(got, want) {
		t.Errorf("exit code %d, problems %v, not checked %q; want 0, none, %q", code, result.Problems, got, want)
	}
}

func TestCheckWithoutSecretsFindsAllElse(t *testing.T) {
	for mistake, path := range map[string]string{
		"  - {path: /a, service: ap}":                     "routes[1].service",
		"  - {path: /a, service: app, allow: 'tenant ='}": "routes[1].allow",
		"include: ${NO_FOLDER}":                           "include",
		"trusted_ca: ${NO VARIABLE}":                      "trusted_ca",
	} {
		result, code := checkText(t, withSecrets+mistake, "--without-secrets")
		if code != 1 || !slices.ContainsFunc(result.Problems, func(p conf.Problem) bool {
			return strings.HasPrefix(p.Path, path)
		}) {
			t.Errorf("%s: exit code %d, %v; want an error at %s", mistake, code, result.Problems, path)
		}
	}
}

func TestCheckWithoutOtherValuesSaysThatItCompilesNothing(t *testing.T) {
	text := strings.Replace(withSecrets, "https://127.0.0.1:1", "${NO_UPSTREAM}", 1)
	result, code := checkText(t, text, "--without-secrets")
	if code != 0 || !strings.Contains(result.NotChecked[len(result.NotChecked)-1].Message, "rules in CEL") {
		t.Errorf("exit code %d, %+v", code, result)
	}
}

func TestCheckWithoutSecretsRunsTheTestsOrFails(t *testing.T) {
	const passing, failing = "tests: [{request: GET /, expect: 401}]", "tests: [{request: GET /, expect: 200}]"
	for _, c := range []struct{ text, errorAt string }{
		{withSecrets + passing, ""}, // although the service lacks its certificate
		{withSecrets + failing, "tests[0]"},
		{strings.Replace(withSecrets, "127.0.0.1:8443", "${NO_ADDRESS}:8443", 1) + passing, "tests"},
		{strings.Replace(withSecrets, "audience: api", `audience: "${file:gone/audience}"`, 1) + passing, "tests"},
	} {
		result, code := checkText(t, c.text, "--without-secrets")
		var paths []string
		for _, p := range result.Problems {
			paths = append(paths, p.Path)
		}
		if strings.Join(paths, " ") != c.errorAt || (code == 0) != (c.errorAt == "") {
			t.Errorf("%s\nexit code %d, %v; want an error at %q", c.text, code, result.Problems, c.errorAt)
		}
	}
}
