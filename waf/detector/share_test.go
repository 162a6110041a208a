package detector

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"sluice/waf/bans"
)

// newCluster returns n nodes that receive each other's counts at once. Each has its own bans, as if gossip had not
// delivered them yet.
func newCluster(t *testing.T, n int, detector string) []*rig {
	var nodes []*rig
	for range n {
		nodes = append(nodes, newRig(t, detector))
	}
	for _, r := range nodes {
		r.SetSender(func(message []byte) {
			if len(message) > shareMessage {
				t.Errorf("a message of %d bytes", len(message))
			}
			for _, other := range nodes {
				if other != r {
					other.Receive(message, r.now)
				}
			}
		})
	}
	return nodes
}

// Invariant 6.
func TestFaultsAddUpOverNodes(t *testing.T) {
	for _, address := range []string{"203.0.113.7", "2001:db8::7"} {
		nodes := newCluster(t, 3, "mode: enforce")
		target := targetOf(netip.MustParseAddr(address)).String()
		for i := range 20 {
			r := nodes[i%3]
			r.see(AuthFailure, address, credential("one"))
			r.sharing.flush()
			for k, r := range nodes {
				if i < 19 && r.banned(target) != nil {
					t.Fatalf("%s: node %d bans it after %d", address, k, i+1)
				}
			}
		}
		for k, r := range nodes {
			if e := r.banned(target); e == nil || e.Strikes != 1 {
				t.Errorf("%s: node %d: %+v", address, k, e)
			}
			if len(r.found) != 1 || r.found[0].Rule != BruteForce {
				t.Errorf("%s: node %d found %+v", address, k, r.found)
			}
		}
	}
}

func TestASingleFaultIsNotShared(t *testing.T) {
	nodes := newCluster(t, 2, "mode: enforce")
	sent := 0
	nodes[0].SetSender(func([]byte) { sent++ })
	for i := range 100 {
		nodes[0].see(AuthFailure, fmt.Sprintf("203.0.113.%d", i))
		nodes[0].see(Refused, "203.0.113.200", path(fmt.Sprint("/", i))) // distinct things are not shared
	}
	nodes[0].sharing.flush()
	if sent != 0 {
		t.Errorf("%d messages", sent)
	}
	nodes[0].see(AuthFailure, "203.0.113.1")
	nodes[0].sharing.flush()
	nodes[0].sharing.flush()
	if sent != 1 {
		t.Errorf("%d messages, want 1", sent)
	}
}

// A node that saw no fault of a client does not ban it for the counts of others. A node that knows of the ban does
// not report it again.
func TestOnlyWhoSawItFindsIt(t *testing.T) {
	nodes := newCluster(t, 3, "mode: enforce")
	const attacker = "203.0.113.66"
	for range 20 {
		nodes[0].see(Attack, attacker)
		nodes[0].sharing.flush()
	}
	for k, r := range nodes {
		if want := map[bool]int{true: 1, false: 0}[k == 0]; len(r.found) != want*2 { // 10 each
			t.Errorf("node %d found %d, want %d", k, len(r.found), want*2)
		}
	}
	nodes[1].see(Attack, attacker)
	for range 9 {
		nodes[0].see(Attack, attacker)
	}
	nodes[0].sharing.flush()
	if r := nodes[1]; len(r.found) != 1 || r.found[0].Target.Value != attacker {
		t.Errorf("found %+v", r.found)
	}
	if nodes[2].banned(attacker) != nil {
		t.Error("a node that saw no fault bans the client")
	}
}

func TestAFloodOfFaultsIsBounded(t *testing.T) {
	nodes := newCluster(t, 1, "mode: enforce")
	r, messages := nodes[0], 0
	r.SetSender(func(m []byte) { messages++ })
	for i := range 3 * shareWaiting {
		at := netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}).String()
		r.see(AuthFailure, at)
		r.see(AuthFailure, at)
	}
	r.sharing.flush()
	if n := len(r.sharing.waiting); messages != shareAtOnce || n > shareWaiting || r.sharing.dropped.Load() != 2*2*shareWaiting {
		t.Errorf("%d messages, %d waiting, %d dropped", messages, n, r.sharing.dropped.Load())
	}
}

func TestRunSharesTenTimesASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "mode: enforce")
		at := make(chan time.Time, 10)
		r.SetSender(func([]byte) { at <- time.Now() })
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- r.Run(ctx) }()
		began := time.Now()
		r.see(AuthFailure, "203.0.113.7")
		r.see(AuthFailure, "203.0.113.7")
		if took := (<-at).Sub(began); took > shareTick {
			t.Errorf("sent after %v", took)
		}
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func FuzzHear(f *testing.F) {
	s := sharer{}
	s.add(sharedCount{BruteForce, bans.Address, "203.0.113.7", ""}, 3)
	s.add(sharedCount{Attacks, bans.Subject, "auth0|ann", "acme"}, 300)
	f.Add(s.nextMessage())
	f.Add([]byte{shareVersion, 0, 0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01, 1, 'a'})
	f.Add([]byte{shareVersion, 200, 200, 1, 0xff, 0x01, 'x'})
	f.Fuzz(func(t *testing.T, message []byte) {
		r := newRig(t, "mode: enforce")
		r.Receive(message, r.now)
		eachSharedCount(message, func(t2 sharedCount, n uint32) {
			var again sharer
			again.add(t2, n)
			eachSharedCount(again.nextMessage(), func(t3 sharedCount, m uint32) {
				if t3 != t2 || m != n {
					t.Errorf("%v %d became %v %d", t2, n, t3, m)
				}
			})
		})
	})
}
