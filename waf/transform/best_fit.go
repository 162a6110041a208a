package transform

import (
	"fmt"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/corazawaf/coraza/v3"

	"sluice/internal/must"
)

// bestFit has the byte that urlDecodeUni makes of each %uHHHH, at the index HHHH. The engine maps some hundred
// characters to ASCII ones that look alike. Its table is not exported, so it decodes all sequences once.
var bestFit = sync.OnceValue(func() string {
	const codes = 1 << 16
	var all strings.Builder
	all.Grow(codes * len("%uHHHH"))
	for code := range rune(codes) {
		writePercentUnicode(&all, code)
	}

	const rule = `SecRule REQUEST_HEADERS "@unconditionalMatch" "id:1,phase:1,pass,nolog,t:urlDecodeUni"`
	tx := must.Get(coraza.NewWAF(coraza.NewWAFConfig().WithDirectives(rule))).NewTransaction()
	defer func() { _ = tx.Close() }()
	tx.AddRequestHeader("Text", all.String())
	tx.ProcessRequestHeaders()
	table := tx.MatchedRules()[0].MatchedDatas()[0].Value()
	if len(table) != codes {
		panic(fmt.Sprintf("transform: the engine decodes %d sequences to %d bytes", codes, len(table)))
	}
	return table
})

// firstOtherScript is the first character behind the Latin letters and their marks.
const firstOtherScript = 0x370

// FoldLookAlikes is utf8toUnicode and urlDecodeUni for the characters outside ASCII, except that those of other scripts
// become the letter x unless they look like a character of ASCII. The engine takes their low byte, which makes an
// apostrophe of the Arabic alef, and a quotation mark of the Cyrillic Т.
func FoldLookAlikes(s string) string {
	if isASCII(s) {
		return s
	}
	table := bestFit()
	folded := make([]byte, 0, len(s))
	for _, r := range s {
		hasLookAlike := int(r) < len(table) && table[r] != byte(r)
		switch {
		case r < utf8.RuneSelf:
			folded = append(folded, byte(r))
		case r < firstOtherScript, hasLookAlike:
			folded = append(folded, table[r])
		case unicode.IsSpace(r), unicode.Is(unicode.Cf, r), r == utf8.RuneError:
			folded = append(folded, ' ')
		default:
			folded = append(folded, 'x')
		}
	}
	return string(folded)
}
