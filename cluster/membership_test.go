package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/internal/testkit/long"
)

func TestHalvesOfASplitFindEachOtherAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		s.net.Shape(lan())
		var left, right []string
		for i := range 6 {
			n := s.add(i)
			if i < 3 {
				left = append(left, n.addr)
			} else {
				right = append(right, n.addr)
			}
		}
		s.converged(20 * time.Second)
		s.net.Split(left, right)
		eventually(t, time.Minute, "each half is alone", func() bool { return s.alive(s.nodes, 3) })

		// This is long enough for the library to forget the dead members.
		time.Sleep(5 * time.Minute)
		set := func(n *simNode, key, value string) {
			t.Helper()
			if err := n.replicated.Set("ban", key, []byte(value), time.Time{}); err != nil {
				t.Fatal(err)
			}
		}
		set(s.nodes[0], "left", "1")
		set(s.nodes[5], "right", "2")
		set(s.nodes[0], "both", "older")
		time.Sleep(time.Second)
		set(s.nodes[5], "both", "newer")
		s.net.Heal()
		t.Logf("one cluster again after %v", s.converged(time.Minute))
		took := eventually(t, 30*time.Second, "both halves have all entries", func() bool {
			return !slices.ContainsFunc(s.nodes, func(n *simNode) bool {
				return get(n, "ban", "left") != "1" || get(n, "ban", "right") != "2" || get(n, "ban", "both") != "newer"
			})
		})
		t.Logf("entries agree %v later", took)
	})
}

// The node in the join list has been replaced. The others are complete without it.
func TestAJoinAddressThatIsGoneIsNoWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		var said strings.Builder // written by one goroutine at a time
		s.add(0)
		synctest.Wait() // until it listens; before that, the warning would be right
		s.add(1, func(o *Options) {
			o.Logger = slog.New(slog.NewTextHandler(&said, nil))
			o.Config.Join = append(o.Config.Join, "10.9.9.9:7946")
		})
		synctest.Sleep(3 * time.Minute)
		if failed := s.nodes[1].counters.joinFailures.Load(); failed < 5 || strings.Contains(said.String(), "no member reached") {
			t.Errorf("%d attempts have failed, and the log says:\n%s", failed, said.String())
		}
	})
}

func TestANodeThatStartsAloneKeepsTrying(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		var said strings.Builder // written by one goroutine at a time
		// Its join list has gw-0, which is not there.
		s.add(1, func(o *Options) { o.Logger = slog.New(slog.NewTextHandler(&said, nil)) })
		synctest.Sleep(3 * time.Minute)
		if log := said.String(); !strings.Contains(log, "no member reached") || strings.Contains(log, `\n`) {
			t.Errorf("the log does not say in one line why the node is alone:\n%s", log)
		}
		if c := &s.nodes[0].counters; c.joins.Load() < 10 || c.joinFailures.Load() != c.joins.Load() {
			t.Errorf("after 3m alone: %d attempts, %d failed", c.joins.Load(), c.joinFailures.Load())
		}
		s.add(0)
		t.Logf("joined %v after the other one started", s.converged(30*time.Second))
	})
}

func TestARestartIsANewIncarnation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		for i := range 3 {
			s.add(i)
		}
		s.converged(20 * time.Second)
		old := s.nodes[2]
		old.kill()
		s.nodes = s.nodes[:2]
		fresh := s.add(2) // at once, before the others have noticed
		if old.ID() == fresh.ID() || old.ID().Stable() != fresh.ID().Stable() {
			t.Fatalf("ids %v and %v: want the same name and another nonce", old.ID(), fresh.ID())
		}
		eventually(t, 10*time.Second, "the others know only the new incarnation", func() bool {
			for _, n := range s.nodes {
				_, have := n.Member(fresh.ID())
				_, had := n.Member(old.ID())
				if !have || had {
					return false
				}
			}
			return true
		})
	})
}

// The replacement starts while the old node is alive, suspect or dead to the others.
func TestTheSameNameAtANewAddressIsLetInWhenTheOldOneIsDead(t *testing.T) {
	long.Test(t)
	for _, size := range []int{3, 20} {
		for _, after := range []time.Duration{0, 3 * time.Second, 40 * time.Second} {
			t.Run(fmt.Sprintf("%d nodes, after %v", size, after), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { replaceUnderItsName(t, size, after) })
			})
		}
	}
}

func replaceUnderItsName(t *testing.T, size int, after time.Duration) {
	s := newSim(t, 1)
	defer s.stop()
	for i := range size {
		s.add(i)
	}
	s.converged(time.Minute)
	old, rest := s.nodes[size-1], slices.Clone(s.nodes[:size-1])
	old.kill()
	s.nodes = s.nodes[:size-1]
	time.Sleep(after)
	listing := func(id NodeID) (count int) {
		for _, n := range rest {
			if _, ok := n.Member(id); ok {
				count++
			}
		}
		return count
	}

	fresh := s.add(100, func(o *Options) { o.Name = old.Name() })
	eventually(t, time.Second, "the replacement has the members", func() bool { return len(fresh.members.others()) > 0 })
	eventually(t, time.Minute, "the old node is dead", func() bool {
		if listing(old.ID()) == len(rest) && fresh.NameTaken() == nil {
			t.Fatal("no member has the replacement, and it does not say so")
		}
		return listing(old.ID()) == 0
	})
	took := eventually(t, 5*time.Second, "all have the replacement", func() bool { return listing(fresh.ID()) == len(rest) })
	t.Logf("the name moved %v after the old node was dead", took)
	eventually(t, 5*time.Second, "it knows", func() bool { return fresh.NameTaken() == nil })
	eventually(t, 20*time.Second, "it stops applying", func() bool { return fresh.members.rival.Load() == nil })
}

func TestMembersThatTheGossipMissesLearnOfANewNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		littleGossip := func(o *Options) {
			o.Profile = func(c *memberlist.Config) { c.GossipNodes, c.RetransmitMult = 0, 0 }
		}
		for i := range 12 {
			s.add(i, littleGossip)
			s.converged(3 * time.Second)
		}
	})
}

func TestADeadMachineInTheJoinListDelaysNoJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		s.add(0)
		s.net.Cut(simAddr(1), simAddr(9))
		s.add(1, func(o *Options) { o.Config.Join = []string{simAddr(9), simAddr(0)} })
		s.converged(time.Second)
	})
}

func TestTwoNodesOfOneNameAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		var rival atomic.Value
		watched := s.add(0, func(o *Options) {
			o.Logger = logTo(func(l logLine) {
				if l.Rival != "" {
					rival.Store(l.Rival)
				}
			})
		})
		first := s.add(1)
		eventually(t, 10*time.Second, "the first is in", func() bool { return s.alive(s.nodes, 2) })
		second := s.add(2, func(o *Options) { o.Name = "gw-1" })
		eventually(t, 10*time.Second, "the conflict is reported", func() bool { return rival.Load() == second.addr })
		eventually(t, 10*time.Second, "the second knows it, too", func() bool { return second.counters.conflicts.Load() > 0 })
		for range 120 {
			time.Sleep(time.Second)
			if m, _ := watched.Member(first.ID()); m.Name == "" || m.State != Alive || first.NameTaken() != nil {
				t.Fatalf("the first owner lost its name: %+v, %v", m, first.NameTaken())
			}
			if err := second.NameTaken(); err == nil || !strings.Contains(err.Error(), first.addr) {
				t.Fatalf("the second says %v, want the address of the first", err)
			}
		}
		first.Leave(t.Context())
		first.kill()
		eventually(t, 3*time.Second, "the second gets the name", func() bool {
			_, ok := watched.Member(second.ID())
			return ok
		})
	})
}

func TestEventsReportJoinsSilenceLeavesAndFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		var mu sync.Mutex
		var seen []string
		saw := func(want string) func() bool {
			return func() bool {
				mu.Lock()
				defer mu.Unlock()
				return slices.Contains(seen, want)
			}
		}
		s.add(0, func(o *Options) {
			o.Logger = logTo(func(l logLine) {
				mu.Lock()
				defer mu.Unlock()
				seen = append(seen, l.Node+" "+strings.TrimPrefix(l.Msg, "member ")+" "+l.State)
			})
		})
		for i := 1; i < 4; i++ {
			s.add(i, func(o *Options) { o.Meta = []byte("hello") })
		}
		s.converged(20 * time.Second)
		eventually(t, time.Second, "gw-1 joined", saw("gw-1 joined alive"))
		if m, _ := s.nodes[0].Member(s.nodes[1].ID()); string(m.Meta) != "hello" {
			t.Errorf("meta data is %q", m.Meta)
		}

		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		s.nodes[1].Leave(ctx)
		s.nodes[1].kill()
		eventually(t, 5*time.Second, "gw-1 left", saw("gw-1 gone left"))

		s.nodes[2].kill()
		eventually(t, 10*time.Second, "gw-2 suspected", saw("gw-2 suspected suspect"))
		eventually(t, time.Minute, "gw-2 dead", saw("gw-2 gone dead"))

		// gw-3 cannot reach gw-0 for a while, and comes back before it is dead.
		s.net.Cut(s.nodes[3].addr, s.nodes[0].addr)
		eventually(t, 10*time.Second, "gw-3 suspected", saw("gw-3 suspected suspect"))
		s.net.Heal()
		eventually(t, time.Minute, "gw-3 is a member", func() bool { return s.nodes[0].Stats().Members[Alive] == 2 })
	})
}

// The announcement also reaches a node that joins later, and outlasts a partition.
func TestANodeThatIsKilledAfterItsAnnouncementHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		first, leaver := s.add(0), s.add(1)
		s.converged(20 * time.Second)
		sees := func(n *simNode, state State) func() bool {
			is := func(m Member) bool { return m.ID == leaver.ID() && m.State == state && m.Leaving }
			return func() bool { return slices.ContainsFunc(n.Members(), is) }
		}
		leaver.AnnounceLeave()
		eventually(t, time.Second, "the node itself knows it", sees(leaver, Alive))
		eventually(t, time.Second, "the first node knows it", sees(first, Alive))

		s.net.Cut(first.addr, leaver.addr)
		s.net.Cut(leaver.addr, first.addr)
		eventually(t, time.Minute, "silence counts as having left", sees(first, Left))
		time.Sleep(time.Minute) // gossip no longer repeats the announcement
		s.net.Heal()
		eventually(t, time.Minute, "it is back", sees(first, Alive))
		time.Sleep(time.Minute)

		late := s.add(2)
		eventually(t, 5*time.Second, "the late node knows it", sees(late, Alive))
		leaver.kill()
		eventually(t, time.Minute, "it has left for the first node", sees(first, Left))
		eventually(t, time.Minute, "it has left for the late node", sees(late, Left))
	})
}

// TestAnotherLabelOrKeyIsRefused checks invariant 1.
func TestAnotherLabelOrKeyIsRefused(t *testing.T) {
	for name, change := range map[string]func(*Options){
		"label": func(o *Options) { o.Config.Label = "staging" },
		"key":   func(o *Options) { o.Config.Secret = secretOf(2) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSim(t, 1)
				defer s.stop()
				inside := s.add(0)
				outside := s.add(1, change)
				time.Sleep(time.Minute)
				for _, n := range s.nodes {
					if st := n.Stats(); st.Members[Alive] != 1 || len(n.Members()) != 1 {
						t.Errorf("%s has members %v", n.Name(), n.Members())
					}
				}
				// A join sends no packets, so send one.
				outside.transport.WriteTo(make([]byte, 100), inside.addr)
				time.Sleep(time.Second)
				if d := inside.Stats().Dropped; d["wrong_"+name] == 0 {
					t.Errorf("dropped: %v, want wrong_%s", d, name)
				}
				if outside.counters.joinFailures.Load() == 0 {
					t.Error("no failed join was counted")
				}
			})
		})
	}
}

func TestClockSkewIsMeasuredAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, 1)
		defer s.stop()
		s.net.Shape(lan())
		late := func(d time.Duration) func(*Options) {
			return func(o *Options) { o.Now = func() time.Time { return time.Now().Add(d) } }
		}
		s.add(0)
		s.add(1, late(5*time.Second))
		s.add(2, late(10*time.Minute))
		s.converged(20 * time.Second)
		time.Sleep(5 * time.Second)
		for _, p := range s.nodes[0].Stats().Peers {
			want := map[string]time.Duration{"gw-1": 5 * time.Second, "gw-2": 10 * time.Minute}[p.Name]
			if d := p.Skew - want; d.Abs() > 5*time.Millisecond || p.RTT == 0 {
				t.Errorf("%s: skew %v, want %v", p.Name, p.Skew, want)
			}
		}
		for i, n := range s.nodes {
			n.replicated.Set("ban", fmt.Sprint(i), []byte("x"), time.Time{})
		}
		time.Sleep(10 * time.Second)
		if get(s.nodes[0], "ban", "1") == "" {
			t.Error("an entry from a clock 5s ahead was refused")
		}
		if get(s.nodes[0], "ban", "2") != "" || s.nodes[0].Stats().Replicated.Refused["ahead"] == 0 {
			t.Error("an entry from a clock 10m ahead was accepted")
		}
		if get(s.nodes[2], "ban", "0") == "" {
			t.Error("an entry from a clock behind was refused")
		}
		// The clock that is ahead has not moved the other nodes' stamps.
		s.nodes[0].replicated.Set("ban", "now", nil, time.Time{})
		if f, _ := s.nodes[0].replicated.Get("ban", "now"); time.Until(f.Written) > 6*time.Second {
			t.Errorf("this node's stamps are %v ahead", time.Until(f.Written))
		}
	})
}
