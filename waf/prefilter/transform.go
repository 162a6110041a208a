package prefilter

import (
	"strings"
	"unicode"

	"sluice/waf/transform"
)

// transformation is a step of a rule's chain.
type transformation struct {
	apply transform.Func
	minds trait // the traits without which the text stays the same
}

// minds has the traits of the transformations whose cost is known, by their name in lower case. A rule with any other
// is never excluded.
var minds = map[string]trait{
	"lowercase":                           hasUpper | hasHigh,
	"urldecodeuni urldecode":              traitsOf("%+"),
	"htmlentitydecode":                    traitsOf("&"),
	"jsdecode cssdecode":                  traitsOf(`\`),
	"utf8tounicode":                       hasHigh,
	"removenulls":                         hasControl,
	"normalizepath normalisepath":         traitsOf("/."),
	"normalizepathwin normalisepathwin":   traitsOf(`/\.:`) | hasSpace,
	"removewhitespace compresswhitespace": hasSpace | hasHigh,
	"replacecomments":                     traitsOf("*"),
	"removecommentschar":                  traitsOf("*-#"),
	"trim trimleft trimright":             hasSpace,
	"cmdline":                             traitsOf(`'"^\,;`) | hasUpper | hasSpace,
	"base64decode length":                 isText,
}

// transformations has these by name.
var transformations = func() map[string]*transformation {
	m := make(map[string]*transformation)
	for names, traits := range minds {
		for name := range strings.FieldsSeq(names) {
			m[name] = &transformation{transform.Named(name), traits}
		}
	}
	return m
}()

var (
	lowercase          = transformations["lowercase"]
	removeWhitespace   = transformations["removewhitespace"]
	compressWhitespace = transformations["compresswhitespace"]
	removeCommentsChar = transformations["removecommentschar"]
)

// sparedBytes bounds the texts that spares reads. It does so for each chain, which the price of a value must cover.
const sparedBytes = 512

// spares reports whether the chain goes on with the same text, although that has traits which t minds. These are the
// cases that ordinary texts meet, and in which the transformation would copy them. each: the chain only takes a
// result that is reported as a change.
func (t *transformation) spares(text *textState, each bool) bool {
	if len(text.s) > sparedBytes {
		return false
	}
	switch t { // the case of letters matters to none of these
	case removeWhitespace: // it replaces invalid UTF-8 too, but does not report that
		return each && text.traits&hasSpace == 0 && !strings.ContainsFunc(text.s, unicode.IsSpace)
	case compressWhitespace:
		return text.traits&(hasOtherSpace|hasHigh) == 0 && !strings.Contains(text.s, "  ")
	case removeCommentsChar:
		return text.traits&(traitOf['*']|traitOf['#']) == 0 && !strings.Contains(text.s, "--")
	}
	return false
}
