package sim

import (
	"slices"
	"time"
)

// The judge of tenants knows only the limits that requests have carried, and when requests were admitted. An admission
// must fit a limit in force, with all admissions that no window in force has let go, by the rules of judge.go. A
// rejection needs a limit in force that is used up, unless the cluster has had no time to recover from a fault.

// windowBegins returns when the window of a limit began that ends at a moment.
func (c *tenants) windowBegins(e *edition, atNS int64) int64 {
	if !e.Fixed {
		return atNS - int64(e.Window)
	}
	unixNS := c.redis.clock().UnixNS - c.now + atNS
	return atNS - unixNS%int64(e.Window)
}

// admittedSince returns the number of admissions from a moment on.
func (t *tenant) admittedSince(atNS int64) int64 {
	before, _ := slices.BinarySearch(t.admittedNS, atNS)
	return int64(len(t.admittedNS) - before)
}

// noteLimits notes which limits a node or the authority may still have, and which admissions their windows let go.
func (c *tenants) noteLimits(t *tenant) {
	laterHeard := false
	for _, e := range slices.Backward(t.editions) {
		held := !laterHeard
		for _, n := range c.nodes {
			held = held || t.has[n] == e
		}
		if held {
			e.heldNS = c.now
		}
		laterHeard = laterHeard || e.heardNS != 0

		// At the end of its fixed window, a node forgets its unreported uses, even if its limit is overruled.
		if !e.Fixed && c.overruled(t, e) {
			continue
		}
		lastNS := min(c.now, e.heldNS+int64(c.inFlight()))
		if e.Fixed {
			t.keptFromNS = max(t.keptFromNS, c.windowBegins(e, lastNS+int64(clockSkew))+int64(clockSkew))
		} else {
			t.keptFromNS = max(t.keptFromNS, c.windowBegins(e, lastNS)+int64(float64(e.Window)*c.Drift)+1)
		}
	}
}

// inFlight is how long a take or its reply may be on its way.
func (c *tenants) inFlight() time.Duration {
	if c.stormy {
		return 4 * time.Second
	}
	return 100 * time.Millisecond
}

// overruled reports whether the authority has just been asked with a limit from a newer file.
func (c *tenants) overruled(t *tenant, e *edition) bool {
	return slices.ContainsFunc(t.editions, func(later *edition) bool {
		return later.Version > e.Version && time.Duration(c.now-later.heardNS) < 20*time.Second
	})
}

// inForce returns the limits by which the authority may decide now.
func (c *tenants) inForce(t *tenant) (editions []*edition) {
	for _, e := range t.editions {
		if time.Duration(c.now-e.heldNS) <= c.inFlight() && !c.overruled(t, e) {
			editions = append(editions, e)
		}
	}
	return editions
}

// restarts is the number of processes that have started during faults.
func (s *Simulation) restarts() (count int64) {
	for _, f := range s.faults {
		if f.start {
			count++
		}
	}
	return count
}

// judgeAdmission checks that a request, which has carried the limit own, was within the quota.
func (c *tenants) judgeAdmission(t *tenant, n *node, own *edition) {
	t.admittedNS = append(t.admittedNS, c.now)
	count := t.admittedSince(t.keptFromNS)
	var tokens, greatest int64 // of the limits in force, and of all in the window
	for _, e := range c.inForce(t) {
		tokens = max(tokens, e.Tokens)
	}
	for _, e := range t.editions {
		if e.heldNS >= t.keptFromNS-int64(e.Window) {
			greatest = max(greatest, e.Tokens)
		}
	}
	if count <= tokens {
		return
	}
	excess, rule := c.allowedExcess(greatest, own.Window, t.keptFromNS)
	if excess > 0 && !c.atRest() {
		tokens = greatest // a node without an authority may not know that the limit was lowered
	}
	if count <= tokens+excess {
		return
	}
	// A node learns of another node's change when it next asks for tokens, so it may first spend its lease.
	otherLimitSince := slices.ContainsFunc(t.editions, func(e *edition) bool {
		return e != own && e.Version >= own.Version && e.heldNS >= t.hasNS[n]
	})
	own.inLeases[n]++
	if !otherLimitSince || own.inLeases[n] > leaseOf(own.Tokens) {
		c.failFor(t, "node %d has admitted request %d since %v, but %s allows %d + %d",
			n.id, count, sinceStart(t.keptFromNS), rule, tokens, excess)
	}
}

// rejectionLasts is how long a node may repeat a rejection without asking the authority.
const rejectionLasts = 10 * time.Second

// judgeRejection checks that a request, which has carried the limit own, found a quota used up. Requests that wait at
// other nodes may have got the last tokens, so it looks a moment later.
func (c *tenants) judgeRejection(t *tenant, n *node, own *edition, sentNS int64, waited bool) {
	if waited {
		t.rejectedBy[n], t.rejectedNS[n] = c.inForce(t), c.now
	}
	var longest time.Duration
	for _, e := range t.editions {
		longest = max(longest, e.Window)
	}
	calmFromNS := sentNS
	if time.Duration(sentNS-t.editions[0].knownNS[0]) > longest { // late reports delay the return of quota
		calmFromNS -= int64(longest)
	}
	if len(c.faultsSince(calmFromNS)) > 0 {
		return
	}
	inForce, cached := c.inForce(t), t.rejectedBy[n]
	if time.Duration(sentNS-t.rejectedNS[n]) > rejectionLasts+c.inFlight() {
		cached = nil
	}
	editions := t.editions[slices.Index(t.editions, own):] // no earlier one, because a higher limit applies at once
	changed := slices.ContainsFunc(t.editions, func(e *edition) bool {
		return e != own && e.heldNS > sentNS-int64(longest)
	})
	usedUp := func(e *edition) bool {
		atNS := sentNS - int64(c.inFlight())
		beginsNS := c.windowBegins(e, atNS) - int64(c.inFlight())
		if !e.Fixed || changed { // a group of uses comes back with its last one
			beginsNS = c.windowBegins(e, atNS) - int64(longest/16)
		}
		used := t.admittedSince(beginsNS)
		if !c.Available { // the lease of a process that has ended in a fault is written off
			used += c.restarts() * leaseOf(e.Tokens)
		}
		return used >= e.Tokens
	}
	explains := func(e *edition) bool {
		return (e == own || slices.Contains(inForce, e) || slices.Contains(cached, e)) && usedUp(e)
	}
	c.after(c.inFlight(), func() {
		if !slices.ContainsFunc(editions, explains) {
			c.failFor(t, "node %d has rejected a request of %v, with %d of %d used", n.id, sinceStart(sentNS),
				t.admittedSince(c.windowBegins(own, sentNS)), own.Tokens)
		}
	})
}
