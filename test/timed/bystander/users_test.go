package bystander

import (
	"fmt"
	"net/http"
	"strings"
	"sync"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

// member returns the credential of a user of a tenant, whose tier has a limit for each user.
func (a *actor) member(tenant, user string) testkit.Option {
	tier := map[string]any{"https://acme.example/tier": "team"}
	return testkit.Bearer(a.Token(issuer.Claims{Tenant: a.tenant(tenant), Subject: "auth0|" + a.tenant(user), Extra: tier}))
}

func limitEachUser(a *actor) {
	a.Command(a.Nodes[0], "tier", "set", "team", "--requests", "1000")
	a.Command(a.Nodes[0], "tier", "set", "team", "--limit", "user", "--by", "subject", "--requests", "300")
	probe := a.member("probe", "probe")
	for _, n := range a.Nodes {
		client := a.Client(a.address(customers), n.Address, nil)
		a.await(func() error {
			if policy := client.Get("/items", probe).Header.Get("RateLimit-Policy"); !strings.Contains(policy, `"user"`) {
				return fmt.Errorf("%s applies only %s", n.Name, policy)
			}
			return nil
		})
	}
}

// loopBesideColleagues lets one user send six times her tenant's quota, which is also enough for the detector. Her
// colleagues work at the same address meanwhile, and afterwards.
func loopBesideColleagues(a *actor) {
	work := func() {
		for _, colleague := range []string{"bob", "eve"} {
			got := a.burst(a.shared, 3, 10, get("/items", a.member("office", colleague)))
			if got[http.StatusOK] != 30 {
				a.t.Errorf("the colleague %s gets %v, want 200 for all 30 requests", colleague, got)
			}
		}
	}
	reload := get("/items", a.member("office", "ann"))
	var looped statuses
	var loop sync.WaitGroup
	loop.Go(func() { looped = a.burst(a.shared, 6, 1000, reload) })
	work()
	loop.Wait()
	a.wantOnly(looped, http.StatusOK, http.StatusTooManyRequests)
	if looped[http.StatusOK] > 600 { // a fault may double a limit
		a.t.Errorf("a user's limit of 300 has admitted %d requests", looped[http.StatusOK])
	}
	a.outlastDetector()
	work()
}
