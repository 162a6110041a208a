package upgrade

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
	"sluice/test/internal/peers"
)

// dependentConfig is for a node with every optional dependency.
const dependentConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
store: {url: "{{.Store}}"}
redis: {addresses: ["{{.Redis}}"]}
auth:
  api_keys: {}
  issuers: [{issuer: "{{.Issuer}}", jwks_url: "http://{{.Keys}}/.well-known/jwks.json", audience: ` + issuers.Audience + `}]
tiers: {standard: {requests: 1000, per: 1h}}
cluster: {bind: "{{.Gossip}}", secret: "{{.Secret}}", nodes: 1}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app}]
logs: {access: {file: "off"}}
`

// TestUpgradesNeedNobody upgrades while the database, Redis and the issuer refuse connections, and while they hang.
// Clients keep their access, and quotas their counts.
func TestUpgradesNeedNobody(t *testing.T) {
	t.Parallel()
	tokens, database := issuers.Start(t), pgtest.Start(t)
	at, err := url.Parse(database.URL)
	if err != nil {
		t.Fatal(err)
	}
	behind := func(address string) *testkit.FaultProxy { return testkit.StartFaultProxy(t, address) }
	store, redis, keys := behind(at.Host), behind(redistest.Start(t).Address), behind(strings.Trim(strings.TrimPrefix(tokens.URL(), "http:"), "/"))
	at.Host = store.Addr
	g := testkit.StartGateway(t, dependentConfig, map[string]any{
		"Store": at, "Redis": redis.Addr, "Issuer": tokens.URL(), "Keys": keys.Addr, "Upstream": peers.StartEverything(t).URL,
	})
	var key struct{ Key string }
	if out, stderr, code := cli.Run(t, "key", "create", "--tenant", "acme", "--name", "old", "-o", "json", "-c", g.Config); code != 0 || json.Unmarshal([]byte(out), &key) != nil {
		t.Fatalf("exit %d: %s%s", code, out, stderr)
	}
	testkit.Eventually(t, testkit.Timeout, func() error { // until the gateway knows the key
		r, err := testkit.NewClient(t, g.URL).Try("GET", "/x", testkit.Header("X-API-Key", key.Key))
		if err == nil && r.Status != 200 {
			err = fmt.Errorf("status %d", r.Status)
		}
		return err
	})
	left := 999
	ask := func() {
		t.Helper()
		for _, who := range []testkit.Option{testkit.Bearer(issuers.Token(t, tokens, issuer.Claims{Tenant: "acme", Subject: "ann"})), testkit.Header("X-API-Key", key.Key)} {
			left--
			r := testkit.NewClient(t, g.URL).Get("/x", testkit.Header("Connection", "close"), who).Want(200)
			if got := r.Header.Get("X-Ratelimit-Remaining"); got != strconv.Itoa(left) {
				t.Errorf("%s left, want %d", got, left)
			}
		}
	}
	ask()
	for _, fault := range []testkit.Fault{testkit.Refuse, testkit.Blackhole} {
		for _, p := range []*testkit.FaultProxy{store, redis, keys} {
			p.Set(fault)
		}
		testkit.Eventually(t, testkit.Timeout, func() error { // until this node, which is the whole cluster, is the authority
			ready := string(testkit.NewClient(t, g.AdminURL).Get("/readyz").Want(200).Body)
			if gateways.Metric(t, g, `sluice_limit_authority{state="home"}`) != 1 || strings.Contains(ready, `"limits"`) {
				return errors.New("nobody grants tokens: " + ready)
			}
			return nil
		})
		gateways.Upgrade(t, g)
		ask()
	}
}
