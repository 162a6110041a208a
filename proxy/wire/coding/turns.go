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

var turns = sync.OnceValue(func() *[Unknown + 1][numSenders]*semaphore.Weighted {
	var all [Unknown + 1][numSenders]*semaphore.Weighted
	for c := range all {
		for s := range all[c] {
			all[c][s] = semaphore.NewWeighted(turnBytes())
		}
	}
	return &all
})

// How long a body waits for its turn.
const (
	requiredPatience = 8 * time.Second
	optionalPatience = 100 * time.Millisecond // no client waits for these, so nothing else slows their arrival
)

// waiter is somebody who needs a turn.
type waiter struct {
	sender       sender
	patience     time.Duration // 0: it never gives up
	contentBytes int           // that it allocates during the turn
}

func (r Room) waiter(contentBytes int) waiter {
	w := waiter{sender: tenant, patience: requiredPatience, contentBytes: contentBytes}
	_, class := r.Memory.Account().Owner()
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

type turn struct {
	of    *semaphore.Weighted
	bytes int64
}

// takeTurn waits until a decoder of so many bytes may run. The error is [memory.ErrShort].
func (w waiter) takeTurn(c Coding, bytes int64) (turn, error) {
	t := turn{turns()[c][w.sender], min(bytes, turnBytes())}
	if t.of.TryAcquire(t.bytes) {
		return t, nil
	}
	ctx := context.Background()
	if w.patience > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.patience)
		defer cancel()
	}
	if t.of.Acquire(ctx, t.bytes) != nil {
		return turn{}, memory.ErrShort
	}
	return t, nil
}

func (t turn) end() { t.of.Release(t.bytes) }
