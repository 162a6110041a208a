package telemetry

import (
	"math/bits"
	"runtime"
	"sync"
	"sync/atomic"
)

// striper gives goroutines on different processors different copies of the same counters, the stripes, so
// that they do not contend for cache lines.
//
// Go does not tell which processor a goroutine runs on, but a sync.Pool keeps an item on the processor that
// put it there. The pool holds the stripe numbers; a goroutine takes one, reads it and puts it back. That
// costs about 10 ns and pays off from two processors on: with both of them counting, the twelve additions of
// a request take 37 ns with stripes and 55 ns without (2 vCPUs, AMD EPYC, November 2026). After a garbage
// collection has emptied the pool, two processors may have the same number. Sharing a stripe is safe, only
// slower.
type striper struct {
	stripes int // a power of two
	pool    sync.Pool
}

// maxStripes bounds the memory of striped counters on large machines. With more processors, several share a
// stripe.
const maxStripes = 16

func newStriper(processors int) *striper {
	n := min(1<<bits.Len(uint(processors-1)), maxStripes)
	s := &striper{stripes: n}
	numbers := make([]int, n) // the pool hands out pointers to these, so refilling it allocates nothing
	for i := range numbers {
		numbers[i] = i
	}
	var next atomic.Uint32
	s.pool.New = func() any { return &numbers[int(next.Add(1)-1)&(n-1)] }
	return s
}

func defaultStriper() *striper { return newStriper(runtime.GOMAXPROCS(0)) }

// stripe returns this processor's stripe, a number below s.stripes. Another processor may have the same one.
func (s *striper) stripe() int {
	if s.stripes == 1 {
		return 0
	}
	n := s.pool.Get().(*int)
	s.pool.Put(n)
	return *n
}

// cells is a block of counters with one copy per stripe. Put counters that one request adds to into one
// block, because a stripe's copy is contiguous. A block gets its memory with the first addition: of thousands of
// routes, many never have a request.
type cells struct {
	stride  int // from one stripe's copy to the next
	stripes int
	v       atomic.Pointer[[]atomic.Uint64]
}

// cacheLine is what a processor fetches at once, in counters: two lines of 64 bytes, because the next one is
// prefetched.
const cacheLine = 128 / 8

func newCells(stripes, n int) cells {
	// A free line between the copies keeps them apart wherever the slice starts.
	stride := (n+cacheLine-1)/cacheLine*cacheLine + cacheLine
	return cells{stride: stride, stripes: stripes}
}

func (c *cells) add(stripe, i int, n uint64) {
	v := c.v.Load()
	if v == nil {
		v = c.allocate()
	}
	(*v)[stripe*c.stride+i].Add(n)
}

func (c *cells) allocate() *[]atomic.Uint64 {
	c.v.CompareAndSwap(nil, new(make([]atomic.Uint64, c.stride*c.stripes)))
	return c.v.Load()
}

// passOn gives the memory to heir, which has none and the same layout, and sets all counts to 0. What is added to c
// afterwards counts for heir.
func (c *cells) passOn(heir *cells) {
	v := c.allocate()
	for i := range *v {
		(*v)[i].Store(0)
	}
	heir.v.Store(v)
}

// sum returns the sum of counter i over all stripes. It may miss concurrent additions, but never decreases
// from one call to the next.
func (c *cells) sum(i int) uint64 {
	v := c.v.Load()
	if v == nil {
		return 0
	}
	var n uint64
	for ; i < len(*v); i += c.stride {
		n += (*v)[i].Load()
	}
	return n
}

// Stripes returns the number of stripes, and a function that returns the one of the calling processor. It is for
// counters outside this package.
func (m *Metrics) Stripes() (int, func() int) { return m.stripes.stripes, m.stripes.stripe }
