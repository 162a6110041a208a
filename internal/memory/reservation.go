package memory

import (
	"errors"
	"time"
)

// ErrShort is the error of work that the budget has no room for.
var ErrShort = errors.New("the node's memory for requests is in use: see node.request_memory")

// Reservation is a part of a budget. One goroutine uses it at a time, and releases it. The zero value has no bound.
type Reservation struct {
	account Account
	bytes   int64
}

// Bytes returns the size of the reservation.
func (r *Reservation) Bytes() int64 { return r.bytes }

// Resize makes the reservation n bytes, and reports whether there is room for that. Otherwise it stays as it is.
func (r *Reservation) Resize(n int64, use Use) bool {
	if r.resize(n, use) {
		return true
	}
	r.account.budget.denied[use].Add(1)
	return false
}

func (r *Reservation) resize(n int64, use Use) bool {
	b := r.account.budget
	if b == nil || n <= r.bytes {
		r.Set(n)
		return true
	}
	ceiling := b.ceiling(use, n)
	fits := func(used, own int64) bool {
		if use == Required && own <= n { // one request is a fair share, however large
			return used <= ceiling
		}
		return own <= ceiling-used
	}
	if !b.bytes.take(r.account.owner, n-r.bytes, fits) {
		return false
	}
	r.bytes = n
	return true
}

// Bounds of the wait for memory. A request that waits needs memory, too.
const (
	maxWait    = time.Second
	waitPoll   = 20 * time.Millisecond
	maxWaiting = 256
)

// Await is Resize, but if the use is Required it waits briefly for room. The error is ErrShort.
func (r *Reservation) Await(n int64, use Use) error {
	if r.resize(n, use) {
		return nil
	}
	if use == Required && r.wait(n) {
		return nil
	}
	r.account.budget.denied[use].Add(1)
	return ErrShort
}

// wait polls, so that a release has nobody to wake and needs no lock.
func (r *Reservation) wait(n int64) bool {
	b := r.account.budget
	defer b.waiting.Add(-1)
	if b.waiting.Add(1) > maxWaiting {
		return false
	}
	for deadline := time.Now().Add(maxWait); time.Now().Before(deadline); {
		time.Sleep(waitPoll)
		if r.resize(n, Required) {
			return true
		}
	}
	return false
}

// Set makes the reservation n bytes, whether or not there is room. It is for memory that is allocated already.
func (r *Reservation) Set(n int64) {
	if b := r.account.budget; b != nil && n != r.bytes {
		b.bytes.add(r.account.owner, n-r.bytes)
	}
	r.bytes = n
}

// Release empties the reservation. It can be used again.
func (r *Reservation) Release() {
	if r.bytes != 0 {
		r.Set(0)
	}
}

// Move returns a reservation with the bytes of r, which is empty afterwards.
func (r *Reservation) Move() Reservation {
	moved := *r
	r.bytes = 0
	return moved
}

// Short reports whether the owner has more than the budget would grant it now for a use. Whoever can shrink should.
func (r *Reservation) Short(use Use) bool {
	b := r.account.budget
	if b == nil {
		return false
	}
	used, own := b.bytes.load(r.account.owner)
	return own > b.ceiling(use, r.bytes)-used
}
