package sim

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

func TestMain(m *testing.M) {
	race.SkipPackage()
	debug.SetGCPercent(400) // most runs have a small heap, and much garbage
	m.Run()
}

// wantAtMost plays a scenario, in which no window may have more admissions than most.
func wantAtMost(t *testing.T, o Options, most int64) Result {
	t.Helper()
	r := Run(o)
	if r.Err != nil || r.Peak > most {
		t.Errorf("%d in a window, want at most %d: %v\n%+v", r.Peak, most, r.Err, o)
	}
	return r
}

func calmOptions(o Options) Options {
	return Options{Seed: 1, Nodes: 3, Keys: 1, Limit: 200, Window: 20 * time.Second, Redis: o.Redis, Rate: 15, For: 90 * time.Second}
}

func TestACalmCluster(t *testing.T) {
	for _, redis := range []bool{true, false} {
		t.Run(fmt.Sprintf("redis %v", redis), func(t *testing.T) {
			r := Run(calmOptions(Options{Redis: redis}))
			if r.Err != nil {
				t.Fatal(r.Err)
			}
			share := float64(r.Admitted) / float64(r.Exact)
			t.Logf("%+v: %.1f %% of exact, %.3f takes a request", r, 100*share, float64(r.Takes)/float64(r.Requests))
			if share < 1 {
				t.Errorf("%.3f of what an exact log admits", share)
			}
		})
	}
}

// eachSpread runs f with and without Redis, for each way to spread requests over the nodes.
func eachSpread(t *testing.T, f func(t *testing.T, o Options)) {
	for _, redis := range []bool{true, false} {
		for _, spread := range []Spread{Even, Zipf, Moving} {
			t.Run(fmt.Sprintf("redis %v, spread %d", redis, spread), func(t *testing.T) {
				f(t, Options{Seed: 1, Nodes: 3, Window: 20 * time.Second, Redis: redis, Spread: spread, Calm: true})
			})
		}
	}
}

// Tenants send requests at random for 70 % of their quota, which is at most 85 % in any window. Tokens at
// other nodes must come back in time.
func TestWhoStaysBelowTheQuotaIsNotRefused(t *testing.T) {
	long.Test(t)
	eachSpread(t, func(t *testing.T, o Options) {
		o.Keys, o.For = 2, 90*time.Second
		for _, o.Limit = range []int64{204, 5000} {
			o.Rate = float64(o.Keys) * 0.7 * float64(o.Limit) / o.Window.Seconds()
			r := Run(o)
			if r.Err != nil {
				t.Fatal(r.Err)
			}
			refused := r.Refused - (r.Requests - r.Exact)
			t.Logf("limit %d: %d of %d refused, %.4f takes a request", o.Limit, refused, r.Requests, float64(r.TakesSent)/float64(r.Requests))
			if refused > 0 {
				t.Errorf("limit %d: %d of %d refused", o.Limit, refused, r.Requests)
			}
		}
	})
}

// The nodes' processors are so busy that it takes milliseconds to process a message. Requests then wait and
// are not refused.
func TestBusyNodesRefuseNobodyBelowTheQuota(t *testing.T) {
	eachSpread(t, func(t *testing.T, o Options) {
		o.Keys, o.Limit, o.For, o.Busy = 6, 204, 90*time.Second, 2*time.Millisecond
		o.Rate = float64(o.Keys) * 0.6 * float64(o.Limit) / o.Window.Seconds()
		r := Run(o)
		t.Logf("%d of %d refused", r.Refused, r.Requests)
		if r.Err != nil || r.Refused > 0 {
			t.Errorf("%d of %d refused, %v", r.Refused, r.Requests, r.Err)
		}
	})
}

// All nodes of a cluster without Redis are upgraded, one after the other. The allocation tables move to the
// successors. So no tenant below its quota is refused, and no new term begins.
func TestUpgradesCostNothing(t *testing.T) {
	for s := range uint64(20) {
		o := Options{Seed: s, Nodes: 3, Keys: 4, Limit: 1000, Window: 20 * time.Second, For: 60 * time.Second, Calm: true}
		o.Rate = float64(o.Keys) * 0.3 * float64(o.Limit) / o.Window.Seconds()
		for i := range 6 {
			o.Faults = append(o.Faults, Fault{Kind: Upgrade, Node: i, At: time.Duration(15+6*i) * time.Second})
		}
		r := Run(o)
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		t.Logf("seed %d: %d of %d refused, %d terms", s, r.Refused, r.Requests, r.Terms)
		if r.Refused > 0 || r.Terms > 0 {
			t.Errorf("seed %d: %d of %d refused, %d terms", s, r.Refused, r.Requests, r.Terms)
		}
	}
}

func TestBurstsGetTheirQuota(t *testing.T) {
	eachSpread(t, func(t *testing.T, o Options) {
		o.Keys, o.Limit, o.Burst, o.For = 1, 500, 1.2, 200*time.Second
		r := Run(o)
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		share := float64(r.Admitted) / float64(r.Exact)
		t.Logf("%.2f %% of exact, %.3f takes a request", 100*share, float64(r.TakesSent)/float64(r.Requests))
		if share < 1 {
			t.Errorf("%.4f of what an exact log admits, want all", share)
		}
	})
}

// schedule makes the options of one random run.
func schedule(seed uint64) Options {
	rnd := rand.New(rand.NewPCG(seed, 77))
	o := Options{
		Seed: seed, Nodes: 3 + rnd.IntN(3), Keys: 1 + rnd.IntN(3), Limit: 20 + rnd.Int64N(300),
		Window: time.Duration(10+rnd.IntN(50)) * time.Second, Redis: rnd.IntN(3) > 0,
		Drift: []float64{0, 400e-6}[rnd.IntN(2)],
		For:   100 * time.Second, Loss: []float64{0, 0.02, 0.2}[rnd.IntN(3)],
	}
	o.Rate = 1.5 * float64(o.Limit) / o.Window.Seconds() * float64(o.Keys) * (0.5 + rnd.Float64())
	for range 1 + rnd.IntN(3) {
		f := Fault{
			Kind: FaultKind(rnd.IntN(int(Forget) + 1)), Node: rnd.IntN(o.Nodes), Other: rnd.IntN(o.Nodes),
			At: 12*time.Second + time.Duration(rnd.Int64N(int64(60*time.Second))),
		}
		f.Until = f.At + time.Duration(rnd.Int64N(int64(40*time.Second)))
		o.Faults = append(o.Faults, f)
	}
	for range rnd.IntN(4) {
		o.Faults = append(o.Faults, Fault{Kind: Upgrade, Node: rnd.IntN(o.Nodes), At: 12*time.Second + time.Duration(rnd.Int64N(int64(70*time.Second)))})
	}
	for i := range rnd.IntN(3) {
		// Other nodes take the place of these, or they come back.
		f := Fault{Kind: Leave, Node: rnd.IntN(o.Nodes), At: 12*time.Second + time.Duration(rnd.Int64N(int64(60*time.Second)))}
		if rnd.IntN(2) == 0 {
			f.Until = f.At + time.Duration(rnd.Int64N(int64(20*time.Second)))
		} else {
			o.Faults = append(o.Faults, Fault{Kind: Join, At: f.At - time.Duration(i)*6*time.Second})
		}
		o.Faults = append(o.Faults, f)
	}
	if rnd.IntN(4) == 0 {
		// Keys without traffic for a long time, and then with many requests at once.
		o.Burst, o.Pause = 0.2+2*rnd.Float64()*rnd.Float64(), time.Duration(rnd.Int64N(int64(o.Window)))
	}
	if rnd.IntN(4) == 0 {
		f := Fault{Kind: Roll, Other: rnd.IntN(3)}
		f.At = 12*time.Second + time.Duration(rnd.Int64N(int64(60*time.Second)))
		o.Faults = append(o.Faults, f)
	}
	if rnd.IntN(4) == 0 {
		o.Limit, o.Rate = 8*o.Limit, 8*o.Rate // so that nodes hold tokens in advance
	}
	if rnd.IntN(4) == 0 {
		// Two of five nodes fail at about the same time.
		o.Nodes, o.Redis = 5, false
		at, first := 15*time.Second+time.Duration(rnd.Int64N(int64(50*time.Second))), rnd.IntN(5)
		for _, node := range []int{first, first + 1 + rnd.IntN(4)} {
			at += time.Duration(rnd.Int64N(int64(2 * time.Second)))
			kind := []FaultKind{Die, Die, Cut, Pause}[rnd.IntN(4)]
			o.Faults = append(o.Faults, Fault{Kind: kind, Node: node, At: at, Until: at + time.Duration(rnd.IntN(40))*time.Second})
		}
	}
	if o.Limit < 400 && rnd.IntN(3) == 0 {
		o.Limit, o.Rate = o.Limit+400, o.Rate*float64(o.Limit+400)/float64(o.Limit) // so that leases stand
	}
	o.Disks = seed%2 == 1
	if rnd.IntN(5) == 0 {
		o.Distance = time.Duration(rnd.Int64N(int64(300 * time.Millisecond)))
	}
	if o.Limit < 400 && rnd.IntN(3) == 0 {
		// Many quiet tenants, at nodes that are older than a window: copies are rarely renewed, and lack early uses.
		o.Keys, o.Limit, o.Window = 20, 8+o.Limit/20, 8*time.Second+o.Window/4
		o.Rate = 1.3 * float64(o.Keys) * float64(o.Limit) / o.Window.Seconds()
	}
	if o.Limit < 100 && o.Burst == 0 && rnd.IntN(2) == 0 {
		// A window of seconds, which passes several times while the authority changes.
		o.Keys, o.Window = min(o.Keys, 3), time.Duration(1+rnd.IntN(9))*time.Second
		o.Limit = (2 + rnd.Int64N(8)) * int64(o.Window.Seconds())
		o.Rate = 1.5 * float64(o.Keys) * float64(o.Limit) / o.Window.Seconds()
	}
	return o
}

func TestRandomFaultsKeepTheLimit(t *testing.T) {
	long.Test(t)
	eachSeed(t, 6, strictShare, func(t *testing.T, s uint64) {
		o := schedule(s)
		if r := Run(o); r.Err != nil {
			t.Errorf("%v\n%+v", r.Err, o)
		}
	})
}

// All three keepers of a key die. A take reaches the new owner just as its wait for them ends, before its next tick.
func TestTheFirstGrantOfATermKnowsItsLosses(t *testing.T) {
	long.Test(t)
	const at = 17 * time.Second
	for seed := range uint64(60) {
		r := Run(Options{
			Seed: seed, Nodes: 7, Keys: 35, Limit: 30, Window: time.Minute, Rate: 100, For: 40 * time.Second, Calm: true,
			Drift:  400e-6,
			Faults: []Fault{{Kind: Die, Node: 2, At: at}, {Kind: Die, Node: 3, At: at}, {Kind: Die, Node: 4, At: at}},
		})
		if r.Err != nil {
			t.Error(r.Err)
		}
	}
}

func TestRandomFaultsKeepTheBoundOfTheAvailableMode(t *testing.T) {
	long.Test(t)
	most := 0.0
	eachSeed(t, 6, availableShare, func(t *testing.T, s uint64) {
		o := schedule(s)
		o.Available = true
		o.Rate *= 2
		r := Run(o)
		if most = max(most, float64(r.Peak)/float64(o.Limit)); r.Err != nil {
			t.Errorf("%v\n%+v", r.Err, o)
		}
	})
	t.Logf("at most %.2f times the limit in a window", most)
}

// A node leaves, and returns while another is cut off. If it led without becoming a voter, each of the three would later
// count as half of the cluster.
func TestThreeIsolatedNodesAreNotThreeHalves(t *testing.T) {
	for returns, cutOff := range []int{2, 0, 1} {
		o := Options{
			Seed: 1, Nodes: 3, Keys: 1, Limit: 300, Window: 30 * time.Second, Rate: 35, For: 200 * time.Second,
			Available: true, Calm: true, Disks: true,
			Faults: []Fault{
				{Kind: Leave, Node: returns, At: 15 * time.Second, Until: 35 * time.Second},
				{Kind: CutAll, Node: cutOff, At: 28 * time.Second},
				{Kind: CutAll, Node: returns, At: 90 * time.Second},
			},
		}
		s := start(o)
		r := s.run()
		s.close()
		// The two that were together last are the halves, and the third has its share.
		if last := int64(len(s.admits[0]) - s.first[0]); r.Err != nil || last > 2*o.Limit+o.Limit/3 {
			t.Errorf("node %d returns: %d in the last window: %v", returns, last, r.Err)
		}
	}
}

// Each new process of a node that is cut off spends a share of its own, and no more.
func TestEachRestartOfAnIsolatedNodeAddsAShare(t *testing.T) {
	const restarts = 4
	o := Options{
		Seed: 1, Nodes: 3, Keys: 1, Limit: 300, Window: 2 * time.Minute, Rate: 40, For: 130 * time.Second,
		Calm: true, Available: true, Faults: []Fault{{Kind: CutAll, Node: 1, At: 10 * time.Second}},
	}
	for i := range time.Duration(restarts) {
		at := (30 + 20*i) * time.Second
		o.Faults = append(o.Faults, Fault{Kind: Die, Node: 1, At: at, Until: at + time.Second})
	}
	wantAtMost(t, o, o.Limit+(1+restarts)*o.Limit/3)
}

// Two nodes are split, and the third serves its share while it drains.
func TestADrainingNodesShareAddsToAnEvenSplit(t *testing.T) {
	for seed := range uint64(10) {
		wantAtMost(t, Options{
			Seed: seed, Nodes: 3, Keys: 1, Limit: 60, Window: 30 * time.Second, Rate: 8, For: 180 * time.Second,
			Available: true, Calm: true, Disks: true,
			Faults: []Fault{
				{Kind: Leave, Node: 0, At: 15 * time.Second, Until: 35 * time.Second},
				{Kind: CutAll, Node: 2, At: 28 * time.Second},
				{Kind: Drain, Node: 1, At: 90 * time.Second, Until: 120 * time.Second},
			},
		}, 3*60)
	}
}

// Nodes whose wall clocks differ, and are stepped, go from one period to the next. No period admits more than
// the limit, and each new one has the whole limit.
func TestPeriodsOfTheCalendarKeepTheLimit(t *testing.T) {
	long.Test(t)
	eachSeed(t, 3, calendarShare, func(t *testing.T, s uint64) {
		o := schedule(s)
		o.Calendar = true
		o.Faults = append(o.Faults, Fault{Kind: Step, Node: int(s % 3), At: 30 * time.Second, Until: 50 * time.Second})
		if r := Run(o); r.Err != nil {
			t.Errorf("%v\n%+v", r.Err, o)
		}
	})
	eachSpread(t, func(t *testing.T, o Options) {
		o.Calendar, o.Keys, o.Limit, o.For = true, 2, 300, 90*time.Second
		o.Rate = float64(o.Keys) * 1.5 * float64(o.Limit) / o.Window.Seconds()
		r := Run(o)
		share := float64(r.Admitted) / float64(r.Exact)
		t.Logf("%.1f %% of exact, %.3f takes a request", 100*share, float64(r.TakesSent)/float64(r.Requests))
		if r.Err != nil || share < 1 {
			t.Errorf("%.3f of what an exact count admits, %v", share, r.Err)
		}
	})
}

// Bugs must be found; otherwise the runs above prove nothing.
func TestASeededBugIsFound(t *testing.T) {
	for name, bugs := range map[string]Bugs{
		"no fence": {NoFence: true}, "early stamp": {EarlyStamp: true}, "double return": {DoubleReturn: true},
	} {
		t.Run(name, func(t *testing.T) {
			const runs = 50
			for s := range uint64(runs) {
				o := schedule(s)
				o.Bugs = bugs
				if bugs.NoFence {
					// The node wakes up with tokens that were reclaimed while it slept.
					o.Window = 20 * time.Second // it has a lease when it falls asleep, and the write-off ends in time
					o.Limit, o.Rate, o.Burst = 4000, 6000*float64(o.Keys)/o.Window.Seconds(), 0
					o.Faults = []Fault{{Kind: Pause, Node: int(s), At: 20 * time.Second, Until: 80 * time.Second}}
				}
				if found(o) {
					t.Logf("found by seed %d", s)
					return
				}
			}
			t.Errorf("not found in %d runs", runs)
		})
	}
}

// found runs o, and reports whether it exceeded a limit or broke an invariant of the state machine.
func found(o Options) (yes bool) {
	defer func() { yes = yes || recover() != nil }()
	return Run(o).Err != nil
}

func TestASeedGivesOneRun(t *testing.T) {
	long.Test(t)
	eachSeed(t, 3, sameRunShare, func(t *testing.T, s uint64) {
		if a, b := Run(schedule(s)), Run(schedule(s)); fmt.Sprint(a) != fmt.Sprint(b) {
			t.Errorf("seed %d: %+v, then %+v", s, a, b)
		}
	})
}
