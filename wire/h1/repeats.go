package h1

import (
	"hash/maphash"
	"sync"
)

// Tokens and cookies are most of a head, and a client repeats them in each request. A value of minRepeat to maxRepeat
// bytes that was seen a moment ago therefore gets the same string again, which spares the garbage collector.
const (
	minRepeat = 256
	maxRepeat = 4 << 10
)

// repeats has the latest long values by their hash. It holds at most 512 KiB.
type repeats [128]struct {
	hash  uint64
	value string
}

// recent has one table for each processor. The garbage collector drops those that are not used.
var (
	recent     = sync.Pool{New: func() any { return new(repeats) }}
	repeatSeed = maphash.MakeSeed()
)

// mayRepeat reports whether the value of a field is looked for among the recent ones.
func (s span) mayRepeat() bool {
	return minRepeat <= s.valueEnd-s.value && s.valueEnd-s.value <= maxRepeat
}

// repeated returns b as a string, and allocates only if b is not among the recent values.
func repeated(b []byte) string {
	table := recent.Get().(*repeats)
	defer recent.Put(table)
	hash := maphash.Bytes(repeatSeed, b)
	// The hash comes first, so the time does not tell how much b has in common with another client's secret.
	last := &table[hash%uint64(len(table))]
	if last.hash != hash || last.value != string(b) {
		last.hash, last.value = hash, string(b)
	}
	return last.value
}
