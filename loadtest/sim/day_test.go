package sim

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// tiers are the hourly quotas of ten tenants.
var tiers = []int64{1000, 1000, 1000, 1000, 1000, 1000, 1000, 5000, 5000, 10_000}

// eachCluster runs f for three nodes with and without Redis, in both modes, near each other and far apart. A short run
// has only few.
func eachCluster(t *testing.T, few []Options, f func(t *testing.T, o Options)) {
	var all []Options
	for _, distance := range []time.Duration{0, far} {
		for _, redis := range []bool{false, true} {
			for _, available := range []bool{false, true} {
				all = append(all, Options{Distance: distance, Redis: redis, Available: available})
			}
		}
	}
	for _, o := range variants(all, few...) {
		t.Run(fmt.Sprintf("%v apart, redis %v, available %v", o.Distance, o.Redis, o.Available), func(t *testing.T) {
			sampleUnless(t, slices.ContainsFunc(few, func(short Options) bool { return reflect.DeepEqual(short, o) }))
			t.Parallel()
			o.Seed, o.Nodes, o.Window = 1, 3, time.Hour
			o.Calm = true
			f(t, o)
		})
	}
}

const far = 300 * time.Millisecond

// On an ordinary day, requests do not wait for the network, and messages are few.
func TestAnOrdinaryDay(t *testing.T) {
	long.Test(t)
	eachCluster(t, []Options{{Available: true}}, func(t *testing.T, o Options) {
		o.Keys, o.Day = 3000, &Day{Limits: tiers, Load: .8}
		o.Grace, o.For = 100*time.Second, 160*time.Second
		r := Run(o)
		perThousand := func(n int64) float64 { return 1000 * float64(n) / float64(r.Requests) }
		waited, messages := perThousand(r.Waited), perThousand(r.Datagrams+r.Pipelines)
		t.Logf("of 1,000 requests %.2f waited; %.1f datagrams and pipelines; remaining off by %.2f %%",
			waited, messages, 100*r.Lag)
		// A report of each of the two other nodes may count twice for a moment.
		refused := r.Refused + r.RefusedInGrace
		if r.Err != nil || refused > 0 || waited > 1 || messages > 50 || r.Lag > 2*.009 {
			t.Errorf("%+v", r)
		}
	})
}

// Tenants stay at 80 % of their quotas for longer than a window, with page loads and uneven nodes.
func TestLeasesStandForHours(t *testing.T) {
	long.Test(t)
	eachCluster(t, []Options{{Available: true, Redis: true}}, func(t *testing.T, o Options) {
		o.Keys, o.Day = 10, &Day{Limits: tiers, Load: .8, PageLoads: .1}
		o.Spread, o.For = Zipf, 70*time.Minute
		r := Run(o)
		t.Logf("%d of %d waited, remaining off by %.2f %%", r.Waited, r.Requests, 100*r.Lag)
		// Tokens come back a little late, because the authority's log merges uses.
		if r.Err != nil || r.Refused > 0 || 100*r.Waited > r.Requests || r.Lag > .05 {
			t.Errorf("%+v", r)
		}
	})
}

// Tenants use up their quotas. They get every token, and see the last ones counted down exactly.
func TestTheEndOfAQuotaIsExact(t *testing.T) {
	long.Test(t)
	eachCluster(t, []Options{{}, {Distance: far, Redis: true}}, func(t *testing.T, o Options) {
		for _, o.Spread = range []Spread{Even, Zipf} {
			o.Keys, o.Day = 4, &Day{Limits: []int64{100, 1000}, Load: 4}
			o.For = 20 * time.Minute
			r := Run(o)
			t.Logf("%d of %d admitted, %d were shown another number", r.Admitted, r.Exact, r.Inexact)
			// Far apart, another request may come while a reply is on its way.
			var mayBeInexact int64
			if o.Distance > 0 {
				mayBeInexact = r.Admitted
			}
			if r.Err != nil || r.Admitted != r.Exact || r.Peak != 1000 || r.Inexact > mayBeInexact {
				t.Errorf("%+v", r)
			}
		}
	})
}
