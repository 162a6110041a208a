package prefilter

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"strings"
)

// finder finds which of many literals a text contains, ignoring the case of ASCII letters. It is immutable.
//
// A literal is indexed by a gram: its rarest four bytes, or two if it is shorter. At each position of a text, a Bloom
// filter tells whether a gram may end there, and only then are literals compared. The filters have a few kilobytes, and
// no load depends on the one before. So a scan is also fast when other work has emptied the processor's caches.
type finder struct {
	pairs, quads gramIndex
	texts        string // of all literals
}

// gramIndex has the literals whose grams have one length. It has no pointers for the garbage collector to follow.
type gramIndex struct {
	filter  []uint64 // a gram sets two bits of one word; the length is a power of two
	first   []int32  // word of the filter → its first entry; one more ends the last word's
	entries []gramEntry
}

// gramEntry is a literal whose text is in finder.texts.
type gramEntry struct {
	gram     uint32
	from, to int32
	end      uint16 // of the gram, within the literal
	need     uint16
}

// literal is a text to look for and the need that it fulfils.
type literal struct {
	text string // in lower case, two bytes or more
	need uint16
}

const (
	pairBytes, quadBytes = 2, 4
	// gramsPerWord bounds the load of a filter, so that about one position in a hundred is a false positive.
	gramsPerWord = 4
	// gramWithin is the number of bytes at the beginning of a literal from which its gram is chosen.
	gramWithin = 64
	// The prices of a position that passes a filter, and of each entry there. A byte that is compared costs one more.
	passPrice, entryPrice = 20, 2
)

// roll appends a byte to the last four of a text. It folds more than letters, which the comparison makes up for.
func roll(gram uint32, c byte) uint32 { return gram<<8 | uint32(c|0x20) }

// place returns the word of a filter for a gram, and the gram's bits in it.
func place(gram uint32, words int) (word int, mask uint64) {
	hash := uint64(gram) * 0x9e3779b97f4a7c15
	return int(hash>>32) & (words - 1), 1<<(hash>>58) | 1<<(hash>>52&63)
}

// newFinder builds the finder of the literals.
func newFinder(literals []literal) *finder {
	var pairs, quads []gramEntry
	var texts strings.Builder
	uses := make(map[uint32]int, len(literals))
	for _, l := range literals {
		list, size := &quads, quadBytes
		if len(l.text) < quadBytes {
			list, size = &pairs, pairBytes
		}
		e := gramEntry{from: int32(texts.Len()), to: int32(texts.Len() + len(l.text)), need: l.need}
		e.gram, e.end = rarestGram(l.text, size, uses)
		uses[e.gram]++
		texts.WriteString(l.text)
		*list = append(*list, e)
	}
	return &finder{pairs: newGramIndex(pairs), quads: newGramIndex(quads), texts: texts.String()}
}

// rarestGram returns the gram of a literal that ordinary texts and other literals have least often, and where it ends.
func rarestGram(text string, size int, uses map[uint32]int) (gram uint32, end uint16) {
	least := math.MaxInt
	for last := size; last <= min(len(text), gramWithin); last++ {
		candidate, cost := uint32(0), 0
		for _, c := range []byte(text[last-size : last]) {
			candidate = roll(candidate, c)
			cost += commonness[c]
		}
		if cost >= least {
			continue
		}
		cost += uses[candidate]
		if cost < least {
			least = cost
			gram, end = candidate, uint16(last)
		}
	}
	return gram, end
}

// commonness tells how often ordinary texts have a byte, on a roughly logarithmic scale. It only affects speed.
var commonness = func() (of [256]int) {
	for rank, group := range []string{"jqxz=&?@'", "0123456789kv./-_:,", "bcdfgmpuwy", "aehilnorst "} {
		for _, c := range []byte(group) {
			of[c] = 2 + rank
		}
	}
	return of
}()

func newGramIndex(entries []gramEntry) gramIndex {
	words := max(64, 1<<bits.Len(uint(len(entries)/gramsPerWord)))
	wordOf := func(e gramEntry) int {
		word, _ := place(e.gram, words)
		return word
	}
	slices.SortFunc(entries, func(a, b gramEntry) int { return cmp.Compare(wordOf(a), wordOf(b)) })
	x := gramIndex{filter: make([]uint64, words), first: make([]int32, words+1), entries: entries}
	for _, e := range entries {
		word, mask := place(e.gram, words)
		x.filter[word] |= mask
		x.first[word+1]++
	}
	for word := range words {
		x.first[word+1] += x.first[word]
	}
	return x
}

// foundNeeds are the needs whose literals a text has, as a list and as a set.
type foundNeeds struct {
	list []uint16
	set  bitSet
}

func (f *foundNeeds) reset() {
	clear(f.set)
	f.list = f.list[:0]
}

// scanLong adds the needs of the literals of four bytes or more in s to found. It returns the cost beyond one step for
// each byte.
func (f *finder) scanLong(s string, found *foundNeeds) (cost int) {
	return f.scanIndex(&f.quads, math.MaxUint32, s, found)
}

// scanShort is scanLong for the other literals.
func (f *finder) scanShort(s string, found *foundNeeds) (cost int) {
	return f.scanIndex(&f.pairs, math.MaxUint16, s, found)
}

func (f *finder) scanIndex(x *gramIndex, gramMask uint32, s string, found *foundNeeds) (cost int) {
	var gram uint32
	for end := 0; ; {
		end, gram = nextGram(x.filter, gramMask, s, end, gram)
		if end < 0 {
			return cost
		}
		word, _ := place(gram, len(x.filter))
		entries := x.entries[x.first[word]:x.first[word+1]]
		cost += passPrice + entryPrice*len(entries)
		for _, e := range entries {
			if e.gram != gram || int(e.end) > end || found.set.has(e.need) {
				continue
			}
			text := f.texts[e.from:e.to]
			same := commonPrefix(s[end-int(e.end):], text)
			cost += entryPrice + same
			if same == len(text) {
				found.set.add(e.need)
				found.list = append(found.list, e.need)
			}
		}
	}
}

// nextGram reads s from a position, before which it has last. It returns the end of the next gram that passes the
// filter and that gram, or -1.
func nextGram(filter []uint64, gramMask uint32, s string, from int, last uint32) (end int, gram uint32) {
	for i := from; i < len(s); i++ {
		last = roll(last, s[i])
		if word, mask := place(last&gramMask, len(filter)); filter[word]&mask == mask {
			return i + 1, last & gramMask
		}
	}
	return -1, 0
}

// commonPrefix returns with how many bytes of a text in lower case s begins, ignoring the case of ASCII letters.
func commonPrefix(s, lower string) int {
	n := min(len(s), len(lower))
	for i := range n {
		if c := s[i]; c != lower[i] && (c < 'A' || c > 'Z' || c|0x20 != lower[i]) {
			return i
		}
	}
	return n
}
