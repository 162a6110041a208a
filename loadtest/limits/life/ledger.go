package life

import (
	"cmp"
	"errors"
	"fmt"
)

// ledger records what each tenant may use, and what it has been served.
type ledger struct {
	history  history
	tiers    map[string]Tier
	accounts []*account
}

// account is what the ledger knows of one tenant.
type account struct {
	Tenant
	tokens   []string // the tier in each of its tokens, oldest first
	operator string   // the tier that an operator has set; "": none

	quota   count
	reserve count // its credit or its overage

	// oldTokenServed says that an older token has been admitted during the change of its tier by token.
	oldTokenServed bool
	lag            lag
}

// count is a quota, a credit or an overage.
type count struct {
	size    int64
	before  int64 // its size before the change in progress, which some nodes may still have
	largest int64 // size so far, which says how large its leases may be

	served       int64
	servedAtRest int64 // as of the last moment outside a fault
	destroyed    int64 // uses of which no copy may be left
	// gathered is the most that a node has collected for a request that it then rejected. That is part of its lease.
	gathered int64
}

func (a *account) served() int64    { return a.quota.served + a.reserve.served }
func (a *account) allowance() int64 { return a.quota.size + a.reserve.size }

func newCount(size int64) count { return count{size: size, before: size, largest: size} }

func newLedger(l Life) *ledger {
	nodes := int64(l.Nodes)
	g := &ledger{history: history{strict: l.Strict, redis: l.Redis, nodes: nodes, mostNodes: nodes}, tiers: Tiers()}
	for _, t := range l.Tenants {
		tier := g.tiers[t.Tier]
		g.accounts = append(g.accounts, &account{
			Tenant: t, tokens: []string{t.Tier},
			quota: newCount(tier.Requests), reserve: newCount(tier.Overage + t.Credit),
		})
	}
	return g
}

// tier returns the tier that applies: the operator's, or else that of the newest token.
func (g *ledger) tier(a *account) Tier { return g.tiers[cmp.Or(a.operator, a.tokens[len(a.tokens)-1])] }

// begin notes that a change has begun.
func (g *ledger) begin(c Change) {
	g.history.begin(c)
	switch c.Kind {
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
		a.quota.size = g.tier(a).Requests
		a.quota.largest = max(a.quota.largest, a.quota.size)
		a.lag.noteShift(a.quota.size - a.quota.before)
		if c.Kind == KillAll && !g.history.redis { // the disks lack the last uses
			a.quota.destroyed += percentOf(a.quota.largest)
			a.reserve.destroyed += percentOf(a.reserve.largest)
		}
		if c.Kind == ReplaceAll && !g.history.redis { // the database has a credit's count, with the error of any count
			a.reserve.destroyed += g.history.countError(&a.reserve)
		}
		g.noteDestroyed(a)
	}
}

// noteDestroyed notes that a tenant's counts may be gone, if the change in progress destroys data.
func (g *ledger) noteDestroyed(a *account) {
	if !g.history.destroysData() {
		return
	}
	a.quota.destroyed = max(a.quota.destroyed, a.quota.served)
	if a.Credit > 0 && g.history.is(ReplaceAll) { // nodes that stop in order save a credit's use in the database
		return
	}
	a.reserve.destroyed = max(a.reserve.destroyed, a.reserve.served)
}

// settle notes that the change is complete.
func (g *ledger) settle() {
	for _, a := range g.accounts {
		a.quota.before = a.quota.size
		a.oldTokenServed = false
		a.lag.noteSettled(g.history.change.Kind)
	}
	g.history.settle()
}

// judge enters a response, and returns what is wrong with it.
func (g *ledger) judge(q Request, r Response) error {
	h, a := &g.history, g.accounts[q.Tenant]
	h.noteTime(r.At)
	if !h.inFault() {
		a.quota.servedAtRest = a.quota.served
		a.reserve.servedAtRest = a.reserve.served
	}
	seen := *a
	isNewToken := h.is(TierByToken) && q.Token == len(a.tokens)-1
	if isNewToken {
		seen.quota.before = a.sizeWithNewToken()
	}
	if err := errors.Join(h.judgeDecision(&seen, q.Cost, r), h.judgeHeaders(&seen, q.Cost, r)); err != nil {
		return fmt.Errorf("after %d faults, %s sends %+v with one of the tokens %v, and gets %+v: %w",
			h.faults, a.Name, q, a.tokens, r, err)
	}
	g.enter(a, q, r)
	return nil
}

// sizeWithNewToken is the other size that the quota may have for the token that changes the tier. That token counts at
// once, but a node may spend its lease of a lower tier although older tokens have used that tier up elsewhere.
func (a *account) sizeWithNewToken() int64 {
	if a.oldTokenServed {
		return max(a.quota.size, a.quota.before)
	}
	return a.quota.size
}

// enter notes a response that was right.
func (g *ledger) enter(a *account, q Request, r Response) {
	a.lag.noteResponse(q.Cost, r)
	switch {
	case r.Status == Admitted && r.FromReserve:
		a.reserve.served += q.Cost
	case r.Status == Admitted:
		a.quota.served += q.Cost
		a.oldTokenServed = a.oldTokenServed || (g.history.is(TierByToken) && q.Token < len(a.tokens)-1)
	case q.Cost > 1:
		a.quota.gathered = max(a.quota.gathered, min(q.Cost, a.quota.size-a.quota.served))
	}
	g.noteDestroyed(a)
}
