package memory

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// A waiter is a reservation that waits: an upload for its client, or any other for room. Its goroutine changes it only
// while it is not among the waiting.
type waiter struct {
	account Account
	bytes   int64 // that it holds

	wants int64 // the size for which it needs room
	use   Use

	client       Client    // nil: it waits for room
	began, since time.Time // of the upload, and of this wait for its client
	ended        bool      // guarded by the lock of its shard

	shard *shard
}

// waiting is the set of a budget's waiters. Each is in a random shard, so cores seldom meet at a lock.
type waiting [64]shard

type shard struct {
	mu      sync.Mutex // guards waiters
	waiters map[*waiter]struct{}
	_       [48]byte // fills the cache line
}

func (all *waiting) add(w *waiter) {
	if w.shard == nil {
		w.shard = &all[rand.N(len(all))]
	}
	s := w.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiters == nil {
		s.waiters = map[*waiter]struct{}{}
	}
	s.waiters[w] = struct{}{}
}

func (all *waiting) remove(w *waiter) {
	w.shard.mu.Lock()
	defer w.shard.mu.Unlock()
	delete(w.shard.waiters, w)
}

// seen is the copy of a waiter, with what its caller holds in all.
type seen struct {
	waiter
	original *waiter
	held     int64
}

// list returns the uploads that wait for their clients, or else the reservations that wait for room.
func (b *Budget) list(uploads bool) (list []seen) {
	for i := range b.waiting {
		s := &b.waiting[i]
		s.mu.Lock()
		for w := range s.waiters {
			if isUpload := w.client != nil; isUpload == uploads {
				_, held := b.bytes.load(w.account.owner)
				list = append(list, seen{*w, w, held})
			}
		}
		s.mu.Unlock()
	}
	return list
}

// end interrupts an upload, and reports whether it was still waiting for its client.
func (u *seen) end() bool {
	u.ended = true // so it is not chosen again
	u.shard.mu.Lock()
	defer u.shard.mu.Unlock()
	if _, waits := u.shard.waiters[u.original]; !waits {
		return false
	}
	u.original.ended = true
	_ = u.client.SetReadDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
	return true
}

// Relieve ends slow uploads, so that the requests that wait for room get it. While the node sheds load, it also ends
// those that exceed the budget. It reports whether any request waits for room. One goroutine calls it.
//
// The callers that hold the least are served first, and the uploads of those that hold the most are ended first.
func (b *Budget) Relieve(now time.Time) (isShort bool) {
	needs := b.list(false)
	used := b.bytes.used.Load()
	excess := used - b.size()
	mustShrink := excess > 0 && b.shedding.Load() != nil
	if len(needs) == 0 && !mustShrink {
		return false
	}
	victims := newVictims(b.list(true), now)
	if mustShrink {
		used -= victims.shrink(excess)
	}
	slices.SortFunc(needs, func(x, y seen) int {
		return cmp.Or(cmp.Compare(x.account.class, y.account.class), cmp.Compare(x.held+x.wants, y.held+y.wants))
	})
	for _, need := range needs[:min(len(needs), maxRelieved)] {
		more := need.wants - need.bytes
		lack := need.account.lacks(need.use, need.wants, used+more, need.held+more)
		freed := victims.end(lack, func(u *seen) bool { return victims.yields(u, &need) })
		if freed >= lack {
			used += more
		}
		used -= freed
	}
	return len(needs) > 0
}

// maxRelieved bounds the work of one call of Relieve. The other requests have their turn in the next.
const maxRelieved = 256

// victims are the uploads that can be ended, in the order in which they are.
type victims struct {
	uploads   []seen
	anonymous int64 // what the anonymous uploads hold together
	now       time.Time
}

func newVictims(uploads []seen, now time.Time) *victims {
	v := &victims{uploads: uploads, now: now}
	for _, u := range uploads {
		if u.account.class == Anonymous {
			v.anonymous += u.bytes
		}
	}
	bytesPerSec := func(u *seen) float64 { return float64(u.bytes) / now.Sub(u.began).Seconds() }
	slices.SortFunc(uploads, func(x, y seen) int {
		return cmp.Or(
			cmp.Compare(v.heldAgainst(Tenant, &y), v.heldAgainst(Tenant, &x)),
			cmp.Compare(y.held, x.held),
			cmp.Compare(bytesPerSec(&x), bytesPerSec(&y)),
		)
	})
	return v
}

// heldAgainst returns what the caller of an upload holds, as it counts against a caller of this class.
func (v *victims) heldAgainst(class Class, u *seen) int64 {
	if class == Tenant && u.account.class == Anonymous {
		return max(u.held, v.anonymous)
	}
	return u.held
}

// yields reports whether an upload may be ended for a request that needs room. Its caller must hold more than the other
// would afterwards. If it has stalled, it is enough that its caller holds as much as the other's remaining requests.
func (v *victims) yields(u, need *seen) bool {
	if need.account.class == Anonymous && u.account.class == Tenant {
		return false
	}
	theirs, remaining := v.heldAgainst(need.account.class, u), need.held-need.bytes
	return theirs > remaining+need.wants || (v.hasStalled(u) && theirs >= remaining)
}

func (v *victims) hasStalled(u *seen) bool { return v.now.Sub(u.since) >= maxWait/2 }

// shrink ends uploads of up to so many bytes, and returns what they hold. Anonymous connections may have caused the
// danger, so an upload of a tenant is ended only if it has stalled.
func (v *victims) shrink(bytes int64) (freed int64) {
	for i := 0; i < len(v.uploads) && freed < bytes; i++ {
		u := &v.uploads[i]
		if (u.account.class == Anonymous || v.hasStalled(u)) && u.end() {
			freed += u.bytes
		}
	}
	return freed
}

// end ends allowed uploads until they hold so many bytes, and returns what they hold. If all of them hold less, it ends
// none, because that would help nobody.
func (v *victims) end(bytes int64, allowed func(*seen) bool) (freed int64) {
	var chosen []*seen
	for i := 0; i < len(v.uploads) && freed < bytes; i++ {
		if u := &v.uploads[i]; !u.ended && allowed(u) {
			chosen = append(chosen, u)
			freed += u.bytes
		}
	}
	if freed < bytes {
		return 0
	}
	for _, u := range chosen {
		if !u.end() {
			freed -= u.bytes
		}
	}
	return freed
}
