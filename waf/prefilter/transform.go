package prefilter

import (
	"strings"
	_ "unsafe" // for go:linkname

	_ "github.com/corazawaf/coraza/v3/experimental/plugins" // links the transformations
	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"

	"sluice/internal/must"
)

// trait is a property of a text that decides whether a transformation can change it.
type trait uint32

const (
	hasUpper trait = 1 << iota
	hasSpace       // one of \t \n \v \f \r and space
	hasPercent
	hasPlus
	hasAmp
	hasBackslash
	hasQuote // ' " ^
	hasSlash
	hasComma // , ;
	hasStar
	hasHash
	hasDash
	hasNUL
	hasHigh // a byte outside ASCII
	hasDot
	hasColon
	isText // every text has it
)

// traitOf has the traits of each byte; 0 if no transformation changes it.
var traitOf = func() (t [256]trait) {
	for c := 'A'; c <= 'Z'; c++ {
		t[c] |= hasUpper
	}
	for c := 0x80; c < 0x100; c++ {
		t[c] |= hasHigh
	}
	for set, f := range map[string]trait{
		"\t\n\v\f\r ": hasSpace, "%": hasPercent, "+": hasPlus, "&": hasAmp, `\`: hasBackslash, `'"^`: hasQuote,
		"/": hasSlash, ",;": hasComma, "*": hasStar, "#": hasHash, "-": hasDash,
		"\x00": hasNUL, ".": hasDot, ":": hasColon,
	} {
		for i := range len(set) {
			t[set[i]] |= f
		}
	}
	return t
}()

// engineTransformation returns one of the engine's transformations. The engine has an interface to add one, but none
// to get one, and copies could come to differ from them.
//
//go:linkname engineTransformation github.com/corazawaf/coraza/v3/internal/transformations.GetTransformation
func engineTransformation(name string) (plugintypes.Transformation, error)

// transformation is one of the engine's.
type transformation struct {
	apply plugintypes.Transformation
	minds trait // the traits without which the text stays the same
}

// minds has the traits of the transformations whose cost is known, by their name in lower case. A rule with any other
// is never excluded.
var minds = map[trait]string{
	hasUpper | hasHigh:   "lowercase",
	hasPercent | hasPlus: "urldecodeuni urldecode",
	hasAmp:               "htmlentitydecode",
	hasBackslash:         "jsdecode cssdecode",
	hasHigh:              "utf8tounicode",
	hasNUL:               "removenulls",
	hasSlash | hasDot:    "normalizepath normalisepath",
	hasSpace | hasHigh:   "removewhitespace compresswhitespace",
	hasStar:              "replacecomments",
	hasSpace:             "trim trimleft trimright",
	isText:               "base64decode length",

	hasUpper | hasQuote | hasBackslash | hasSpace | hasComma: "cmdline",
	hasSlash | hasBackslash | hasDot | hasColon | hasSpace:   "normalizepathwin normalisepathwin",
	hasStar | hasDash | hasHash:                              "removecommentschar",
}

// transformations has these by name.
var transformations = func() map[string]*transformation {
	m := make(map[string]*transformation)
	for traits, names := range minds {
		for name := range strings.FieldsSeq(names) {
			m[name] = &transformation{must.Get(engineTransformation(name)), traits}
		}
	}
	return m
}()
