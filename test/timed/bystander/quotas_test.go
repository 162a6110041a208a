package bystander

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

const (
	meteredQuota = 500 // nodes take leases of a quota of 400 or more
	exportQuota  = 10  // of the example's route export
)

// meteredTier adds a tier whose quota a round can use up.
var meteredTier = production.Replace(`\ntiers:\n`,
	fmt.Sprintf("\ntiers:\n  metered: {requests: %d, per: 1h}\n", meteredQuota))

// consumer is a bystander that uses all of a quota.
type consumer struct {
	*bystander
	who   testkit.Option
	path  string
	quota int64
}

func (a *actor) newConsumer(name, path string, quota int64) *consumer {
	b := a.newBystander(name, true)
	tier := map[string]any{"https://acme.example/tier": "metered"}
	token := a.Token(issuer.Claims{Tenant: b.tenant, Subject: "auth0|" + b.tenant, Extra: tier})
	return &consumer{bystander: b, who: testkit.Bearer(token), path: path, quota: quota}
}

// useUpTo sends requests with the clients in turn, until the consumer has sent a total or has lost one.
func (c *consumer) useUpTo(total int64, clients ...*testkit.Client) {
	for c.sent.Load() < total && c.lost == 0 {
		client := clients[int(c.sent.Add(1))%len(clients)]
		response, err := client.Try(http.MethodGet, c.path, c.who)
		c.judge(response, err, http.StatusOK, "")
	}
}

// useQuotas lets two tenants use a part of their quotas on all nodes. One then falls quiet, so that only a handover can
// save its count. The other goes on until stop is called. At the end of the round, both use the rest.
func (a *actor) useQuotas() (stop func()) {
	quiet := a.newConsumer("quiet", "/items/export", exportQuota)
	busy := a.newConsumer("busy", "/items", meteredQuota)
	for _, c := range []*consumer{quiet, busy} {
		c.useUpTo(c.quota*2/5, a.Direct(a.address(customers))...)
		a.atRecovery(func(a *actor) { a.judgeRest(c) })
	}
	balanced := a.Balanced(a.address(customers))
	ctx, cancel := context.WithCancel(context.Background())
	var working sync.WaitGroup
	working.Go(func() {
		pacer := a.newBystander("pacer", false) // work counts its calls, and busy counts only its requests
		pacer.work(ctx, func() { busy.useUpTo(min(busy.sent.Load()+1, busy.quota*9/10), balanced) })
	})
	return func() {
		cancel()
		working.Wait()
	}
}

// judgeRest checks that a consumer can use exactly what it has left of its quota.
func (a *actor) judgeRest(c *consumer) {
	nodes := a.Direct(a.address(customers))
	c.useUpTo(c.quota, nodes...)
	a.judgeUsage(c.bystander)
	if c.lost > 0 {
		return
	}
	for i, client := range nodes {
		response, err := client.Try(http.MethodGet, c.path, c.who)
		if err != nil {
			a.t.Fatal(err)
		}
		if response.Status != http.StatusTooManyRequests || strings.Contains(string(response.Body), "quota-unknown") {
			a.t.Errorf("%s has used its quota of %d, and gets %d from %s: %.500s",
				c.tenant, c.quota, response.Status, a.Nodes[i].Name, response.Body)
		}
	}
}
