package life

import "sluice/loadtest/limits/life/excuse"

// loss is an excuse that lasts: from the moment at which it applies to a tenant until the end of the life.
type loss struct {
	excuse.Excuse
	// atChange is asked when a change begins, atAdmission after each admitted request, and atRejection after a tenant's
	// first rejected costly one in a storm. Each may be nil.
	atChange, atAdmission, atRejection func(g *ledger, a *account) bool
	effect                             effect
	// tokens is the size of a loss. At an admission, it is the cost of the request.
	tokens func(g *ledger, a *account) int64
}

// effect says what a loss does to a count.
type effect int

const (
	writesOff      effect = iota // the tenant may get so many tokens less
	forgets                      // it may get so many more
	forgetsAtLeast               // it may get so many more in all, unless earlier losses allow more
	forgetsAnew                  // it may get so many more in all, whatever earlier losses allow
)

// The sentences that several losses quote.
const (
	strictWritesOff = "In `strict`, unknown uses are *written off*: nobody gets these tokens for one window."
	leaseWrittenOff = "That happens to the lease of a node that dies, or that is stopped or upgraded while the " +
		"authority is overloaded."
	leaseHasGathered = "In both modes, a lease includes the tokens that its node has just collected for a costly " +
		"request."
	lossIsOverload = "Lost messages and late replies of Redis have the same effects as an overload."
	removalForgets = "In `available`, unknown uses are forgotten, including the last ones of a node that is removed or " +
		"replaced during an overload."
	powerCutWritesOff = "`strict` also writes off up to 1 %, or the whole leases if Redis has kept the counts or the " +
		"nodes were ready for only a second."
	leaverIsOnNoDisk = "The counts of a node that left in the last second may be on no other disk yet, and its lease " +
		"may count as held."
	twoFailures = "Counts survive the failure of any one node, or of Redis. After several failures within one window, " +
		"some counts may be lost."
	separateCounts = "Each limit, credit and overage is a separate count, with the " +
		"[bounds](cluster-limits.md#when-nodes-or-the-network-fail) of any limit."
)

// losses is the first half of the ledger's excuses. They take effect in this order.
var losses = []loss{
	{
		Excuse:   excuse.Rules("strict: a power cut just after a removal", leaverIsOnNoDisk),
		atChange: func(g *ledger, _ *account) bool { return g.strict && g.is(KillAll) && g.follows(RemoveNodes) },
		effect:   writesOff, tokens: (*ledger).oneLease,
	},
	{
		Excuse:   excuse.Rules("strict: a stop in an overload", strictWritesOff, leaseWrittenOff),
		atChange: func(g *ledger, _ *account) bool { return g.strict && g.stopsInOverload() },
		effect:   writesOff, tokens: (*ledger).allLeases,
	},
	{
		Excuse:   excuse.Rules("strict: a stop or an upgrade in a storm", strictWritesOff, leaseWrittenOff, lossIsOverload),
		atChange: func(g *ledger, _ *account) bool { return g.strict && g.stoppingInStorm() > 0 && !g.stopsInOverload() },
		effect:   writesOff, tokens: func(g *ledger, a *account) int64 { return g.oneLease(a) * g.stoppingInStorm() },
	},
	{
		Excuse:   excuse.Rules("strict: a crash", strictWritesOff, leaseWrittenOff),
		atChange: func(g *ledger, _ *account) bool { return g.strict && g.is(crashes...) && !g.stopsInOverload() },
		effect:   writesOff, tokens: (*ledger).oneLease,
	},
	{
		Excuse:   excuse.Rules("strict: a node ends with a rejected cost", strictWritesOff, leaseHasGathered),
		atChange: func(g *ledger, a *account) bool { return g.strict && g.endsWithGathered(a) },
		effect:   writesOff, tokens: func(_ *ledger, a *account) int64 { return a.gathered },
	},
	{
		Excuse: excuse.Rules("strict: a node stops with a rejected cost in a storm",
			strictWritesOff, leaseWrittenOff, leaseHasGathered, lossIsOverload),
		atRejection: func(g *ledger, _ *account) bool { return g.strict && g.stoppingInStorm() > 0 },
		effect:      writesOff, tokens: (*ledger).mayGather,
	},
	{
		Excuse:   excuse.Rules("strict: a power cut with Redis", powerCutWritesOff),
		atChange: func(g *ledger, _ *account) bool { return g.strict && g.is(KillAll) && g.redis },
		effect:   writesOff, tokens: (*ledger).allLeases,
	},
	{
		Excuse: excuse.Rules("strict: a second power cut at once", powerCutWritesOff),
		atChange: func(g *ledger, _ *account) bool {
			return g.strict && g.is(KillAll) && !g.redis && g.follows(KillAll)
		},
		effect: writesOff, tokens: (*ledger).allLeases,
	},
	{
		Excuse:   excuse.Rules("strict: a power cut without Redis", powerCutWritesOff),
		atChange: func(g *ledger, _ *account) bool { return g.strict && g.is(KillAll) && !g.redis },
		effect:   writesOff, tokens: (*ledger).onePercent,
	},
	{
		Excuse: excuse.Rules("default: a removal in an overload", removalForgets),
		atChange: func(g *ledger, _ *account) bool {
			return !g.strict && g.is(RemoveNodes, ReplaceNodes) && g.stopsInOverload()
		},
		effect: forgets,
		tokens: func(g *ledger, a *account) int64 { return g.onePercent(a) * int64(len(g.change.Nodes)) },
	},
	{
		Excuse:   excuse.Rules("default: a removal in a storm", removalForgets, lossIsOverload),
		atChange: func(g *ledger, _ *account) bool { return !g.strict && g.leavingInStorm() > 0 && !g.overloaded() },
		effect:   forgets, tokens: func(g *ledger, a *account) int64 { return g.onePercent(a) * g.leavingInStorm() },
	},
	{
		Excuse:   excuse.Rules("default: a crash", "its unreported requests are forgotten, about 1 % of a quota."),
		atChange: func(g *ledger, _ *account) bool { return !g.strict && g.is(crashes...) },
		effect:   forgets, tokens: (*ledger).onePercent,
	},
	{
		Excuse: excuse.Rules("a power cut forgets the last uses", "When all nodes are killed, they forget up to 1 % "+
			"of a quota, plus the uses of the last 40 ms and those during the disk's sync."),
		atChange: func(g *ledger, _ *account) bool { return g.is(KillAll) && !(g.strict && g.redis) },
		effect:   forgets, tokens: (*ledger).onePercent,
	},
	{
		Excuse: excuse.Plans("all disks are replaced, with a credit",
			"All data directories of a cluster are lost.",
			"Credits are not refilled: the database has their count, except for the last 5 seconds or 1 %."),
		atChange: func(g *ledger, a *account) bool { return g.is(ReplaceAll) && !g.redis && a.Credit > 0 },
		effect:   forgets, tokens: func(_ *ledger, a *account) int64 { return a.largest + percentOf(a.Credit) },
	},
	{
		Excuse:      excuse.Plans("default: a fault takes nothing from reserves", separateCounts),
		atAdmission: (*ledger).mayBypassReserves,
	},
	{
		Excuse: excuse.Rules("all disks are replaced", "If all data directories are replaced and no Redis has the "+
			"counts, every tenant gets a fresh quota, but spent [credits](../guides/plans.md#credits) stay spent."),
		atChange: (*ledger).forgetsAll,
		effect:   forgetsAnew, tokens: allServed,
		// The old nodes serve until they stop. A request counts only once, even if the row above has it, too.
		atAdmission: func(g *ledger, a *account) bool { return g.forgetsAll(a) && !g.mayBypassReserves(a) },
	},
	// The manual allows a loss after any two failures. These are the only ones that may leave no copy of a count.
	{
		Excuse: excuse.Rules("no copy: a power cut just after a removal", leaverIsOnNoDisk),
		atChange: func(g *ledger, _ *account) bool {
			return g.is(KillAll) && g.follows(RemoveNodes) && (!g.redis || g.lostRedis > 0)
		},
		effect: forgetsAtLeast, tokens: allServed,
	},
	{
		// The snapshot may have a higher term, and so look newer.
		Excuse:   excuse.Guide("no copy: an emptied Redis goes back to a snapshot", twoFailures),
		atChange: func(g *ledger, _ *account) bool { return g.is(OldRedis) && g.startedEmpty },
		effect:   forgetsAtLeast, tokens: allServed,
	},
	{
		Excuse: excuse.Guide("no copy: a disk is lost, and another or Redis", twoFailures),
		atChange: func(g *ledger, _ *account) bool {
			losesData := g.is(diskLosses...) || g.is(redisLosses...)
			return losesData && g.lostDisks > 0 && g.lostDisks+g.lostRedis > 1
		},
		effect: forgetsAtLeast, tokens: allServed,
	},
	{
		// One copy lacks the last second before its node's crash, and the other was on the lost disk.
		Excuse:   excuse.Guide("no copy: a crash, a lost disk, and Redis is left", twoFailures),
		atChange: func(g *ledger, a *account) bool { return g.is(RemoveRedis, MoveRedis) && a.onlyInRedis > 0 },
		effect:   forgets, tokens: func(_ *ledger, a *account) int64 { return a.onlyInRedis },
	},
}

func allServed(_ *ledger, a *account) int64 { return a.served }

// mayGather is the most that a node can have collected for a tenant's last rejected costly request.
func (g *ledger) mayGather(a *account) int64 {
	return min(a.rejected.cost, max(0, a.allowance(g.tier(a))-a.served))
}

// forgetsAll reports whether the change in progress leaves nothing of a tenant's counts.
func (g *ledger) forgetsAll(a *account) bool { return g.is(ReplaceAll) && !g.redis && a.Credit == 0 }

// mayBypassReserves reports whether a request may exceed the limit now, and so leave the credit and the overage whole.
func (g *ledger) mayBypassReserves(a *account) bool {
	return g.inFault() && !g.strict && g.tier(a).Overage+a.Credit > 0
}

// stopsInOverload reports whether nodes stop while their last messages may come too late.
func (g *ledger) stopsInOverload() bool { return g.is(stops...) && g.overloaded() }

// stoppingInStorm returns how many processes the change in progress stops or upgrades while the network is bad.
func (g *ledger) stoppingInStorm() int64 {
	switch {
	case !g.stormy:
		return 0
	case g.is(RemoveNodes, ReplaceNodes, Upgrade, UpgradeAndDrain, KillDrained):
		return int64(len(g.change.Nodes))
	case g.is(RestartAll, RestartLoseDisk, RestartFlushed, ReplaceAll, AddRedis, RemoveRedis, MoveRedis):
		return int64(g.nodes)
	}
	return 0
}

// leavingInStorm returns how many of those leave no journal behind.
func (g *ledger) leavingInStorm() int64 {
	if !g.is(RemoveNodes, ReplaceNodes) {
		return 0
	}
	return g.stoppingInStorm()
}
