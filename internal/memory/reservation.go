package memory

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"sluice/internal/backoff"
)

// ErrShort is the error of work that the budget has no room for.
var ErrShort = errors.New("the node's memory for requests is in use: see node.request_memory")

// ErrEnded is the error of an upload that was ended to make room. It is both an ErrShort and a passed deadline.
var ErrEnded = fmt.Errorf("%w; this upload was the slowest: %w", ErrShort, os.ErrDeadlineExceeded)

// Reservation is a part of a budget. One goroutine uses it at a time, and releases it. The zero value has no bound.
type Reservation struct {
	account Account
	bytes   int64
	upload  *waiter // nil: Read has not waited for a client
	isSpare bool    // see TakeSpare
}

// Account returns the account to which the reservation belongs.
func (r *Reservation) Account() Account { return r.account }

// Bytes returns the size of the reservation.
func (r *Reservation) Bytes() int64 { return r.bytes }

// Resize makes the reservation n bytes, and reports whether there is room for that. Otherwise it stays as it is.
func (r *Reservation) Resize(n int64, use Use) bool {
	if r.resize(n, n, use) {
		return true
	}
	r.account.budget.denied[use].Add(1)
	return false
}

// resize makes the reservation n bytes if there is room for whole bytes.
func (r *Reservation) resize(n, whole int64, use Use) bool {
	a := r.account
	if a.budget == nil || n <= r.bytes {
		r.Set(n)
		return true
	}
	toCome := whole - n
	fits := func(used, own int64) bool { return a.lacks(use, whole, used+toCome, own+toCome) <= 0 }
	if !a.budget.bytes.take(a.owner, n-r.bytes, fits) {
		return false
	}
	r.bytes = n
	return true
}

const (
	// maxWait is how long a request waits for room.
	maxWait = time.Second
	// maxLateWait is how long at most it waits when much would be lost: a response, or a large part of an upload.
	maxLateWait = 8 * time.Second
)

// waitPoll has the pauses of that wait. Requests poll, so that a release has nobody to wake and needs no lock.
var waitPoll = backoff.Exponential{Min: 5 * time.Millisecond, Max: watchInterval}

// Await is Resize, but unless the use is optional it waits briefly for room. The error is ErrShort.
func (r *Reservation) Await(n int64, use Use) error { return r.AwaitPart(n, n, use) }

// AwaitPart is Await for the first n bytes of a body that will grow to whole bytes. It reserves only n, but waits until
// the whole would fit. So the body that has grown last can always be completed.
func (r *Reservation) AwaitPart(n, whole int64, use Use) error {
	whole = max(whole, n)
	if r.resize(n, whole, use) {
		return nil
	}
	if !use.IsOptional() && whole <= r.account.budget.largest() && r.wait(n, whole, use) {
		return nil
	}
	r.account.budget.denied[use].Add(1)
	return ErrShort
}

func (r *Reservation) wait(n, whole int64, use Use) bool {
	w := &waiter{account: r.account, bytes: r.bytes, wants: whole, use: use}
	waiting := &r.account.budget.waiting
	waiting.add(w)
	defer waiting.remove(w)
	patience := maxWait
	if use == Response || r.bytes >= smallBytes {
		patience = backoff.Jitter(maxLateWait) // the first ones to give up make room for the others
	}
	for polls, deadline := 1, time.Now().Add(patience); time.Now().Before(deadline); polls++ {
		time.Sleep(min(waitPoll.After(polls), time.Until(deadline)))
		if r.resize(n, whole, use) {
			return true
		}
	}
	return false
}

// A Client is the sender of an upload. Any goroutine may set its deadline.
type Client interface {
	SetReadDeadline(time.Time) error
}

// Read reads more of the upload that r holds. source may wait for the client. If others need the room meanwhile, the
// client's deadline passes, and the error is ErrEnded. A nil client is never interrupted.
func (r *Reservation) Read(source io.Reader, p []byte, client Client) (int, error) {
	b := r.account.budget
	if b == nil || client == nil || r.bytes == 0 {
		return source.Read(p)
	}
	now := time.Now()
	if r.upload == nil {
		r.upload = &waiter{account: r.account, client: client, began: now}
	}
	w := r.upload
	w.bytes, w.since = r.bytes, now
	b.waiting.add(w)
	n, err := source.Read(p)
	b.waiting.remove(w)
	if w.ended {
		b.denied[Required].Add(1)
		return 0, ErrEnded
	}
	return n, err
}

// Set makes the reservation n bytes, whether or not there is room. It is for memory that is allocated already.
func (r *Reservation) Set(n int64) {
	if b := r.account.budget; b != nil && n != r.bytes {
		b.bytes.add(r.account.owner, n-r.bytes)
	}
	r.bytes = n
}

// TakeSpare is Set for one reservation of the budget at a time, and reports whether r is that one. It is for work that
// cannot give up after Await has failed, so that one can always finish and make room for the others.
func (r *Reservation) TakeSpare(n int64) bool {
	if !r.account.budget.spareTaken.CompareAndSwap(false, true) {
		return false
	}
	r.isSpare = true
	r.Set(n)
	return true
}

// Release empties the reservation. It can be used again.
func (r *Reservation) Release() {
	if r.bytes != 0 {
		r.Set(0)
	}
	if r.isSpare {
		r.isSpare = false
		r.account.budget.spareTaken.Store(false)
	}
}

// Move returns a reservation with the bytes of r, which is empty afterwards.
func (r *Reservation) Move() Reservation {
	moved := *r
	*r = Reservation{account: r.account}
	return moved
}
