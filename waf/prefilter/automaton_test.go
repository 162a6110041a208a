package prefilter

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// A literal is found anywhere, also where long texts are divided.
func TestLiteralsAreFoundAnywhere(t *testing.T) {
	literalsAreFound(t, "x", "yy", "union select", "information_schema")
	literalsAreFound(t, "information_schema", "information", "information_schema", "informatics", "formation_s", "on_")
	literalsAreFound(t, "x", strings.Repeat("a long one ", 30), strings.Repeat("one that is longer than the text ", 99))
}

func literalsAreFound(t *testing.T, words ...string) {
	t.Helper()
	var literals []literal
	for i, w := range words {
		literals = append(literals, literal{w, uint16(i)})
	}
	a, err := newAutomaton(literals)
	if err != nil {
		t.Fatal(err)
	}
	g := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		size := longText - 2 + g.IntN(8) + g.IntN(2)*g.IntN(longText)
		text := strings.Repeat(".", size)
		at := g.IntN(size)
		text = (text[:at] + words[g.IntN(len(words))] + text[at:])[:size]
		found := a.scan(text, make([]uint64, 1), nil)
		for i, w := range words {
			if got, want := slices.Contains(found, uint16(i)), strings.Contains(text, w); got != want {
				t.Fatalf("%q at %d of %d: found %v, want %v", w, at, size, got, want)
			}
		}
	}
}
