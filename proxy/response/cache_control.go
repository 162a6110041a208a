package response

import (
	"net/http"
	"slices"
	"strings"

	"sluice/proxy/wire/h1"
)

// onlyPrivate is shared by all responses; nobody may change it.
var onlyPrivate = []string{"private"}

// MarkPrivate keeps shared caches from storing a response, unless its service or route allows that. They should spare
// the responses to requests with Authorization by themselves (RFC 9111 §3.5), but some do not, such as that of nginx.
//
// isDefault says that the field is the one for all responses. That cannot make a caller's data public.
func MarkPrivate(h http.Header, isDefault bool) {
	given := h["Cache-Control"]
	allowed, forbidden := sharedCaching(given)
	switch {
	case forbidden, allowed && !isDefault:
	case allowed, len(given) == 0:
		h["Cache-Control"] = onlyPrivate
	default:
		h["Cache-Control"] = []string{strings.Join(append(slices.Clip(given), "private"), ", ")}
	}
}

// sharedCaching returns what the lines of Cache-Control say about shared caches. The directive private with a list of
// fields lets them store the rest of the response (RFC 9111 §5.2.2.7).
func sharedCaching(lines []string) (allowed, forbidden bool) {
	for _, line := range lines {
		for directive := range h1.Tokens(strings.ToLower(line)) {
			switch {
			case directive == "public", strings.HasPrefix(directive, "s-maxage="):
				allowed = true
			case directive == "private", directive == "no-store":
				forbidden = true
			}
		}
	}
	return allowed, forbidden
}
