package coding

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"sluice/internal/memory"
)

// The decoder of a body in memory only computes, so it loses little by waiting for a turn. The budget does not pay for
// it, because a small body would then be rejected whenever there is no room for a large window.

// sender is who has compressed a body. Each kind has its own turns for each coding, so strangers delay no tenant.
type sender uint8

const (
	anonymous sender = iota
	tenant
	service
	numSenders
)

// turnBytes returns how much memory the decoders of one coding and one kind of sender may hold together. A larger
// decoder runs alone. The process has set its memory limit before the first request.
var turnBytes = sync.OnceValue(func() int64 { return min(memory.Limit()/20, 256<<20) })

// queue has the turns of one coding and one kind of sender. A caller first waits in its lane, which admits half of
// turnBytes, so that its other bodies do not queue before those of other callers.
type queue struct {
	all   *semaphore.Weighted
	lanes [lanes]*semaphore.Weighted // by the hash of the caller
}

const lanes = 128

var queues = sync.OnceValue(func() *[Brotli + 1][numSenders]queue {
	var byCoding [Brotli + 1][numSenders]queue
	for c := Gzip; c <= Brotli; c++ {
		for s := range numSenders {
			q := &byCoding[c][s]
			q.all = semaphore.NewWeighted(turnBytes())
			for i := range q.lanes {
				q.lanes[i] = semaphore.NewWeighted(turnBytes() / 2)
			}
		}
	}
	return &byCoding
})

// How long a body waits for its turn.
const (
	requiredPatience = 8 * time.Second
	optionalPatience = 100 * time.Millisecond // no client waits for these, so nothing else slows their arrival
)

// waiter is somebody who needs a turn.
type waiter struct {
	owner        uint64 // of the account
	sender       sender
	patience     time.Duration // 0: it never gives up
	contentBytes int           // that it allocates during the turn
}

func (r Room) waiter(contentBytes int) waiter {
	owner, class := r.Memory.Account().Owner()
	w := waiter{owner: owner, sender: tenant, patience: requiredPatience, contentBytes: contentBytes}
	switch {
	case r.Use == memory.Response:
		w.sender = service
	case class == memory.Anonymous:
		w.sender = anonymous
	}
	if r.Use.IsOptional() {
		w.patience = optionalPatience
	}
	return w
}

type turn struct{ inLane, inAll share }

// takeTurn waits until a decoder of so many bytes may run. The error is [memory.ErrShort].
func (w waiter) takeTurn(c Coding, bytes int64) (turn, error) {
	q := &queues()[c][w.sender]
	t := turn{
		inLane: share{q.lanes[w.owner%lanes], min(bytes, turnBytes()/2)},
		inAll:  share{q.all, min(bytes, turnBytes())},
	}
	began := time.Now()
	if !t.inLane.take(began, w.patience) {
		return turn{}, memory.ErrShort
	}
	if !t.inAll.take(began, w.patience) {
		t.inLane.release()
		return turn{}, memory.ErrShort
	}
	return t, nil
}

func (t turn) end() {
	t.inAll.release()
	t.inLane.release()
}

type share struct {
	of    *semaphore.Weighted
	bytes int64
}

// take reports whether the share was free before the patience had run out.
func (s share) take(began time.Time, patience time.Duration) bool {
	if s.of.TryAcquire(s.bytes) {
		return true
	}
	ctx := context.Background()
	if patience > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, began.Add(patience))
		defer cancel()
	}
	return s.of.Acquire(ctx, s.bytes) == nil
}

func (s share) release() { s.of.Release(s.bytes) }
