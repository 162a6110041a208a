package h1

import (
	"hash/maphash"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// Tokens and cookies are most of a head, and a client repeats them in each request. A value of minRepeat to maxRepeat
// bytes that was seen a moment ago therefore gets the same string again, which spares the garbage collector.
const (
	minRepeat = 256
	maxRepeat = 2 << 10
)

// repeats has the latest long values, in four places for each hash. It holds at most 8 MiB. A value that is found
// writes nothing, so processors share the table without waiting for each other.
type repeats [1024][4]atomic.Pointer[repeat]

type repeat struct {
	hash  uint64
	value string
}

// repeatsLast is how long a table is used. Then its secrets and its memory go.
const repeatsLast = 30 * time.Second

var (
	recent     atomic.Pointer[repeats] // nil: no long value has come since the last table ended
	repeatSeed = maphash.MakeSeed()
)

// mayRepeat reports whether the value of a field is looked for among the recent ones.
func (s *span) mayRepeat() bool {
	return minRepeat <= s.valueEnd-s.value && s.valueEnd-s.value <= maxRepeat
}

// repeated returns b as a string, and allocates only if b is not among the recent values.
func repeated(b []byte) string {
	table := recent.Load()
	if table == nil {
		table = new(repeats)
		if recent.CompareAndSwap(nil, table) {
			time.AfterFunc(repeatsLast, func() { recent.Store(nil) })
		}
	}
	hash := maphash.Bytes(repeatSeed, b)
	places := &table[hash%uint64(len(table))]
	free := -1
	for i := range places {
		r := places[i].Load()
		if r == nil {
			free = i
			break // places are filled in order
		}
		// The hash comes first, so the time does not tell how much b has in common with another client's secret.
		if r.hash == hash && r.value == string(b) {
			return r.value
		}
	}
	if free < 0 {
		free = rand.IntN(len(places))
	}
	r := &repeat{hash, string(b)}
	places[free].Store(r)
	return r.value
}
