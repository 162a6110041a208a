package ban

import (
	"regexp"
	"slices"
	"strings"
)

// askingSchemes are the authentication schemes whose clients send their credential only after a 401 has asked for it.
var askingSchemes = []string{"basic", "digest", "negotiate", "ntlm"}

var quotedString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// wasAskedForPassword reports whether the service has responded with such a challenge to a request without a
// credential (RFC 9110 §11.3). git begins each fetch that way. The request may still have a guess elsewhere, so only
// its repeats are excused.
func (c *Check) wasAskedForPassword() bool {
	if c.caller.HadCredential() {
		return false
	}
	return slices.ContainsFunc(c.events.Challenges(), hasAskingScheme)
}

// hasAskingScheme reports whether any challenge in a line of WWW-Authenticate has one of askingSchemes.
func hasAskingScheme(line string) bool {
	for element := range strings.SplitSeq(quotedString.ReplaceAllLiteralString(line, ""), ",") {
		scheme, rest, _ := strings.Cut(strings.TrimSpace(element), " ")
		isParameter := strings.HasPrefix(strings.TrimSpace(rest), "=")
		if !isParameter && slices.Contains(askingSchemes, strings.ToLower(scheme)) {
			return true
		}
	}
	return false
}
