package prefilter

import (
	"math/rand/v2"
	"testing"
)

// The prefilter does not run a transformation on a text without its traits, so it must not change such a text.
func TestTransformationsChangeOnlyTextsWithTheirTraits(t *testing.T) {
	pieces := []string{
		"%u0041", "%41", "&lt;", `\x41`, `\41 `, "/*", "*/", "--", "<!--", "-->", "../", "./", "//", "C:", "ab", "é", "\u00a0",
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
			if got, _ := step.apply(s); got != s && step.minds&traits == 0 {
				t.Fatalf("%s makes %q of %q, which has none of its traits", name, got, s)
			}
		}
	}
}
