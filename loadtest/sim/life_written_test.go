package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/loadtest/limits/life"
)

// writtenLife is a life that guards one behaviour. Its seeds vary only the requests and the timing.
type writtenLife struct {
	strict, redis bool
	nodes         int
	tenants       []life.Tenant // nil: an hourly quota with leases, and a monthly one without
	storm         storm
	changes       []life.Change
	// seeds are those known to meet a rare race. If there are none, any will do.
	seeds []uint64
}

var (
	prepaidTenant = []life.Tenant{{Name: "prepaid", Tier: "prepaid", Credit: 1000}}
	meteredTenant = []life.Tenant{{Name: "metered", Tier: "metered"}}
)

func changeOf(kind life.Kind, nodes ...int) life.Change { return life.Change{Kind: kind, Nodes: nodes} }

func hurried(c life.Change) life.Change {
	c.Hurried = true
	return c
}

func stormy(c life.Change) life.Change {
	c.Stormy = true
	return c
}

var writtenLives = map[string]writtenLife{
	"a new process spends no share of a quota that its copy shows as used up": {
		nodes: 3,
		changes: []life.Change{
			{Kind: life.TierByOperator, Tenant: 1, Tier: "trial"}, changeOf(life.ReplaceNodes, 2, 0, 1),
			changeOf(life.KillNode, 2),
		},
	},
	"a grant in flight at a power cut is released": {
		strict: true, nodes: 4, redis: true,
		changes: []life.Change{changeOf(life.RemoveRedis), changeOf(life.KillAll), changeOf(life.RestartAll)},
	},
	"returns that only Redis has after a power cut survive its failure": {
		strict: true, nodes: 4, redis: true,
		changes: []life.Change{changeOf(life.RestartAll), changeOf(life.KillAll), changeOf(life.KillRedis)},
	},
	"a credit pays during a fault when the quota is used up": {
		nodes: 3, redis: true, tenants: prepaidTenant,
		changes: []life.Change{changeOf(life.KillRedis), changeOf(life.FlushRedis), changeOf(life.KillNode, 2)},
	},
	"a credit stays spent when all disks are replaced, and its owner is killed": {
		nodes: 3, tenants: prepaidTenant,
		changes: []life.Change{changeOf(life.ReplaceAll), changeOf(life.KillNode, 2), changeOf(life.KillNode, 0)},
	},
	"a saved credit counts no use twice": {
		nodes: 3, tenants: prepaidTenant,
		changes: []life.Change{changeOf(life.RestartLoseDisk, 1), changeOf(life.KillNode, 1), changeOf(life.KillAll)},
	},
	"what is written off is not billed": {
		strict: true, nodes: 5, redis: true, tenants: meteredTenant,
		changes: []life.Change{changeOf(life.KillAll), changeOf(life.RestartAll)},
	},
	"a refill in flight does not outlast a lower tier": {
		strict: true, nodes: 5, tenants: []life.Tenant{{Name: "monthly", Tier: "pro"}},
		changes: []life.Change{changeOf(life.Upgrade, 0, 1), {Kind: life.TierByToken, Tier: "free"}},
	},
	"the lease of a node that has lost its disk and is removed becomes free": {
		nodes:   4,
		changes: []life.Change{changeOf(life.LoseDisk, 0), changeOf(life.RemoveNodes, 0)},
	},
	"a node becomes a voter although messages are lost": {
		nodes: 5, redis: true, storm: storm{delay: 25 * time.Millisecond, loss: 0.1},
		changes: []life.Change{stormy(changeOf(life.ReplaceNodes, 3, 4, 2))},
	},
	"a Redis with old data gets the uses of ended processes": {
		strict: true, nodes: 3, redis: true,
		changes: []life.Change{changeOf(life.UpgradeAndDrain, 2, 0, 1), changeOf(life.OldRedis)},
	},
	"two Redis servers have no term in common": {
		strict: true, nodes: 3, redis: true, storm: storm{delay: 25 * time.Millisecond, redisLate: 0.3},
		seeds:   []uint64{6, 14, 54},
		changes: []life.Change{stormy(changeOf(life.MoveRedis))},
	},
	"nodes with different former voters agree on the term of a new Redis": {
		strict: true, nodes: 3, redis: true, storm: storm{delay: 25 * time.Millisecond, loss: 0.1, redisLate: 0.3},
		seeds: []uint64{18},
		changes: []life.Change{
			hurried(stormy(changeOf(life.KillNode, 1))),
			{Kind: life.MoveRedis, ByRestart: true, Hurried: true, Stormy: true},
			stormy(changeOf(life.ReplaceNodes, 2)),
		},
	},
	"a new Redis waits for the saved counts of all nodes if one has lost its disk": {
		strict: true, nodes: 3, redis: true, storm: storm{delay: 100 * time.Millisecond},
		seeds:   []uint64{163, 225, 330},
		changes: []life.Change{hurried(changeOf(life.MoveRedis)), stormy(changeOf(life.RestartLoseDisk, 1))},
	},
	"counts survive a power cut while Redis takes over": {
		strict: true, nodes: 3, redis: true, storm: storm{delay: 3 * time.Millisecond, loss: 0.1},
		seeds: []uint64{23, 43, 187},
		changes: []life.Change{
			hurried(stormy(changeOf(life.KillRedis))), hurried(stormy(changeOf(life.KillDraining, 1))),
			stormy(changeOf(life.KillAll)),
		},
	},
	"joining nodes do not take the majority from Redis": {
		strict: true, nodes: 3, redis: true,
		changes: []life.Change{changeOf(life.AddNodes, 0, 1, 2, 3, 4)},
	},
	"a new Redis frees the lease of a node that has lost its disk": {
		nodes:   3,
		changes: []life.Change{changeOf(life.LoseDisk, 2), changeOf(life.AddRedis)},
	},
}

func (s writtenLife) life(seed uint64) life.Life {
	const leasesAreFree = 26 * time.Second
	l := life.Life{
		Seed: seed, Strict: s.strict, Nodes: s.nodes, Redis: s.redis, Tenants: s.tenants, Changes: s.changes,
		Rest: leasesAreFree,
	}
	if l.Tenants == nil {
		l.Tenants = []life.Tenant{{Name: "hourly", Tier: "standard"}, {Name: "monthly", Tier: "trial"}}
	}
	return l
}

func TestWrittenLives(t *testing.T) {
	long.Test(t)
	for name, s := range writtenLives {
		if s.seeds == nil {
			s.seeds = []uint64{0, 1}
		}
		for _, seed := range s.seeds {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) { playIn(t, s.life(seed), weather{storm: s.storm}) })
		}
	}
}

// With this seed, lost pings keep the leader from seeing a term complete. It then proposes another one before it stops.
func TestNodesThatStopWithTheirLeaderLoseNoQuota(t *testing.T) {
	long.Test(t)
	l := life.Life{Seed: 1799552432712533, Strict: true, Nodes: 8}
	l.Tenants = []life.Tenant{
		{Name: "hourly", Tier: "enterprise"}, {Name: "monthly", Tier: "trial"}, {Name: "free", Tier: "free"},
		{Name: "trial", Tier: "trial"}, meteredTenant[0], prepaidTenant[0], {Name: "small", Tier: "small"},
	}
	l.Changes = []life.Change{changeOf(life.ReplaceAll), stormy(changeOf(life.RemoveNodes, 3, 6, 0, 7))}
	playIn(t, l, weather{drift: 100e-6, storm: storm{delay: 3 * time.Millisecond, loss: 0.1, redisLate: 0.1}})
}

// With this seed, the last node of a move follows the new Redis's term in the old one, and is upgraded before anybody
// has noticed. Its successor must present its uses again.
func TestANodeThatMovesLastPresentsItsUsesAgain(t *testing.T) {
	l := life.Life{Seed: 1799557804553708, Strict: true, Nodes: 5, Redis: true, Rest: 3 * time.Second}
	l.Tenants = []life.Tenant{
		{Name: "hourly", Tier: "standard"}, {Name: "monthly", Tier: "trial"}, {Name: "small", Tier: "small"},
	}
	l.Changes = []life.Change{
		stormy(changeOf(life.UpgradeAndDrain, 0, 4, 1, 2, 3)), stormy(changeOf(life.KillRedis)),
		stormy(changeOf(life.MoveRedis)),
	}
	playIn(t, l, weather{drift: 400e-6, storm: storm{delay: 3 * time.Millisecond, loss: 0.02, redisLate: 0.3}})
}
