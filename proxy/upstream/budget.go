package upstream

import (
	"sync/atomic"
	"time"
)

const budgetSlots = 10 // of one second each

// maxRetryShare is the largest share of retries that a budget allows: a service never gets more than 1.2 requests
// for one of a client.
const maxRetryShare = 0.2

// Budget bounds the requests that are sent to a service again, so that retries cannot multiply the load on a
// service that fails because of its load. Each retry is paid for by requests that clients have sent before it: those
// of the last ten seconds that no other retry of that time has used up, or, when clients send little, all since the
// last retry. So the bound holds for every count of requests, from the first one on. It is safe for concurrent use.
type Budget struct {
	slots [budgetSlots]budgetSlot
	past  atomic.Int64 // requests of seconds whose slot has been reused
	spent atomic.Int64 // all requests until the last retry
}

type budgetSlot struct {
	second   atomic.Int64
	requests atomic.Int64
	retries  atomic.Int64
}

// slot returns the slot of now. It resets a slot that still has the counts of an earlier round.
func (b *Budget) slot(now time.Time) *budgetSlot {
	second := now.Unix()
	s := &b.slots[uint64(second)%budgetSlots]
	if old := s.second.Load(); old < second && s.second.CompareAndSwap(old, second) {
		b.past.Add(s.requests.Swap(0))
		s.retries.Add(-s.retries.Load()) // keeps what another core adds at this moment
	}
	return s
}

// Count counts a request of a client, when it is first sent. now may be slightly old.
func (b *Budget) Count(now time.Time) { b.slot(now).requests.Add(1) }

// Take reports whether a request may be sent again, and counts that if so. share is the most that may be sent again;
// above maxRetryShare it counts as that.
func (b *Budget) Take(now time.Time, share float64) bool {
	current := b.slot(now)
	current.retries.Add(1) // before the check, so that two cores cannot both take the last one
	all, requests, retries := b.sums(now)
	if !b.covers(all, requests, retries, share) {
		current.retries.Add(-1)
		return false
	}
	spent := b.spent.Load()
	for spent < all && !b.spent.CompareAndSwap(spent, all) {
		spent = b.spent.Load()
	}
	return true
}

// covers reports whether the requests pay for so many retries, which include the one in question.
func (b *Budget) covers(all, requests, retries int64, share float64) bool {
	if retries == 1 {
		requests = max(requests, all-b.spent.Load())
	}
	millionths := int64(min(share, maxRetryShare)*1e6 + 0.5)
	return retries*1e6 <= requests*millionths
}

// sums returns the number of all requests, and the requests and retries of the last ten seconds.
func (b *Budget) sums(now time.Time) (all, requests, retries int64) {
	all = b.past.Load()
	oldest := now.Unix() - budgetSlots
	for i := range b.slots {
		s := &b.slots[i]
		n := s.requests.Load()
		all += n
		if s.second.Load() > oldest {
			requests += n
			retries += s.retries.Load()
		}
	}
	return all, requests, retries
}
