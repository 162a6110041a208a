package limits

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

const overriddenConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
store: {url: "sqlite://{{.Dir}}/sluice.db"}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example, tier_claim: https://sluice.example/tier}]}
tiers: {standard: {requests: 10}, {{.Tier}}: {requests: 50}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app}]
self_service: {path: /account}
`

func TestWhatIsOverriddenSaysSo(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer app.Close()
	tokens := issuers.Start(t)
	vars := map[string]any{"Upstream": app.URL, "Issuer": tokens.URL(), "Tier": "premium"}
	g := testkit.StartGateway(t, overriddenConfig, vars)
	says := func(command, want string, wanted bool) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			if out, _ := cli.Combined(t, append(strings.Fields(command), "-c", g.Config)...); strings.Contains(out, want) != wanted {
				return fmt.Errorf("sluice %s: %q is wanted: %v\n%s", command, want, wanted, out)
			}
			return nil
		})
	}
	says("tenant set org_1 --tier premium --name acme", "premium", true)
	g.Client(t).Get("/", testkit.Bearer(issuers.Token(t, tokens, issuer.Claims{Tenant: "org_2", Tier: "premium"}))).Want(http.StatusOK)

	vars["Tier"] = "pro"
	g.WriteConfig(t, overriddenConfig, vars)
	says("reload", "2 tenants have the tier premium, which does not exist", true)
	says("status", "2 tenants have the tier premium", true)
	says("tenant get org_1", "an operator has set premium, which does not exist", true)
	says("tenant set org_1 --tier pro", "pro", true)
	says("status", "1 tenant has the tier premium", true)
	says("tier set premium --requests 50", "premium", true)
	says("status", "the tier premium", false)

	says("tier set pro --requests 60", "Changes there have no effect", true)
	says("tier list", "in place of the file's", true)
	says("reload", "tiers.pro: has no effect", true)
	says("tier delete pro", "pro", true)
	says("reload", "has no effect", false)

	says("tenant set acme --create --notes mistake", "mistake", true)
	says("tenant suspend acme --reason unpaid", "also the name of org_1", true)
	says("tenant credit create org_1 --amount 5 --id one --reason bought", "bought", true) // beside the limit of self-service
}
