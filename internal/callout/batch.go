package callout

import "time"

// Batch finds how much a receiver takes in one request, in bytes or in items. It shrinks by half at once, and doubles
// after some full requests have succeeded, because the cause may have passed. The zero value has no limit. One
// goroutine uses it at a time.
type Batch struct {
	limit  int // 0: none
	credit int // towards the next doubling
}

const (
	// creditToGrow makes a receiver with a fixed limit reject one request in 17, and lets a slow one time out once in 65.
	creditToGrow = 64
	// quickCredit is for a request that leaves enough time for twice its size. Others earn 1.
	quickCredit = 4
)

// Limit returns the size of the next request, which is at most the given one.
func (b *Batch) Limit(most int) int {
	if b.limit == 0 {
		return most
	}
	return min(b.limit, most)
}

// Shrink follows a request of this size that was too large, or that has timed out.
func (b *Batch) Shrink(size int) {
	b.limit = max(size/2, 1)
	b.credit = 0
}

// Reset removes the limit, when it has turned out that size was not the cause.
func (b *Batch) Reset() { *b = Batch{} }

// Succeeded follows a request that the receiver has taken, in so much of its time.
func (b *Batch) Succeeded(size int, took, timeout time.Duration) {
	if b.limit == 0 || size <= b.limit/2 { // a small request says nothing about larger ones
		return
	}
	if took < timeout/3 {
		b.credit += quickCredit
	} else {
		b.credit++
	}
	if b.credit >= creditToGrow {
		b.limit = 2 * max(b.limit, size)
		b.credit = 0
	}
}
