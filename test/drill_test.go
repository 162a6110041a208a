//go:build integration

package test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// drill is a fault in a cluster of three nodes while clients send, and what may happen during it.
type drill struct {
	name      string
	redis     bool
	partition string // default: each of partitions
	// redisSettings starts another kind of Redis and returns the members of the section redis for it. nil: none.
	redisSettings func(t *testing.T) string
	// break_ causes the fault and returns when the cluster has recovered from it. fix ends the fault and returns when
	// the cluster is as before.
	break_, fix func(t *testing.T, f *testCluster)
	// calmRefused is the part of requests that may be refused to a tenant at 30 % of its quota. 0: not checked.
	calmRefused float64
	// lost is how much may be admitted above a limit, because Redis may lose as much of what it has answered; see
	// docs/internals/limits.md. In the mode available it is one more limit.
	lost int
	// then checks all answers in the end, in addition to verdict. nil: no further check.
	then func(t *testing.T, answers []answer)
}

// How long tests wait for a new authority after a fault, and for normal service after its end.
var (
	takeover = timeLimit(40 * time.Second)
	recovery = timeLimit(60 * time.Second)
)

// fixRedis waits until Redis is the authority again.
func fixRedis(_ *testing.T, f *testCluster) {
	if f.redis != nil {
		f.redis.Set(testkit.Pass)
		f.redis.Delay(0)
	}
	f.awaitAuthority("redis", recovery, f.nodes...)
}

// untilOwnersTakeOver causes a fault of Redis and waits until owner nodes are the authority.
func untilOwnersTakeOver(what func(f *testCluster)) func(*testing.T, *testCluster) {
	return func(_ *testing.T, f *testCluster) {
		what(f)
		f.awaitAuthority("home", takeover, f.nodes...)
	}
}

// ownerOf returns the owner of the allocation table of the busy tenant.
func ownerOf(t *testing.T, f *testCluster) *member {
	t.Helper()
	out, stderr, code := run(t, "cluster", "key", "hot-0", "-o", "json", "-c", f.nodes[0].Config)
	var q struct {
		Home string
		quotaView
	}
	if code != 0 || json.Unmarshal([]byte(out), &q) != nil {
		t.Fatalf("exit %d: %s%s", code, out, stderr)
	}
	if q.Limit != hotLimit || q.Used+q.Held+q.Free != q.Limit {
		t.Errorf("the allocation tables do not add up: %+v", q)
	}
	for _, m := range f.nodes {
		if m.Name == q.Home {
			return m
		}
	}
	t.Fatalf("no owner in %s", out)
	return nil
}

type quotaView struct{ Limit, Used, Held, Free int }

// shortDrills are short enough for make test-all.
var shortDrills = []drill{
	{
		name: "redis hangs", redis: true,
		break_: untilOwnersTakeOver(func(f *testCluster) { f.redis.Set(testkit.Blackhole) }), fix: fixRedis,
	},
	{
		name: "redis is emptied", redis: true,
		break_: func(_ *testing.T, f *testCluster) { f.server.Flush() }, fix: fixRedis,
	},
	{
		name: "all nodes are upgraded", redis: true,
		break_: upgradeAll, fix: fixRedis,
	},
	{
		// The successor gets the allocation tables. So no new term begins, and few requests of a tenant below its
		// quota are refused.
		name: "all nodes are upgraded, no redis",
		break_: func(t *testing.T, f *testCluster) {
			epoch := f.nodes[0].epoch(t)
			upgradeAll(t, f)
			time.Sleep(4 * time.Second) // a new term would have begun by then
			for _, m := range f.nodes {
				if now := m.epoch(t); now != epoch {
					t.Errorf("%s: epoch %d after the upgrades, %d before", m.Name, now, epoch)
				}
			}
		},
		fix:         func(_ *testing.T, f *testCluster) { f.awaitAuthority("home", recovery, f.nodes...) },
		calmRefused: 0.25,
	},
	{
		name: "the owner is killed",
		break_: func(t *testing.T, f *testCluster) {
			home := ownerOf(t, f)
			f.kill(home)
			f.awaitAuthority("home", takeover, f.others(home)...)
		},
		fix: fixKilled,
	},
}

// fixKilled restarts the nodes that were killed.
func fixKilled(_ *testing.T, f *testCluster) {
	for _, m := range f.nodes {
		if m.down.Load() {
			f.restart(m)
		}
	}
	f.awaitAuthority("home", recovery, f.nodes...)
}

// restartAll stops and restarts every process, one after the other.
func restartAll(_ *testing.T, f *testCluster) {
	for _, m := range f.nodes {
		m.down.Store(true)
		m.Stop()
		f.restart(m)
	}
}

// epoch returns the number of the authority's term, as a node knows it.
func (m *member) epoch(t *testing.T) uint64 {
	t.Helper()
	v, err := m.authority()
	if err != nil || v.Epoch == 0 {
		t.Fatalf("%s: %+v, %v", m.Name, v, err)
	}
	return v.Epoch
}

// upgradeAll upgrades every process, one after the other.
func upgradeAll(t *testing.T, f *testCluster) {
	for _, m := range f.nodes {
		if out, code := sluice(t, "upgrade", "-c", m.Config); code != 0 {
			t.Fatalf("exit %d: %s", code, out)
		}
	}
}

// others returns all nodes except one.
func (c *testCluster) others(but *member) (list []*member) {
	for _, m := range c.nodes {
		if m != but {
			list = append(list, m)
		}
	}
	return list
}

// TestDrills: during each fault, no limit is exceeded, no client gets an error or waits too long, and the cluster
// recovers by itself.
func TestDrills(t *testing.T) {
	waitsOutWindows(t)
	runDrills(t, shortDrills, nil)
}

// partitions returns the modes of the nodes in a drill that sets none.
func partitions() []string { return long.Size([]string{"strict"}, []string{"strict", "available"}) }

// inEachMode returns the drills with one copy for each mode of those that set none.
func inEachMode(drills []drill) (all []drill) {
	for _, d := range drills {
		if d.partition != "" {
			all = append(all, d)
			continue
		}
		for i, partition := range partitions() {
			d.partition = partition
			if i > 0 {
				d.name += ", " + partition
			}
			all = append(all, d)
		}
	}
	return all
}

// drillTail is how long clients continue after the recovery.
const drillTail = 4 * time.Second

// runDrills plays each drill as a parallel subtest. choose may skip it; nil skips none.
func runDrills(t *testing.T, drills []drill, choose func(*testing.T)) {
	var decisions atomic.Int64
	t.Cleanup(func() { t.Logf("%d decisions in all drills", decisions.Load()) })
	for _, d := range inEachMode(drills) {
		t.Run(d.name, func(t *testing.T) {
			if choose != nil {
				choose(t)
			}
			t.Parallel()
			o := testClusterOptions{nodes: 3, redis: d.redis, partition: d.partition}
			if d.redisSettings != nil {
				o.redisSettings = d.redisSettings(t)
			}
			f := startTestCluster(t, o)
			l := f.send(flow{tier: "hot", limit: hotLimit, rate: 3 * hotLimit / 10}, flow{tier: "calm", limit: calmLimit, rate: .3 * calmLimit / 10})
			l.awaitSpent(t, 0) // the worst moment to lose the counts
			began := l.now()
			d.break_(t, f)
			l.awaitAdmissions(t, 20) // requests are admitted during the fault, too
			fixing := l.now()
			d.fix(t, f)
			fixed := l.now()
			l.awaitAdmissions(t, 20)
			time.Sleep(drillTail)
			t.Logf("all tenants were served %v after the fault began, and normal service returned %v after it ended", (fixing - began).Round(100*time.Millisecond), (fixed - fixing).Round(100*time.Millisecond))
			if d.partition == "strict" {
				f.checkWaits(t)
			}
			answers := l.end()
			decisions.Add(int64(len(answers)))
			t.Logf("%d decisions", len(answers))
			if d.partition == "available" {
				d.lost = hotLimit
			}
			l.verdict(t, answers, d.lost)
			if d.then != nil {
				d.then(t, answers)
			}
			if j := judge(answers, 1, tierWindow); d.calmRefused > 0 && float64(j.refused) > d.calmRefused*float64(j.refused+j.admitted) {
				tooSlow(t, "a tenant at 30 %% of its quota was refused %d times of %d", j.refused, j.refused+j.admitted)
			}
		})
	}
}

// checkWaits checks how long requests waited for the authority, by the metrics of the nodes. An answer takes less than
// 50 ms. A request that waited longer got none, which may happen at the start of a fault, but not as long as it lasts.
func (c *testCluster) checkWaits(t *testing.T) {
	t.Helper()
	within := func(bound string) float64 { return c.metric(`sluice_limit_wait_seconds_bucket{le="` + bound + `"}`) }
	all, answered, soon := c.metric("sluice_limit_wait_seconds_count"), within("0.05"), within("1")
	t.Logf("%.0f requests waited for the authority, %.0f of them up to 5 ms, %.0f up to 10 ms, %.0f up to 50 ms", all, within("0.005"), within("0.01"), answered)
	if answered < .75*all || soon < .98*all {
		tooSlow(t, "of %.0f requests that waited for the authority only %.0f had an answer within 50 ms, and %.0f went on within a second", all, answered, soon)
	}
}

// awaitSpent waits until a tenant has used up its quota.
func (c *clients) awaitSpent(t *testing.T, tenant int) {
	t.Helper()
	testkit.Eventually(t, takeover, func() error {
		j := judge(c.since(0), tenant, tierWindow)
		if want := c.flows[tenant].limit * 9 / 10; j.peak < want {
			return fmt.Errorf("%s was admitted %d times in a window, want %d", c.flows[tenant].tier, j.peak, want)
		}
		return nil
	})
}

// awaitAdmissions waits until each tenant has had so many more requests admitted.
func (c *clients) awaitAdmissions(t *testing.T, times int) {
	t.Helper()
	from := c.now()
	testkit.Eventually(t, takeover, func() error {
		counts := make([]int, len(c.flows))
		for _, a := range c.since(from) {
			if a.status == http.StatusOK {
				counts[a.tenant]++
			}
		}
		for i, n := range counts {
			if n < times {
				return fmt.Errorf("%s was admitted %d times", c.flows[i].tier, n)
			}
		}
		return nil
	})
}
