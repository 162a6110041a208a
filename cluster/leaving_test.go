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

func TestOnlyTheNodesThatKnewAMemberReportItsEnd(t *testing.T) {
	for _, end := range []State{Left, Dead} {
		synctest.Test(t, func(t *testing.T) {
			s := newSim(t, 1)
			defer s.stop()
			witness, old := s.add(0), s.add(1)
			s.converged(20 * time.Second)
			if end == Left {
				old.AnnounceLeave()
			}
			time.Sleep(time.Minute) // gossip no longer repeats the announcement
			old.kill()

			late := s.add(2)
			eventually(t, time.Minute, "the late node knows it", func() bool { return late.knownAs(old).ID != 0 })
			time.Sleep(time.Minute)
			if m := late.knownAs(old); m.ID != 0 {
				t.Errorf("the late node lists it as %v, want it unlisted", m.State)
			}
			if state := witness.knownAs(old).State; state != end {
				t.Errorf("the witness lists it as %v, want %v", state, end)
			}

			next := s.add(1)
			eventually(t, time.Minute, "it has restarted", func() bool { return late.knownAs(next).ID != 0 })
			next.kill()
			time.Sleep(time.Minute)
			if state := late.knownAs(next).State; state != Dead {
				t.Errorf("the next incarnation has crashed and is %v, want dead", state)
			}
		})
	}
}
