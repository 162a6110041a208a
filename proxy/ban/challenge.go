package ban

import (
	"regexp"
	"slices"
	"strings"
)

// askingSchemes are the authentication schemes whose clients send their credential only after a 401 has asked for it.
var askingSchemes = []string{"basic", "digest", "negotiate", "ntlm"}

var (
	// listElement matches the text between two commas that are outside of quoted strings (RFC 9110 §5.6.1).
	listElement = regexp.MustCompile(`(?:"(?:[^"\\]|\\.)*"|[^,])+`)
	// realmURL matches the parameter by which a container registry tells its clients where to get a token.
	realmURL = regexp.MustCompile(`(?i)^realm\s*=\s*"https?://[^\s"/][^\s"]*"$`)
)

// wasAskedForPassword reports whether the service has responded with such a challenge to a request without a
// credential (RFC 9110 §11.3). git, WebDAV and registry clients begin that way. The request may still have a guess
// elsewhere, so only its repeats are excused.
func (c *Check) wasAskedForPassword() bool {
	if c.caller.HadCredential() {
		return false
	}
	return slices.ContainsFunc(c.events.Challenges(), hasAskingChallenge)
}

// hasAskingChallenge reports whether a line of WWW-Authenticate has a challenge with one of askingSchemes, or a Bearer
// challenge whose realm is a URL.
func hasAskingChallenge(line string) bool {
	scheme := ""
	for _, element := range listElement.FindAllString(line, -1) {
		parameter := strings.TrimSpace(element)
		word, rest, _ := strings.Cut(parameter, " ")
		rest = strings.TrimSpace(rest)
		beginsChallenge := word != "" && !strings.Contains(word, "=") && !strings.HasPrefix(rest, "=")
		if beginsChallenge {
			scheme, parameter = strings.ToLower(word), rest
		}
		if slices.Contains(askingSchemes, scheme) || (scheme == "bearer" && realmURL.MatchString(parameter)) {
			return true
		}
	}
	return false
}
