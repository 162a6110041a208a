package conf

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"

	"go.yaml.in/yaml/v3"
)

// surrogates matches a character outside the basic plane in the JSON escape form.
var surrogates = regexp.MustCompile(`\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}`)

// joinSurrogates replaces each pair in data by the single escape that YAML has for it. The map gives the
// original text back, for scalars in which a backslash is a plain character.
func joinSurrogates(data []byte) (joined []byte, typed map[string]string) {
	typed = map[string]string{}
	joined = surrogates.ReplaceAllFunc(data, func(pair []byte) []byte {
		high, _ := strconv.ParseUint(string(pair[2:6]), 16, 16) // the expression admits digits only
		low, _ := strconv.ParseUint(string(pair[8:]), 16, 16)
		escape := fmt.Sprintf(`\U%08x`, utf16.DecodeRune(rune(high), rune(low)))
		typed[escape] = string(pair)
		return []byte(escape)
	})
	return joined, typed
}

// restore undoes the changes of joinSurrogates in scalars without escapes.
func restore(n *yaml.Node, typed *strings.Replacer) {
	if n.Kind == yaml.ScalarNode && n.Style&yaml.DoubleQuotedStyle == 0 {
		n.Value = typed.Replace(n.Value)
	}
	for _, child := range n.Content {
		restore(child, typed)
	}
}
