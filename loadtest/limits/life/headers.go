package life

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// judgeHeaders returns what is wrong with the headers of a response.
func (h *history) judgeHeaders(a *account, cost int64, r Response) error {
	switch {
	case r.Limit == 0 || !slices.Contains([]int64{a.quota.size, a.quota.before, a.reserve.size}, r.Limit):
		return errors.New("the limit is not the tenant's")
	case r.Remaining < 0 || r.Remaining > r.Limit:
		return errors.New("the remainder is outside the limit")
	case r.Status == Exceeded && r.Remaining >= cost:
		return errors.New("a rejection shows that enough is left")
	case r.Status != Admitted && r.RetryAfter <= 0:
		return errors.New("a rejection has no time to retry")
	}
	// Only the simulation knows the time, and only a tenant with one count has a Remaining that the ledger knows.
	if r.At == 0 || r.Status != Admitted || a.reserve.size > 0 || h.inFault() {
		return nil
	}
	least, most := h.remainders(a, cost, r)
	if r.Remaining < least || r.Remaining > most {
		return fmt.Errorf("the remainder must be from %d to %d", least, most)
	}
	return nil
}

// remainders returns the range of Remaining outside faults: within 5 % of the count, apart from its lag.
func (h *history) remainders(a *account, cost int64, r Response) (least, most int64) {
	c := &a.quota
	left := c.size - c.served - cost
	off := c.size/20 + a.lag.shifted + h.countError(c)
	recent := a.lag.servedBefore(r.At)
	countedTwice := min(recent, (h.nodes-1)*percentOf(c.size))
	least = left - off - countedTwice
	if h.strict {
		least -= h.faults * c.gathered
	}
	if r.At-a.lag.rejected.at < remainingLag { // a node may still have the tokens that it has collected
		least -= a.lag.rejected.cost
	}
	if r.Limit < c.size { // a node with a lower limit also subtracts the leases of the others
		least -= h.nodes * leaseOf(c.largest)
	}
	return least, left + off + recent + c.destroyed
}

// remainingLag is how long the uses at one node may be missing in the headers of another: a batch and a gossip.
const remainingLag = 3200 * time.Millisecond

// lag has the news about a tenant that some nodes may lack.
type lag struct {
	recent     []charge // admitted requests, oldest first
	recentCost int64    // their sum
	rejected   charge   // the last costly request that was not served
	shifted    int64    // by how much the quota has been changed since all processes were new
}

type charge struct {
	at   time.Duration
	cost int64
}

func (l *lag) noteResponse(cost int64, r Response) {
	l.dropBefore(r.At - remainingLag)
	if r.Status == Admitted {
		l.recent = append(l.recent, charge{r.At, cost})
		l.recentCost += cost
	} else if cost > 1 {
		l.rejected = charge{r.At, cost}
	}
}

// servedBefore returns the cost of the admitted requests within remainingLag before a moment.
func (l *lag) servedBefore(at time.Duration) int64 {
	l.dropBefore(at - remainingLag)
	return l.recentCost
}

func (l *lag) dropBefore(at time.Duration) {
	for len(l.recent) > 0 && l.recent[0].at < at {
		l.recentCost -= l.recent[0].cost
		l.recent = l.recent[1:]
	}
}

func (l *lag) noteShift(by int64) { l.shifted += max(by, -by) }

// noteSettled notes the end of a change, which may have replaced all processes.
func (l *lag) noteSettled(k Kind) {
	switch k {
	case Upgrade, UpgradeAndDrain, RestartAll, KillAll, ReplaceAll, AddRedis, RemoveRedis, MoveRedis:
		l.shifted = 0
	}
}
