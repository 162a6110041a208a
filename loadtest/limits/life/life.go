package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Life is a cluster and what happens to it.
type Life struct {
	Seed    uint64
	Strict  bool // limits.partition
	Nodes   int  // at the start
	Redis   bool // at the start
	Tenants []Tenant
	Changes []Change
	// OnlyCheap says that all requests cost 1.
	OnlyCheap bool
	// Thrifty says that each tenant sends only a few requests for each change, so that its allowance lasts for many.
	Thrifty bool
	// Rest is the time without requests after each change that is not hurried.
	Rest time.Duration
}

// MinNodes is cluster.nodes. No life has fewer.
const MinNodes = 3

const maxNodes = 8

// Tier is a quota.
type Tier struct {
	Requests int64
	Monthly  bool // otherwise by the hour
	Overage  int64
}

// Tiers returns the tiers at the start of a life.
func Tiers() map[string]Tier {
	return map[string]Tier{
		"small":      {Requests: 150}, // too small for a lease, and 1 % of it is one request
		"standard":   {Requests: 1000},
		"premium":    {Requests: 5000},
		"enterprise": {Requests: 10000},
		"trial":      {Requests: 120, Monthly: true},
		"free":       {Requests: 1000, Monthly: true},
		"pro":        {Requests: 3000, Monthly: true},
		"metered":    {Requests: 2000, Monthly: true, Overage: 500},
		"prepaid":    {Requests: 100, Monthly: true},
		"large":      {Requests: 60_000, Monthly: true},
		"wholesale":  {Requests: 20_000, Monthly: true, Overage: 40_000},
	}
}

// A tenant moves only between tiers that share a count.
var (
	hourly  = []string{"standard", "premium", "enterprise"}
	monthly = []string{"trial", "free", "pro"}
)

// Tenant is a customer.
type Tenant struct {
	Name   string
	Tier   string // in its first token
	Credit int64  // requests that it has bought in advance
}

// Kind is the kind of a Change.
type Kind string

// Planned changes.
const (
	AddNodes       Kind = "add nodes"
	RemoveNodes    Kind = "remove nodes at once"
	ReplaceNodes   Kind = "replace nodes in turn, with empty folders"
	Upgrade        Kind = "upgrade nodes in turn"
	RestartAll     Kind = "restart all nodes at once"
	SaveJournal    Kind = "restart a node, and keep a copy of its journal"
	OldJournal     Kind = "restart a node with the copy of its journal"
	AddRedis       Kind = "add Redis"
	RemoveRedis    Kind = "remove Redis"
	MoveRedis      Kind = "move to another Redis"
	TierByToken    Kind = "change a tier by token"
	TierByOperator Kind = "change a tier by operator"
	EditLimit      Kind = "edit a limit, on one node first"
)

// Faults.
const (
	KillNode   Kind = "kill a node and start it again"
	KillAll    Kind = "kill all nodes and start them again"
	ReplaceAll Kind = "replace all nodes at once, with empty folders"
	FlushRedis Kind = "flush Redis"
	KillRedis  Kind = "kill Redis and start it empty"
)

// Changes that only the simulation plays. The first two are planned.
const (
	UpgradeAndDrain Kind = "upgrade nodes in turn, while their predecessors drain"
	KillDrained     Kind = "kill a draining node after its handover, and start it again"
	KillDraining    Kind = "kill a node at the start of its drain, and start it again"
	LoseDisk        Kind = "kill a node and start it with an empty folder"
	RestartLoseDisk Kind = "restart all nodes at once, one with an empty folder"
	OldRedis        Kind = "restart Redis from an old snapshot"
	RestartFlushed  Kind = "stop all nodes, empty Redis, and start them"
	LateMessages    Kind = "delay all messages for a while"
)

// isFault reports whether a change is a fault or an overload.
func (k Kind) isFault() bool {
	return slices.Contains(faults, k) || slices.Contains(simulatedFaults, k)
}

var (
	planned = []Kind{
		AddNodes, RemoveNodes, ReplaceNodes, Upgrade, RestartAll, AddRedis, RemoveRedis, MoveRedis,
		TierByToken, TierByOperator, EditLimit,
	}
	faults          = []Kind{KillNode, KillAll, ReplaceAll, FlushRedis, KillRedis}
	simulatedFaults = []Kind{KillDraining, LoseDisk, RestartLoseDisk, OldRedis, RestartFlushed, LateMessages}
)

// Change is one thing that happens.
type Change struct {
	Kind Kind
	// Nodes are those that are removed, replaced, upgraded or killed, by their position among the running nodes. Of
	// added nodes, only the number counts.
	Nodes []int
	// ByRestart says that a change of Redis reaches the nodes by restarts in turn, and not by upgrades.
	ByRestart bool
	// ToThisVersion says that real processes of a release come back from RestartAll as this version.
	ToThisVersion bool
	// Stormy says that messages are slow or lost during the change.
	Stormy bool
	// Hurried says that the next change follows at once, before the cluster has come to rest.
	Hurried  bool
	Tenant   int
	Tier     string
	Requests int64 // of the edited tier
}

func (c Change) String() string {
	if c.Hurried {
		c.Hurried = false
		return c.String() + " and at once"
	}
	if c.Stormy {
		c.Stormy = false
		return c.String() + " in a storm"
	}
	switch c.Kind {
	case TierByToken, TierByOperator:
		return fmt.Sprintf("%s (tenant %d to %s)", c.Kind, c.Tenant, c.Tier)
	case EditLimit:
		return fmt.Sprintf("%s (%s to %d)", c.Kind, c.Tier, c.Requests)
	case AddRedis, RemoveRedis, MoveRedis:
		return fmt.Sprintf("%s (by restarts: %v)", c.Kind, c.ByRestart)
	}
	return fmt.Sprint(c.Kind, " ", c.Nodes)
}

// Generate returns the life of a seed. Two of three are in the default mode, and half of them have faults.
func Generate(seed uint64) Life {
	rnd := rand.New(rand.NewPCG(seed, 67))
	l := Life{Seed: seed, Strict: seed%3 == 2, Nodes: []int{3, 3, 3, 4, 5, 8}[rnd.IntN(6)], Redis: rnd.IntN(2) == 0}
	l.Tenants = []Tenant{
		{Name: "hourly", Tier: pick(rnd, []string{"standard", "standard", "premium", "enterprise"})},
		{Name: "monthly", Tier: pick(rnd, monthly)},
		{Name: "free", Tier: "free"},
		{Name: "trial", Tier: "trial"},
		{Name: "metered", Tier: "metered"},
		{Name: "prepaid", Tier: "prepaid", Credit: 1000},
		{Name: "small", Tier: "small"},
	}
	kinds := planned
	if rnd.IntN(2) == 0 {
		kinds = slices.Concat(planned, faults, faults)
	}
	g := generator{rnd: rnd, nodes: l.Nodes, redis: l.Redis}
	for want := 3 + rnd.IntN(3); len(l.Changes) < want; {
		if c, possible := g.change(pick(rnd, kinds)); possible {
			l.Changes = append(l.Changes, c)
		}
	}
	return l
}

func pick[T any](rnd *rand.Rand, list []T) T { return list[rnd.IntN(len(list))] }

// generator knows what the cluster has after the changes so far.
type generator struct {
	rnd   *rand.Rand
	nodes int
	redis bool
}

// change makes up a change of a kind, if the cluster can have one.
func (g *generator) change(kind Kind) (c Change, possible bool) {
	c = Change{Kind: kind}
	order := g.rnd.Perm(g.nodes)
	switch kind {
	case AddNodes:
		if g.nodes == maxNodes {
			return c, false
		}
		c.Nodes = g.rnd.Perm(1 + g.rnd.IntN(maxNodes-g.nodes))
		g.nodes += len(c.Nodes)
	case RemoveNodes:
		if g.nodes == MinNodes {
			return c, false
		}
		c.Nodes = order[:g.nodes-MinNodes-g.rnd.IntN(min(2, g.nodes-MinNodes))]
		g.nodes -= len(c.Nodes)
	case ReplaceNodes:
		c.Nodes = order[:1+g.rnd.IntN(MinNodes)]
	case Upgrade, UpgradeAndDrain:
		c.Nodes = order
	case KillNode, KillDrained, KillDraining, LoseDisk, RestartLoseDisk:
		c.Nodes = order[:1]
	case AddRedis, RemoveRedis, MoveRedis:
		if g.redis == (kind == AddRedis) {
			return c, false
		}
		g.redis = kind != RemoveRedis
		c.ByRestart = g.rnd.IntN(3) == 0
	case FlushRedis, KillRedis, OldRedis:
		return c, g.redis
	case RestartFlushed: // of more nodes, the first majority may lack both copies of a count
		return c, g.redis && g.nodes == MinNodes
	case TierByToken, TierByOperator:
		c.Tenant = g.rnd.IntN(2)
		c.Tier = pick(g.rnd, [][]string{hourly, monthly}[c.Tenant])
	case EditLimit:
		c.Tier = pick(g.rnd, []string{"standard", "free"})
		c.Requests = pick(g.rnd, []int64{600, 1000, 1500})
	}
	return c, true
}
