package drills

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/drill"
)

// cutGossip separates the first node from the gossip of the others.
func cutGossip(f *drill.Cluster) {
	majority := []*testkit.FaultProxy{f.Nodes[1].GossipProxy, f.Nodes[2].GossipProxy}
	testkit.Partition([]*testkit.FaultProxy{f.Nodes[0].GossipProxy}, majority)
}

// healGossip ends the partition.
func healGossip(f *drill.Cluster) {
	testkit.Partition([]*testkit.FaultProxy{f.Nodes[0].GossipProxy, f.Nodes[1].GossipProxy, f.Nodes[2].GossipProxy})
}

// awaitFence waits until a node is fenced, and so spends no tokens.
func awaitFence(t *testing.T, m *drill.Member) {
	testkit.Eventually(t, drill.Takeover, func() error {
		if v, err := m.Authority(); err != nil || !v.Fenced {
			return fmt.Errorf("%s: %+v, %v; want fenced", m.Name, v, err)
		}
		return nil
	})
}

var longDrills = []drill.Fault{
	{Name: "redis refuses", Redis: true, Cause: drill.UntilOwnersTakeOver(func(f *drill.Cluster) { f.Redis.Set(testkit.Refuse) }), Fix: drill.FixRedis},
	{Name: "redis closes", Redis: true, Cause: drill.UntilOwnersTakeOver(func(f *drill.Cluster) { f.Redis.Set(testkit.Close) }), Fix: drill.FixRedis},
	{Name: "redis is slow by 2 s", Redis: true, Cause: drill.UntilOwnersTakeOver(func(f *drill.Cluster) { f.Redis.Delay(2 * time.Second) }), Fix: drill.FixRedis},
	{Name: "redis is stopped", Redis: true, Cause: drill.UntilOwnersTakeOver(func(f *drill.Cluster) { f.Server.Stop() }), Fix: func(t *testing.T, f *drill.Cluster) {
		f.Server.Continue()
		drill.FixRedis(t, f)
	}},
	{Name: "redis is restarted empty", Redis: true, Cause: drill.UntilOwnersTakeOver(func(f *drill.Cluster) { f.Server.Kill() }), Fix: func(t *testing.T, f *drill.Cluster) {
		f.Server.Run()
		drill.FixRedis(t, f)
	}},
	{
		// Redis stays the authority, because nodes do not need gossip while it answers.
		Name: "gossip is cut, redis is up", Redis: true,
		Cause: func(_ *testing.T, f *drill.Cluster) {
			cutGossip(f)
			f.StayDead(f.Nodes[0], 15*time.Second) // longer than a node needs to be fenced
			f.AwaitAuthority("redis", drill.Takeover, f.Nodes...)
		},
		Fix: func(t *testing.T, f *drill.Cluster) {
			healGossip(f)
			drill.FixRedis(t, f)
		},
	},
	{
		Name: "gossip is cut, no redis",
		Cause: func(t *testing.T, f *drill.Cluster) {
			cutGossip(f)
			awaitFence(t, f.Nodes[0])
			f.Nodes[0].Down.Store(true) // it refuses requests, so clients use the other nodes
			f.AwaitAuthority("home", drill.Takeover, f.Nodes[1:]...)
		},
		Fix: func(_ *testing.T, f *drill.Cluster) {
			healGossip(f)
			f.AwaitAuthority("home", drill.Recovery, f.Nodes...)
			f.Nodes[0].Down.Store(false)
		},
	},
	{
		Name: "redis and gossip are cut", Redis: true,
		Cause: func(t *testing.T, f *drill.Cluster) {
			cutGossip(f)
			f.Redis.Set(testkit.Blackhole)
			awaitFence(t, f.Nodes[0])
			f.AwaitAuthority("home", drill.Takeover, f.Nodes[1:]...)
		},
		Fix: func(t *testing.T, f *drill.Cluster) {
			healGossip(f)
			drill.FixRedis(t, f)
		},
	},
	{
		Name: "a node is killed, redis is up", Redis: true,
		Cause: func(_ *testing.T, f *drill.Cluster) {
			f.Kill(f.Nodes[2])
			f.StayDead(f.Nodes[2], 10*time.Second)
		},
		Fix: func(_ *testing.T, f *drill.Cluster) {
			f.Restart(f.Nodes[2])
			f.AwaitAuthority("redis", drill.Recovery, f.Nodes...)
		},
	},
	{
		Name: "a node without the allocation table of the busy tenant is killed",
		Cause: func(t *testing.T, f *drill.Cluster) {
			victim := f.Others(drill.OwnerOf(t, f))[0]
			f.Kill(victim)
			f.StayDead(victim, 20*time.Second) // longer than its leases last
			f.AwaitAuthority("home", drill.Takeover, f.Others(victim)...)
		},
		Fix: drill.FixKilled,
	},
	{Name: "a node is paused, redis is up", Redis: true, Cause: pauseFor20s, Fix: drill.FixRedis},
	{Name: "a node is paused", Cause: pauseFor20s, Fix: func(_ *testing.T, f *drill.Cluster) { f.AwaitAuthority("home", drill.Recovery, f.Nodes...) }},
	{Name: "all nodes are restarted, one after the other", Redis: true, Cause: drill.RestartAll, Fix: drill.FixRedis},
	{
		Name: "all nodes are restarted, one after the other, no redis", Cause: drill.RestartAll,
		Fix: func(_ *testing.T, f *drill.Cluster) { f.AwaitAuthority("home", drill.Recovery, f.Nodes...) },
	},
	sentinelDrill(), shardDrill(), editDrill(),
}

// pauseFor20s pauses a node that has leases until the others have declared it dead.
func pauseFor20s(_ *testing.T, f *drill.Cluster) {
	f.Freeze(f.Nodes[1])
	f.StayDead(f.Nodes[1], 20*time.Second)
	f.Thaw(f.Nodes[1])
}

// TestLongDrills runs the long drills, three at a time.
func TestLongDrills(t *testing.T) { drill.Play(t, longDrills, choose) }

// TestTheStrictModeRefusesOnTheSmallerSide: a node without Redis that is partitioned from the majority admits nothing
// after it is fenced.
func TestTheStrictModeRefusesOnTheSmallerSide(t *testing.T) {
	choose(t)
	t.Parallel()
	f := drill.Start(t, drill.Options{Nodes: 3, Partition: "strict"})
	l := f.Send(drill.Flow{Tier: "hot", Limit: drill.HotLimit, Rate: 1.5 * drill.HotLimit / 10})
	l.AwaitAdmissions(t, 20)
	cutGossip(f)
	awaitFence(t, f.Nodes[0])
	from := l.Now()
	f.AwaitAuthority("home", drill.Takeover, f.Nodes[1:]...)
	l.AwaitAdmissions(t, 40)
	for _, a := range l.End() {
		if a.From > from && a.Node == f.Nodes[0] && a.Status != http.StatusTooManyRequests {
			t.Fatalf("a partitioned node answered %d, %v", a.Status, a.Err)
		}
	}
}

// TestTheAvailableModeServesOnTheSmallerSide: a node without Redis that is partitioned from the majority admits its
// own share of each limit, here a third. So all nodes together admit less than twice the limit. This ends with the
// partition.
func TestTheAvailableModeServesOnTheSmallerSide(t *testing.T) {
	choose(t)
	t.Parallel()
	f := drill.Start(t, drill.Options{Nodes: 3, Partition: "available"})
	l := f.Send(drill.Flow{Tier: "hot", Limit: 2 * drill.HotLimit, Rate: 3 * drill.HotLimit / 10}) // verdict allows twice the limit
	l.AwaitAdmissions(t, 20)
	cutGossip(f)
	awaitFence(t, f.Nodes[0])
	from := l.Now()
	f.AwaitAuthority("home", drill.Takeover, f.Nodes[1:]...)
	time.Sleep(2 * drill.TierWindow)
	until := l.Now()
	healGossip(f)
	f.AwaitAuthority("home", drill.Recovery, f.Nodes...)
	time.Sleep(2 * drill.TierWindow) // until the window has no excess admissions
	after := l.Now()
	l.AwaitAdmissions(t, 100)
	time.Sleep(drill.TierWindow)
	answers := l.End()
	l.Verdict(t, answers, 0)
	var cut, healed []drill.Answer
	for _, a := range answers {
		switch {
		case a.Node == f.Nodes[0] && a.From > from && a.To < until:
			cut = append(cut, a)
		case a.From > after:
			healed = append(healed, a)
		}
	}
	if j := drill.Judge(cut, 0, drill.TierWindow); j.Admitted == 0 || j.Peak > drill.HotLimit/3 {
		t.Errorf("a partitioned node admitted %d, at most %d in a window; its share is %d", j.Admitted, j.Peak, drill.HotLimit/3)
	} else {
		t.Logf("a partitioned node admitted %d, at most %d in a window", j.Admitted, j.Peak)
	}
	if j := drill.Judge(healed, 0, drill.TierWindow); j.Peak > drill.HotLimit {
		t.Errorf("after the partition, %d were admitted in a window, the limit is %d", j.Peak, drill.HotLimit)
	} else {
		t.Logf("after the partition, at most %d of %d were admitted in a window", j.Peak, drill.HotLimit)
	}
}
