package h1

import (
	"iter"
	"math/bits"
	"net/http"
	"net/textproto"
	"strings"
)

// Tokens yields the elements of a comma-separated list (RFC 9110 §5.6.1), without surrounding whitespace and
// without empty ones. It does not check that they are tokens.
func Tokens(value string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for value != "" {
			var element string
			element, value, _ = strings.Cut(value, ",")
			element = TrimValue(element)
			if element != "" && !yield(element) {
				return
			}
		}
	}
}

// HasToken reports whether one of the comma-separated lists has the token, ignoring case.
func HasToken(values []string, token string) bool {
	for _, value := range values {
		for element := range Tokens(value) {
			if equalFold(element, token) {
				return true
			}
		}
	}
	return false
}

// RemoveHopByHop removes the fields that are for one hop only (RFC 9110 §7.6.1): those that Connection lists,
// and HopByHop. If the message upgrades the protocol, the caller has to write those fields again.
func RemoveHopByHop(h http.Header) {
	for _, value := range h["Connection"] {
		for name := range Tokens(value) {
			delete(h, textproto.CanonicalMIMEHeaderKey(name))
		}
	}
	removeKnown(h, HopByHop)
}

// RemoveHopByHop applies [RemoveHopByHop] to f.Header. It looks only for fields that the parser saw, so it does not
// notice those that were added later.
func (f *Fields) RemoveHopByHop() {
	if f.Connection&(ConnOther|ConnClose) != 0 {
		RemoveHopByHop(f.Header)
		return
	}
	removeKnown(f.Header, f.Known&HopByHop)
}

func removeKnown(h http.Header, set Known) {
	for ; set != 0; set &= set - 1 {
		delete(h, names[bits.TrailingZeros64(uint64(set))])
	}
}

// trailerForbidden has the names that are not allowed in a trailer section (RFC 9110 §6.5.1): framing, routing,
// request modifiers, authentication, response control, and the processing of content. X-Forwarded-* and
// Forwarded are also forbidden, because a gateway uses them before it knows the trailer.
var trailerForbidden = map[string]bool{
	"Age": true, "Authorization": true, "Cache-Control": true, "Connection": true,
	"Content-Encoding": true, "Content-Length": true, "Content-Range": true, "Content-Type": true,
	"Cookie": true, "Date": true, "Expect": true, "Expires": true, "Forwarded": true, "Host": true,
	"Keep-Alive": true, "Location": true, "Max-Forwards": true, "Pragma": true,
	"Proxy-Authenticate": true, "Proxy-Authorization": true, "Proxy-Connection": true, "Range": true,
	"Retry-After": true, "Set-Cookie": true, "Te": true, "Trailer": true, "Transfer-Encoding": true,
	"Upgrade": true, "Vary": true, "Www-Authenticate": true, "X-Api-Key": true,
}

// TrailerAllowed reports whether a field with this canonical name is allowed in a trailer section.
func TrailerAllowed(name string) bool {
	return !trailerForbidden[name] && !strings.HasPrefix(name, "If-") &&
		!strings.HasPrefix(name, "X-Forwarded-")
}

// AppendTrailerNames appends the canonical names in the values of a Trailer field, without those that are not allowed.
func AppendTrailerNames(dst, values []string) []string {
	for _, value := range values {
		for name := range Tokens(value) {
			name = http.CanonicalHeaderKey(name)
			if TrailerAllowed(name) {
				dst = append(dst, name)
			}
		}
	}
	return dst
}
