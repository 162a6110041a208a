package stream

import (
	"context"
	"sync"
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
type Registry struct {
	// Current returns the rules of this moment, and how many sessions have ended so far. It must not block.
	Current func() (_ Rules, sessionEnds uint64)

	mu          sync.Mutex // guards the fields below
	open        map[stream]*Admission
	closed      bool
	timer       *time.Timer // of the next review; nil: no stream is open
	reviewed    Rules       // of the last review
	sessionEnds uint64      // at the last review
	nextReview  time.Time   // when to review next even if nothing was decided
}

// add registers a stream. If all streams have been ended, it ends this one, too.
func (r *Registry) add(s stream, a *Admission) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		s.end(endDrain)
		return
	}
	if r.open == nil {
		r.open = make(map[stream]*Admission)
	}
	r.open[s] = a
	if a.Rules != r.reviewed {
		r.nextReview = time.Time{} // something may have been decided since it was admitted
	} else if at := a.Proof.FirstReview(); at.Before(r.nextReview) {
		r.nextReview = at
	}
	a.Rules = Rules{}
	if r.timer == nil {
		r.timer = time.AfterFunc(reviewEvery, r.review)
	}
}

// remove forgets a stream. Its admission is not read afterwards.
func (r *Registry) remove(s stream) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.open, s)
}

// Count returns the number of open streams of each kind, zeros included.
func (r *Registry) Count() map[string]int {
	n := map[string]int{kindWebSocket: 0, kindEvents: 0, kindGRPC: 0, kindTunnel: 0}
	r.mu.Lock()
	defer r.mu.Unlock()
	for s := range r.open {
		n[s.kind()]++
	}
	return n
}

// EndAll ends all open streams, and those that begin from now on.
func (r *Registry) EndAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for s := range r.open {
		s.end(endDrain)
	}
}

// awaitPoll is how often Await checks whether streams are left.
const awaitPoll = 20 * time.Millisecond

// Await waits until no stream is open, or until ctx ends.
func (r *Registry) Await(ctx context.Context) {
	for range wait.Poll(ctx, awaitPoll) {
		if r.isEmpty() {
			return
		}
	}
}

func (r *Registry) isEmpty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.open) == 0
}

// While streams are open, the gateway checks every reviewEvery whether anything was decided. All streams are
// reviewed at least once every reviewAll.
const (
	reviewEvery = 250 * time.Millisecond
	reviewAll   = 10 * time.Second
)

// review ends the streams whose caller would be rejected now. A timer calls it as long as streams are open. It checks
// them only if something was decided, a credential has expired or reviewAll has passed.
func (r *Registry) review() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.open) == 0 {
		r.timer, r.reviewed = nil, Rules{}
		return
	}
	r.timer.Reset(reviewEvery)
	now := time.Now()
	rules, sessionEnds := r.Current()
	if rules == r.reviewed && sessionEnds == r.sessionEnds && now.Before(r.nextReview) {
		return
	}
	r.reviewed, r.sessionEnds = rules, sessionEnds
	r.nextReview = now.Add(reviewAll)
	for s, a := range r.open {
		lapse, until := rules.Callers.Review(&a.Proof, now)
		switch {
		case lapse != caller.Valid:
			s.end(lapses[lapse])
		case rules.Bans.Rejects(&a.Visit, now):
			s.end(endBanned)
		case until.Before(r.nextReview) && until.After(now):
			r.nextReview = until
		}
	}
}
