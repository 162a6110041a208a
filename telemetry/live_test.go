package telemetry

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/telemetry/series"
)

func window(m *Metrics, k series.Key, now int64) (p series.Point) {
	m.Live().Store().Window(&p, k, time.Unix(now, 0), time.Minute)
	return p
}

func TestRequestsBecomeSeries(t *testing.T) {
	m := newMetrics(MetricsOptions{}, newStriper(4))
	const now = 1_800_000_000
	route, acme := m.Route("/a", "s"), m.Tenant("acme")
	var busy sync.WaitGroup
	for range 4 {
		busy.Go(func() {
			for i := range 250 {
				o := Observation{Route: route, Tenant: acme, Status: 200, Duration: 10 * time.Millisecond, BytesIn: 3, BytesOut: 5}
				switch {
				case i%50 == 0:
					o.Status = 429
				case i%50 == 1:
					o.Status, o.Duration = 503, 2*time.Second
				case i%50 == 2:
					o.Status, o.Route, o.Tenant = 401, nil, nil
				case i%50 == 3:
					o.Status = 403
				}
				m.Observe(&o)
			}
		})
	}
	busy.Wait()
	m.collectLive(now)
	m.collectLive(now + 1) // nothing new

	total := window(m, series.Key{Kind: series.Total}, now+2)
	want := [6]uint64{0, 920, 0, 60, 20, 0}
	if total.Classes != want || total.Limited != 20 || total.Unauthenticated != 20 || total.Forbidden != 20 || total.BytesIn != 3000 || total.BytesOut != 5000 {
		t.Errorf("in all: %+v", total)
	}
	if p99 := total.Latency.Quantile(.99); (p99 - 2*time.Second).Abs() > 2*time.Second/16 {
		t.Errorf("p99 %v", p99)
	}
	for k, n := range map[series.Key]uint64{{Kind: series.Route, Name: "/a"}: 980, {Kind: series.Route, Name: "none"}: 20, {Kind: series.Tenant, Name: "acme"}: 980, {Kind: series.Tenant, Name: "other"}: 0} {
		if p := window(m, k, now+2); p.Requests() != n {
			t.Errorf("%v: %d requests, want %d", k, p.Requests(), n)
		}
	}
}

func TestIdleTenantsMakeRoomForActiveOnes(t *testing.T) {
	m := newMetrics(MetricsOptions{}, newStriper(1))
	m.live.max.MaxTenants, m.live.max.MaxRoutes = 2, 1
	now := int64(1_800_000_000)
	send := func(tenant string, n int) {
		for range n {
			m.Observe(&Observation{Tenant: m.Tenant(tenant), Status: 200})
		}
	}
	second := func() { m.collectLive(now); now++ }
	for i := range 4 {
		send(fmt.Sprint("t", i), 1)
	}
	second()
	if got := m.Live().Store().Keys(series.Tenant); !slices.Equal(got, []string{"other", "t0", "t1"}) {
		t.Fatalf("series of %v", got)
	}
	now += tenantIdleSec / 2
	send("t1", 1)
	second()
	now += tenantIdleSec / 2
	send("t2", 1)
	send("t3", 5)
	second() // t0 has been idle for an hour, t1 for half an hour
	send("t3", 7)
	second()
	if got := m.Live().Store().Keys(series.Tenant); !slices.Equal(got, []string{"other", "t1", "t3"}) {
		t.Errorf("series of %v, want t3 in place of t0", got)
	}
	if p := window(m, series.Key{Kind: series.Tenant, Name: "t3"}, now); p.Requests() != 7 {
		t.Errorf("t3 has %d requests, want the 7 since it has a series", p.Requests())
	}
	send("t0", 3)
	second()
	if p := window(m, series.Key{Kind: series.Tenant, Name: "other"}, now); p.Requests() != 3+6 {
		t.Errorf("others have %d requests, want 9", p.Requests())
	}
	m.Route("/a", "s")
	if m.Route("/b", "s").route.live != m.live.otherRoutes {
		t.Error("there are more routes than may be")
	}
}

func TestASeriesGrowsBySecondsUntilItIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMetrics(MetricsOptions{}, newStriper(1))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- m.Run(ctx) }()
		time.Sleep(500 * time.Millisecond) // between two ticks
		for range 30 {
			m.Observe(&Observation{Status: 200})
			time.Sleep(time.Second)
		}
		synctest.Wait()
		if steps := m.Live().Store().History(series.Key{Kind: series.Total}, time.Now(), time.Minute); len(steps) < 29 {
			t.Errorf("%d steps after 30 seconds", len(steps))
		}
		cancel()
		<-done
	})
}

func TestTenantsHaveTimesAndQuota(t *testing.T) {
	m := NewMetrics(MetricsOptions{})
	acme, gold := m.Tenant("acme"), "gold"
	for i := range 100 {
		d := 30 * time.Millisecond
		if i >= 90 {
			d = 2 * time.Second
		}
		m.Observe(&Observation{Method: "GET", Status: 200, Duration: d, Tenant: acme, Tier: &gold})
	}
	// On a route without a quota:
	m.Observe(&Observation{Method: "GET", Status: 200, Duration: time.Second, Tenant: acme})
	m.collectLive(1000)
	m.Observe(&Observation{Method: "GET", Status: 200, Duration: time.Millisecond, Tenant: acme})
	m.collectLive(1001)
	if got := m.Live().ActiveTenants(); !slices.Equal(got, []ActiveTenant{{"acme", "gold"}}) {
		t.Errorf("callers %v", got)
	}
	m.Live().SetQuotaUsed("acme", 99, 400)
	samples := scrapeText(t, m)
	expect(t, samples, map[string]float64{
		`sluice_tenant_responses_total{tenant="acme",status="200"}`: 102,
		`sluice_tenant_responses_total{tenant="acme",status="429"}`: 0,
		`sluice_tenant_requests_total{tenant="acme",class="5xx"}`:   0,
		`sluice_tenant_seconds_bucket{tenant="acme",le="0.025"}`:    1,
		`sluice_tenant_seconds_bucket{tenant="acme",le="0.05"}`:     91,
		`sluice_tenant_seconds_bucket{tenant="acme",le="2.5"}`:      102,
		`sluice_tenant_seconds_count{tenant="acme"}`:                102,
		`sluice_tenant_quota_used_ratio{tenant="acme"}`:             .2475,
	})
	if got := samples[`sluice_tenant_seconds_sum{tenant="acme"}`]; got < 23.701*15/16 || got > 23.701*17/16 {
		t.Errorf("sum %v, want 23.701", got)
	}
	m.collectLive(1001 + tenantIdleSec)
	if _, there := scrapeText(t, m)[`sluice_tenant_quota_used_ratio{tenant="acme"}`]; there {
		t.Error("the quota of a tenant that has been idle for an hour is shown")
	}
}

func TestHealthChecksHaveTheirOwnSeriesAndStayInTheMetrics(t *testing.T) {
	m := NewMetrics(MetricsOptions{})
	const now = 1_800_000_000
	for _, status := range []int{200, 200, 503} {
		m.Observe(&Observation{Method: "GET", Status: status, HealthCheck: true})
	}
	m.Observe(&Observation{Method: "GET", Status: 503})
	m.collectLive(now)
	for _, k := range []series.Key{{Kind: series.Total}, {Kind: series.Route, Name: none}} {
		var checks series.Point
		m.Live().HealthChecks().Window(&checks, k, time.Unix(now+1, 0), time.Minute)
		if others := window(m, k, now+1); others.Requests() != 1 || checks.Requests() != 3 {
			t.Errorf("%v: %d requests and %d health checks, want 1 and 3", k, others.Requests(), checks.Requests())
		}
	}
	const labels = `{route="none",service="none",method="GET",class=`
	scraped := scrapeText(t, m)
	for name, want := range map[string]float64{
		"sluice_requests_total" + labels + `"2xx"}`:          2,
		"sluice_requests_total" + labels + `"5xx"}`:          2,
		"sluice_unrouted_requests_total" + labels + `"2xx"}`: 0,
		"sluice_unrouted_requests_total" + labels + `"5xx"}`: 1,
		`sluice_request_seconds_count{route="none"}`:         4,
	} {
		if scraped[name] != want {
			t.Errorf("%s is %v, want %v", name, scraped[name], want)
		}
	}
}

func TestClientsThatGaveUpHaveTheirOwnSeries(t *testing.T) {
	m := newMetrics(MetricsOptions{}, newStriper(1))
	const now = 1_800_000_000
	route := m.Route("/a", "s")
	for _, o := range []Observation{
		{Route: route, Status: 499, Tenant: m.Tenant("acme")},
		{Route: route, Status: 499},
		{Route: route, Status: 499, BytesOut: 10}, // it has ended a stream
		{Route: route, Status: 499, Outcome: OutcomeStopped},
		{Route: route, Status: 404},
		{HealthCheck: true, Status: 499},
	} {
		m.Observe(&o)
	}
	m.collectLive(now)

	var gaveUp series.Point
	m.Live().GaveUp().Window(&gaveUp, series.Key{Kind: series.GaveUp}, time.Unix(now+1, 0), time.Minute)
	total := window(m, series.Key{Kind: series.Total}, now+1)
	if gaveUp.Requests() != 2 || total.Classes[series.Class4xx] != 5 {
		t.Errorf("%d gave up, of %d with 4xx; want 2 of 5", gaveUp.Requests(), total.Classes[series.Class4xx])
	}
	if names := m.Live().Store().Keys(series.GaveUp); len(names) > 0 {
		t.Error("the series is in the main store, too")
	}
}
