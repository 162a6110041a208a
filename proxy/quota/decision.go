package quota

import (
	"slices"
	"time"

	"sluice/limiter"
)

// decision is the limiter's decision about a transaction. The zero value means that the limiter has decided nothing.
type decision struct {
	lines    []line // one for each limit of the request, with the result for that limit
	tightest *line  // the line of the limit that the rate limit headers report first

	admitted bool
	// wouldReject is set if the request exceeds a limit that is not enforced, because of shadow mode or a bypass.
	wouldReject bool
	zone        limiter.Zone

	// These numbers describe the tightest limit. If its burst limit has rejected the request, they describe that.
	limit, remaining int64
	resetUnixSec     int64
	retryAfter       time.Duration
}

// operation is a way to ask the limiter.
type operation uint8

const (
	charge        operation = iota // decides, and is the only operation that takes tokens
	refuseIfSpent                  // rejects if a limit is known to be used up, and otherwise decides nothing
	peek                           // reads the state of the limits
)

// ask passes the charges of all lines to the limiter, and stores the result for each limit in its line.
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

// payBursts charges the burst limits before the quotas. The request records them, so that none is charged twice.
func (t *transaction) payBursts() {
	req := t.request
	for i := range t.lines {
		if ch := t.lines[i].charge; req.limiter.PayBurst(req.now, ch) {
			req.paidBursts = append(req.paidBursts, ch.Key)
		}
	}
}
