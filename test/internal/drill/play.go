package drill

import (
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/test/internal/bound"
)

// partitions returns the modes of the nodes in a drill that sets none.
func partitions() []string { return long.Size([]string{"strict"}, []string{"strict", "available"}) }

// inEachMode returns the drills with one copy for each mode of those that set none.
func inEachMode(drills []Fault) (all []Fault) {
	for _, d := range drills {
		if d.partition != "" {
			all = append(all, d)
			continue
		}
		for i, partition := range partitions() {
			d.partition = partition
			if i > 0 {
				d.Name += ", " + partition
			}
			all = append(all, d)
		}
	}
	return all
}

// drillTail is how long clients continue after the recovery.
const drillTail = 4 * time.Second

// Play plays each drill as a parallel subtest. choose may skip it; nil skips none.
func Play(t *testing.T, drills []Fault, choose func(*testing.T)) {
	var decisions atomic.Int64
	t.Cleanup(func() { t.Logf("%d decisions in all drills", decisions.Load()) })
	for _, d := range inEachMode(drills) {
		t.Run(d.Name, func(t *testing.T) {
			if choose != nil {
				choose(t)
			}
			t.Parallel()
			o := Options{Nodes: 3, Redis: d.Redis, Partition: d.partition}
			if d.RedisSettings != nil {
				o.redisSettings = d.RedisSettings(t)
			}
			f := Start(t, o)
			l := f.Send(
				Flow{Tier: "hot", Limit: HotLimit, Rate: 3 * HotLimit / 10},
				Flow{Tier: "calm", Limit: CalmLimit, Rate: .3 * CalmLimit / 10},
			)
			l.awaitSpent(t, 0) // the worst moment to lose the counts
			began := l.Now()
			d.Cause(t, f)
			l.AwaitAdmissions(t, 20) // requests are admitted during the fault, too
			fixing := l.Now()
			d.Fix(t, f)
			fixed := l.Now()
			l.AwaitAdmissions(t, 20)
			time.Sleep(drillTail)
			t.Logf("all tenants were served %v after the fault began, and normal service returned %v after it ended", (fixing - began).Round(100*time.Millisecond), (fixed - fixing).Round(100*time.Millisecond))
			if d.partition == "strict" {
				f.checkWaits(t)
			}
			answers := l.End()
			decisions.Add(int64(len(answers)))
			t.Logf("%d decisions", len(answers))
			if d.partition == "available" {
				d.Lost = HotLimit
			}
			l.Verdict(t, answers, d.Lost)
			if d.Then != nil {
				d.Then(t, answers)
			}
			if j := Judge(answers, 1, TierWindow); d.CalmRefused > 0 && float64(j.refused) > d.CalmRefused*float64(j.refused+j.Admitted) {
				bound.TooSlow(t, "a tenant at 30 %% of its quota was refused %d times of %d", j.refused, j.refused+j.Admitted)
			}
		})
	}
}

// checkWaits checks how long requests waited for the authority, by the metrics of the nodes. An answer takes less than
// 50 ms. A request that waited longer got none, which may happen at the start of a fault, but not as long as it lasts.
func (c *Cluster) checkWaits(t *testing.T) {
	t.Helper()
	within := func(bound string) float64 { return c.metric(`sluice_limit_wait_seconds_bucket{le="` + bound + `"}`) }
	all := c.metric("sluice_limit_wait_seconds_count")
	answered, soon := within("0.05"), within("1")
	t.Logf("%.0f requests waited for the authority, %.0f of them up to 5 ms, %.0f up to 10 ms, %.0f up to 50 ms", all, within("0.005"), within("0.01"), answered)
	if answered < .75*all || soon < .98*all {
		bound.TooSlow(t, "of %.0f requests that waited for the authority only %.0f had an answer within 50 ms, and %.0f went on within a second", all, answered, soon)
	}
}
