package alert

import (
	"slices"
	"time"
)

// beyondChance is how many times its threshold an error rate must exceed to be more than a peak of the usual errors.
const beyondChance = 3

// mayBeChance reports whether a sample beyond the threshold may be a peak of the usual errors. A threshold gets a
// margin only if an error rate can exceed that margin.
func (r *Rule) mayBeChance(s *Sample) bool {
	isNearThreshold := !r.Fire.Matches(s.Value/beyondChance) && r.Fire.Matches(1.0/beyondChance)
	return r.Kind == ErrorRate && (s.failures < leastFailures || isNearThreshold)
}

// holdBack sets the causes of the next alerts. An alert whose cause has gone stays held back until it meets its
// condition. After a repair, it may be recovering, or a few usual errors may keep it above its clear threshold, and
// receivers would take it for a new fault. Failures that may be chance must also last for the rule's time.
func (e *Evaluator) holdBack(c *Config, m *Measurements, known, next map[string]*Alert, now time.Time) {
	e.beyondSince = beyondSince(e.beyondSince, next, now)
	isDue := func(a *Alert) bool {
		i := slices.IndexFunc(c.Rules, func(r Rule) bool { return r.Name == a.Rule })
		return a.isBeyond && (!a.mayBeChance || now.Sub(e.beyondSince[a.ID]) >= c.Rules[i].Fire.For)
	}
	// Nobody is notified of such a leftover, so it must not explain other alerts. These may then be leftovers, too.
	for hasNewLeftovers := true; hasNewLeftovers; {
		assignCauses(next, c.Services, m)
		hasNewLeftovers = false
		for id, was := range known {
			a := next[id]
			wasHeldBack := was.isFiring() && !was.isSent()
			if wasHeldBack && a != nil && a.isFiring() && a.Cause == "" && !isDue(a) {
				leftover := *a
				leftover.Cause, leftover.isLeftover = was.Cause, true
				next[id] = &leftover
				hasNewLeftovers = true
			}
		}
	}
	markLateCauses(known, next)
}

// markLateCauses sets [Alert.LateCause] of the next alerts.
func markLateCauses(known, next map[string]*Alert) {
	for id, a := range next {
		if a == nil {
			continue
		}
		if isLate := a.isFiring() && a.Cause != "" && known[id].isSent(); isLate != a.LateCause {
			marked := *a
			marked.LateCause = isLate
			next[id] = &marked
		}
	}
}

// beyondSince returns since when each alert has met its condition at every evaluation. before is the last result.
func beyondSince(before map[string]time.Time, alerts map[string]*Alert, now time.Time) map[string]time.Time {
	times := map[string]time.Time{}
	for id, a := range alerts {
		if a == nil || !a.isBeyond {
			continue
		}
		since, ok := before[id]
		if !ok {
			since = now
		}
		times[id] = since
	}
	return times
}

// BansWindow is how far back the signal [Bans] counts.
const BansWindow = 10 * time.Minute

// outlasts reports whether b has ended, but the value of a still has events from the time of b.
func (a *Alert) outlasts(b *Alert) bool {
	if b.Ended.IsZero() {
		return false
	}
	sinceEnd := a.Seen.Sub(b.Ended)
	switch {
	case isRise(a.Kind): // in its long period
		return a.Began.Before(b.Ended) && sinceEnd < causeWithin
	case !a.isFiring() || a.Cause != b.Rule:
		return false
	case a.Kind == Bans:
		return sinceEnd < BansWindow
	}
	return sinceEnd < min(time.Duration(a.Seconds)*time.Second, causeWithin)
}
