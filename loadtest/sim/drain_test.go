package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter"
)

// deploy is a cluster in which some nodes are to stop. One tenant has a quota of deployLimit in an hour.
type deploy struct {
	*Simulation
	t         *testing.T
	old, stay []*node
}

const (
	deployLimit = 1000
	gracePeriod = 10 * time.Second // after which an orchestrator kills
)

// eachDeploy plays a test in both modes, with and without Redis, with so many nodes that stop and that stay.
func eachDeploy(t *testing.T, old, stay int, play func(*deploy)) {
	for _, available := range []bool{false, true} {
		for _, redis := range []bool{false, true} {
			name := fmt.Sprintf("%d stop, %d stay, available %v, redis %v", old, stay, available, redis)
			t.Run(name, func(t *testing.T) {
				first := long.Seed(t, 0)
				for s := first; s < first+3; s++ {
					d := &deploy{t: t, Simulation: start(Options{
						Seed: s, Nodes: 3, Keys: 1, Limit: deployLimit, Window: time.Hour, Calm: true, Disks: true,
						Redis: redis, Available: available,
					})}
					for len(d.nodes) < old+stay {
						d.join()
					}
					mixed := slices.Clone(d.nodes) // the first node proposes the terms
					d.rnd.Shuffle(len(mixed), func(i, j int) { mixed[i], mixed[j] = mixed[j], mixed[i] })
					d.old, d.stay = mixed[:old], mixed[old:]
					d.wait(warmUp)
					play(d)
					if d.Err != nil {
						t.Error(d.Err)
					}
				}
			})
		}
	}
}

// ask sends so many requests to the nodes in turn, and returns how many were admitted.
func (d *deploy) ask(requests int, nodes []*node) int64 {
	before := d.Admitted
	for i := range requests {
		d.sendTo(nodes[i%len(nodes)], 0)
		d.wait(20 * time.Millisecond)
	}
	d.wait(2 * time.Second)
	return d.Admitted - before
}

func (d *deploy) want(what string, got, want int64) {
	d.t.Helper()
	if got != want {
		d.t.Errorf("seed %d, %s: %d admitted, want %d", d.Seed, what, got, want)
	}
}

// drain begins the stop of the old nodes, and waits until they have announced it.
func (d *deploy) drain() {
	d.t.Helper()
	for _, n := range d.old {
		n.drain()
	}
	d.wait(3 * time.Second)
	if slices.ContainsFunc(d.old, func(n *node) bool { return !n.announced }) {
		d.t.Fatalf("seed %d: the heirs have not confirmed the counts", d.Seed)
	}
}

func (d *deploy) kill() {
	for _, n := range d.old {
		n.end()
	}
}

// split cuts all links between some nodes and the others, or repairs them.
func (d *deploy) split(some []*node, apart bool) {
	for _, n := range d.nodes {
		for _, o := range d.nodes {
			n.oneWay[o.id] = apart && slices.Contains(some, n) != slices.Contains(some, o)
		}
	}
}

// hold reserves local tokens for a request in flight, and returns the function that settles its cost.
func (d *deploy) hold(n *node, held int64) (settle func(cost int64)) {
	d.t.Helper()
	b := n.buckets[0]
	if tokens := b.state().Tokens; tokens < held {
		d.t.Fatalf("seed %d: the node has only %d tokens", d.Seed, tokens)
	}
	q := &request{cost: 1, hold: &limiter.Hold{Tokens: held, Whole: true}}
	b.request(q)
	n.flush()
	return func(cost int64) {
		q.settle(cost)
		n.flush()
	}
}

// A deploy of three for three, and scale-ins. No request is rejected below the quota, not even just after the kill.
func TestAKillDuringTheDrainIsAStop(t *testing.T) {
	for _, size := range [][2]int{{3, 3}, {2, 1}, {4, 2}} {
		eachDeploy(t, size[0], size[1], func(d *deploy) {
			d.want("before the stop", d.ask(100, d.nodes), 100)
			for _, n := range d.old {
				n.drain()
			}
			d.after(gracePeriod, d.kill)
			d.want("during the drain and after the kill", d.ask(800, d.stay), 800)
			d.want("the rest of the quota", d.ask(200, d.stay), deployLimit-900)
		})
	}
}

// The request costs nothing, less than its hold, as much, or more. Its node is killed a moment after it has ended.
func TestACostThatEndsAfterTheHandOverCountsOnce(t *testing.T) {
	for _, cost := range []int64{0, 1, 4, 300} {
		eachDeploy(t, 3, 3, func(d *deploy) {
			d.want("before the stop", d.ask(30, d.old), 30)
			settle := d.hold(d.old[0], 4)
			d.drain()
			d.wait(20 * time.Second)
			settle(cost)
			d.wait(200 * time.Millisecond)
			d.kill()
			d.want(fmt.Sprint("after a cost of ", cost), d.ask(1200, d.stay), deployLimit-30-cost)
		})
	}
}

// The others take the node for gone, and use up the quota. They must not give away what its request holds.
func TestACostThatEndsBehindAPartitionCounts(t *testing.T) {
	eachDeploy(t, 1, 2, func(d *deploy) {
		d.want("before the stop", d.ask(30, d.old), 30)
		settle := d.hold(d.old[0], 4)
		d.drain()
		d.want("during the drain", d.ask(deployLimit-40, d.stay), deployLimit-40)
		d.split(d.old, true)
		d.wait(5500 * time.Millisecond)
		d.want("during the partition", d.ask(20, d.stay), 6)
		settle(4)
		d.split(d.old, false)
		d.wait(3 * time.Second)
		d.kill()
		d.wait(time.Minute)
		d.want("afterwards", d.ask(20, d.stay), 0)
	})
}

// Two heirs are a majority of those that stay. The third must not find another one with the three nodes that drain.
func TestAPartitionDuringTheDrainLeavesOneAuthority(t *testing.T) {
	eachDeploy(t, 3, 3, func(d *deploy) {
		d.want("before the stop", d.ask(60, d.nodes), 60)
		d.drain()
		two, third := d.stay[:2], d.stay[2]
		sides := make([]int, len(d.nodes))
		for _, n := range two {
			sides[n.id] = 1
		}
		d.beginSplit(Fault{Sides: sides, NoRedis: []int{1}})
		d.wait(25 * time.Second)
		if third.node.Ready(third.clock()) || !two[0].node.Ready(two[0].clock()) {
			d.t.Errorf("seed %d: only the side with two heirs should have an authority", d.Seed)
		}
		d.ask(2500, d.stay)
		most := int64(deployLimit)
		if d.Available {
			most *= 2
		}
		if d.Peak > most {
			d.t.Errorf("seed %d: %d admitted, want at most %d", d.Seed, d.Peak, most)
		}
	})
}

// Nodes that were killed without a stop keep their votes. These are the two ways out that the status names.
func TestStrictGoesOnAfterAMajorityIsGone(t *testing.T) {
	for name, wayOut := range map[string]func(*deploy){
		"one of them starts again": func(d *deploy) { d.old[0].boot() },
		"the others stop and start": func(d *deploy) {
			for _, n := range d.stay {
				n.leave()
			}
			d.wait(gracePeriod)
			for _, n := range d.stay {
				n.boot()
			}
		},
	} {
		eachDeploy(t, 3, 3, func(d *deploy) {
			if d.Available {
				return // half of the nodes go on by themselves
			}
			d.kill()
			d.wait(30 * time.Second)
			d.want("without a majority", d.ask(30, d.stay), 0)
			wayOut(d)
			d.wait(30 * time.Second)
			if !d.Redis { // all copies of the quota may be gone, of which the status tells next
				for _, n := range d.nodes {
					n.node.LiftLosses(n.clock(), 0)
				}
			}
			d.want(name, d.ask(30, d.stay), 30)
		})
	}
}

// Each stop and each crash of a schedule begins with a drain instead, during which the node still gets requests.
func TestDrainsOutlastRandomFaults(t *testing.T) {
	eachSeed(t, 3, drainsShare, func(t *testing.T, s uint64) {
		o := schedule(s)
		o.Available = s%2 == 1
		for i, f := range o.Faults {
			if f.Kind == Leave || f.Kind == Die {
				o.Faults[i].Kind = Drain
			}
		}
		if r := Run(o); r.Err != nil || r.Admitted == 0 {
			t.Errorf("%v\n%+v", r.Err, o)
		}
	})
}
