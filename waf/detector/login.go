package detector

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Many log-ins do not answer a wrong password with 401: OAuth has 400 (RFC 6749 §5.2), Auth0 403, and Rails 422.
// Elsewhere these statuses are ordinary mistakes, so the path decides.
var failureStatuses = []int{http.StatusBadRequest, http.StatusForbidden, http.StatusUnprocessableEntity}

var (
	// loginWords mark a log-in in any segment of a path.
	loginWords = []string{"login", "logon", "signin"}
	// loginEndings end the last segment of a log-in, and of other resources, which callers with a credential use.
	loginEndings = []string{
		"token", "tokens", "session", "sessions", "auth", "authenticate", "authentication", "password", "otp", "mfa",
		"2fa",
	}
	// otherEndings are those of a log-in's neighbours, where nobody guesses.
	otherEndings = []string{"register", "signup", "logout", "signout", "refresh"}
)

var separators = strings.NewReplacer("-", "", "_", "")

// loginKey returns the spelling under which all that services take for one path are the same.
func loginKey(path string) string { return strings.TrimRight(strings.ToLower(path), "/") }

// IsFailedLogin reports whether a service has rejected an attempt to log in with this status for a POST to path.
// anonymous says that the gateway has verified no credential.
func (s *Settings) IsFailedLogin(path string, status int, anonymous bool) bool {
	usual := slices.Contains(failureStatuses, status)
	if s.off || (!usual && len(s.logins) == 0) {
		return false
	}
	path = loginKey(path)
	if statuses, listed := s.logins[path]; listed {
		return slices.Contains(statuses, status)
	}
	return usual && suggestsLogin(separators.Replace(path), anonymous)
}

// IsLogin reports whether a request is for a log-in, as if it had no credential. Only a POST is suspected at all paths
// that suggest one.
func (s *Settings) IsLogin(method, path string) bool {
	path = loginKey(path)
	if statuses, listed := s.logins[path]; listed {
		return len(statuses) > 0
	}
	path = separators.Replace(path)
	if method == http.MethodPost {
		return suggestsLogin(path, true)
	}
	for part := range strings.FieldsFuncSeq(path, isNoLetter) {
		if slices.ContainsFunc(loginWords, func(word string) bool { return strings.HasSuffix(part, word) }) {
			return true
		}
	}
	return false
}

func isNoLetter(c rune) bool { return c < 'a' || c > 'z' }

// suggestsLogin judges a path in lower case and without separators.
func suggestsLogin(path string, anonymous bool) bool {
	last := path[strings.LastIndexByte(path, '/')+1:]
	if i := strings.IndexAny(last, ".;"); i >= 0 {
		last = last[:i]
	}
	ends := func(word string) bool { return strings.HasSuffix(last, word) }
	switch {
	case slices.ContainsFunc(otherEndings, ends):
		return false
	case slices.ContainsFunc(loginWords, func(word string) bool { return hasWord(path, word) }):
		return true
	}
	return anonymous && (slices.ContainsFunc(loginEndings, ends) || strings.Contains(path, "/auth/"))
}

// hasWord reports whether a path has the word, other than as a part of one such as designing or blogindex.
func hasWord(path, word string) bool {
	for part := range strings.FieldsFuncSeq(path, isNoLetter) {
		if strings.HasPrefix(part, word) || strings.HasSuffix(part, word) {
			return true
		}
	}
	return false
}

// MaxPollBytes is the size of the largest body that [IsPoll] needs.
const MaxPollBytes = 4 << 10

// MayBePolled reports whether a POST to path may be one of those that [IsPoll] finds.
func (s *Settings) MayBePolled(path string) bool {
	return !s.off && strings.HasSuffix(strings.TrimSuffix(path, "/"), "token")
}

// pollParameters are all that a poll has. With any other one, the request may be a guess in disguise.
var pollParameters = []string{
	"grant_type", "device_code", "auth_req_id", "client_id", "client_secret", "client_assertion",
	"client_assertion_type", "code_verifier", "scope", "audience",
}

// IsPoll reports whether a body asks if a person has approved a device yet. Clients do so every few seconds, and get
// 400 until then (RFC 8628 §3.5; OpenID CIBA §11).
func IsPoll(media string, body []byte) bool {
	var names []string
	switch media {
	case "application/x-www-form-urlencoded":
		form, err := url.ParseQuery(string(body))
		if err != nil {
			return false
		}
		names = slices.Collect(maps.Keys(form))
	case "application/json":
		var members map[string]string
		if json.Unmarshal(body, &members) != nil {
			return false
		}
		names = slices.Collect(maps.Keys(members))
	}
	hasOthers := slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(pollParameters, name) })
	return !hasOthers && (slices.Contains(names, "device_code") || slices.Contains(names, "auth_req_id"))
}
