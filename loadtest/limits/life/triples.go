package life

import (
	"math/rand/v2"
	"slices"
	"time"
)

// operations are the changes of which Triples has every sequence.
var operations = []Kind{
	AddNodes, RemoveNodes, ReplaceNodes, UpgradeAndDrain, RestartAll, MoveRedis,
	KillNode, KillDraining, LoseDisk, RestartLoseDisk, KillAll, KillRedis, OldRedis, LateMessages,
}

// farApart is longer than a node needs to give up on a dead one.
const farApart = 30 * time.Second

// shortRest is longer than the 2 s that a new authority needs to see that a dead node is back, and to free its lease.
const shortRest = 3 * time.Second

// Triples returns lives with every sequence of three operations: close together and far apart, with Redis and, unless an
// operation needs it, without. The mode alternates, and an odd seed gives each life the other one.
func Triples(seed uint64) (lives []Life) {
	n := len(operations)
	for _, redis := range []bool{true, false} {
		for i := range n * n * n {
			a, b, c := i/n/n, i/n%n, i%n
			for turn, hurried := range []bool{true, false} {
				l := Life{Seed: seed<<16 + uint64(len(lives)), Redis: redis, Rest: farApart}
				l.Strict = (seed+uint64(a+b+c+turn))%2 == 1
				if l.fill(hurried, operations[a], operations[b], operations[c]) {
					lives = append(lives, l)
				}
			}
		}
	}
	return lives
}

// fill gives a life three tenants, a change of each kind, and as few nodes as these need. It reports whether the life
// can have the changes.
func (l *Life) fill(hurried bool, kinds ...Kind) bool {
	l.Tenants = []Tenant{
		{Name: "hourly", Tier: "standard"}, {Name: "trial", Tier: "trial"},
		{Name: "prepaid", Tier: "prepaid", Credit: 1000},
	}
	l.Nodes = MinNodes
	growth := map[Kind]int{AddNodes: 1, RemoveNodes: -1}
	added := 0
	for _, kind := range kinds {
		added += growth[kind]
		l.Nodes = max(l.Nodes, MinNodes-added)
	}
	g := generator{rnd: rand.New(rand.NewPCG(l.Seed, 3)), nodes: l.Nodes, redis: l.Redis}
	for i, kind := range kinds {
		before := g.nodes
		c, possible := g.change(kind)
		if !possible {
			return false
		}
		if growth[kind] != 0 {
			c.Nodes = c.Nodes[:1]
			g.nodes = before + growth[kind]
		}
		c.Hurried = hurried && i < len(kinds)-1
		l.Changes = append(l.Changes, c)
	}
	return true
}

// Rough returns the cluster and the tenants of Generate, with changes of all kinds that the simulation plays.
func Rough(seed uint64) Life {
	l := Generate(seed)
	l.Changes = nil
	l.Rest = shortRest
	simulated := append([]Kind{UpgradeAndDrain, KillDrained}, simulatedFaults...)
	kinds := slices.Concat(planned, faults, simulated, simulated)
	g := generator{rnd: rand.New(rand.NewPCG(seed, 68)), nodes: l.Nodes, redis: l.Redis}
	for len(l.Changes) < 5 {
		if c, possible := g.change(pick(g.rnd, kinds)); possible {
			l.Changes = append(l.Changes, c)
		}
	}
	return l
}

// Short returns a life with three changes and three tenants. It has more changes for its cost than the others.
func Short(seed uint64) Life {
	rnd := rand.New(rand.NewPCG(seed, 69))
	l := Life{Seed: seed, Strict: rnd.IntN(3) > 0, Nodes: MinNodes + rnd.IntN(3), Redis: rnd.IntN(2) == 0, Rest: shortRest}
	l.Tenants = []Tenant{
		{Name: "hourly", Tier: "standard"}, {Name: "monthly", Tier: pick(rnd, monthly)}, {Name: "small", Tier: "small"},
	}
	kinds := slices.Concat(planned, []Kind{UpgradeAndDrain, KillNode, KillDraining, KillRedis, FlushRedis})
	g := generator{rnd: rnd, nodes: l.Nodes, redis: l.Redis}
	for len(l.Changes) < 3 {
		if c, possible := g.change(pick(rnd, kinds)); possible {
			l.Changes = append(l.Changes, c)
		}
	}
	return l
}

// Single returns a life with one change of the nodes or the authority. The rules are sharpest after one fault, and such
// lives are so cheap that a run meets rare races in each kind of change.
func Single(seed uint64) Life {
	rnd := rand.New(rand.NewPCG(seed, 70))
	l := Life{Seed: seed, Strict: rnd.IntN(3) > 0, Rest: shortRest}
	third := []Tenant{
		{Name: "small", Tier: "small"}, {Name: "small", Tier: "small"},
		{Name: "metered", Tier: "metered"}, {Name: "prepaid", Tier: "prepaid", Credit: 1000},
	}
	l.Tenants = []Tenant{{Name: "hourly", Tier: "standard"}, {Name: "trial", Tier: "trial"}, pick(rnd, third)}
	kind := pick(rnd, slices.Concat(operations, []Kind{Upgrade, AddRedis, RemoveRedis, FlushRedis}))
	if rnd.IntN(4) == 0 {
		kind = MoveRedis // with two servers that may both grant, it has the most races
	}
	for {
		l.Nodes = pick(rnd, []int{3, 3, 3, 4, 5})
		l.Redis = rnd.IntN(2) == 0
		g := generator{rnd: rnd, nodes: l.Nodes, redis: l.Redis}
		if c, possible := g.change(kind); possible {
			l.Changes = []Change{c}
			return l
		}
	}
}
