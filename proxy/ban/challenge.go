package ban

import (
	"slices"
	"strings"
)

// askingSchemes are the authentication schemes whose clients send their credential only after a 401 has asked for it.
var askingSchemes = []string{"basic", "digest", "negotiate", "ntlm"}

// wasAskedForPassword reports whether the service has responded with such a challenge to a request without a
// credential (RFC 9110 §11.3). git begins each fetch that way. The request may still have a guess elsewhere, so only
// its repeats are excused.
func (c *Check) wasAskedForPassword() bool {
	if c.caller.HadCredential() {
		return false
	}
	return slices.ContainsFunc(c.events.Challenges(), func(challenge string) bool {
		scheme, _, _ := strings.Cut(challenge, " ")
		return slices.Contains(askingSchemes, strings.ToLower(scheme))
	})
}
