package ui

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

const jobsConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}", trusted_proxies: [127.0.0.1]}]
admin: {address: "{{.Admin}}", token: "` + gateways.OperatorToken + `"}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}
store: {url: "{{.Store}}"}
auth: {api_keys: {}, issuers: [{issuer: "{{.Issuer}}", audience: ` + issuers.Audience + `}]}
tiers: {standard: {requests: 100000}}
limits: {default_tier: standard, anonymous: {requests: 100000}}
waf: {mode: off}
services:
  shop: {upstreams: ["{{.Upstream}}"], openapi: auto}
  accounts: {upstreams: ["{{.Upstream}}"]}
routes:
  - {name: export, path: /export, service: accounts, limit: {requests: 5, per: 1h}}
  - {name: login, path: /login, service: accounts, auth: none}
  - {name: shop, path: /shop/*, service: shop{{.More}}}
logs: {access: {file: "{{.Dir}}/data/access.log"}}
alerts:
  interval: 500ms
  rules: {latency_rise: "> 1000% for 1s until < 500% for 1s over 3s"} # the latest second may not be counted yet
`

const shopDocument = `{"openapi": "3.1.0", "info": {"title": "shop", "version": "1"}, "paths": {
	"/shop/items": {"get": {"responses": {"200": {"description": "items"}}}},
	"/shop/search": {"get": {"responses": {"200": {"description": "hits"}}}}}}`

// jobsPlatform is a cluster of three nodes with customers.
type jobsPlatform struct {
	nodes    []*testkit.Gateway
	tokens   *issuer.Issuer
	database string
	slow     atomic.Bool // /shop/search
}

func startJobsPlatform(t *testing.T) *jobsPlatform {
	t.Helper()
	j := &jobsPlatform{tokens: issuers.Start(t), database: "sqlite://" + t.TempDir() + "/sluice.db"}
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/openapi.json":
			fmt.Fprint(w, shopDocument)
		case r.URL.Path == "/login":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/shop/gone":
			w.WriteHeader(http.StatusNotFound)
		case r.URL.Path == "/shop/search" && j.slow.Load():
			select {
			case <-time.After(3 * time.Second):
			case <-r.Context().Done():
			}
		}
	}))
	t.Cleanup(up.Close)
	j.nodes = testkit.StartCluster(t, testkit.ClusterOptions{Nodes: 3, Config: jobsConfig, Vars: map[string]any{
		"Store": j.database, "Issuer": j.tokens.URL(), "Upstream": up.URL, "More": "",
	}}).Nodes
	gateways.AwaitMembers(t, j.nodes)
	j.shop(t)
	return j
}

func (j *jobsPlatform) token(t *testing.T, tenant string) string {
	return issuers.Token(t, j.tokens, issuer.Claims{Tenant: tenant, TTL: time.Hour})
}

// shop makes three customers use the shop on the first two nodes until the test ends.
func (j *jobsPlatform) shop(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	t.Cleanup(func() { cancel(); all.Wait() })
	tokens := []string{j.token(t, "acme"), j.token(t, "initech"), j.token(t, "hooli")}
	all.Go(func() {
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for i := 0; ctx.Err() == nil; i++ {
			r, err := http.NewRequestWithContext(ctx, "GET", j.nodes[i/6%2].URL+[]string{"/shop/items", "/shop/search"}[i%2], nil)
			if err != nil {
				t.Error(err)
				return
			}
			r.Header.Set("Authorization", "Bearer "+tokens[i%3])
			all.Go(func() {
				if resp, err := http.DefaultClient.Do(r); err == nil { // the test may have ended
					_, _ = io.Copy(io.Discard, resp.Body)
					resp.Body.Close()
				}
			})
			<-tick.C
		}
	})
}

// await waits until every node answers a request with the status.
func (j *jobsPlatform) await(t *testing.T, status int, path string, options ...testkit.Option) {
	t.Helper()
	for _, g := range j.nodes {
		testkit.Await(t, fmt.Sprint(path, " is answered with ", status), func() bool {
			return g.Client(t).Get(path, options...).Status == status
		})
	}
}
