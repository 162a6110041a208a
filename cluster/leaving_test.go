package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

// knownAs returns what a node knows about the incarnation of another one.
func (sn *simNode) knownAs(other *simNode) Member {
	for _, m := range sn.Members() {
		if m.ID == other.ID() {
			return m
		}
	}
	return Member{}
}

func TestAReplacementLearnsThatAKilledNodeHasLeft(t *testing.T) {
	for name, announce := range map[string]func(*Node){
		"this version": (*Node).AnnounceLeave,
		"0.7.0":        func(n *Node) { n.broadcasts.spread("leaving", frame{kind: kindLeaving}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSim(t, 1)
			defer s.stop()
			s.add(0)
			leaver := s.add(1)
			s.converged(20 * time.Second)
			announce(leaver.Node)
			time.Sleep(time.Minute) // gossip no longer repeats the announcement
			leaver.kill()

			late := s.add(2)
			eventually(t, time.Minute, "it has gone", func() bool { return late.knownAs(leaver).State >= Dead })
			if m := late.knownAs(leaver); m.State != Left || m.Leaving {
				t.Errorf("%s: it is %v with Leaving %t, want left without", name, m.State, m.Leaving)
			}

			next := s.add(1)
			eventually(t, time.Minute, "it has restarted", func() bool { return late.knownAs(next).ID != 0 })
			next.kill()
			time.Sleep(time.Minute)
			if state := late.knownAs(next).State; state != Dead {
				t.Errorf("%s: the next incarnation has crashed and is %v, want dead", name, state)
			}
		})
	}
}

func TestANodeThatWasCutOffLearnsThatAMemberHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		witness, leaver, away := s.add(0), s.add(1), s.add(2)
		s.converged(20 * time.Second)
		for _, n := range []*simNode{witness, leaver} {
			s.net.Cut(n.addr, away.addr)
			s.net.Cut(away.addr, n.addr)
		}
		eventually(t, time.Minute, "it counts as dead", func() bool { return away.knownAs(leaver).State == Dead })
		leaver.Leave(t.Context())
		leaver.kill()
		time.Sleep(time.Minute)
		s.net.Heal()
		eventually(t, time.Minute, "it has left", func() bool { return away.knownAs(leaver).State == Left })
	})
}
