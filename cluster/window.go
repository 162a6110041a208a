package cluster

// windowBits is how far behind the newest a sequence number may be. The library delivers the newest packets
// first and holds up to 1,024 of them.
const windowBits = 4096

// window remembers the sequence numbers of one sender, so that each is accepted once: a datagram that
// somebody recorded and sends again has valid encryption. It is a ring of words that moves with the newest
// number, after RFC 6479.
type window struct {
	last uint64 // newest number seen; 0 is never used
	bits [windowBits/64 + 1]uint64
}

// accept reports whether seq is new, and marks it as seen. Numbers too far behind count as seen.
func (w *window) accept(seq uint64) bool {
	const words = uint64(len(w.bits))
	if seq == 0 || seq+windowBits <= w.last {
		return false
	}
	if seq > w.last {
		from, to := w.last/64, seq/64
		for i := from + 1; i <= to && i <= from+words; i++ {
			w.bits[i%words] = 0
		}
		w.last = seq
	}
	word, bit := seq/64%words, uint64(1)<<(seq%64)
	if w.bits[word]&bit != 0 {
		return false
	}
	w.bits[word] |= bit
	return true
}
