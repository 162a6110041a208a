// Package nethttp corrects what net/http has read from a response, where a proxy must read it differently. Fuzz tests
// can then use net/http as their judge.
package nethttp

import (
	"net/http"
	"regexp"
	"strings"
)

var controls = regexp.MustCompile(`[\x00-\x08\x0a-\x1f\x7f]`)

// WithoutControls turns the control characters of a field's value into spaces (RFC 9110 §5.5). net/http keeps them.
func WithoutControls(value string) string {
	return strings.Trim(controls.ReplaceAllString(value, " "), " \t")
}

// DropSpaced removes from both sides each field with a space before its colon. A proxy must remove that space (RFC 9112
// §5.1), while net/http takes it for a part of the name. It returns false if such a field changes more than itself.
func DropSpaced(ours, std http.Header) (canCompare bool) {
	for spaced := range std {
		if !strings.HasSuffix(spaced, " ") {
			continue
		}
		name := http.CanonicalHeaderKey(strings.TrimRight(spaced, " "))
		switch name {
		case "Content-Length", "Transfer-Encoding", "Connection", "Trailer", "Pragma", "Cache-Control":
			return false
		}
		delete(std, spaced)
		delete(std, name)
		delete(ours, name)
	}
	return true
}
