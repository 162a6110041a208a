package limits

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

const slotsConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data", drain_timeout: {{.Drain}}}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
{{if .Peers}}cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}{{end}}
{{with .Redis}}redis: {addresses: ["{{.}}"], timeout: 5s}{{end}}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example}]}
tiers: {standard: {requests: 100}}
services: {app: {upstreams: ["{{.Upstream}}"], capacity: {per_tenant: 24, wait: 1m}}}
routes: [{path: /reports, service: app}, {path: /exports, service: app}, {path: /quick, service: app}]
`

// busyService is a cluster in front of a service that holds all requests but /quick until finish is called.
type busyService struct {
	t           *testing.T
	nodes       []*testkit.Gateway
	busy, other testkit.Option // the credentials of two tenants
	arrived     atomic.Int64   // requests that the service has held
	release     func()
	clients     sync.WaitGroup
}

func startBusyService(t *testing.T, nodes int, redis string) *busyService {
	return startBusyServiceWithDrain(t, nodes, redis, "10m")
}

func startBusyServiceWithDrain(t *testing.T, nodes int, redis, drainTimeout string) *busyService {
	released := make(chan struct{})
	s := &busyService{t: t, release: sync.OnceFunc(func() { close(released) })}
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/quick" {
			s.arrived.Add(1)
			<-released
		}
	}))
	t.Cleanup(app.Close)
	tokens := issuers.Start(t)
	s.busy = testkit.Bearer(issuers.Token(t, tokens, issuer.Claims{Tenant: "busy"}))
	s.other = testkit.Bearer(issuers.Token(t, tokens, issuer.Claims{Tenant: "other"}))
	vars := map[string]any{"Upstream": app.URL, "Issuer": tokens.URL(), "Redis": redis, "Drain": drainTimeout}
	s.nodes = testkit.StartCluster(t, testkit.ClusterOptions{Nodes: nodes, Config: slotsConfig, Vars: vars}).Nodes
	t.Cleanup(s.finish)
	s.awaitMetric("sluice_capacity_per_tenant"+ofApp, 24/nodes)
	return s
}

const ofApp = `{service="app"}`

// send starts requests of the busy tenant at each node. All must be served in the end.
func (s *busyService) send(count int, path string) {
	for _, g := range s.nodes {
		client := g.Client(s.t)
		for range count {
			s.clients.Go(func() {
				response, err := client.Try(http.MethodGet, path, s.busy, testkit.Header("Connection", "close"))
				if err != nil {
					s.t.Errorf("%s gets no response from %s: %v", path, g.Name, err)
				} else if response.Status != http.StatusOK {
					s.t.Errorf("%s gets %d from %s: %s", path, response.Status, g.Name, response.Body)
				}
			})
		}
	}
}

func (s *busyService) finish() {
	s.release()
	s.clients.Wait()
}

func (s *busyService) awaitMetric(name string, want int) {
	s.t.Helper()
	for _, g := range s.nodes {
		testkit.Eventually(s.t, testkit.Timeout, func() error {
			if got := gateways.Metric(s.t, g, name); got != float64(want) {
				return fmt.Errorf("%s has %s %v, want %d", g.Name, name, got, want)
			}
			return nil
		})
	}
}

// await waits until the service has got so many requests, and so many more wait at each node.
func (s *busyService) await(arrived, waiting int) {
	s.t.Helper()
	s.awaitMetric("sluice_capacity_waiting"+ofApp, waiting)
	testkit.Eventually(s.t, testkit.Timeout, func() error {
		if got := s.arrived.Load(); got != int64(arrived) {
			return fmt.Errorf("the service has got %d requests, want %d", got, arrived)
		}
		return nil
	})
}

func (s *busyService) wantQuickCalls(who testkit.Option) {
	s.t.Helper()
	for _, g := range s.nodes {
		g.Client(s.t).Get("/quick", who, testkit.Header("Connection", "close")).Want(http.StatusOK)
	}
}

// wantQuotaLeft uses up the busy tenant's quota.
func (s *busyService) wantQuotaLeft(want int) {
	s.t.Helper()
	client := s.nodes[0].Client(s.t)
	left := 0
	testkit.Eventually(s.t, testkit.Timeout, func() error { // another node may still have to return its lease
		for left <= want && client.Get("/quick", s.busy).Status == http.StatusOK {
			left++
		}
		if left < want {
			return fmt.Errorf("%d requests of the quota were left, want %d", left, want)
		}
		return nil
	})
	if left > want {
		s.t.Errorf("more than %d requests of the quota were left", want)
	}
}

func TestATenantsSlotsAreDividedAmongTheLiveNodes(t *testing.T) {
	t.Parallel()
	s := startBusyService(t, 3, "")
	leaver := s.nodes[2]
	s.nodes = s.nodes[:2]
	s.send(10, "/reports")
	s.await(2*6, 4) // a node has 8 slots, of which one endpoint gets 6
	s.wantQuickCalls(s.busy)
	s.send(10, "/exports")
	s.await(2*8, 12)
	s.wantQuickCalls(s.other)

	leaver.Stop()
	s.await(2*12, 8)
	s.wantQuickCalls(s.other)
	s.finish()
	s.awaitMetric("sluice_capacity_used"+ofApp, 0)
}

func TestAnUpgradeServesAndChargesTheRequestsThatWaitForASlot(t *testing.T) {
	t.Parallel()
	s := startBusyService(t, 1, "")
	s.send(30, "/reports")
	s.await(18, 12)
	gateways.Upgrade(t, s.nodes[0])
	s.wantQuickCalls(s.other)
	s.finish()
	gateways.AwaitOneProcess(t, s.nodes[0])
	s.await(30, 0)
	s.wantQuotaLeft(70)
}

func TestAnUpgradeRejectsWaitingRequestsBeforeItsDrainRunsOut(t *testing.T) {
	t.Parallel()
	s := startBusyServiceWithDrain(t, 1, "", "10s")
	s.send(18, "/reports")
	s.await(18, 0)
	client := s.nodes[0].Client(t)
	var waiting sync.WaitGroup
	for range 12 {
		waiting.Go(func() {
			response, err := client.Try(http.MethodGet, "/reports", s.busy)
			if err != nil {
				t.Errorf("a waiting request gets no response: %v", err)
			} else if response.Status != http.StatusServiceUnavailable || response.Header.Get("Retry-After") != "1" {
				t.Errorf("got %d with %v, want 503 with Retry-After", response.Status, response.Header)
			}
		})
	}
	s.await(18, 12)
	gateways.Upgrade(t, s.nodes[0])
	waiting.Wait()
	s.finish()
	gateways.AwaitOneProcess(t, s.nodes[0])
	s.await(18, 0)
	s.wantQuotaLeft(82)
}

func TestRedisCountsARequestThatWaitedForASlotOnce(t *testing.T) {
	t.Parallel()
	s := startBusyService(t, 2, redistest.Start(t).Address)
	s.awaitMetric(`sluice_limit_authority{state="redis"}`, 1)
	s.send(15, "/reports")
	s.await(2*9, 6)
	s.wantQuickCalls(s.other)
	s.finish()
	s.wantQuotaLeft(70)
}

func TestSlotsOutlastRedis(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	s := startBusyService(t, 2, redis.Address)
	s.awaitMetric(`sluice_limit_authority{state="redis"}`, 1)
	s.send(10, "/reports")
	s.await(2*9, 1)
	redis.Kill()
	s.send(5, "/exports")
	s.await(2*12, 3)
	s.wantQuickCalls(s.other)
}
