package cluster

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestEntriesThatGossipMissedAreFoundByTheirDigests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		for i := range 3 {
			s.add(i)
		}
		s.converged(20 * time.Second)
		// The third node is cut off for less time than it takes to be dead. Its broadcasts are repeated,
		// but no node receives them.
		separated := s.nodes[2]
		s.net.Split([]string{separated.addr}, []string{s.nodes[0].addr, s.nodes[1].addr})
		const count = 1000
		for i := range count {
			separated.replicated.Set("ban", fmt.Sprint(i), []byte("x"), time.Now().Add(time.Hour))
			s.nodes[0].replicated.Set("event", fmt.Sprint(i), []byte("y"), time.Now().Add(time.Hour))
		}
		time.Sleep(3 * time.Second)
		separated.replicated.Delete("event", "0") // an entry that it does not have
		separated.broadcasts.queue.Reset()
		s.nodes[0].broadcasts.queue.Reset()
		s.net.Heal()
		took := eventually(t, 20*time.Second, "all nodes have all entries", func() bool {
			return !slices.ContainsFunc(s.nodes, func(n *simNode) bool {
				return len(n.replicated.List("ban")) != count || len(n.replicated.List("event")) != count-1
			})
		})
		t.Logf("repaired after %v", took)
		eventually(t, 20*time.Second, "digests agree", func() bool {
			return s.nodes[0].replicated.Root() == s.nodes[1].replicated.Root() && s.nodes[1].replicated.Root() == s.nodes[2].replicated.Root()
		})
	})
}

func TestPushPullAloneRepairsEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		a := s.add(0)
		for i := range 500 {
			a.replicated.Set("ban", fmt.Sprint(i), []byte("x"), time.Now().Add(time.Hour))
		}
		time.Sleep(10 * time.Second)
		a.broadcasts.queue.Reset() // the gossip has nothing left to repeat
		b := s.add(1)
		s.converged(20 * time.Second)
		took := eventually(t, time.Second, "the new node has all entries before the first probe", func() bool {
			return len(b.replicated.List("ban")) == 500
		})
		t.Logf("after %v", took)
	})
}

func TestDeletionsAndExpiriesReachEveryone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		for i := range 3 {
			s.add(i)
		}
		s.converged(20 * time.Second)
		all := func(key, want string) func() bool {
			return func() bool {
				return !slices.ContainsFunc(s.nodes, func(n *simNode) bool { return get(n, "bypass", key) != want })
			}
		}
		s.nodes[0].replicated.Set("bypass", "a", []byte("on"), time.Now().Add(5*time.Second))
		s.nodes[1].replicated.Set("bypass", "b", []byte("on"), time.Time{})
		eventually(t, time.Second, "both are everywhere", func() bool { return all("a", "on")() && all("b", "on")() })
		s.nodes[2].replicated.Delete("bypass", "b")
		eventually(t, time.Second, "b is gone everywhere", all("b", ""))
		eventually(t, 6*time.Second, "a has expired everywhere", all("a", ""))
		eventually(t, 3*time.Second, "a tombstone is left", func() bool {
			st := s.nodes[0].Stats().Replicated
			return st.Live == 0 && st.Tombstones == 1
		})
	})
}

func TestTheLagOfEntriesIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		l := lan()
		l.Delay = 20 * time.Millisecond
		s.net.Shape(l)
		a, b := s.add(0), s.add(1)
		s.converged(20 * time.Second)
		a.replicated.Set("ban", "x", nil, time.Time{})
		time.Sleep(time.Second)
		if lag := b.Stats().Lag; lag < 20*time.Millisecond || lag > 25*time.Millisecond {
			t.Errorf("the lag is %v; the network takes 20ms", lag)
		}
		time.Sleep(3 * time.Minute)
		if lag := b.Stats().Lag; lag != 0 {
			t.Errorf("after three quiet minutes the largest lag is %v", lag)
		}
	})
}
