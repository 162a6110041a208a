package life

import (
	"time"

	"sluice/loadtest/limits/life/excuse"
)

// leeway is an excuse for one response. widen changes the bounds if it applies.
type leeway struct {
	excuse.Excuse
	widen func(x *exchange, b *bounds)
}

// The sentences that several leeways quote.
const (
	remainingIsApproximate = "They may lag by a second, or three during a change, and count up to 1 % of the quota " +
		"twice for each other node."
	remainingLacksCost = "For a moment after a costly request was rejected, they may lack the tokens that its node " +
		"had collected for it."
	remainingIsNear = "Apart from that, they are within 5 % of the quota outside faults."
	deadLeaseIsHeld = "A dead node's lease is free while the node runs again, or else after 25 s."
	lostLeaseIsHeld = "If its disk is lost, the lease stays on record, and removing or replacing the node " +
		"later blocks it for another 25 s."
)

// leeways is the second half of the ledger's excuses. They take effect in this order, after the losses.
var leeways = []leeway{
	{
		excuse.Rules("an upgrade meets a takeover by Redis",
			"After the drain and 7 seconds without progress, the node warns and exits, which counts as a crash.",
			"So does an upgrade in the second in which Redis takes over, or in which another node exits: "+
				"the authority then waits up to 12 s for the missing process."),
		func(x *exchange, b *bounds) { b.inFault = b.inFault || x.g.metTakeover },
	},
	{
		excuse.Guide("a storm is a fault", "If a node, Redis or the network fails or is overloaded, sluice keeps "+
			"serving, and can admit up to twice the quota."),
		func(x *exchange, b *bounds) { b.inFault = b.inFault || x.g.inStorm() },
	},

	// Rejections below the quota.
	{
		excuse.Rules("a node still has the former limit", "[The newer limit wins]"+
			"(../guides/cluster-limits.md#change-or-roll-back-a-limit-in-a-cluster) "+
			"as soon as a node next asks for tokens."),
		func(x *exchange, b *bounds) {
			difference := x.a.allowance(x.before) - x.allowance()
			b.least += min(0, difference)
			b.most += max(0, difference)
		},
	},
	{
		excuse.Rules("default: the lost lease of a removed node", lostLeaseIsHeld),
		func(x *exchange, b *bounds) {
			if !x.g.strict {
				b.least -= x.g.abandoned * x.g.oneLease(x.a)
			}
		},
	},
	{
		excuse.Rules("default: the lost lease of a node being replaced", lostLeaseIsHeld),
		func(x *exchange, b *bounds) {
			if !x.g.strict && x.g.is(ReplaceNodes) {
				for _, i := range x.g.change.Nodes {
					b.least -= x.g.lostLeases[i] * x.g.oneLease(x.a)
				}
			}
		},
	},
	{
		excuse.Rules("default: a lost lease while Redis takes over", deadLeaseIsHeld,
			"That wait can begin anew when nodes come or go, or the authority changes."),
		func(x *exchange, b *bounds) {
			if !x.g.strict && x.g.is(AddRedis, MoveRedis) {
				for _, lost := range x.g.lostLeases {
					b.least -= lost * x.g.oneLease(x.a)
				}
			}
		},
	},
	{
		excuse.Rules("default: the lease of a node that left in a storm", deadLeaseIsHeld, lossIsOverload),
		func(x *exchange, b *bounds) {
			if !x.g.strict {
				b.least -= x.g.leftInStorm * x.g.oneLease(x.a)
			}
		},
	},
	{
		excuse.Rules("default: dead nodes hold their leases", deadLeaseIsHeld),
		func(x *exchange, b *bounds) {
			if !x.g.strict && b.inFault {
				b.least -= x.g.allLeases(x.a)
			}
		},
	},
	{
		excuse.Rules("default: a dead node holds a rejected cost", leaseHasGathered),
		func(x *exchange, b *bounds) {
			if !x.g.strict && b.inFault {
				b.least -= x.a.gathered
			}
		},
	},
	{
		excuse.Rules("a costly request keeps the rest in an overload", "A request costs more than is left, such as "+
			"5 with 3 left. In an overload, other nodes may lack those 3 for a second.",
			"If Redis times out, that lasts until the request's node gets a reply from Redis again."),
		func(x *exchange, b *bounds) {
			tooCostly := x.a.served+x.a.rejected.cost > x.allowance()
			overloaded := (x.g.is(LateMessages) || x.g.overloaded() || x.g.inStorm()) && x.a.justRejected(x.r.At)
			if tooCostly && (overloaded || (x.g.redis && x.g.inStorm() && x.a.rejectedInStorm)) {
				b.least = min(b.least, x.a.served)
			}
		},
	},
	{
		// A node must have failed while Redis began anew. Redis then waits for it for longer than a request does.
		excuse.Rules("default: a node has spent its share", "A node that has spent its share rejects requests, "+
			"after a wait of up to 8 s, even if the tenant has quota left."),
		func(x *exchange, b *bounds) {
			if !x.g.strict && b.inFault && x.shareIsSpent() {
				nodeFailed := x.g.met(crashes...) || x.g.met(KillAll)
				b.mayLackAuthority = nodeFailed && x.g.met(MoveRedis, KillRedis, OldRedis)
			}
		},
	},
	{
		excuse.Rules("strict: no authority in a fault",
			"In `strict`, a node rejects requests once its lease is empty."),
		func(x *exchange, b *bounds) {
			if x.g.strict && b.inFault {
				b.mayLackAuthority = true
			}
		},
	},

	// Admissions above the quota.
	{
		excuse.Rules("a lease outlasts what old tokens have used", "A tenant's tier is lowered, and other nodes still "+
			"serve its old tokens.", "A node may spend its lease, although those nodes have used up the lower quota."),
		func(x *exchange, b *bounds) {
			newToken := x.g.is(TierByToken) && x.q.Token == len(x.a.tokens)-1
			if newToken && x.a.oldTokenServed && x.a.beyondNewTier+x.q.Cost <= x.g.allLeases(x.a) {
				b.most = max(b.most, x.a.allowance(x.a.before))
			}
		},
	},
	{
		excuse.Rules("default: twice the quota in a fault",
			"All shares together are the limit, which gives the bound of twice the limit."),
		func(x *exchange, b *bounds) {
			if !x.g.strict && b.inFault {
				b.most += x.allowance()
			}
		},
	},
	{
		excuse.Rules("default: shares of a lowered quota", "A fault follows a lowered quota.",
			"A node that does not know the tenant's count may serve its share, on top of all that the tenant used "+
				"under the old quota."),
		func(x *exchange, b *bounds) {
			if !x.g.strict && b.inFault && x.r.NoCopy {
				const copies = 2
				shares := x.allowance() * int64(x.g.nodes-copies) / int64(x.g.nodes)
				b.most = max(b.most, min(x.a.servedAtRest, x.a.largest+b.forgotten)+shares)
			}
		},
	},

	// Headers.
	{
		excuse.ClusterLimits("Limit: the former one", "While the files differ, each node's headers show the limit "+
			"in its own file, even if it enforces another."),
		func(x *exchange, b *bounds) { b.otherLimit = x.before.Requests },
	},
	{
		excuse.Rules("Remaining: after a change of the limit",
			"After a limit has changed, they may be off by the difference until the node next asks the authority."),
		func(x *exchange, b *bounds) {
			b.leastShown -= x.a.shifted
			b.mostShown += x.a.shifted
		},
	},
	{
		excuse.Rules("Remaining: of a lower former limit",
			"A node that still has a lower limit may also subtract the other nodes' leases."),
		func(x *exchange, b *bounds) {
			if x.r.Limit < x.now.Requests {
				b.leastShown -= x.g.allLeases(x.a)
			}
		},
	},
	{
		excuse.Rules("Remaining: lacks a rejected cost", remainingLacksCost),
		func(x *exchange, b *bounds) {
			if x.a.justRejected(x.r.At) {
				b.leastShown -= x.a.rejected.cost
			}
		},
	},
	{
		// If a closed authority has confirmed a use, the node keeps these tokens until its next batch of takes.
		excuse.Rules("Remaining: lacks a rejected cost in a change", remainingLacksCost, remainingIsApproximate),
		func(x *exchange, b *bounds) {
			lags := !x.a.justRejected(x.r.At) && x.r.At-x.a.rejected.at < remainingLag
			if lags && x.g.changesAuthority() {
				b.leastShown -= x.a.rejected.cost
			}
		},
	},
	{
		excuse.Rules("Remaining: counts uses twice", remainingIsApproximate),
		func(x *exchange, b *bounds) {
			b.leastShown -= min(x.a.recentCost, int64(x.g.nodes-1)*percentOf(x.now.Requests))
		},
	},
	{
		excuse.Rules("Remaining: lags", remainingIsApproximate),
		func(x *exchange, b *bounds) { b.mostShown += x.a.recentCost },
	},
	{
		excuse.Rules("Remaining: within 5 %", remainingIsNear),
		func(x *exchange, b *bounds) {
			b.leastShown -= x.now.Requests / 20
			b.mostShown += x.now.Requests / 20
		},
	},
	{
		excuse.Rules("Remaining: anything in a fault", remainingIsNear),
		func(x *exchange, b *bounds) {
			if b.inFault {
				b.leastShown = 0
				b.mostShown = x.r.Limit
			}
		},
	},
}

const (
	// remainingLag is how long the uses at one node may be missing in the headers of another: a batch and a gossip.
	remainingLag = 3200 * time.Millisecond
	// reclaimAfter is how long a new authority leaves its lease to a crashed node that is not running.
	reclaimAfter = 25 * time.Second
)

// shareIsSpent reports whether the request does not fit into its node's part of the tokens that were free.
func (x *exchange) shareIsSpent() bool {
	wasFree := min(x.r.Limit, x.allowance()-x.a.served+x.r.Lent)
	return x.r.Lent > 0 && x.r.Lent+x.q.Cost > wasFree/int64(x.g.nodes)
}

// endsWithGathered reports whether a node may end before it has returned the tokens for a request that it has rejected.
func (g *ledger) endsWithGathered(a *account) bool {
	ends := g.is(stops...) || g.is(crashes...) || g.is(KillAll)
	// A node returns them only once the authority grants, which it may not do until the cluster is at rest.
	killedUnsettled := g.is(KillNode, LoseDisk) && len(g.hurried) > 0
	returnIsLate := (ends && g.overloaded()) || killedUnsettled
	killedAtOnce := g.is(crashes...) && a.justRejected(g.lastAt)
	return killedAtOnce || (returnIsLate && a.justRejected(g.changedAt))
}
