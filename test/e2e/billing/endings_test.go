package billing

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/node/admin/usageapi"
	"sluice/test/internal/gateways"
)

// endingsConfig sells each request as overage, and exports both that and the served requests. An endpoint of gRPC has
// the name of another one with a 2.
func endingsConfig(provider *issuertest.Issuer, service, dead string) string {
	services, routes := "services:\n", "routes:\n"
	for name, settings := range map[string]string{
		"": "timeout: {request: 1h, idle: 1h}", "closed": "", "dead": "",
		"impatient": "timeout: {request: 2s, idle: 2s}",
		"sick":      "timeout: {request: 1h, idle: 1h}, health: {interval: 200ms, timeout: 1m}",
	} {
		for suffix, protocol := range map[string]string{"": "", "2": "protocol: h2c, "} {
			upstream := map[bool]string{true: dead, false: service}[name == "dead"]
			services += fmt.Sprintf("  s%s%s: {upstreams: [%q], retry: {attempts: 1}, %s%s}\n", name, suffix, upstream, protocol, settings)
			route := fmt.Sprintf("/%s%s, service: s%[1]s%[2]s", name, suffix)
			if name == "closed" {
				route += ", require: [more]"
			}
			routes += "  - {path: /api" + route + "}\n  - {path: /mcp" + route + ", mcp: {}}\n"
		}
	}
	node := strings.NewReplacer(`/data"}`, `/data", drain_timeout: 1s}`, "limit: ai", "limit: monthly").Replace(planNode)
	return services + routes + fmt.Sprintf(`auth: {issuers: [{issuer: %q, audience: %q, leeway: 0s}]}
tiers: {standard: {limits: [{requests: 1000}, {name: monthly, requests: 0, per: month, overage: 100}]}}
`, provider.URL(), provider.Audience()) + node + `    served: {type: stripe, url: "{{.Billing}}", token: sk_example, event: served, every: 1s}
`
}

// TestEachEndingIsPaidAsTheGuideSays plays each possible exchange for a tenant of its own, on a random one of three
// nodes. Limit, report and both exports must agree with a judge that knows what the client has received.
func TestEachEndingIsPaidAsTheGuideSays(t *testing.T) {
	t.Parallel()
	var all []*plannedExchange
	byTenant := map[string]*plannedExchange{}
	for _, protocol := range []string{"http", "events", "completion", "websocket", "grpc", "grpc-web", "mcp", "mcp-events"} {
		for _, prelude := range []string{"nothing", "head", "ping", "content"} {
			for _, ending := range exchangeEndings {
				x := &plannedExchange{exchangePlan: exchangePlan{protocol, prelude, ending}, tenant: fmt.Sprint("cus_", len(all))}
				if x.isPossible() {
					all = append(all, x)
					byTenant[x.tenant] = x
				}
			}
		}
	}
	var sick atomic.Bool
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if x := byTenant[r.URL.Query().Get("tenant")]; x != nil {
			x.serve(w, r)
		} else if sick.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	service.Config.Protocols = new(http.Protocols)
	service.Config.Protocols.SetHTTP1(true)
	service.Config.Protocols.SetUnencryptedHTTP2(true)
	for _, x := range all {
		x.ready, x.done = make(chan struct{}), make(chan struct{})
		x.setReady = sync.OnceFunc(func() { close(x.ready) })
	}
	service.Start()
	t.Cleanup(service.Close)
	provider := issuertest.Start(t, issuer.Options{})
	config := endingsConfig(provider, service.URL, "http://"+testkit.FreeAddr(t))
	s := startShop(t, config, testkit.Sluice(t))
	random := rand.New(rand.NewPCG(long.Seed(t, 1), 0))
	random.Shuffle(len(s.Nodes), func(i, j int) { s.Nodes[i], s.Nodes[j] = s.Nodes[j], s.Nodes[i] })

	// begin begins the exchanges with these endings, and returns them when they wait for their end.
	begin := func(nodes []*testkit.Gateway, endings ...string) (begun []*plannedExchange) {
		for _, x := range all {
			if !slices.Contains(endings, x.ending) {
				continue
			}
			claims := issuer.Claims{Tenant: x.tenant, Subject: x.tenant, Tier: "standard"}
			if x.ending == "expiry" {
				claims.TTL = 5 * time.Second
			}
			x.expires = time.Now().Add(claims.TTL)
			x.token = issuertest.Token(t, provider, claims)
			var ctx context.Context
			ctx, x.leave = context.WithTimeout(t.Context(), testkit.Timeout)
			go x.call(ctx, nodes[random.IntN(len(nodes))].URL)
			select {
			case <-x.ready:
			case <-x.done:
			}
			if x.ending == "leaves" {
				x.leave() // at once, because a client that has waited for some seconds gets a refund
			}
			begun = append(begun, x)
		}
		return begun
	}
	first := begin(s.Nodes, "expiry", "falls silent")
	first = append(first, begin(s.Nodes, "succeeds", "refuses", "fails", "breaks", "is unreachable", "is rejected", "deadline")...)
	for _, x := range begin(s.Nodes, "leaves", "suspension") {
		if x.ending == "suspension" {
			testkit.NewClient(t, s.Nodes[0].AdminURL).Post("/api/v1/tenants/"+x.tenant+"/suspend",
				testkit.Bearer(planToken), testkit.JSON(object{"reason": "unpaid"})).Want(http.StatusCreated)
		}
		first = append(first, x)
	}
	atDownEndpoint := begin(s.Nodes, "leaves a down endpoint")
	sick.Store(true)
	for _, m := range s.Nodes {
		testkit.Await(t, "both endpoints are down", func() bool { return strings.Count(m.Output(), "upstream unhealthy") >= 2 })
	}
	for _, x := range atDownEndpoint {
		x.leave()
	}
	s.checkPayments(append(first, atDownEndpoint...)) // before a stop could take the place of another ending

	last := append(begin(s.Nodes[:1], "upgrade"), begin(s.Nodes[1:2], "stop")...)
	gateways.Upgrade(t, s.Nodes[0])
	s.Nodes[1].Stop()
	s.Nodes[1].Start()
	gateways.AwaitOneProcess(t, s.Nodes[0])
	s.checkPayments(append(first, last...))
	t.Logf("%d exchanges", len(all))
}

// checkPayments waits for the end of the exchanges, and until limits, report and exports have what the judge says.
func (s *shop) checkPayments(exchanges []*plannedExchange) {
	t := s.t
	for _, x := range exchanges {
		<-x.done
		x.leave()
		cutOff := slices.Contains([]string{"breaks", "falls silent", "stop", "upgrade", "suspension"}, x.ending)
		if x.protocol == "mcp-events" && x.prelude != "nothing" && cutOff && x.got.mcpErr == x.got.content {
			t.Errorf("%v: the client has got %+v, want either an event id or an error", x.exchangePlan, x.got)
		}
		if x.isMCP() && x.ending == "expiry" && !x.got.result {
			t.Errorf("%v: the call was cut off", x.exchangePlan)
		}
	}
	unsure := exchanges
	testkit.Eventually(t, testkit.Timeout, func() error {
		var report struct {
			Rows []struct {
				Of                        []string
				Requests, Refused, Errors int64
				Cost, Overage             map[string]int64
			}
		}
		s.ask(s.Nodes[2], "/api/v1/usage/report?by=tenant&from="+since(), &report)
		reported := map[string]string{}
		for _, r := range report.Rows {
			reported[r.Of[0]] = fmt.Sprint(r.Requests, r.Requests-r.Refused-r.Errors, r.Cost["units"], r.Overage["monthly"])
		}
		var wrong []string
		unsure = slices.DeleteFunc(slices.Clone(unsure), func(x *plannedExchange) bool {
			var limits usageapi.TenantLimits
			s.ask(s.Nodes[2], "/api/v1/tenants/"+x.tenant+"/usage", &limits)
			used := limits.Items[len(limits.Items)-1].Used
			n := map[bool]int{true: 1}[x.pays(x.got)]
			got := fmt.Sprint(reported[x.tenant], " ", used, s.centsOf(x.tenant).Load()/100)
			want := fmt.Sprint(1, n, n, n, n, 2*n)
			if got != want {
				wrong = append(wrong, fmt.Sprintf("%v %+v: %s, want %s", x.exchangePlan, x.got, got, want))
			}
			return got == want
		})
		if len(wrong) > 0 {
			return fmt.Errorf("requests, served, cost, overage, limit, both exports:\n%s", strings.Join(wrong, "\n"))
		}
		return nil
	})
}

// holdingService holds the requests with the query hang until release is closed, and then fails them.
func holdingService(t *testing.T) (url string, arrived, release chan struct{}) {
	arrived, release = make(chan struct{}, 100), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("hang") {
			return
		}
		io.Copy(io.Discard, r.Body)
		arrived <- struct{}{}
		select {
		case <-release:
		case <-r.Context().Done():
		}
		w.WriteHeader(http.StatusInternalServerError)
	}))
	t.Cleanup(server.Close)
	return server.URL, arrived, release
}

func holdingConfig(service, monthly, export string) string {
	return fmt.Sprintf(`auth: {api_keys: {}}
services: {api: {upstreams: [%q], timeout: {request: 1h}}}
routes: [{path: /*, service: api}]
tiers: {standard: {limits: [{requests: 1000}, {name: monthly, per: month, %s}]}}
`, service, monthly) + strings.Replace(planNode, "value: overage, limit: ai, ", export, 1)
}

func (s *shop) awaitBilled(want int64) {
	s.t.Helper()
	testkit.Eventually(s.t, testkit.Timeout, func() error {
		if got := s.billed.Load() / 100; got != want {
			return fmt.Errorf("the billing system has %d, want %d", got, want)
		}
		return nil
	})
}

func TestRequestsThatHangAtOneNodeTurnNoneAtAnotherIntoOverage(t *testing.T) {
	t.Parallel()
	service, arrived, release := holdingService(t)
	s := startShop(t, holdingConfig(service, "requests: 10, overage: 100", "value: overage, limit: monthly, "), testkit.Sluice(t))
	acme := s.key("cus_acme")
	var hanging sync.WaitGroup
	for range 10 {
		hanging.Go(func() { s.Nodes[0].Client(t).Try("POST", "/?hang", acme) })
		<-arrived
	}
	for i := range 6 {
		s.postTo(s.Nodes[1+i%2], acme, "/").Want(http.StatusOK)
	}
	close(release)
	hanging.Wait()
	s.await("cus_acme", "monthly 6/10", "monthly-overage 0/100")
	for range 6 {
		s.post(acme, "/").Want(http.StatusOK)
	}
	s.await("cus_acme", "monthly 10/10", "monthly-overage 2/100")
	s.awaitBilled(2)
}

// A released node exports the hang-ups of the others, once.
func TestHangUpsAreExportedOnceBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	released := testkit.Released(t, testkit.LastRelease)
	service, arrived, _ := holdingService(t)
	s := startShop(t, holdingConfig(service, "requests: 1000", ""), released)
	acme := s.key("cus_acme")
	requests := 0
	hangUpAt := func(m *testkit.Gateway, times int) {
		for range times {
			ctx, leave := context.WithCancel(t.Context())
			r := must.Get(http.NewRequestWithContext(ctx, http.MethodPost, m.URL+"/?hang", nil))
			acme(r)
			var call sync.WaitGroup
			call.Go(func() { http.DefaultTransport.RoundTrip(r) })
			<-arrived
			leave()
			call.Wait()
		}
		requests += times
		testkit.Await(t, "the report has them", func() bool {
			var report struct{ Total struct{ Requests int } }
			s.ask(s.Nodes[2], "/api/v1/usage/report?from="+since(), &report)
			return report.Total.Requests == requests
		})
	}
	hangUpAt(s.Nodes[0], 4)
	hangUpAt(s.Nodes[2], 2)
	const billed = 4 + 2
	s.awaitBilled(billed)
	hangUpAt(s.Nodes[1], 3)
	s.Nodes[0].Stop()
	s.Nodes[1].Stop()
	s.awaitBilled(billed + 3) // only the old node is left to send them

	s.Nodes[0].Start()
	hangUpAt(s.Nodes[0], 1)
	s.Nodes[2].Stop()
	s.awaitBilled(billed + 4)
}
