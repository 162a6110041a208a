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

// turn is the progress of one line along a limit and its reserves.
type turn struct {
	soonest *rateLimit    // of those that have rejected, the one with the shortest wait
	wait    time.Duration // of soonest
	ended   bool          // the line keeps its payer
}

// maxRaces is how often a decision is repeated because the tokens that it lacked have come back meanwhile.
const maxRaces = 2

// decide asks the limiter about the lines, and again with the next reserve of each limit that is used up.
func (t *transaction) decide(op operation) decision {
	inTurns := false
	for i := range t.lines {
		if l := &t.lines[i]; l.limit.next != nil || l.limit.Corrected != 0 || l.limit.closed {
			t.turnTo(l, l.limit)
			inTurns = true
		}
	}
	if !inTurns {
		return t.ask(op)
	}
	var turns [limiter.MaxCharges]turn
	for races := 0; ; {
		d := t.ask(op)
		if d.admitted || d.lines == nil {
			return d
		}
		turned, waits := false, false
		for i := range t.lines {
			if l := &t.lines[i]; l.quota.Wait > 0 {
				waits = true
				turned = t.nextTurn(l, &turns[i]) || turned
			}
		}
		if !waits && races < maxRaces {
			races++
		} else if !turned {
			return d
		}
	}
}

// turnTo gives a line a payer. Only the last reserve may be lifted, so that the others pass the charge on as
// they do when they are enforced.
func (t *transaction) turnTo(l *line, payer *rateLimit) {
	ch := &l.charge
	l.payer = payer
	ch.Rule = payer.rule.In(t.request.now)
	ch.Key = t.request.tenantKey(ch.Rule)
	ch.Shadow = l.lifted && payer.after(t.request.route.name) == nil
	ch.Cost = l.price.tokens
	if payer.closed && l.price.tokens > 0 {
		ch.Cost = max(l.price.tokens, ch.Rule.Limit()+1)
	}
}

// nextTurn changes a line that did not fit, and reports whether that calls for another decision.
func (t *transaction) nextTurn(l *line, turn *turn) bool {
	ch, q := &l.charge, &l.quota
	if turn.ended || ch.Shadow {
		return false
	}
	if q.BurstRefused || q.Unanswered { // nobody pays for a reserve unless the limit is known to be used up
		ch.Shadow = l.lifted
		return l.lifted
	}
	if l.payer == l.limit {
		l.renewsAfter = q.ResetAfter
	}
	if turn.soonest == nil || q.Wait < turn.wait {
		turn.soonest, turn.wait = l.payer, q.Wait
	}
	next := l.payer.after(t.request.route.name)
	if next == nil { // all are used up, so the rejection is that of the one that has room again first
		next, turn.ended = turn.soonest, true
	}
	if next == l.payer {
		return false
	}
	t.turnTo(l, next)
	return true
}
