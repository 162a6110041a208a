package prefilter

import (
	"slices"
	"strings"

	"sluice/waf/transform"
)

// transformation is a step of a rule's chain.
type transformation struct {
	apply transform.Func
	effect
}

// effect tells what a transformation does to the traits of a text.
type effect struct {
	minds trait // without these, the text stays the same
	turns trait // without these, the result has no kind that the text lacks
	into  trait // the kinds that it may gain otherwise
}

// decodes returns the effect of a transformation that makes any bytes of a text with these traits.
func decodes(escapes trait) effect { return effect{escapes, escapes, anyKind} }

// effects has the transformations whose cost is known, by their name in lower case. A rule with any other is never
// excluded.
var effects = map[string]effect{
	"urldecodeuni urldecode":            decodes(traitsOf("%+")),
	"htmlentitydecode":                  decodes(traitsOf("&")),
	"jsdecode cssdecode":                decodes(traitsOf(`\`)),
	"base64decode length":               decodes(isText),
	"removenulls":                       {minds: traitsOf("\x00")},
	"normalizepath normalisepath":       {minds: traitsOf("/.")},
	"removewhitespace":                  {minds: hasSpace | hasHigh},
	"removecommentschar":                {minds: traitsOf("*-#")},
	"trim trimleft trimright":           {minds: hasSpace},
	"lowercase":                         {hasUpper | hasHigh, hasHigh, traitsOf("ik")},
	"utf8tounicode":                     {hasHigh, hasHigh, traitsOf("%u0abcdef")},
	"normalizepathwin normalisepathwin": {traitsOf(`/\.:`) | hasSpace, traitsOf(`\`), traitsOf("/")},
	"compresswhitespace":                {hasSpace | hasHigh, hasSpace | hasHigh, traitsOf(" ")},
	"replacecomments":                   {traitsOf("*"), traitsOf("*"), traitsOf(" ")},
	"cmdline":                           {traitsOf(`'"^\,;`) | hasUpper | hasSpace, traitsOf(",;\n"), traitsOf(" ")},
}

// transformations has these by name.
var transformations = func() map[string]*transformation {
	m := make(map[string]*transformation)
	for names, e := range effects {
		for name := range strings.FieldsSeq(names) {
			m[name] = &transformation{transform.Named(name), e}
		}
	}
	return m
}()

var (
	lowercase        = transformations["lowercase"]
	base64Decode     = transformations["base64decode"]
	removeWhitespace = transformations["removewhitespace"]
)

// neededBefore returns kinds of which a text has at least one if it has one of needed after some of the steps.
func neededBefore(steps []*transformation, needed trait) trait {
	for _, step := range slices.Backward(steps) {
		if needed&step.into != 0 {
			needed |= step.turns
		}
	}
	return needed
}

// mayYield reports whether the result for a text with these traits may have one of the needed kinds.
func (e *effect) mayYield(needed, traits trait) bool {
	if traits&e.turns != 0 {
		traits |= e.into
	}
	return traits&needed != 0
}
