package life

import (
	"slices"
	"time"

	"sluice/loadtest/limits/life/excuse"
)

// ledger records what has happened in one life. What that excuses is in the tables losses and leeways.
type ledger struct {
	run      *excuse.Run
	strict   bool
	stormy   bool
	tiers    map[string]Tier
	accounts []*account
	nodes    int
	redis    bool
	change   Change // in progress; zero: none
	hurried  []Kind // those before it, since the cluster was at rest

	// Since the cluster was at rest, a fault has begun, or a process was upgraded just while Redis took over.
	faultBegan, metTakeover bool
	hadFault                bool // at any time

	lostDisks, lostRedis int // so far, and so within one window
	// startedEmpty says that all nodes have started with this Redis emptied, so that its terms began at 1 again.
	startedEmpty bool

	// lostLeases says for each running node, by position, how often it has lost the record of its leases.
	lostLeases [maxNodes]int64
	abandoned  int64 // the same for all nodes that have been removed, until their leases are free
	// leftInStorm is the number of nodes that were removed or replaced in a storm, until their leases are free.
	leftInStorm int64
	changedAt   time.Duration // of the last response during a change of the nodes or the authority
	lastAt      time.Duration // of the last response
}

func newLedger(l Life) *ledger {
	g := &ledger{run: Excuses.Begin(), strict: l.Strict, stormy: l.Stormy, tiers: Tiers(), nodes: l.Nodes, redis: l.Redis}
	for _, t := range l.Tenants {
		g.accounts = append(g.accounts, &account{Tenant: t, tokens: []string{t.Tier}})
	}
	g.settle()
	return g
}

// tier returns the tier that applies: the operator's, or else that of the newest token.
func (g *ledger) tier(a *account) Tier {
	if a.operator != "" {
		return g.tiers[a.operator]
	}
	return g.tiers[a.tokens[len(a.tokens)-1]]
}

// perCount adds up a number for each count of the tenant: its quota, its overage and its credit.
func (g *ledger) perCount(a *account, of func(size int64) int64) int64 {
	return of(a.largest) + of(g.tier(a).Overage) + of(a.Credit)
}

func (g *ledger) oneLease(a *account) int64   { return g.perCount(a, leaseOf) }
func (g *ledger) allLeases(a *account) int64  { return g.oneLease(a) * int64(g.nodes) }
func (g *ledger) onePercent(a *account) int64 { return g.perCount(a, percentOf) }

// leaseOf is the most that one node holds of a count: 1 %, and room for a page load. Of a small one, it is the cost of
// one request.
func leaseOf(size int64) int64 { return max(min(size, 1), size/100+min(24, size/50)) }

// percentOf is 1 % of a count, or one request.
func percentOf(size int64) int64 { return max(min(size, 1), size/100) }

// begin notes that a change has begun.
func (g *ledger) begin(c Change) {
	g.change = c
	g.faultBegan = g.faultBegan || c.Kind.isFault()
	g.leftInStorm += g.leavingInStorm()
	g.hadFault = g.hadFault || c.Kind.isFault() || g.stormy
	if slices.Contains(g.hurried, MoveRedis) && g.is(UpgradeAndDrain, MoveRedis) {
		g.metTakeover = true
	}
	switch c.Kind {
	case LoseDisk, RestartLoseDisk:
		g.lostDisks++
		g.lostLeases[c.Nodes[0]]++
	case FlushRedis, KillRedis, OldRedis, RestartFlushed:
		g.lostRedis++
		g.startedEmpty = g.startedEmpty || c.Kind == RestartFlushed
	case AddNodes:
		g.nodes += len(c.Nodes)
	case RemoveNodes:
		g.remove(c.Nodes)
	case AddRedis, RemoveRedis, MoveRedis:
		g.redis = c.Kind != RemoveRedis
		g.startedEmpty = false
	case TierByToken:
		a := g.accounts[c.Tenant]
		a.tokens = append(a.tokens, c.Tier)
	case TierByOperator:
		g.accounts[c.Tenant].operator = c.Tier
	case EditLimit:
		t := g.tiers[c.Tier]
		t.Requests = c.Requests
		g.tiers[c.Tier] = t
	}
	for _, a := range g.accounts {
		a.largest = max(a.largest, g.tier(a).Requests)
		a.shifted += max(g.tier(a).Requests-a.before.Requests, a.before.Requests-g.tier(a).Requests)
		a.rejectedInStorm = a.rejectedInStorm || (g.inStorm() && a.justRejected(g.lastAt))
		if g.endsWithGathered(a) {
			a.gathered = g.mayGather(a)
		}
		g.grantLosses(a, func(l loss) bool { return l.atChange != nil && l.atChange(g, a) })
		g.noteCopies(a)
	}
}

// grantLosses grants a tenant the losses that apply.
func (g *ledger) grantLosses(a *account, applies func(loss) bool) {
	for i, l := range losses {
		if applies(l) {
			a.grants = append(a.grants, grant{i, l.effect, l.tokens(g, a)})
			a.limitGrants = append(a.limitGrants, grant{i, l.effect, l.tokens(g, a.withoutReserves())})
		}
	}
}

// savedWithin is how soon a node writes its copies of other nodes' uses to its disk.
const savedWithin = time.Second

// noteCopies notes what the change in progress does to the nodes' copies of a tenant's counts in Redis.
func (g *ledger) noteCopies(a *account) {
	switch {
	case !g.redis || g.is(MoveRedis):
		clear(a.unsaved[:])
		a.onlyInRedis = 0
	case g.is(KillNode, KillDraining):
		a.unsaved[g.change.Nodes[0]] += a.servedSince(g.lastAt - savedWithin)
	case g.is(LoseDisk):
		a.unsaved[g.change.Nodes[0]] = 0
		a.onlyInRedis = max(a.onlyInRedis, slices.Max(a.unsaved[:]))
	}
}

// remove notes that the nodes at these positions leave for good.
func (g *ledger) remove(positions []int) {
	g.nodes -= len(positions)
	for i, lost := range g.lostLeases {
		if slices.Contains(positions, i) {
			g.abandoned += lost
		}
	}
	g.lostLeases = without(g.lostLeases, positions)
	for _, a := range g.accounts {
		a.unsaved = without(a.unsaved, positions)
	}
}

// without returns the numbers of the nodes that stay when those at some positions leave.
func without(byNode [maxNodes]int64, positions []int) (staying [maxNodes]int64) {
	next := 0
	for i, n := range byNode {
		if !slices.Contains(positions, i) {
			staying[next] = n
			next++
		}
	}
	return staying
}

// noteTime ends the wait for abandoned leases, or begins it anew while the nodes or the authority change.
func (g *ledger) noteTime(at time.Duration) {
	g.lastAt = at
	if g.changesAuthority() {
		g.changedAt = at
	}
	if at > g.changedAt+reclaimAfter {
		g.abandoned, g.leftInStorm = 0, 0
	}
}

// changesAuthority reports whether a change of the nodes or the authority is in progress.
func (g *ledger) changesAuthority() bool { return !g.is("", TierByToken, TierByOperator, EditLimit) }

// settle notes that the change is complete.
func (g *ledger) settle() {
	g.hurried = append(g.hurried, g.change.Kind)
	if !g.change.Hurried {
		g.hurried = nil
		g.faultBegan, g.metTakeover = false, false
	}
	renewAll := []Kind{Upgrade, UpgradeAndDrain, RestartAll, KillAll, ReplaceAll, AddRedis, RemoveRedis, MoveRedis}
	allNew := slices.Contains(renewAll, g.change.Kind)
	if g.change.Kind == ReplaceNodes {
		for _, i := range g.change.Nodes {
			g.lostLeases[i] = 0
		}
	}
	g.change = Change{}
	for _, a := range g.accounts {
		if allNew {
			a.shifted = 0
		}
		if !g.inFault() {
			a.gathered = 0
		}
		a.rejectedInStorm = a.rejectedInStorm && g.inStorm()
		a.before = g.tier(a)
		a.oldTokenServed, a.beyondNewTier = false, 0
		a.largest = max(a.largest, a.before.Requests)
	}
}

// enter notes a response that was right.
func (g *ledger) enter(a *account, q Request, r Response) {
	if r.Status != Admitted {
		if q.Cost > 1 {
			a.rejected = admission{r.At, q.Cost}
			if !a.rejectedInStorm {
				g.grantLosses(a, func(l loss) bool { return l.atRejection != nil && l.atRejection(g, a) })
			}
			a.rejectedInStorm = g.inStorm()
		}
		return
	}
	a.served += q.Cost
	switch {
	case !g.is(TierByToken):
	case q.Token < len(a.tokens)-1:
		a.oldTokenServed = true
	case a.served > a.allowance(g.tier(a)):
		a.beyondNewTier += q.Cost
	}
	if !g.inFault() {
		a.servedAtRest = a.served
	}
	a.recent = append(a.recent, admission{r.At, q.Cost})
	a.recentCost += q.Cost
	for i := range losses {
		applies := losses[i].atAdmission
		if applies != nil && applies(g, a) {
			a.grants = a.grants.forget(i, q.Cost)
			a.limitGrants = a.limitGrants.forget(i, q.Cost)
		}
	}
}

// The kinds of changes that excuses have in common.
var (
	crashes     = []Kind{KillNode, KillDraining, LoseDisk, RestartLoseDisk} // of one node
	stops       = []Kind{RemoveNodes, ReplaceNodes, UpgradeAndDrain, RestartAll, RestartLoseDisk, MoveRedis}
	diskLosses  = []Kind{LoseDisk, RestartLoseDisk}
	redisLosses = []Kind{FlushRedis, KillRedis, OldRedis, RestartFlushed}
)

// is reports whether the change in progress is of one of these kinds.
func (g *ledger) is(kinds ...Kind) bool { return slices.Contains(kinds, g.change.Kind) }

func (g *ledger) inFault() bool { return g.faultBegan || g.metTakeover || g.inStorm() }

// inStorm reports whether the network is bad, or the cluster has not come to rest since it was.
func (g *ledger) inStorm() bool { return g.stormy && (!g.is("") || len(g.hurried) > 0) }

// overloaded reports whether the change in progress began while messages were late.
func (g *ledger) overloaded() bool { return slices.Contains(g.hurried, LateMessages) }

// follows reports whether the change in progress began before the last one, of this kind, had come to rest.
func (g *ledger) follows(k Kind) bool { return len(g.hurried) > 0 && g.hurried[len(g.hurried)-1] == k }

// met reports whether a change of one of these kinds has begun since the cluster was at rest.
func (g *ledger) met(kinds ...Kind) bool {
	return slices.ContainsFunc(kinds, func(k Kind) bool { return k == g.change.Kind || slices.Contains(g.hurried, k) })
}
