package prefilter

import (
	"math/rand/v2"
	"testing"
)

// The prefilter does not run a transformation on a text without its traits, so it must not change such a text. Nor may
// it make kinds of bytes that its effect does not list.
func TestTransformationsChangeOnlyTextsWithTheirTraits(t *testing.T) {
	pieces := []string{
		"%u0041", "%41", "&lt;", `\x41`, `\41 `, "/*", "*/", "--", "<!--", "-->", "../", "./", "//", "C:", "ab", "é", "\u00a0",
		"\u0130", "\u212a", "\u0085",
	}
	for c := range 256 {
		pieces = append(pieces, string([]byte{byte(c)}))
	}
	g := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		s, traits := "", isText
		for range g.IntN(5) {
			s += pieces[g.IntN(1+g.IntN(len(pieces)))]
		}
		for i := range len(s) {
			traits |= traitOf[s[i]]
		}
		for name, step := range transformations {
			got, _ := step.apply(s)
			for gained := traitsOf(got) &^ traits &^ hasUpper; gained != 0; gained &^= gained.rarest() {
				if !step.mayYield(gained.rarest(), traits) {
					t.Fatalf("%s makes %q of %q, with a kind that its effect does not list", name, got, s)
				}
			}
			if got != s && step.minds&traits == 0 {
				t.Fatalf("%s makes %q of %q, which has none of its traits", name, got, s)
			}
		}
	}
}
