package admin

import (
	"bytes"
	"math/big"
	"regexp"

	"sluice/internal/jsonedit"
)

// smallFloat matches a number that is short enough to be computed.
var smallFloat = regexp.MustCompile(`^-?(?:0|[1-9][0-9]{0,19})(?:\.[0-9]{1,20})?(?:[eE][-+]?0?[0-9]{1,2})?$`)

// wholeNumbers returns body with 1000.0 and 1e3 written as 1000. For JSON Schema they are integers, and Python,
// Terraform and spreadsheets write them so, but encoding/json does not read them into one.
func wholeNumbers(body []byte) []byte {
	out := make([]byte, 0, len(body))
	for len(body) > 0 {
		token := body[:tokenLength(body)]
		body = body[len(token):]
		if token[0] != '"' && bytes.ContainsAny(token, ".eE") && smallFloat.Match(token) {
			if n, ok := new(big.Rat).SetString(string(token)); ok && n.IsInt() && n.Num().IsInt64() {
				token = n.Num().Append(nil, 10)
			}
		}
		out = append(out, token...)
	}
	return out
}

// tokenLength returns the length of the text or number with which b begins, and else 1.
func tokenLength(b []byte) int {
	switch c := b[0]; {
	case c == '"':
		if end := jsonedit.StringEnd(b, 0); end > 0 {
			return end
		}
		return len(b)
	case c == '-', '0' <= c && c <= '9':
		return len(b) - len(bytes.TrimLeft(b, "-+.eE0123456789"))
	}
	return 1
}
