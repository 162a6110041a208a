package life

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// account is what the ledger knows of one tenant.
type account struct {
	Tenant
	tokens   []string // the tier in each of its tokens, oldest first
	operator string   // the tier that an operator has set; "": none

	served     int64
	recent     []admission // within remainingLag
	recentCost int64       // their sum
	rejected   admission   // its last costly request that was not served
	// servedAtRest is served as of the last moment without a fault.
	servedAtRest int64
	// shifted is by how much its quota has been changed since all processes were new. One that still has an earlier
	// quota miscounts by that.
	shifted int64
	// before is its tier before the change that is in progress.
	before Tier
	// largest is the largest quota that it has had, which says how large its leases may be.
	largest int64
	// What faults allow: so many uses may be forgotten, and so many tokens may be written off.
	forgotten, writtenOff int64
	// gathered is the cost of a rejected request whose node may have ended before it could return the tokens for it.
	gathered int64
	// unsure says that a fault may have moved requests between its limit and its overage.
	unsure bool
}

type admission struct {
	at   time.Duration
	cost int64
}

// ledger judges the responses of one life.
type ledger struct {
	strict   bool
	tiers    map[string]Tier
	accounts []*account
	nodes    int
	redis    bool
	change   Change // in progress; zero: none
	hurried  []Kind // those before it, since the cluster was at rest
	inFault  bool   // a fault has begun, and the cluster has not come to rest since

	lostDisks, lostRedis int // so far, and so within one window
	// startedEmpty says that all nodes have started with this Redis emptied, so that its terms began at 1 again.
	startedEmpty bool

	// lostLeases says for each running node, by position, how often it has lost the record of its leases.
	lostLeases [maxNodes]int64
	abandoned  int64         // the same for all nodes that have been removed, until their leases are free
	changedAt  time.Duration // of the last response during a change of the nodes or the authority
}

func newLedger(l Life) *ledger {
	g := &ledger{strict: l.Strict, tiers: Tiers(), nodes: l.Nodes, redis: l.Redis}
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

// allowance is all that a tenant may be served in a tier.
func (a *account) allowance(t Tier) int64 { return t.Requests + t.Overage + a.Credit }

// perCount adds up a number for each count of the tenant: its quota, its overage and its credit.
func (g *ledger) perCount(a *account, of func(size int64) int64) int64 {
	return of(a.largest) + of(g.tier(a).Overage) + of(a.Credit)
}

// leaseOf is the most that one node holds of a count: 1 %, and room for a page load. Of a small one, it is the cost of
// one request.
func leaseOf(size int64) int64 { return max(min(size, 1), size/100+min(24, size/50)) }

// percentOf is 1 % of a count, or one request.
func percentOf(size int64) int64 { return max(min(size, 1), size/100) }

// begin notes that a change has begun.
func (g *ledger) begin(c Change) {
	g.change = c
	// If a process is upgraded just while Redis takes over, Redis waits for it as for one that has crashed.
	meetsTakeover := slices.Contains(g.hurried, MoveRedis) && (c.Kind == UpgradeAndDrain || c.Kind == MoveRedis)
	g.inFault = g.inFault || c.Kind.isFault() || meetsTakeover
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
		g.allowFor(a, c.Kind)
		if g.forgetsAll(a) {
			a.forgotten = a.served
		}
		if g.losesCopies() {
			a.forgotten = max(a.forgotten, a.served)
		}
	}
}

// remove notes that the nodes at these positions leave for good.
func (g *ledger) remove(positions []int) {
	g.nodes -= len(positions)
	var staying []int64
	for i, lost := range g.lostLeases {
		if slices.Contains(positions, i) {
			g.abandoned += lost
		} else {
			staying = append(staying, lost)
		}
	}
	clear(g.lostLeases[:])
	copy(g.lostLeases[:], staying)
}

// reclaimAfter is how long a new authority leaves its lease to a crashed node that is not running.
const reclaimAfter = 25 * time.Second

// noteTime ends the wait for abandoned leases, or begins it anew while the nodes or the authority change.
func (g *ledger) noteTime(at time.Duration) {
	if at > g.changedAt+reclaimAfter {
		g.abandoned = 0
	}
	if !slices.Contains([]Kind{"", TierByToken, TierByOperator, EditLimit}, g.change.Kind) {
		g.changedAt = at
	}
}

// withheld is how many tokens a tenant may lack outside faults.
func (g *ledger) withheld(a *account) int64 {
	if g.strict {
		return a.writtenOff
	}
	leases := g.abandoned
	if g.change.Kind == ReplaceNodes { // only until they are back
		for _, i := range g.change.Nodes {
			leases += g.lostLeases[i]
		}
	}
	return leases * g.perCount(a, leaseOf)
}

// losesCopies reports whether the change in progress is one of several failures that may leave no copy of a count. The
// manual allows that for any two within a window, but the others must not do it.
func (g *ledger) losesCopies() bool {
	switch g.change.Kind {
	case KillAll: // the counts of a node that has just gone are not on the others' disks yet
		return g.follows(RemoveNodes) && (!g.redis || g.lostRedis > 0)
	case LoseDisk, RestartLoseDisk, FlushRedis, KillRedis, OldRedis, RestartFlushed:
		looksNewer := g.change.Kind == OldRedis && g.startedEmpty // the snapshot may have a higher term
		return looksNewer || (g.lostDisks > 0 && g.lostDisks+g.lostRedis > 1)
	}
	return false
}

// allowFor adds what the manual says that a fault may cost.
func (g *ledger) allowFor(a *account, fault Kind) {
	lease, percent := g.perCount(a, leaseOf), g.perCount(a, percentOf)
	a.unsure = a.unsure || fault.isFault()
	oneNode := slices.Contains([]Kind{KillNode, KillDraining, LoseDisk, RestartLoseDisk}, fault)
	stops := []Kind{RemoveNodes, ReplaceNodes, UpgradeAndDrain, RestartAll, RestartLoseDisk, MoveRedis}
	stopsInOverload := slices.Contains(stops, fault) && slices.Contains(g.hurried, LateMessages)
	endsInOverload := stopsInOverload || ((oneNode || fault == KillAll) && slices.Contains(g.hurried, LateMessages))
	if endsInOverload && g.changedAt-a.rejected.at < time.Second {
		a.gathered = min(a.rejected.cost, max(0, a.allowance(g.tier(a))-a.served))
		if g.strict {
			a.writtenOff += a.gathered
		}
	}
	if fault == KillAll && g.strict && g.follows(RemoveNodes) {
		a.writtenOff += lease // the disks may still say that the removed node holds it
	}
	switch {
	case stopsInOverload && g.strict: // the last takes may be too late
		a.writtenOff += lease * int64(g.nodes)
	case stopsInOverload && (fault == RemoveNodes || fault == ReplaceNodes): // and no disk brings them later
		a.forgotten += percent * int64(len(g.change.Nodes))
	case oneNode && g.strict:
		a.writtenOff += lease
	case fault == KillAll && g.strict && g.redis:
		a.writtenOff += lease * int64(g.nodes)
	case fault == KillAll && g.strict:
		if g.follows(KillAll) { // the disks may still have the leases from before that
			a.writtenOff += lease * int64(g.nodes)
		}
		a.writtenOff += percent
		a.forgotten += percent
	case oneNode, fault == KillAll:
		a.forgotten += percent
	case fault == ReplaceAll && !g.redis && a.Credit > 0:
		a.forgotten += a.largest + percentOf(a.Credit) // the database has the credit
	}
}

// forgetsAll reports whether the change in progress leaves nothing of a tenant's counts.
func (g *ledger) forgetsAll(a *account) bool {
	return g.change.Kind == ReplaceAll && !g.redis && a.Credit == 0
}

// settle notes that the change is complete.
func (g *ledger) settle() {
	g.hurried = append(g.hurried, g.change.Kind)
	if !g.change.Hurried {
		g.hurried, g.inFault = nil, false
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
		if !g.inFault {
			a.gathered = 0
		}
		a.before = g.tier(a)
		a.largest = max(a.largest, a.before.Requests)
	}
}

// judge enters a response, and returns what is wrong with it.
func (g *ledger) judge(q Request, r Response) error {
	a := g.accounts[q.Tenant]
	now, before := g.tier(a), a.before
	if g.change.Kind == TierByToken && q.Token == len(a.tokens)-1 {
		before = now // the new token counts at once
	}
	g.noteTime(r.At)
	least := min(a.allowance(now), a.allowance(before)) - g.withheld(a)
	most := max(a.allowance(now), a.allowance(before)) + a.forgotten
	if g.inFault && !g.strict {
		most += a.allowance(now)
		if r.NoCopy { // all nodes but two cannot know that the tenant is far beyond a lowered limit
			shares := a.allowance(now) * int64(g.nodes-2) / int64(g.nodes)
			most = max(most, min(a.servedAtRest, a.largest+a.forgotten)+shares)
		}
		least -= g.perCount(a, leaseOf)*int64(g.nodes) + a.gathered // dead nodes may still hold theirs
	}
	tooCostly := a.served+a.rejected.cost > a.allowance(now)
	if g.change.Kind == LateMessages && tooCostly && r.At-a.rejected.at < time.Second {
		least = min(least, a.served) // its node has got the rest, and a recall comes too late
	}
	wanted := a.served + q.Cost
	var wrong string
	switch {
	case r.Status == Admitted && wanted > most:
		wrong = fmt.Sprintf("admitted, although at most %d may be served", most)
	case r.Status == Exceeded && wanted <= least:
		wrong = fmt.Sprintf("rejected, although at least %d must be served", least)
	case r.Status == Unknown && wanted <= least && !g.mayLackAuthority(q, r, a):
		wrong = "rejected for lack of an authority"
	default:
		wrong = cmp.Or(headerFault(q, r, a, now, before), g.remainingFault(q, r, a))
	}
	if wrong != "" {
		return fmt.Errorf("%s has been served %d; a request of cost %d with token %d of %v is %s: %+v",
			a.Name, a.served, q.Cost, q.Token, a.tokens, wrong, r)
	}
	if r.Status == Admitted {
		a.served = wanted
		if !g.inFault {
			a.servedAtRest = wanted
		}
		a.recent = append(a.recent, admission{r.At, q.Cost})
		a.recentCost += q.Cost
		// A limit that is exceeded during a fault takes nothing from its reserves.
		besideReserves := g.inFault && !g.strict && now.Overage+a.Credit > 0
		if besideReserves || g.forgetsAll(a) {
			a.forgotten += q.Cost
		}
	}
	return nil
}

// mayLackAuthority reports whether a request within the quota may be rejected because no authority grants. In the
// default mode, its node must have spent its share, and a node must have failed while Redis began anew: Redis then
// waits for that node for longer than a request does.
func (g *ledger) mayLackAuthority(q Request, r Response, a *account) bool {
	wasFree := min(r.Limit, a.allowance(g.tier(a))-a.served+r.Lent)
	shareSpent := r.Lent > 0 && r.Lent+q.Cost > wasFree/int64(g.nodes)
	nodeFailed := g.met(KillNode, KillDraining, LoseDisk, RestartLoseDisk, KillAll)
	return g.inFault && (g.strict || (shareSpent && nodeFailed && g.met(MoveRedis, KillRedis, OldRedis)))
}

// follows reports whether the change in progress began before the last one, of this kind, had come to rest.
func (g *ledger) follows(k Kind) bool { return len(g.hurried) > 0 && g.hurried[len(g.hurried)-1] == k }

// met reports whether a change of one of these kinds has begun since the cluster was at rest.
func (g *ledger) met(kinds ...Kind) bool {
	return slices.ContainsFunc(kinds, func(k Kind) bool { return k == g.change.Kind || slices.Contains(g.hurried, k) })
}

// headerFault says how the headers contradict the decision, or returns "".
func headerFault(q Request, r Response, a *account, now, before Tier) string {
	limits := []int64{now.Requests, before.Requests, now.Overage, a.Credit}
	switch {
	case r.Limit == 0 || !slices.Contains(limits, r.Limit):
		return "shown another limit than its own"
	case r.Remaining < 0 || r.Remaining > r.Limit:
		return "shown a remainder outside its limit"
	case r.Status == Exceeded && r.Remaining >= q.Cost:
		return "rejected, and shown that enough is left"
	case r.Status != Admitted && r.RetryAfter <= 0:
		return "rejected without a time to retry"
	}
	return ""
}

// remainingLag is how long the uses at one node may be missing in the headers of another: a batch and a gossip.
const remainingLag = 3200 * time.Millisecond

// remainingFault says how Remaining is more than 5 % of the limit from the truth, outside faults, or returns "".
func (g *ledger) remainingFault(q Request, r Response, a *account) string {
	for len(a.recent) > 0 && a.recent[0].at < r.At-remainingLag {
		a.recentCost -= a.recent[0].cost
		a.recent = a.recent[1:]
	}
	if r.Status != Admitted && q.Cost > 1 {
		a.rejected = admission{r.At, q.Cost}
	}
	tier := g.tier(a)
	oneLimit := tier.Overage+a.Credit == 0
	if r.At == 0 || r.Status != Admitted || g.inFault || !oneLimit {
		return ""
	}
	left := tier.Requests - a.served - q.Cost
	least := left - a.writtenOff - a.shifted - tier.Requests/20
	most := left + a.recentCost + a.forgotten + a.shifted + tier.Requests/20
	least -= min(a.recentCost, int64(g.nodes-1)*percentOf(tier.Requests)) // just reported, and still in the gossip
	if r.At-a.rejected.at < time.Second {
		least -= a.rejected.cost // its node has got all that was free, and keeps that for a moment
	}
	if r.Remaining < least || r.Remaining > most {
		return fmt.Sprintf("shown a remainder that is not between %d and %d", least, most)
	}
	return ""
}

// judgeBill returns what is wrong with the overage that a tenant is billed.
func (g *ledger) judgeBill(tenant int, billed int64) error {
	a := g.accounts[tenant]
	above := max(0, a.served-g.tier(a).Requests-a.Credit)
	if g.tier(a).Overage == 0 {
		above = 0
	}
	if billed > above || (billed < above && !a.unsure) {
		return fmt.Errorf("%s has been served %d above its allowance, and is billed %d", a.Name, above, billed)
	}
	return nil
}
