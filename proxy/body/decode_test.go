package body

import (
	"net/http"
	"testing"

	"sluice/internal/memory"
	"sluice/proxy/wire/coding"
)

// emptyBlocks is a gzip text of n blocks that contain nothing, each with its own tables (RFC 1951, section 3.2.7).
func emptyBlocks(n int) []byte {
	b := []byte{0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff}
	bits, width := uint64(0), 0
	put := func(value uint64, n int) {
		bits |= value << width
		for width += n; width >= 8; width -= 8 {
			b = append(b, byte(bits))
			bits >>= 8
		}
	}
	for i := range n {
		last := uint64(0)
		if i == n-1 {
			last = 1
		}
		put(last|2<<1|14<<13, 17) // 257 and 1 codes, with 18 codes for their lengths,
		put(1<<6, 27)             // of which two are used: many zeros,
		put(1<<24, 27)            // and one
		put(1|127<<1, 8)          // 138 zeros
		put(1|107<<1, 8)          // 118 zeros
		put(0, 3)                 // two codes of one bit, and the end of the block
	}
	put(0, 7)
	return append(b, make([]byte, 8)...) // the checksum and length of nothing
}

// BenchmarkDecode measures the most expensive text that is known. A byte must take less than crs.UnpackPrice.
func BenchmarkDecode(b *testing.B) {
	text := emptyBlocks(10_000)
	h := http.Header{"Content-Encoding": {"gzip"}, "Content-Type": {"application/json"}}
	for b.Loop() {
		if plain, err := Decode(h, text, 1<<20, coding.Room{Memory: new(memory.Reservation)}); plain == nil || err != nil {
			b.Fatal("it is not gzip")
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(text)), "ns/byte")
}
