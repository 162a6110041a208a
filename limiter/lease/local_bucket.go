package lease

import (
	"time"

	"sluice/limiter/core"
)

// LocalBucket has the tokens of one key at this node, and requests take them from there. The Node keeps the
// lease of the key. It calls every method from the goroutine that drives it, and no method may wait.
type LocalBucket interface {
	// Limit is the key's limit now.
	Limit() Limit
	// Reusable says that requests do not use the tokens up, as with a node's part of a burst. The node then keeps
	// them for as long as the key has requests.
	Reusable() bool
	// TakeUses calls use for the tokens that were spent since its last call, oldest first: n tokens, none of
	// them spent after the stamp at, in the limit's ticks. It returns the moment at which it looked. That is
	// later than now when the machine has stood still since now was read. No authority may record the uses as
	// of an earlier moment.
	TakeUses(now Instant, use func(at core.Stamp, n int64)) Instant
	// Wanted is the number of tokens that waiting requests lack. It is core.ReportOnly when no request waits.
	Wanted() int64
	// Rechecks reports whether requests wait only to learn if an authority's rejection still holds. Without a reply it
	// does, so they get nothing of the own share, and wait for no other authority.
	Rechecks() bool
	// Tokens is the number of unspent local tokens.
	Tokens() int64
	// Withdraw takes out the tokens that may no longer be spent and up to n unspent ones, and returns how many.
	Withdraw(n int64) int64
	// Deliver adds the granted tokens and ends the wait of requests.
	Deliver(now Instant, a Response)
	// SetFree replaces Free and Reset of the last Response.
	SetFree(free int64, reset time.Duration)
	// IdleFor is the time since tokens were last spent or wanted.
	IdleFor(now Instant) time.Duration
	// Release takes out all unspent tokens, and ends the use of the local bucket. When requests need it now,
	// it does nothing and returns false.
	Release() bool
}

// Response is the result of Node.Ask, or of a take in the background.
type Response struct {
	Outcome Outcome
	Limit   Limit         // that it is about; the bucket may have another one by now
	Granted int64         // tokens to put in
	Pool    int64         // free at the authority
	Free    int64         // to be shown as left beside the local tokens: the pool, and what other nodes have not spent
	Wait    time.Duration // until another Ask makes sense, when less was granted than wanted
	Reset   time.Duration // until the next used token comes back; 0: none is used
	// RefillAfter is the number of uses after which Node.Used must not wait for a tick; 0: it may.
	RefillAfter int64
	// HeldElsewhere says that other nodes hold tokens, which may come back at any time. Recall is the time
	// until they may be asked again.
	HeldElsewhere bool
	Recall        time.Duration
	// WrittenOff is the number of tokens that are not free although they may never have been used.
	WrittenOff int64
	// OthersHold is the number of tokens that other nodes hold and may give back.
	OthersHold int64
}

// Outcome is the kind of a Response.
type Outcome uint8

// The outcomes.
const (
	Served      Outcome = iota
	Exhausted           // the authority has less than was wanted
	Recalling           // the same, but other nodes were asked for their tokens, and another answer will follow
	Postponed           // no authority answers, but one is expected, and another answer will follow
	Closed              // the authority is changing and grants nothing yet
	Unavailable         // no authority answers
	Enough              // no authority was asked: the local tokens are enough
)

// Final reports whether requests that the response does not serve are rejected. Otherwise they go on waiting.
func (o Outcome) Final() bool { return o != Recalling && o != Postponed }
