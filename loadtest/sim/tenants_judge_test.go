package sim

import (
	"slices"
	"time"

	"sluice/loadtest/limits/life/excuse"
)

// The judge of tenants knows only the limits that requests have carried, and when requests were admitted. An admission
// must fit a limit in force, with all admissions that no window in force has let go. A rejection needs a limit in force
// that is used up, unless the cluster has had no time to recover from a fault.

// The positions in tenantExcuses.
const (
	leaseOfFormerLimit = iota
	cachedRejection
	crashForgets
	leaseWrittenOff
	groupsReturnLate
	shareInFault
)

var tenantExcuses = excuse.NewTally("the judge of changed limits and interruptions",
	excuse.Rules("a lease outlasts another node's change", "as soon as a node next asks for tokens."),
	excuse.Rules("a rejection outlasts another node's change", "as soon as a node next asks for tokens.",
		"A node that is rejecting a tenant asks again when "+
			"quota comes back under the former limit, or when its own file changes."),
	excuse.Rules("a crash forgets 1 %", "In `available`, its unreported requests are forgotten, about 1 % of a quota.",
		"When all nodes are killed, they forget up to 1 % of a quota, plus the uses of the last 40 ms"),
	excuse.Rules("strict: a dead node's lease is written off",
		"That happens to the lease of a node that dies, or that is stopped or upgraded while the authority is "+
			"overloaded.",
		"`strict` also writes off up to 1 %, or the whole leases if Redis has kept the counts",
		"It also writes off the whole leases if the first node that starts finds an empty Redis."),
	excuse.Rules("a group of uses comes back with its last", "A group's quota comes back with its last request, so a "+
		"caller near or above its limit gets slightly less"),
	excuse.Guide("default: twice the limit in a fault", faultBound),
)

// leaseOf is the size of a lease by the manual: 1 %, plus 24 tokens or another 2 %, whichever is less.
func leaseOf(tokens int64) int64 { return tokens/100 + min(24, tokens/50) + 1 }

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

// faultSince reports whether a fault or its recovery has lasted beyond a moment.
func (c *tenants) faultSince(atNS int64) bool {
	return c.stormy || c.faulty || (c.faultEndsNS != 0 && c.faultEndsNS+int64(recoversWithin) > atNS)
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
	// Among limits of one version, other nodes may have used more by theirs while this one held its lease.
	otherLimitSince := slices.ContainsFunc(t.editions, func(e *edition) bool {
		return e != own && e.Version >= own.Version && e.heldNS >= t.hasNS[n]
	})
	fits := func(granted excuse.Set) bool {
		most := tokens
		if granted.Has(shareInFault) && c.Available && c.mayShare && c.faultSince(t.keptFromNS) {
			most = 2*greatest + c.restarts*greatest/int64(c.Nodes)
		}
		if granted.Has(crashForgets) && c.forgetful > 0 {
			most += c.forgetful*((tokens+99)/100) + t.lastUses
		}
		return count <= most
	}
	passes := c.needs.Check(func(granted excuse.Set) bool {
		inLease := otherLimitSince && own.inLeases[n] < leaseOf(own.Tokens)
		return fits(granted) || (granted.Has(leaseOfFormerLimit) && inLease)
	})
	if !passes {
		c.failFor(t, "node %d has admitted request %d since %v, of %d", n.id, count, sinceStart(t.keptFromNS), tokens)
	}
	if !fits(excuse.All) {
		own.inLeases[n]++
	}
}

// judgeRejection checks that a request, which has carried the limit own, found a quota used up. Requests that wait at
// other nodes may have got the last tokens, so it looks a moment later.
func (c *tenants) judgeRejection(t *tenant, n *node, own *edition, sentNS int64, waited bool) {
	if waited {
		t.rejectedBy[n] = c.inForce(t)
	}
	var longest time.Duration
	for _, e := range t.editions {
		longest = max(longest, e.Window)
	}
	calmFromNS := sentNS
	if time.Duration(sentNS-t.editions[0].knownNS[0]) > longest { // late reports delay the return of quota
		calmFromNS -= int64(longest)
	}
	if c.faultSince(calmFromNS) {
		return
	}
	inForce, cached := c.inForce(t), t.rejectedBy[n]
	editions := t.editions[slices.Index(t.editions, own):] // no earlier one, because a higher limit applies at once
	changed := slices.ContainsFunc(t.editions, func(e *edition) bool {
		return e != own && e.heldNS > sentNS-int64(longest)
	})
	usedUp := func(e *edition, granted excuse.Set) bool {
		atNS := sentNS - int64(c.inFlight())
		beginsNS := c.windowBegins(e, atNS) - int64(c.inFlight())
		if granted.Has(groupsReturnLate) && (!e.Fixed || changed) {
			beginsNS = c.windowBegins(e, atNS) - int64(longest/16)
		}
		used := t.admittedSince(beginsNS)
		if granted.Has(leaseWrittenOff) && !c.Available {
			used += c.deadLeases*leaseOf(e.Tokens) + c.powerCuts*((e.Tokens+99)/100)
		}
		return used >= e.Tokens
	}
	c.after(c.inFlight(), func() {
		passes := c.needs.Check(func(granted excuse.Set) bool {
			return slices.ContainsFunc(editions, func(e *edition) bool {
				stillCached := granted.Has(cachedRejection) && slices.Contains(cached, e)
				return (e == own || slices.Contains(inForce, e) || stillCached) && usedUp(e, granted)
			})
		})
		if !passes {
			c.failFor(t, "node %d has rejected a request of %v, with %d of %d used", n.id, sinceStart(sentNS),
				t.admittedSince(c.windowBegins(own, sentNS)), own.Tokens)
		}
	})
}
