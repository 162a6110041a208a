package billing

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/expect"
	"sluice/test/internal/gateways"
)

// TestOwnLoginOfTheGuideHasOneQuotaOnThreeNodes runs the guide's configuration before its FastAPI service.
func TestOwnLoginOfTheGuideHasOneQuotaOnThreeNodes(t *testing.T) {
	t.Parallel()
	app := gateways.StartOwnLoginService(t)
	config := gateways.GuideBlocks(t, "authorization.md", "Use your own login")[0]
	config = strings.ReplaceAll(config, "http://127.0.0.1:8000", app.URL)
	config = regexp.MustCompile(`tiers:\n(  .*\n)+`).ReplaceAllString(config, `tiers:
  standard: {limits: [{requests: 4}, {name: ai, requests: 100, per: month, overage: 1}]}
  premium: {requests: 10}
`)
	s := startShop(t, config+planNode, testkit.Sluice(t))
	session := func(user string) testkit.Option { return gateways.LogInAs(s.Nodes[0].Client(t), user) }
	sessions := map[string]testkit.Option{"acme": session("ada"), "globex": session("bob")}
	served := map[string]int{}
	for i := range 15 {
		for tenant, token := range sessions { // both from one address, and both cached
			got := s.Nodes[i%3].Client(t).Get("/api/v1/items", token, testkit.Header("X-Tenant-ID", "initech"))
			if got.Status == http.StatusOK && strings.Contains(string(got.Body), tenant) {
				served[tenant]++
			} else {
				got.Want(http.StatusTooManyRequests)
			}
		}
	}
	if served["acme"] != 10 || served["globex"] != 4 {
		t.Errorf("%v were served, want 10 of premium and 4 of standard", served)
	}
	s.await("acme", "tenant 10/10")
	s.await("initech", "tenant 0/4")
	expect.Parts(t, s.command("usage", "--by", "tenant", "-o", "csv", "--from", since()), "acme,15,5,0", "globex,15,11,0")
	s.Nodes[0].Client(t).Get("/api/v1/items", testkit.Bearer("forged")).Want(http.StatusUnauthorized)

	s.command("tenant", "suspend", "acme", "--reason", "unpaid")
	s.command("ban", "create", "subject=bob", "--for", "1h", "--reason", "abuse")
	for _, token := range sessions {
		testkit.Await(t, "the caller is shut out", func() bool {
			return s.Nodes[1].Client(t).Get("/api/v1/items", token).Status == http.StatusForbidden
		})
	}
	app.Stop()
	s.Nodes[0].Client(t).Get("/api/v1/items").Want(http.StatusServiceUnavailable)
}
