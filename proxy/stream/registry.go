package stream

import (
	"context"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
	"sluice/proxy/ban"
	"sluice/proxy/caller"
)

// Kinds of streams, as metrics show them.
const (
	kindWebSocket = "websocket"
	kindEvents    = "events" // Server-Sent Events, and other responses whose parts come one by one
	kindGRPC      = "grpc"   // gRPC calls whose response has begun
	kindTunnel    = "tunnel" // any other protocol after 101
)

// stream is an exchange that lasts until one side ends it.
type stream interface {
	kind() string
	// end ends the stream as its protocol requires. It does not block and may be called again; only the first
	// reason counts.
	end(why *Reason)
}

// Admission is the record that an open stream keeps of its request.
type Admission struct {
	Proof caller.Proof
	Visit ban.Visit
	Rules Rules // by which the request was admitted
}

// Rules decide whether callers are admitted. Two values are equal if nothing was decided between them.
type Rules struct {
	Callers *caller.Rules
	Bans    ban.View
}

// Registry has the open streams of a node. It is safe for concurrent use.
//
// Every gRPC call is a stream. So the streams are in shards: calls seldom meet at a lock, and a review of many streams
// holds up only those of one shard at a time.
type Registry struct {
	// Current returns the rules of this moment, and how many sessions have ended so far. It must not block.
	Current func() (_ Rules, sessionEnds uint64)

	reviewDue atomic.Bool // a timer will call review
	shards    [64]shard
}

// shard is a part of the open streams.
type shard struct {
	_ [64]byte // keeps the lock off the cache line of the fields before it

	mu          sync.Mutex // guards the fields below
	open        map[stream]*Admission
	closed      bool
	reviewed    Rules     // of the last review
	sessionEnds uint64    // at the last review
	nextReview  time.Time // when to review next even if nothing was decided
}

var shardSeed = maphash.MakeSeed()

func (r *Registry) shardOf(s stream) *shard {
	return &r.shards[maphash.Comparable(shardSeed, s)%uint64(len(r.shards))]
}

// lockedShards yields one shard after the other, with its lock held.
func (r *Registry) lockedShards(yield func(*shard) bool) {
	for i := range r.shards {
		sh := &r.shards[i]
		sh.mu.Lock()
		more := yield(sh)
		sh.mu.Unlock()
		if !more {
			return
		}
	}
}

// lateCallGrace is how long a gRPC call may continue whose response begins after all streams have been ended. The
// message and the status of a unary call follow its head at once.
const lateCallGrace = time.Second

// add registers a stream. If all streams have been ended, it ends this one, too.
func (r *Registry) add(s stream, a *Admission) {
	sh := r.shardOf(s)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if response, _ := s.(*Response); sh.closed && response.IsCall() {
		time.AfterFunc(lateCallGrace, func() { s.end(endDrain) })
		return
	}
	if sh.closed {
		s.end(endDrain)
		return
	}
	if sh.open == nil {
		sh.open = make(map[stream]*Admission)
	}
	sh.open[s] = a
	if a.Rules != sh.reviewed {
		sh.nextReview = time.Time{} // something may have been decided since it was admitted
	} else if at := a.Proof.FirstReview(); at.Before(sh.nextReview) {
		sh.nextReview = at
	}
	a.Rules = Rules{}
	r.scheduleReview()
}

// remove forgets a stream. Its admission is not read afterwards.
func (r *Registry) remove(s stream) {
	sh := r.shardOf(s)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	delete(sh.open, s)
}

// Count returns the number of open streams of each kind, zeros included.
func (r *Registry) Count() map[string]int {
	n := map[string]int{kindWebSocket: 0, kindEvents: 0, kindGRPC: 0, kindTunnel: 0}
	for sh := range r.lockedShards {
		for s := range sh.open {
			n[s.kind()]++
		}
	}
	return n
}

// EndAll ends all open streams, and those that begin from now on.
func (r *Registry) EndAll() {
	for sh := range r.lockedShards {
		sh.closed = true
		for s := range sh.open {
			s.end(endDrain)
		}
	}
}

// awaitPoll is how often Await checks whether streams are left.
const awaitPoll = 20 * time.Millisecond

// Await waits until no stream is open, or until ctx ends. It may miss streams that begin meanwhile.
func (r *Registry) Await(ctx context.Context) {
	for range wait.Poll(ctx, awaitPoll) {
		if r.isEmpty() {
			return
		}
	}
}

func (r *Registry) isEmpty() bool {
	for sh := range r.lockedShards {
		if len(sh.open) > 0 {
			return false
		}
	}
	return true
}

// While streams are open, the gateway checks every reviewEvery whether anything was decided. All streams are
// reviewed at least once every reviewAll.
const (
	reviewEvery = 250 * time.Millisecond
	reviewAll   = 10 * time.Second
)

// scheduleReview starts the timer of the next review, unless it runs. All shards share it.
func (r *Registry) scheduleReview() {
	if !r.reviewDue.Load() && r.reviewDue.CompareAndSwap(false, true) {
		time.AfterFunc(reviewEvery, r.review)
	}
}

// review reviews all shards, and is called again as long as streams are open.
func (r *Registry) review() {
	r.reviewDue.Store(false) // first, so that a stream that is added behind this review schedules the next one
	for sh := range r.lockedShards {
		if len(sh.open) == 0 {
			sh.reviewed = Rules{}
			continue
		}
		r.scheduleReview()
		// The rules are read under each lock. Older ones could end a stream that newer ones have just admitted.
		sh.review(r.Current())
	}
}

// review ends the streams whose caller would be rejected now. It checks them only if something was decided, a
// credential has expired or reviewAll has passed. mu is held.
func (sh *shard) review(rules Rules, sessionEnds uint64) {
	now := time.Now()
	if rules == sh.reviewed && sessionEnds == sh.sessionEnds && now.Before(sh.nextReview) {
		return
	}
	sh.reviewed, sh.sessionEnds = rules, sessionEnds
	sh.nextReview = now.Add(reviewAll)
	for s, a := range sh.open {
		lapse, until := rules.Callers.Review(&a.Proof, now)
		switch {
		case lapse != caller.Valid:
			s.end(lapses[lapse])
		case rules.Bans.Rejects(&a.Visit, now):
			s.end(endBanned)
		case until.Before(sh.nextReview) && until.After(now):
			sh.nextReview = until
		}
	}
}
