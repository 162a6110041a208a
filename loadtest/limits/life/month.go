package life

import "math/rand/v2"

// Month returns a life of three nodes in which about so many processes are replaced, by upgrades and by restarts with
// empty folders. Each of them serves every tenant, and so leaves a row in a monthly quota, in overage and in a credit.
// Now and then a node comes back with a journal of long ago, all nodes restart, or Redis is replaced by an empty one.
// All changes are planned, so every count must be exact.
func Month(seed uint64, processes int) Life {
	rnd := rand.New(rand.NewPCG(seed, 85))
	l := Life{Seed: seed, Strict: seed%2 == 1, Nodes: MinNodes, Redis: seed%4 >= 2, OnlyCheap: true, Thrifty: true}
	l.Tenants = []Tenant{
		{Name: "monthly", Tier: "pro"}, {Name: "metered", Tier: "metered"},
		{Name: "prepaid", Tier: "prepaid", Credit: 1000},
	}
	if processes > 100 {
		l.Tenants = []Tenant{
			{Name: "monthly", Tier: "large"}, {Name: "metered", Tier: "wholesale"},
			{Name: "prepaid", Tier: "prepaid", Credit: 60_000},
		}
	}
	const quarters = 4
	for range quarters {
		away := []int{rnd.IntN(MinNodes)}
		l.Changes = append(l.Changes, Change{Kind: SaveJournal, Nodes: away})
		for range processes / quarters {
			kind := pick(rnd, []Kind{ReplaceNodes, Upgrade})
			l.Changes = append(l.Changes, Change{Kind: kind, Nodes: []int{rnd.IntN(MinNodes)}})
		}
		l.Changes = append(l.Changes, Change{Kind: OldJournal, Nodes: away}, Change{Kind: RestartAll})
		if l.Redis {
			l.Changes = append(l.Changes, Change{Kind: MoveRedis})
		}
	}
	return l
}
