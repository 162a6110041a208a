package life

import (
	"fmt"
	"slices"

	"sluice/loadtest/limits/life/excuse"
)

// Excuses counts the lives that have needed each excuse of the ledger: its losses, its leeways, and unbilled.
var Excuses = func() *excuse.Tally {
	var all []excuse.Excuse
	for _, l := range losses {
		all = append(all, l.Excuse)
	}
	for _, l := range leeways {
		all = append(all, l.Excuse)
	}
	for _, s := range unbilled {
		all = append(all, s.Excuse)
	}
	return excuse.NewTally("the ledger of lives", all...)
}()

// exchange is a request with its response, before the ledger has entered it.
type exchange struct {
	g           *ledger
	a           *account
	q           Request
	r           Response
	now, before Tier // the tenant's tier, and that before the change in progress
}

func (x *exchange) allowance() int64 { return x.a.allowance(x.now) }

// bounds says which responses are right. Without excuses, they are exact.
type bounds struct {
	least, most           int64 // that the tenant must and may be served
	leastShown, mostShown int64 // as Remaining
	otherLimit            int64 // that the headers may show; 0: none
	mayLackAuthority      bool  // the response may be Unknown below least

	// Leeways read these.
	inFault   bool
	forgotten int64
}

// bounds returns the bounds with some of the excuses.
func (x *exchange) bounds(granted excuse.Set) *bounds {
	forgotten, writtenOff := x.a.grants.lost(granted)
	b := &bounds{inFault: x.g.faultBegan, forgotten: forgotten}
	b.least = x.allowance() - writtenOff
	b.most = x.allowance() + forgotten
	left := x.now.Requests - x.a.served - x.q.Cost
	b.leastShown = left - writtenOff
	b.mostShown = left + forgotten
	for i := range leeways {
		if granted.Has(len(losses) + i) {
			leeways[i].widen(x, b)
		}
	}
	return b
}

// wrong says how the response is outside the bounds or contradicts itself, or returns "".
func (x *exchange) wrong(b *bounds) string {
	r := x.r
	wanted := x.a.served + x.q.Cost
	limits := []int64{x.now.Requests, x.now.Overage, x.a.Credit, b.otherLimit}
	// Only the simulation knows the time, and only a tenant with one count has a Remaining that the ledger knows.
	knowsRemaining := r.At != 0 && r.Status == Admitted && x.now.Overage+x.a.Credit == 0
	switch {
	case r.Status == Admitted && wanted > b.most:
		return "admitted above the most that may be served"
	case r.Status == Exceeded && wanted <= b.least:
		return "rejected below the least that must be served"
	case r.Status == Unknown && wanted <= b.least && !b.mayLackAuthority:
		return "rejected for lack of an authority"
	case r.Limit == 0 || !slices.Contains(limits, r.Limit):
		return "shown another limit than its own"
	case r.Remaining < 0 || r.Remaining > r.Limit:
		return "shown a remainder outside its limit"
	case r.Status == Exceeded && r.Remaining >= x.q.Cost:
		return "rejected, and shown that enough is left"
	case r.Status != Admitted && r.RetryAfter <= 0:
		return "rejected without a time to retry"
	case knowsRemaining && (r.Remaining < b.leastShown || r.Remaining > b.mostShown):
		return "shown a remainder that is too far from the truth"
	}
	return ""
}

// judge enters a response, and returns what is wrong with it.
func (g *ledger) judge(q Request, r Response) error {
	a := g.accounts[q.Tenant]
	x := &exchange{g: g, a: a, q: q, r: r, now: g.tier(a), before: a.before}
	if g.is(TierByToken) && q.Token == len(a.tokens)-1 {
		x.before = x.now // the new token counts at once
	}
	g.noteTime(r.At)
	a.dropOldAdmissions(r.At)
	if !g.run.Check(func(granted excuse.Set) bool { return x.wrong(x.bounds(granted)) == "" }) {
		b := x.bounds(excuse.All)
		return fmt.Errorf("%s has been served %d; a request of cost %d with token %d of %v is %s: %+v, want %+v",
			a.Name, a.served, q.Cost, q.Token, a.tokens, x.wrong(b), r, *b)
	}
	g.enter(a, q, r)
	return nil
}
