package quota

import (
	"slices"
	"time"

	"sluice/limiter"
)

// decision is the limiter's decision about a transaction. The zero value stands for none.
type decision struct {
	lines    []line // each has its own part of the decision
	tightest *line  // the one whose numbers the client sees first

	admitted    bool
	wouldReject bool // a lifted line did not fit
	zone        limiter.Zone

	// These are the numbers of the tightest line, or of its burst if that has rejected the request.
	limit, remaining int64
	resetUnixSec     int64
	retryAfter       time.Duration
}

// operation is a way to ask the limiter.
type operation uint8

const (
	charge        operation = iota // the only one that takes tokens
	refuseIfSpent                  // there is no decision unless a limit is known to be used up
	peek
)

// ask passes the charges of all lines to the limiter, and gives each line its result.
func (t *transaction) ask(op operation) decision {
	if len(t.lines) == 0 {
		return decision{}
	}
	charges := make([]limiter.Charge, len(t.lines), limiter.MaxCharges)
	for i := range t.lines {
		charges[i] = t.lines[i].charge
		charges[i].BurstPaid = slices.Contains(t.request.paidBursts, charges[i].Key)
	}
	var d limiter.Decision
	switch req := t.request; op {
	case charge:
		req.limiter.Decide(req.now, charges, &d)
	case peek:
		req.limiter.Peek(req.now, charges, &d)
	case refuseIfSpent:
		if !req.limiter.Refuses(req.now, charges, &d) {
			return decision{}
		}
	}
	for i := range t.lines {
		t.lines[i].quota = d.Quotas[i]
		t.lines[i].wouldReject = d.WouldRefuse&(1<<i) != 0
	}
	return decision{
		lines: t.lines, tightest: &t.lines[d.Tightest],
		admitted: d.Admitted, wouldReject: d.WouldRefuse != 0, zone: d.Zone,
		limit: d.Limit, remaining: d.Remaining, resetUnixSec: d.ResetUnixSec, retryAfter: d.RetryAfter,
	}
}

// payBursts charges the bursts of the lines ahead of their quotas.
func (t *transaction) payBursts() {
	req := t.request
	for i := range t.lines {
		if ch := t.lines[i].charge; req.limiter.PayBurst(req.now, ch) {
			req.paidBursts = append(req.paidBursts, ch.Key)
		}
	}
}
