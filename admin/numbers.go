package admin

import (
	"math/big"
	"regexp"
)

// textOrFloat matches a text of JSON, or a number with a fraction or an exponent.
var textOrFloat = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|-?[0-9]+[.eE][-+.eE0-9]*`)

// smallFloat matches such a number when it is short enough to be computed.
var smallFloat = regexp.MustCompile(`^-?(?:0|[1-9][0-9]{0,19})(?:\.[0-9]{1,20})?(?:[eE][-+]?0?[0-9]{1,2})?$`)

// wholeNumbers returns body with 1000.0 and 1e3 written as 1000. For JSON Schema they are integers, and Python,
// Terraform and spreadsheets write them so, but encoding/json does not read them into one.
func wholeNumbers(body []byte) []byte {
	return textOrFloat.ReplaceAllFunc(body, func(token []byte) []byte {
		if smallFloat.Match(token) {
			if n, ok := new(big.Rat).SetString(string(token)); ok && n.IsInt() && n.Num().IsInt64() {
				return []byte(n.Num().String())
			}
		}
		return token
	})
}
