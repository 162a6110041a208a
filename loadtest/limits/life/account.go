package life

import (
	"time"

	"sluice/loadtest/limits/life/excuse"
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
	// rejectedInStorm says that the present storm has seen such a request.
	rejectedInStorm bool
	// servedAtRest is served as of the last moment without a fault.
	servedAtRest int64
	// shifted is by how much its quota has been changed since all processes were new. One that still has an earlier
	// quota miscounts by that.
	shifted int64
	// before is its tier before the change that is in progress.
	before Tier
	// oldTokenServed says that an older token has been admitted during the change of its tier by token.
	// beyondNewTier is what the newest token has since been served above its own quota.
	oldTokenServed bool
	beyondNewTier  int64
	// largest is the largest quota that it has had, which says how large its leases may be.
	largest int64
	// gathered is the cost of a rejected request whose node may have ended before it could return the tokens for it.
	gathered int64
	// unsaved has for each running node, by position, the uses that its copy may lack since it crashed under this Redis.
	unsaved [maxNodes]int64
	// onlyInRedis is how many of these may be in no copy, because another node has lost its disk since.
	onlyInRedis int64

	grants grants
	// limitGrants are the same losses for the count of its limit alone, without those of its overage and credit.
	limitGrants grants
}

type admission struct {
	at   time.Duration
	cost int64
}

// grant is a loss that has applied to a tenant.
type grant struct {
	loss   int // its position in losses
	effect effect
	tokens int64
}

// grants are the losses of a tenant, oldest first.
type grants []grant

// withoutReserves returns an account with the same limit and use, but with no overage and no credit.
func (a *account) withoutReserves() *account {
	const noTier = ""
	return &account{tokens: []string{noTier}, largest: a.largest, served: a.served, gathered: a.gathered}
}

// allowance is all that a tenant may be served in a tier.
func (a *account) allowance(t Tier) int64 { return t.Requests + t.Overage + a.Credit }

// justRejected reports whether a node may still have the tokens that it has gathered for a costly request.
func (a *account) justRejected(at time.Duration) bool { return at-a.rejected.at < time.Second }

func (a *account) dropOldAdmissions(at time.Duration) {
	for len(a.recent) > 0 && a.recent[0].at < at-remainingLag {
		a.recentCost -= a.recent[0].cost
		a.recent = a.recent[1:]
	}
}

// servedSince returns the cost of the recent admissions from a moment on.
func (a *account) servedSince(at time.Duration) (cost int64) {
	for _, one := range a.recent {
		if one.at >= at {
			cost += one.cost
		}
	}
	return cost
}

// forget adds a loss for one admitted request.
func (all grants) forget(loss int, cost int64) grants {
	last := len(all) - 1
	if last >= 0 && all[last].loss == loss && all[last].effect == forgets {
		all[last].tokens += cost
		return all
	}
	return append(all, grant{loss, forgets, cost})
}

// lost returns how many uses may be forgotten, and how many tokens may be written off, with some of the excuses.
func (all grants) lost(granted excuse.Set) (forgotten, writtenOff int64) {
	for _, g := range all {
		if !granted.Has(g.loss) {
			continue
		}
		switch g.effect {
		case writesOff:
			writtenOff += g.tokens
		case forgets:
			forgotten += g.tokens
		case forgetsAtLeast:
			forgotten = max(forgotten, g.tokens)
		case forgetsAnew:
			forgotten = g.tokens
		}
	}
	return forgotten, writtenOff
}

// forgotten returns how many uses all losses together may have forgotten.
func (a *account) forgotten() int64 {
	forgotten, _ := a.grants.lost(excuse.All)
	return forgotten
}
