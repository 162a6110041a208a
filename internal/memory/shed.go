package memory

import (
	"errors"
	"sync"
)

// ErrShed is the error of a request that is not admitted.
var ErrShed = errors.New("the node's live memory is near its limit")

// admitted counts the requests that have begun since load shedding did, and are in flight.
type admitted struct {
	mu      sync.Mutex // guards the fields below
	byOwner map[uint64]int64
	all     int64
}

// Permit is the admission of one request. The zero value needs no release.
type Permit struct {
	admitted *admitted
	owner    uint64
}

// Sheds reports whether the node sheds load.
func (b *Budget) Sheds() bool { return b.shedding.Load() != nil }

// Admit reports whether a new request may begin. stays says that it is known to last long or to be large. The caller
// releases the permit when the request has ended.
//
// A node that sheds load admits no request that stays. Most others end soon and leave nothing behind, so they pass
// unless their caller has many in flight. That also bounds the streams that only their response reveals.
func (a Account) Admit(stays bool) (Permit, bool) {
	in := a.budget.shedding.Load()
	if in == nil {
		return Permit{}, true
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if stays || in.byOwner[a.owner] >= a.allowance(in.all) {
		a.budget.shed.Add(1)
		return Permit{}, false
	}
	in.byOwner[a.owner]++
	in.all++
	return Permit{in, a.owner}, true
}

// lastingBytes is the memory that is assumed for a request that turns out to last, such as a slow download.
const lastingBytes = 128 << 10

// allowance returns how many requests the caller may have in flight, while all callers together have so many.
func (a Account) allowance(all int64) int64 {
	limit, live := a.budget.limit.Load(), a.budget.live()
	// All callers share room for some requests, however full the memory is. Each may take an eighth of what is left.
	shared := (percentOf(limit, leastPercent)/lastingBytes - all) / 8
	// However many callers there are, each has a few more at first. The last memory is for one request of each tenant.
	switch {
	case live < percentOf(limit, crowdPercent):
		return max(shared, 4)
	case live < percentOf(limit, fullPercent) && a.class == Tenant:
		return max(shared, 1)
	}
	return shared
}

// Release ends the request. It is called once.
func (p Permit) Release() {
	in := p.admitted
	if in == nil {
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.all--
	in.byOwner[p.owner]--
	if in.byOwner[p.owner] == 0 {
		delete(in.byOwner, p.owner)
	}
}

// goroutineBytes is the memory that is assumed for a goroutine, with the buffers of its connection.
const goroutineBytes = 32 << 10

// Load is the state of the process's memory.
type Load struct {
	LimitBytes int64
	RestBytes  int64 // live memory without the budget's reservations
	Goroutines int64
	Confirmed  bool // a garbage collection has just measured RestBytes
}

// Observe sets the size of the budget by a load, and starts or stops load shedding. It reports whether the node is in
// danger: its live memory is near the limit, and traffic has a part in that. Below the limit itself, shedding starts
// only when that is confirmed. One goroutine calls Observe.
func (b *Budget) Observe(l Load) (inDanger bool) {
	b.limit.Store(l.LimitBytes)
	b.rest.Store(l.RestBytes)
	b.goroutines.Store(l.Goroutines)
	live := b.live()
	inDanger = live > percentOf(l.LimitBytes, shedPercent) && b.Traffic() > percentOf(l.LimitBytes, leastPercent)
	switch {
	case !inDanger:
		b.shedding.Store(nil)
	case !b.Sheds() && (l.Confirmed || live > l.LimitBytes):
		b.shedding.Store(&admitted{byOwner: map[uint64]int64{}})
	}
	return inDanger
}

// Traffic estimates how many bytes would be free without clients.
func (b *Budget) Traffic() int64 { return b.goroutines.Load()*goroutineBytes + b.bytes.used.Load() }
