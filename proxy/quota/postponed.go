package quota

import (
	"context"
	"sync"
	"time"

	"sluice/internal/wait"
	"sluice/limiter"
)

// Requests in flight may hold the rest of a limit, and then fail. So a fixed cost that would fit without them is
// postponed until they have ended. That works across nodes, and no more is postponed than they hold.
//
// A measured cost is never postponed, because its hold is only an estimate: too large a one would keep tokens from
// other requests, and too small a one would let them spend what is owed.

const (
	postponeEvery = 250 * time.Millisecond // how often postponed transfers are tried again
	maxPostponed  = 10_000
)

// postponed has the transfers that wait for requests in flight.
type postponed struct {
	mu        sync.Mutex  // guards the fields below
	added     wait.Signal // nil: SettlePostponed does not run
	transfers []transfer
	steps     map[limiter.Key]int64 // that wait for each limit
}

// retry is one pass over the postponed transfers.
type retry struct {
	ctx     context.Context // once it has ended, no authority is asked
	refused map[limiter.Key]bool
}

// mayAsk reports whether to ask a limit for a fixed cost, as the admission has done already. To ask for tokens that
// another node holds takes a recall, for which no request waits, and a retry only once for each limit.
func (t *transfer) mayAsk(rule *limiter.Rule, key limiter.Key) bool {
	if free, _ := t.node.Limiter.Unspent(rule, key); free >= t.debt.cost {
		return true
	}
	return t.retry != nil && !t.retry.refused[key] && t.retry.ctx.Err() == nil
}

// postpone keeps a copy of t if the unspent tokens of a limit would pay for it, after those that wait already.
func (t *transfer) postpone(rule *limiter.Rule, limit limiter.Key) bool {
	free, held := t.node.Limiter.Unspent(rule, limit)
	unspent := free + held
	if t.postponedAt.IsZero() {
		t.postponedAt = time.Now()
	}
	if unspent < t.debt.cost || time.Since(t.postponedAt) > maxHold {
		return false
	}
	q := &t.node.postponed
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.added == nil || len(q.transfers) >= maxPostponed || unspent-q.steps[limit] < t.debt.cost {
		return false
	}
	q.transfers = append(q.transfers, *t)
	q.steps[limit] += t.debt.cost
	q.added.Send()
	return true
}

// SettlePostponed settles postponed transfers until ctx ends, and then all that are left. While it does not run, none
// is postponed.
func (n *Node) SettlePostponed(ctx context.Context) error {
	added := wait.NewSignal()
	for {
		n.retryPostponed(ctx, added)
		if wait.For(ctx, added) != nil || wait.Sleep(ctx, postponeEvery) != nil {
			break
		}
	}
	last, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	n.retryPostponed(last, nil)
	return nil
}

// retryPostponed settles each postponed transfer, or postpones it again if there is a signal for that.
func (n *Node) retryPostponed(ctx context.Context, added wait.Signal) {
	q := &n.postponed
	q.mu.Lock()
	transfers := q.transfers
	q.transfers, q.steps = nil, map[limiter.Key]int64{}
	q.added = added
	q.mu.Unlock()
	pass := &retry{ctx, map[limiter.Key]bool{}}
	for i := range transfers {
		transfers[i].retry = pass
		transfers[i].run(limiter.Now())
	}
}
