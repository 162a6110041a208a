//go:build integration

package test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// cutGossip separates the first node from the gossip of the others.
func cutGossip(f *testCluster) {
	majority := []*testkit.FaultProxy{f.nodes[1].GossipProxy, f.nodes[2].GossipProxy}
	testkit.Partition([]*testkit.FaultProxy{f.nodes[0].GossipProxy}, majority)
}

// healGossip ends the partition.
func healGossip(f *testCluster) {
	testkit.Partition([]*testkit.FaultProxy{f.nodes[0].GossipProxy, f.nodes[1].GossipProxy, f.nodes[2].GossipProxy})
}

// awaitFence waits until a node is fenced, and so spends no tokens.
func awaitFence(t *testing.T, m *member) {
	testkit.Eventually(t, takeover, func() error {
		if v, err := m.authority(); err != nil || !v.Fenced {
			return fmt.Errorf("%s: %+v, %v; want fenced", m.Name, v, err)
		}
		return nil
	})
}

// awaitDead waits until all other nodes have declared a node dead.
func (c *testCluster) awaitDead(dead *member) {
	c.t.Helper()
	for _, m := range c.others(dead) {
		testkit.Await(c.t, m.Name+" declares "+dead.Name+" dead", func() bool {
			return memberStates(c.t, m)[dead.Name] == "dead"
		})
	}
}

// stayDead lets the fault of a node last until the others have declared it dead, and for at least the given time.
func (c *testCluster) stayDead(m *member, atLeast time.Duration) {
	c.t.Helper()
	until := time.Now().Add(atLeast)
	c.awaitDead(m)
	time.Sleep(time.Until(until))
}

var longDrills = []drill{
	{name: "redis refuses", redis: true, break_: untilOwnersTakeOver(func(f *testCluster) { f.redis.Set(testkit.Refuse) }), fix: fixRedis},
	{name: "redis closes", redis: true, break_: untilOwnersTakeOver(func(f *testCluster) { f.redis.Set(testkit.Close) }), fix: fixRedis},
	{name: "redis is slow by 2 s", redis: true, break_: untilOwnersTakeOver(func(f *testCluster) { f.redis.Delay(2 * time.Second) }), fix: fixRedis},
	{name: "redis is stopped", redis: true, break_: untilOwnersTakeOver(func(f *testCluster) { f.server.Stop() }), fix: func(t *testing.T, f *testCluster) {
		f.server.Continue()
		fixRedis(t, f)
	}},
	{name: "redis is restarted empty", redis: true, break_: untilOwnersTakeOver(func(f *testCluster) { f.server.Kill() }), fix: func(t *testing.T, f *testCluster) {
		f.server.Run()
		fixRedis(t, f)
	}},
	{
		// Redis stays the authority, because nodes do not need gossip while it answers.
		name: "gossip is cut, redis is up", redis: true,
		break_: func(_ *testing.T, f *testCluster) {
			cutGossip(f)
			f.stayDead(f.nodes[0], 15*time.Second) // longer than a node needs to be fenced
			f.awaitAuthority("redis", takeover, f.nodes...)
		},
		fix: func(t *testing.T, f *testCluster) {
			healGossip(f)
			fixRedis(t, f)
		},
	},
	{
		name: "gossip is cut, no redis",
		break_: func(t *testing.T, f *testCluster) {
			cutGossip(f)
			awaitFence(t, f.nodes[0])
			f.nodes[0].down.Store(true) // it refuses requests, so clients use the other nodes
			f.awaitAuthority("home", takeover, f.nodes[1:]...)
		},
		fix: func(_ *testing.T, f *testCluster) {
			healGossip(f)
			f.awaitAuthority("home", recovery, f.nodes...)
			f.nodes[0].down.Store(false)
		},
	},
	{
		name: "redis and gossip are cut", redis: true,
		break_: func(t *testing.T, f *testCluster) {
			cutGossip(f)
			f.redis.Set(testkit.Blackhole)
			awaitFence(t, f.nodes[0])
			f.awaitAuthority("home", takeover, f.nodes[1:]...)
		},
		fix: func(t *testing.T, f *testCluster) {
			healGossip(f)
			fixRedis(t, f)
		},
	},
	{
		name: "a node is killed, redis is up", redis: true,
		break_: func(_ *testing.T, f *testCluster) {
			f.kill(f.nodes[2])
			f.stayDead(f.nodes[2], 10*time.Second)
		},
		fix: func(_ *testing.T, f *testCluster) {
			f.restart(f.nodes[2])
			f.awaitAuthority("redis", recovery, f.nodes...)
		},
	},
	{
		name: "a node without the allocation table of the busy tenant is killed",
		break_: func(t *testing.T, f *testCluster) {
			victim := f.others(ownerOf(t, f))[0]
			f.kill(victim)
			f.stayDead(victim, 20*time.Second) // longer than its leases last
			f.awaitAuthority("home", takeover, f.others(victim)...)
		},
		fix: fixKilled,
	},
	{name: "a node is paused, redis is up", redis: true, break_: pauseFor20s, fix: fixRedis},
	{name: "a node is paused", break_: pauseFor20s, fix: func(_ *testing.T, f *testCluster) { f.awaitAuthority("home", recovery, f.nodes...) }},
	{name: "all nodes are restarted, one after the other", redis: true, break_: restartAll, fix: fixRedis},
	{
		name: "all nodes are restarted, one after the other, no redis", break_: restartAll,
		fix: func(_ *testing.T, f *testCluster) { f.awaitAuthority("home", recovery, f.nodes...) },
	},
	sentinelDrill(), shardDrill(), editDrill(),
}

// pauseFor20s pauses a node that has leases until the others have declared it dead.
func pauseFor20s(_ *testing.T, f *testCluster) {
	f.freeze(f.nodes[1])
	f.stayDead(f.nodes[1], 20*time.Second)
	f.thaw(f.nodes[1])
}

// TestLongDrills runs the long drills, three at a time.
func TestLongDrills(t *testing.T) { runDrills(t, longDrills, choose) }

// TestTheStrictModeRefusesOnTheSmallerSide: a node without Redis that is partitioned from the majority admits nothing
// after it is fenced.
func TestTheStrictModeRefusesOnTheSmallerSide(t *testing.T) {
	choose(t)
	t.Parallel()
	f := startTestCluster(t, testClusterOptions{nodes: 3, partition: "strict"})
	l := f.send(flow{tier: "hot", limit: hotLimit, rate: 1.5 * hotLimit / 10})
	l.awaitAdmissions(t, 20)
	cutGossip(f)
	awaitFence(t, f.nodes[0])
	from := l.now()
	f.awaitAuthority("home", takeover, f.nodes[1:]...)
	l.awaitAdmissions(t, 40)
	for _, a := range l.end() {
		if a.from > from && a.node == f.nodes[0] && a.status != http.StatusTooManyRequests {
			t.Fatalf("a partitioned node answered %d, %v", a.status, a.err)
		}
	}
}

// TestTheAvailableModeServesOnTheSmallerSide: a node without Redis that is partitioned from the majority admits its
// own share of each limit, here a third. So all nodes together admit less than twice the limit. This ends with the
// partition.
func TestTheAvailableModeServesOnTheSmallerSide(t *testing.T) {
	choose(t)
	t.Parallel()
	f := startTestCluster(t, testClusterOptions{nodes: 3, partition: "available"})
	l := f.send(flow{tier: "hot", limit: 2 * hotLimit, rate: 3 * hotLimit / 10}) // verdict allows twice the limit
	l.awaitAdmissions(t, 20)
	cutGossip(f)
	awaitFence(t, f.nodes[0])
	from := l.now()
	f.awaitAuthority("home", takeover, f.nodes[1:]...)
	time.Sleep(2 * tierWindow)
	until := l.now()
	healGossip(f)
	f.awaitAuthority("home", recovery, f.nodes...)
	time.Sleep(2 * tierWindow) // until the window has no excess admissions
	after := l.now()
	l.awaitAdmissions(t, 100)
	time.Sleep(tierWindow)
	answers := l.end()
	l.verdict(t, answers, 0)
	var cut, healed []answer
	for _, a := range answers {
		switch {
		case a.node == f.nodes[0] && a.from > from && a.to < until:
			cut = append(cut, a)
		case a.from > after:
			healed = append(healed, a)
		}
	}
	if j := judge(cut, 0, tierWindow); j.admitted == 0 || j.peak > hotLimit/3 {
		t.Errorf("a partitioned node admitted %d, at most %d in a window; its share is %d", j.admitted, j.peak, hotLimit/3)
	} else {
		t.Logf("a partitioned node admitted %d, at most %d in a window", j.admitted, j.peak)
	}
	if j := judge(healed, 0, tierWindow); j.peak > hotLimit {
		t.Errorf("after the partition, %d were admitted in a window, the limit is %d", j.peak, hotLimit)
	} else {
		t.Logf("after the partition, at most %d of %d were admitted in a window", j.peak, hotLimit)
	}
}
