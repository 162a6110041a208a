package docs

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

const probedConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners:
  - {address: "{{.Listen}}"}
  - {address: "{{.TLS}}", tls: {certificates: [{cert: "{{.Certs}}/api.pem", key: "{{.Certs}}/api-key.pem"}]}}
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: ` + issuers.Audience + `}]}
tiers: {standard: {requests: 1000, per: 1h}}
cors: {origins: [https://app.acme.example]}
services: {items: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /*, service: items, allow: 'tenant != ""'}
  - {path: /narrow, service: items, allow: 'tenant != ""', cors: {origins: [https://app.acme.example], headers: [X-Page]}}
`

// TestTheProbeOfTheMonitoringGuide runs the script as it is printed, once for each fault that it must find.
func TestTheProbeOfTheMonitoringGuide(t *testing.T) {
	t.Parallel()
	long.Needs(t, "curl")
	long.Needs(t, "python3")
	page := must.Get(os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/monitoring.md")))
	script := regexp.MustCompile("(?s)## Probe from outside\n.*?```sh\n(.*?)```").FindSubmatch(page)
	if script == nil {
		t.Fatal("the guide has no probe")
	}
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/gone":
			http.NotFound(w, r)
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		}
	}))
	t.Cleanup(service.Close)
	auth0, certs, address := issuers.Start(t), t.TempDir(), testkit.FreeAddr(t)
	catest.WriteCertFor(t, certs, "api", 1, 100*24*time.Hour, "localhost")
	g := testkit.StartGateway(t, probedConfig,
		map[string]any{"TLS": address, "Certs": certs, "Issuer": auth0.URL(), "Upstream": service.URL})
	cli.Says(t, 0, nil, "tenant", "set", "org_probe", "--add-client", "probe", "-c", g.Config)
	_, port, _ := net.SplitHostPort(address)
	api := "API_URL=https://localhost:" + port

	for name, c := range map[string]struct{ change, complaint string }{
		"all is well":                  {},
		"the frontend has moved":       {"APP_ORIGIN=https://new.acme.example", "preflight lacks access-control-allow-origin"},
		"pages may not send a token":   {api + "/narrow", "preflight lacks access-control-allow-"},
		"the token has no tenant":      {"CLIENT_ID=other", "403"},
		"the audience differs":         {"AUDIENCE=https://other.example", "401"},
		"the issuer gives no token":    {"ISSUER=" + auth0.URL() + "gone/", "404"},
		"the certificate is another's": {"API_URL=https://" + address + "/items", "curl: (60)"},
		"the service lacks the path":   {api + "/gone", "404"},
		"the service redirects":        {api + "/loop", "response lacks HTTP"},
	} {
		probe := exec.CommandContext(t.Context(), "bash", "-c", string(script[1]))
		probe.Env = []string{
			"PATH=" + os.Getenv("PATH"), "CURL_CA_BUNDLE=" + filepath.Join(certs, "api.pem"),
			api + "/items", "APP_ORIGIN=https://app.acme.example", "ISSUER=" + auth0.URL(), "AUDIENCE=" + issuers.Audience,
			"CLIENT_ID=probe", "CLIENT_SECRET=a&b=c",
		}
		if c.change != "" {
			probe.Env = append(probe.Env, c.change)
		}
		output, err := probe.CombinedOutput()
		if (err != nil) != (c.complaint != "") || !strings.Contains(string(output), c.complaint) {
			t.Errorf("%s: %v, want the complaint %q:\n%s", name, err, c.complaint, output)
		}
	}
}
