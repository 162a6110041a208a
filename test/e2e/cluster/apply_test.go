package cluster

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const applyConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}", token: ` + policyToken + `}
routes: [{path: /*, respond: ok, auth: none}]
`

func TestApplyWritesNothingInvalidAndOverwritesNobody(t *testing.T) {
	t.Parallel()
	g := testkit.StartGateway(t, applyConfig, nil)
	apply := func(admin, policies, want string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "policies.yaml")
		must.Do(os.WriteFile(file, []byte(policies), 0o600))
		out, code := cli.Combined(t, "config", "apply", "-f", file, "--create", "--admin", admin, "--token", policyToken)
		if code != 1 || !strings.Contains(out, want) {
			t.Fatalf("exit %d, want 1 and %q: %s", code, want, out)
		}
	}
	exported := func() string {
		out, _ := cli.Combined(t, "config", "export", "-c", g.Config)
		return out
	}
	cli.Says(t, 0, []string{"Before"}, "tenant", "set", "acme", "--name", "Before", "--create", "-c", g.Config)

	before := exported()
	apply(g.AdminURL, "tiers: {gold: {requests: 5}}\ntenants: {acme: {name: File}, globex: {tier: unknown}}",
		"nothing was changed")
	if after := exported(); after != before {
		t.Errorf("an invalid file has changed the policies to\n%s", after)
	}

	// A colleague changes acme after apply has checked its changes, and before it writes the first.
	colleague := sync.OnceFunc(func() {
		r, err := testkit.NewClient(t, g.AdminURL).Try(http.MethodPatch, "/api/v1/tenants/acme",
			testkit.Bearer(policyToken), testkit.JSON(object{"name": "Colleague"}))
		if err != nil || r.Status != http.StatusOK {
			t.Errorf("the colleague's change: %+v, %v", r, err)
		}
	})
	admin := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(g.AdminURL)))
	between := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && !r.URL.Query().Has("dry_run") {
			colleague()
		}
		admin.ServeHTTP(w, r)
	}))
	defer between.Close()
	apply(between.URL, "tenants: {acme: {name: File}, globex: {name: Globex}}", "1 of 2 changes failed")
	if after := exported(); !strings.Contains(after, "Colleague") || !strings.Contains(after, "Globex") {
		t.Errorf("want the colleague's name for acme, and the other tenant of the file:\n%s", after)
	}
}
