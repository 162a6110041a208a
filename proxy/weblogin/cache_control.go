package weblogin

import (
	"net/http"
	"slices"
	"strings"

	"sluice/proxy/wire/h1"
)

// MarkPrivate keeps shared caches from storing a service's response to a session. They do not store responses to
// requests with Authorization unless the service allows it (RFC 9111 §3.5), but have seen only a cookie.
func MarkPrivate(h http.Header) {
	given := h["Cache-Control"]
	for _, line := range given {
		for directive := range h1.Tokens(line) {
			name, _, _ := strings.Cut(strings.ToLower(directive), "=")
			if name == "public" || name == "s-maxage" || name == "private" || name == "no-store" {
				return
			}
		}
	}
	h["Cache-Control"] = []string{strings.Join(append(slices.Clip(given), "private"), ", ")}
}
