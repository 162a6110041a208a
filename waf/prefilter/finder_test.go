package prefilter

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// foldedText returns s with its ASCII letters in lower case, and all other bytes as they are.
func foldedText(s string) string {
	b := []byte(s)
	for i, c := range b {
		b[i] = byte(foldASCII(rune(c)))
	}
	return string(b)
}

// Literals and texts are made of the same few bytes, so that they overlap and share their grams. Among these are
// bytes that differ as capitals do from small letters.
func TestFinderFindsExactlyTheLiteralsOfAText(t *testing.T) {
	g := rand.New(rand.NewPCG(1, 2))
	random := func(size int) string {
		const alphabet = "aAbB@`[{\x00 \xc3\xe3"
		b := make([]byte, size)
		for i := range b {
			b[i] = alphabet[g.IntN(len(alphabet))]
		}
		return string(b)
	}
	for range 40 {
		literals := make([]literal, 1+g.IntN(400))
		for i := range literals {
			size := 2 + g.IntN([]int{3, 8, 2 * gramWithin}[g.IntN(3)])
			literals[i] = literal{foldedText(random(size)), uint16(g.IntN(len(literals)))}
		}
		f, found := newFinder(literals), foundNeeds{set: make(bitSet, 7)}
		for range 100 {
			one := literals[g.IntN(len(literals))].text
			one = []string{one, one[1:], one[:len(one)-1], strings.ReplaceAll(one, "a", "A")}[g.IntN(4)]
			text := random(g.IntN(2)*g.IntN(20)) + one + random(g.IntN(2)*g.IntN(20))
			var want []uint16
			folded := foldedText(text)
			for _, l := range literals {
				if strings.Contains(folded, l.text) {
					want = append(want, l.need)
				}
			}
			slices.Sort(want)
			found.reset()
			f.scan(text, &found)
			slices.Sort(found.list)
			if want := slices.Compact(want); !slices.Equal(found.list, want) {
				t.Fatalf("%q: found %v, want %v", text, found.list, want)
			}
		}
	}
}

// A text that makes the finder compare much pays for it.
func TestFinderPricesItsComparisons(t *testing.T) {
	long := strings.Repeat("a", 200)
	f := newFinder([]literal{{long + "b", 0}})
	if cost := f.scan(strings.Repeat("a", 1200), &foundNeeds{set: make(bitSet, 1)}); cost < 1000*len(long) {
		t.Errorf("1,000 comparisons of %d bytes cost %d", len(long), cost)
	}
}

// scan looks for the literals of both lengths.
func (f *finder) scan(s string, found *foundNeeds) (cost int) {
	return f.scanLong(s, found) + f.scanShort(s, found)
}
