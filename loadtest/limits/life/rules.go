package life

import (
	"errors"
	"fmt"
	"time"
)

// This file has the four rules that doc.go states.

// reclaimAfter is how long an authority leaves its lease to a process that has vanished.
const reclaimAfter = 25 * time.Second

// leaseOf is the most that one node holds of a count: 1 %, and room for a page load. Of a small one, it is the cost of
// one request.
func leaseOf(size int64) int64 { return max(min(size, 1), size/100+min(24, size/50)) }

// percentOf is 1 % of a count, or one request.
func percentOf(size int64) int64 { return max(min(size, 1), size/100) }

// countError is the bound of rule 3. It is 0 without a fault, which is rule 1.
func (h *history) countError(c *count) int64 { return h.faults * h.mostNodes * leaseOf(c.largest) }

// most returns how much of a count may be served.
func (h *history) most(c *count) int64 {
	size := max(c.size, c.before)
	most := size + c.destroyed
	if h.strict {
		return most
	}
	most += h.countError(c)
	if !h.inFault() {
		return most
	}
	return max(most, c.servedAtRest) + h.faultsSinceRest*size // rule 2
}

// least returns how much of a count must be served.
func (h *history) least(c *count) int64 {
	least := min(c.size, c.before)
	leasesAreFree := !h.strict && !h.inFault() && !h.holdsOrphanedLease()
	if leasesAreFree {
		return least
	}
	return least - h.countError(c) - h.faults*c.gathered
}

// holdsOrphanedLease reports whether the authority may still wait for a process that will never return its lease.
func (h *history) holdsOrphanedLease() bool {
	return h.orphanedLease && h.now <= h.changedAt+reclaimAfter
}

// mayLackAuthority reports whether a tenant with quota left may get quota-unknown. The default mode serves through any
// one fault. If changes overlap, a node may spend its whole share before an authority is back.
func (h *history) mayLackAuthority() bool { return h.inFault() && (h.strict || h.overlaps()) }

// judgeDecision returns what is wrong with the decision about a request.
func (h *history) judgeDecision(a *account, cost int64, r Response) error {
	switch {
	case r.Status == Admitted && r.FromReserve:
		return errors.Join(h.mustBeUsedUp(&a.quota, cost), h.mustHaveRoom(&a.reserve, cost))
	case r.Status == Admitted:
		return h.mustHaveRoom(&a.quota, cost)
	case r.Status == Unknown && h.mayLackAuthority():
		return nil
	}
	return errors.Join(h.mustBeUsedUp(&a.quota, cost), h.mustBeUsedUp(&a.reserve, cost))
}

func (h *history) mustHaveRoom(c *count, cost int64) error {
	if c.served+cost > h.most(c) {
		return fmt.Errorf("at most %d may be served of %+v", h.most(c), *c)
	}
	return nil
}

func (h *history) mustBeUsedUp(c *count, cost int64) error {
	if c.served+cost <= h.least(c) {
		return fmt.Errorf("at least %d must be served of %+v", h.least(c), *c)
	}
	return nil
}

// judgeBill is rule 4, for a tenant whose tier has overage. Without a fault, the bill is exact.
func (h *history) judgeBill(a *account, billed int64) error {
	above := max(0, a.served()-a.quota.size-a.Credit)
	if billed > above || (billed < above && h.faults == 0) {
		return fmt.Errorf("%s has been served %d above its quota, and is billed %d", a.Name, above, billed)
	}
	return nil
}
