package cluster

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cluster/simnet"
	"sluice/internal/testkit/long"
)

// far is a link between regions, with one packet in a hundred lost.
func far(rtt time.Duration) simnet.Link {
	return simnet.Link{Delay: rtt / 2, Jitter: rtt / 20, Loss: 0.01}
}

func TestMembershipIsStableOverRegions(t *testing.T) {
	long.Test(t)
	for _, rtt := range []time.Duration{80 * time.Millisecond, 300 * time.Millisecond} {
		t.Run(rtt.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSim(t, 1)
				defer s.stop()
				s.net.Shape(far(rtt))
				var alarms atomic.Int64
				log := logTo(func(l logLine) {
					if l.Msg == "member gone" || l.Msg == "member suspected" {
						alarms.Add(1)
					}
				})
				for i := range 9 {
					s.add(i, func(o *Options) { o.Logger = log })
				}
				t.Logf("the nodes see each other after %v", s.converged(time.Minute))
				time.Sleep(5 * time.Minute)
				if got := alarms.Load(); got != 0 {
					t.Errorf("members were suspect or dead %d times", got)
				}

				if err := s.nodes[0].replicated.Set("ban", "k", []byte("x"), time.Now().Add(time.Hour)); err != nil {
					t.Fatal(err)
				}
				took := eventually(t, 2*time.Second, "the entry is on all nodes", func() bool {
					return !slices.ContainsFunc(s.nodes, func(n *simNode) bool { return get(n, "ban", "k") != "x" })
				})
				t.Logf("an entry is on all nodes after %v", took)

				dead := s.nodes[8]
				dead.kill()
				took = eventually(t, time.Minute, "the death is noticed", func() bool {
					_, listed := s.nodes[0].Member(dead.ID())
					return !listed
				})
				t.Logf("a node is dead after %v", took)
			})
		})
	}
}

// The library's own messages and the probes: what a node sends does not grow with the cluster.
func TestIdlePacketsOfANodeAreFew(t *testing.T) {
	long.Test(t)
	const measured = 30 * time.Second
	for _, size := range []int{7, 30} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSim(t, 1)
				defer s.stop()
				s.net.Shape(lan())
				for i := range size {
					s.add(i)
					time.Sleep(37 * time.Millisecond) // real nodes do not tick at the same moment
				}
				s.converged(time.Minute)
				time.Sleep(10 * time.Second)
				var packets atomic.Int64
				s.net.Tap(func(_, _ string, _ []byte) { packets.Add(1) })
				time.Sleep(measured)
				each := float64(packets.Load()) / float64(size) / measured.Seconds()
				t.Logf("%.1f packets a second from each node", each)
				// Of seven nodes: six probes, six echoes, and the library's ping and ack.
				if each > 15 || !s.alive(s.nodes, size) {
					t.Errorf("%.1f packets a second, want at most 15, and all members alive", each)
				}
				for _, p := range s.nodes[0].Stats().Peers {
					if p.RTT == 0 {
						t.Errorf("the clock of %s was never measured", p.Name)
					}
				}
			})
		})
	}
}
