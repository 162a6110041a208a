package telemetry

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit/race"
	"sluice/telemetry/series"
)

// crowded is a node whose places are all taken by tenants that have sent one request.
type crowded struct {
	*Metrics
	now, sent int64
}

func newCrowded(places, tenants int) *crowded {
	c := &crowded{Metrics: newMetrics(MetricsOptions{MaxTenants: 5 * places}, newStriper(2)), now: 1_800_000_000}
	c.live.max = series.Options{MaxRoutes: 10, MaxTenants: places, MaxJoined: 2 * places}
	c.live.store = series.New(c.live.max)
	c.pass(1)
	for i := range tenants {
		c.send(fmt.Sprint("small", i), 200, 1)
	}
	c.pass(reviewSec)
	return c
}

func (c *crowded) observe(tenant string, status int) {
	c.Observe(&Observation{Route: c.Route("/", "s"), Tenant: c.Tenant(tenant), TenantID: tenant, Status: status})
}

func (c *crowded) send(tenant string, status, n int) {
	for range n {
		c.observe(tenant, status)
	}
	c.sent += int64(n)
}

func (c *crowded) pass(seconds int) {
	for range seconds {
		c.collectLive(c.now)
		c.now++
	}
}

// wantPlaces checks that a tenant has all three kinds of places.
func (c *crowded) wantPlaces(t *testing.T, tenant string) {
	t.Helper()
	samples := scrapeText(t, c.Metrics)
	for _, format := range []string{
		`sluice_tenant_requests_total{tenant=%q,class="5xx"}`, `sluice_tenant_seconds_count{tenant=%q}`,
		`sluice_tenant_route_requests_total{tenant=%q,route="/",class="5xx"}`,
	} {
		if _, there := samples[fmt.Sprintf(format, tenant)]; !there {
			t.Errorf("there is no "+format, tenant)
		}
	}
	for _, k := range []series.Key{
		{Kind: series.Tenant, Name: tenant}, {Kind: series.TenantRoute, Name: series.Joined(tenant, "/")},
	} {
		if p := window(c.Metrics, k, c.now); p.Requests() == 0 {
			t.Errorf("the live series %q is empty", k)
		}
	}
}

func TestABusyTenantGetsItsPlaces(t *testing.T) {
	// The first has no place, the second only a counter, and the third a counter and a pair.
	for _, tenant := range []string{"greedy", "small49", "small15"} {
		c := newCrowded(10, 3000)
		for range 3 * reviewSec {
			c.send(tenant, 200, 20)
			c.pass(1)
		}
		c.wantPlaces(t, tenant)
	}
}

func TestRejectionsWeighMoreThanOtherRequests(t *testing.T) {
	c := newCrowded(10, 100)
	c.send("served", 200, 10)
	c.send("rejected", 429, 10)
	c.pass(reviewSec)
	if c.tenants.has("served") || !c.tenants.has("rejected") {
		t.Errorf("places: served %v, rejected %v", c.tenants.has("served"), c.tenants.has("rejected"))
	}
}

func TestManyQuietTenantsTakeNoPlace(t *testing.T) {
	race.Skip(t)
	c := newCrowded(10, 50)
	for i := range 50_000 {
		c.send(fmt.Sprint("stranger", i), 429, 2)
		if i%1000 == 0 {
			c.pass(1)
		}
	}
	for i := range 50 {
		if !c.tenants.has(fmt.Sprint("small", i)) {
			t.Errorf("small%d has lost its place", i)
		}
	}
}

func TestTenantsOfSimilarTrafficDoNotTakeTurns(t *testing.T) {
	race.Skip(t)
	c, random := newCrowded(4, 40), rand.New(rand.NewPCG(1, 2))
	for range 3 * halfLifeSec / reviewSec {
		for i := range 40 {
			c.send(fmt.Sprint("small", i), 200, 10+random.IntN(10))
		}
		c.pass(reviewSec)
		for i := range 20 {
			name := fmt.Sprint("small", i)
			if !c.tenants.has(name) || (i < 4 && c.Tenant(name).live.Load() == c.live.otherTenants) {
				t.Fatalf("%s has lost its place", name)
			}
		}
	}
}

func TestPlacesChangeHandsAtABoundedRateAndTheBusiestComesFirst(t *testing.T) {
	c := newCrowded(200, 1000)
	const reviews = 4
	for range reviews {
		for i := range 500 {
			c.send(fmt.Sprint("flood", i), 200, 30)
		}
		c.pass(reviewSec)
	}
	c.send("busiest", 200, 1000)
	c.send("flood499", 200, 1)
	c.pass(reviewSec)
	var taken int
	for tenant := range c.tenants.all {
		if strings.HasPrefix(tenant.name, "flood") {
			taken++
		}
	}
	if taken > maxExchanges+reviews || !c.tenants.has("busiest") {
		t.Errorf("the flood has taken %d places, want %d at most; the busiest has one: %v",
			taken, maxExchanges+reviews, c.tenants.has("busiest"))
	}
}

// Invariant 4. The judge adds up the increases between scrapes, as Prometheus does.
func TestExchangesLowerNoCounterAndKeepTheSums(t *testing.T) {
	c := newCrowded(3, 0)
	var before map[string]float64
	sums := map[string]int64{}
	scrape := func() {
		now := scrapeText(t, c.Metrics)
		for name, n := range now {
			if strings.HasPrefix(name, "sluice_tenant_") && n < before[name] {
				t.Errorf("%s has gone from %v to %v", name, before[name], n)
			}
			family, _, _ := strings.Cut(name, "{")
			sums[family] += int64(n - before[name])
		}
		before = now
	}
	for round := range 12 {
		var busy sync.WaitGroup
		for worker := range 3 { // each round has busier tenants than the one before
			busy.Go(func() {
				for i := range 30 << (round / 2) {
					c.observe(fmt.Sprint("busy", round, "-", worker), []int{200, 429, 503}[i%3])
					c.observe(fmt.Sprint("small", i%30), 200)
				}
			})
			c.sent += 2 * 30 << (round / 2)
		}
		busy.Go(func() { c.pass(1) })
		scrape()
		busy.Wait()
		for range reviewSec - 1 { // the last of these seconds has the review
			c.pass(1)
			scrape()
		}
	}
	for k, p := range c.live.store.Past(time.Unix(c.now, 0), time.Hour, 0).Series {
		sums[string(rune(k.Kind))] += int64(p.Requests())
	}
	for _, of := range []string{
		"sluice_tenant_requests_total", "sluice_tenant_responses_total", "sluice_tenant_seconds_count",
		string(series.Tenant), string(series.Route), string(series.Total),
	} {
		if sums[of] != c.sent {
			t.Errorf("the sum of %s is %d, want %d", of, sums[of], c.sent)
		}
	}
	if !c.tenants.has("busy11-0") && !c.tenants.has("busy10-0") {
		t.Error("no place has changed hands")
	}
}

func TestPairsOfEqualTrafficDoNotTakeTurns(t *testing.T) {
	c := newCrowded(4, 0)
	var first []string
	for round := range 2 * halfLifeSec / reviewSec {
		for route := range 8 {
			for tenant := range 4 {
				name := fmt.Sprint("t", tenant)
				c.Observe(&Observation{Route: c.Route(fmt.Sprint("/", route), "s"), Tenant: c.Tenant(name), Status: 200})
			}
		}
		c.pass(reviewSec)
		pairs := slices.Sorted(slices.Values(c.live.store.Keys(series.TenantRoute)))
		if round == 0 {
			first = pairs
		} else if !slices.Equal(pairs, first) {
			t.Fatalf("round %d has the pairs %q, and the first had %q", round, pairs, first)
		}
	}
}

func TestAlertsKeepThePlacesOfTheirTenants(t *testing.T) {
	c := newCrowded(3, 100)
	c.Watch(func() Watched { return Watched{"small0": false, "named": true} })
	for range 6 {
		for i := range 30 {
			c.send(fmt.Sprint("busy", i), 200, 100)
		}
		c.send("named", 200, 1)
		c.pass(reviewSec)
	}
	for _, name := range []string{"small0", "named"} {
		if p := window(c.Metrics, series.Key{Kind: series.Tenant, Name: name}, c.now); p.Requests() == 0 {
			t.Errorf("%s has no live figures", name)
		}
	}
}

func TestBusyTenantsKeepTheirWeightInAnUpgrade(t *testing.T) {
	old, young := newCrowded(3, 3), newCrowded(3, 0)
	for i := range 3 {
		old.send(fmt.Sprint("small", i), 200, 50)
	}
	old.pass(1)
	if err := young.RestoreLive(old.live.store.HandOver()); err != nil {
		t.Fatal(err)
	}
	young.send("new", 200, 60)
	young.pass(2 * reviewSec)
	if young.Tenant("new").live.Load() != young.live.otherTenants {
		t.Error("60 requests have taken the place of a tenant with 50")
	}
}

func TestPlacesOutliveAnUpgradeAndStillChangeHands(t *testing.T) {
	old, young := newCrowded(10, 100), newCrowded(10, 0)
	if err := young.RestoreLive(old.live.store.HandOver()); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		young.send(fmt.Sprint("new", i), 200, 1)
	}
	young.pass(reviewSec)
	if p := window(young.Metrics, series.Key{Kind: series.Tenant, Name: "small9"}, young.now); p.Requests() != 1 {
		t.Errorf("a tenant's history has %d requests after the upgrade, want 1", p.Requests())
	}
	for range 3 * reviewSec {
		young.send("greedy", 429, 20)
		young.pass(1)
	}
	young.wantPlaces(t, "greedy")
}
