package upstream

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// tick is how often exchanges are checked. Checking one connection costs some tens of nanoseconds, so a
// thousand connections take a thousandth of a core.
const tick = 25 * time.Millisecond

// exchangeState is what an exchange is waiting for.
type exchangeState uint32

const (
	sending    exchangeState = iota // the body is being sent: Idle applies, and Header if the upstream reads nothing
	awaiting                        // the request is complete, without a response yet: Header and the deadline apply
	receiving                       // the response, or a tunnel, is transferring data: Idle applies
	delivering                      // the client is reading a part of the response: no timeout applies
)

// patience is how long an exchange may wait for its client before the client is taken for the reason when the upstream
// breaks the exchange off. Servers have timeouts for reading and writing, too.
const patience = time.Second

// watchdog enforces the timeouts and the context of one exchange. The exchange reads no clock, sets no deadline
// and registers no callback. It only increments a counter whenever data moves. The registry's ticker reads the
// clock and notices when the counter has not changed for too long. Beginning and ending cost one uncontended
// lock each. (A timer and a context.AfterFunc cost a microsecond and five allocations.)
type watchdog struct {
	abort     func() // ends whatever the exchange is blocked on; must not block
	interrupt func() // like abort, but the upstream does not notice; for a call that outlasts its client

	// progressCount changes whenever data moves. state is an exchangeState.
	progressCount atomic.Uint32
	state         atomic.Uint32
	// client says that the exchange is waiting for the client's body.
	client atomic.Bool
	// heldUp says that the exchange has waited for its client for longer than patience.
	heldUp atomic.Bool

	mu       sync.Mutex      // guards the following
	ctx      context.Context // nil: no exchange
	deadline time.Time
	header   time.Duration
	idle     time.Duration
	cause    Kind // why the exchange was aborted; 0: it was not

	clientAtAbort bool // the value of client when the ticker aborted the exchange

	outlasts bool          // the end of ctx interrupts the exchange while it is awaiting
	timeLeft time.Duration // for the response, when it was interrupted; 0: it was not

	shard uint8 // index + 1 in watchdogs, chosen once; 0: not chosen yet

	// Used only by the ticker: the last value of progressCount, and since when it has been the same.
	lastCount uint32
	since     time.Time
}

// begin starts watching an exchange.
func (w *watchdog) begin(ctx context.Context, out *Request, p exchangeState) {
	w.mu.Lock()
	w.ctx = ctx
	w.deadline = out.Deadline
	w.cause = 0
	w.outlasts, w.timeLeft = out.outlastsClient(), 0
	if w.heldUp.Load() {
		w.heldUp.Store(false)
	}
	if p == sending {
		w.deadline = time.Time{} // the deadline applies only after the request has been sent
	}
	w.header, w.idle = out.Timeouts.Header, out.Timeouts.Idle
	w.state.Store(uint32(p))
	w.progressCount.Add(1)
	w.mu.Unlock()
}

// end stops watching. It returns why the exchange was aborted, or 0, and the cause of the context's end.
// Afterwards nothing accesses the context.
func (w *watchdog) end() (cause Kind, why error) {
	w.mu.Lock()
	cause = w.cause
	if cause == Canceled && w.ctx != nil {
		why = context.Cause(w.ctx)
	}
	w.ctx, w.cause = nil, 0
	w.clientAtAbort = false
	w.mu.Unlock()
	return cause, why
}

// progress records that data moved.
func (w *watchdog) progress() { w.progressCount.Add(1) }

// enter changes the state.
func (w *watchdog) enter(p exchangeState) {
	w.state.Store(uint32(p))
	w.progressCount.Add(1)
}

// sent ends the state sending, unless the response has already begun.
func (w *watchdog) sent() {
	w.state.CompareAndSwap(uint32(sending), uint32(awaiting))
	w.progressCount.Add(1)
}

// fail aborts the exchange with kind k, unless it was already aborted.
func (w *watchdog) fail(k Kind) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ctx != nil && w.cause == 0 {
		w.cause = k
		w.abort()
	}
}

// check aborts the exchange if it has to end. It skips one that is just beginning or ending. The ticker calls
// it.
func (w *watchdog) check(now time.Time) {
	if !w.mu.TryLock() {
		return
	}
	defer w.mu.Unlock()
	if w.ctx == nil || w.cause != 0 {
		return
	}
	if beat := w.progressCount.Load(); beat != w.lastCount || w.since.IsZero() {
		w.lastCount, w.since = beat, now
	}
	still := now.Sub(w.since)
	p := exchangeState(w.state.Load())
	idle := p == sending || p == receiving
	blockedByUpstream := p == sending && !w.client.Load()
	awaitsHeader := p == awaiting || blockedByUpstream
	waitsForClient := p == delivering || (p == sending && !blockedByUpstream)
	if waitsForClient && still >= patience {
		w.heldUp.Store(true)
	}
	switch {
	case w.ctx.Err() != nil:
		w.cause = Canceled
		if w.outlasts && p == awaiting {
			w.timeLeft = w.timeForResponse(now, still)
			w.interrupt()
			return
		}
	case p == awaiting && !w.deadline.IsZero() && !now.Before(w.deadline):
		w.cause = Timeout
	case awaitsHeader && w.header > 0 && still >= w.header:
		w.cause = HeaderTimeout
	case idle && w.idle > 0 && still >= w.idle:
		w.cause = IdleTimeout
	default:
		return
	}
	w.clientAtAbort = w.client.Load()
	w.abort()
}

// awaitsClient reports whether the exchange is waiting for the client's body, or was when the ticker aborted it. The
// abort may have ended that wait, so client alone would blame the upstream for a client that has stalled.
func (w *watchdog) awaitsClient() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.clientAtAbort || w.client.Load()
}

// clientStalls reports whether the exchange is waiting for the client's body, and nothing has moved for [patience].
func (w *watchdog) clientStalls() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	standsStill := w.progressCount.Load() == w.lastCount
	return w.client.Load() && standsStill && time.Since(w.since) >= patience
}

// timeForResponse returns how much longer the response may take, which is more than 0. w.mu is held.
func (w *watchdog) timeForResponse(now time.Time, waited time.Duration) time.Duration {
	left := maxAbandonedWait
	if !w.deadline.IsZero() {
		left = min(left, w.deadline.Sub(now))
	}
	if w.header > 0 {
		left = min(left, w.header-waited)
	}
	return max(left, time.Nanosecond)
}

// endInterruptions makes the end of the context abort the exchange from now on. If that has interrupted it already, it
// returns how much longer the response may take, and else 0.
func (w *watchdog) endInterruptions() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outlasts = false
	return w.timeLeft
}

// watchdogs is a set of the watchdogs of current exchanges. It is in shards, so that two cores seldom contend
// for a lock. Most endpoints never need it, so the first watchdog makes them.
type watchdogs struct {
	shards atomic.Pointer[[watchdogShards]watchdogShard]
}

const watchdogShards = 16

type watchdogShard struct {
	mu  sync.Mutex
	set map[*watchdog]struct{}
	_   [48]byte // keeps the locks of two shards on different cache lines
}

func (w *watchdogs) add(one *watchdog) {
	if one.shard == 0 {
		one.shard = 1 + uint8(rand.UintN(watchdogShards))
	}
	if w.shards.Load() == nil {
		w.shards.CompareAndSwap(nil, new([watchdogShards]watchdogShard))
	}
	p := &w.shards.Load()[one.shard-1]
	p.mu.Lock()
	if p.set == nil {
		p.set = make(map[*watchdog]struct{})
	}
	p.set[one] = struct{}{}
	p.mu.Unlock()
}

func (w *watchdogs) remove(one *watchdog) {
	shards := w.shards.Load()
	if one.shard == 0 || shards == nil {
		return
	}
	p := &shards[one.shard-1]
	p.mu.Lock()
	delete(p.set, one)
	p.mu.Unlock()
}

func (w *watchdogs) each(f func(*watchdog)) {
	shards := w.shards.Load()
	if shards == nil {
		return
	}
	for i := range shards {
		p := &shards[i]
		p.mu.Lock()
		for one := range p.set {
			f(one)
		}
		p.mu.Unlock()
	}
}
