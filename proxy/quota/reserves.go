package quota

import (
	"slices"
	"time"

	"sluice/limiter"
)

// A limit may have reserves, which are charged in its place when it is used up:
//
//	limit ──▶ credits, the first to expire first ──▶ overage
//
// To the limiter each is a limit like any other, with a count of its own. So each has the limiter's bound, and a
// request that is rejected in the end has taken nothing from any.

// after returns the next reserve after l that pays for the requests of a route, or nil.
func (l *rateLimit) after(route string) *rateLimit {
	l = l.next
	for l != nil && l.Routes != nil && !slices.Contains(l.Routes, route) {
		l = l.next
	}
	return l
}

// decider is a way to ask the limiter. It reports whether there is a decision.
type decider func(*limiter.Limiter, limiter.Instant, []limiter.Charge, *limiter.Decision) bool

// charge is the decider that takes tokens.
func charge(l *limiter.Limiter, now limiter.Instant, charges []limiter.Charge, d *limiter.Decision) bool {
	l.Decide(now, charges, d)
	return true
}

// turn is the progress of one line along a limit and its reserves.
type turn struct {
	soonest *rateLimit    // of those that have rejected, the one with the shortest wait
	wait    time.Duration // of soonest
	ended   bool          // the line keeps its payer
}

// maxRaces is how often a decision is repeated because the tokens that it lacked have come back meanwhile.
const maxRaces = 2

// decide asks the limiter about the lines, and again with the next reserve of each limit that is used up. It reports
// whether d has a decision.
func (t *transaction) decide(ask decider, d *limiter.Decision) bool {
	inTurns := false
	for i := range t.lines {
		if l := t.lines[i].limit; l.next != nil || l.Corrected != 0 || l.closed {
			t.turnTo(i, l)
			inTurns = true
		}
	}
	var turns [limiter.MaxCharges]turn
	for races := 0; ask(t.limiter, t.now, t.charges, d); {
		if d.Admitted || !inTurns {
			return true
		}
		turned, waits := false, false
		for i := range t.lines {
			if d.Quotas[i].Wait > 0 {
				waits = true
				turned = t.nextTurn(i, &turns[i], &d.Quotas[i]) || turned
			}
		}
		if !waits && races < maxRaces {
			races++
		} else if !turned {
			return true
		}
	}
	return false
}

// turnTo gives line i a payer. Only the last reserve may be in shadow mode, so that the others pass the charge on as
// they do when they are enforced.
func (t *transaction) turnTo(i int, payer *rateLimit) {
	l, ch := &t.lines[i], &t.charges[i]
	l.payer = payer
	ch.Rule = payer.rule.In(t.now)
	ch.Key = t.tenantKey(ch.Rule)
	ch.Shadow = l.shadow && payer.after(t.route.name) == nil
	ch.Cost = l.tokens
	if payer.closed && l.tokens > 0 {
		ch.Cost = max(l.tokens, ch.Rule.Limit()+1)
	}
}

// nextTurn changes line i, which did not fit into q, and reports whether that calls for another decision.
func (t *transaction) nextTurn(i int, turn *turn, q *limiter.Quota) bool {
	l, ch := &t.lines[i], &t.charges[i]
	if turn.ended || ch.Shadow {
		return false
	}
	if q.BurstRefused || q.Unanswered { // nobody pays for a reserve unless the limit is known to be used up
		ch.Shadow = l.shadow
		return l.shadow
	}
	if l.payer == l.limit {
		l.renewsAfter = q.ResetAfter
	}
	if turn.soonest == nil || q.Wait < turn.wait {
		turn.soonest, turn.wait = l.payer, q.Wait
	}
	next := l.payer.after(t.route.name)
	if next == nil { // all are used up, so the rejection is that of the one that has room again first
		next, turn.ended = turn.soonest, true
	}
	if next == l.payer {
		return false
	}
	t.turnTo(i, next)
	return true
}
