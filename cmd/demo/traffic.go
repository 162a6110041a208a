package demo

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/wait"
)

// demoTenant is a tenant for which the demo generates requests.
type demoTenant struct {
	tenant, tier    string
	share           float64 // of the requests
	initialRequests int     // sent without pauses, so that part of the quota is used
}

var demoTenants = []demoTenant{
	{"hooli", "enterprise", .6, 150},
	{"stark", "premium", .25, 120},
	{"wayne", "standard", .15, 780},
}

// demoPaths are the requested paths, the most frequent first. Only one is missing, as many would look like a scan.
var demoPaths = []string{
	"/api/items/%d", "/api/items?page=%d", "/api/orders/%d?delay=40ms", "/api/orders/%d?delay=180ms",
	"/api/items/gone?status=404&page=%d", "/api/orders/%d?status=500",
}

// traffic sends requests at the demo's rate, spread over all nodes, until ctx ends.
func (d *demo) traffic(ctx context.Context, tokens *issuer.Issuer) {
	credentials := map[string]string{}
	for _, v := range demoTenants {
		claims := issuer.Claims{Tenant: v.tenant, Tier: v.tier, Subject: "auth0|" + v.tenant, TTL: 30 * 24 * time.Hour}
		credentials[v.tenant] = must.Get(tokens.Token(claims))
	}
	client := &http.Client{Timeout: 5 * time.Second}
	send := func(v demoTenant, path string) {
		address := d.Nodes[rand.IntN(len(d.Nodes))].Address + fmt.Sprintf(path, rand.IntN(1000))
		r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, address, nil))
		r.Header.Set("Authorization", "Bearer "+credentials[v.tenant])
		resp, err := client.Do(r)
		if err != nil {
			return // a node may be down, as users try that in the demo
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	for _, v := range demoTenants {
		sending.Go(func() {
			for i := 0; i < v.initialRequests && ctx.Err() == nil; i++ {
				send(v, randomPath()) // alerts take these requests as the usual traffic
			}
		})
	}
	for range wait.Ticks(ctx, time.Duration(float64(time.Second)/d.rate)) {
		sending.Go(func() { send(randomTenant(), randomPath()) })
	}
}

// randomTenant draws a tenant by the shares.
func randomTenant() demoTenant {
	left := rand.Float64()
	for _, v := range demoTenants {
		if left < v.share {
			return v
		}
		left -= v.share
	}
	return demoTenants[len(demoTenants)-1] // the shares are rounded
}

// randomPath draws a path, with a probability that falls exponentially along the list.
func randomPath() string {
	i := int(rand.ExpFloat64() * 1.3)
	return demoPaths[min(i, len(demoPaths)-1)]
}
