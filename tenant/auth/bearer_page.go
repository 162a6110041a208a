package auth

import (
	"net/http"
	"slices"
	"strings"

	"sluice/internal/hexdigit"
	"sluice/internal/weburl"
)

// TokenLocations says where a web page may put its credential when it cannot send Authorization, as with
// WebSocket or EventSource. The zero value allows none.
type TokenLocations struct {
	Subprotocol bool     // the WebSocket subprotocol after "bearer"
	Query       []string // names of query parameters
	Cookies     []string // names of cookies
}

// TokenLocation is one of these locations.
type TokenLocation uint8

// The locations, in the order in which they are searched.
const (
	LocationNone TokenLocation = iota
	LocationSubprotocol
	LocationQuery
	LocationCookie
)

const subprotocolField = "Sec-Websocket-Protocol"

// Find returns the first credential in one of the allowed locations. It ignores empty ones.
func (l *TokenLocations) Find(h http.Header, query string) (text string, at TokenLocation) {
	if l.Subprotocol {
		if _, token := OfferedToken(h); token != "" {
			return token, LocationSubprotocol
		}
	}
	if len(l.Query) > 0 && query != "" {
		for pair := range strings.SplitSeq(query, "&") {
			name, value, _ := strings.Cut(pair, "=")
			if value != "" && slices.Contains(l.Query, weburl.DecodePath(name)) {
				return weburl.DecodePath(value), LocationQuery
			}
		}
	}
	if len(l.Cookies) > 0 {
		for _, line := range h["Cookie"] {
			for pair := range strings.SplitSeq(line, ";") {
				name, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
				value = strings.Trim(value, `"`)
				if value != "" && slices.Contains(l.Cookies, name) {
					return weburl.DecodePath(value), LocationCookie
				}
			}
		}
	}
	return "", LocationNone
}

// OfferedToken returns the token that a client offers as a WebSocket subprotocol, and the word before it in the
// client's spelling: "chat, bearer, eyJ…".
func OfferedToken(h http.Header) (word, token string) {
	for _, line := range h[subprotocolField] {
		for offer := range strings.SplitSeq(line, ",") {
			offer = strings.TrimSpace(offer)
			if word != "" {
				return word, offer
			}
			if strings.EqualFold(offer, "bearer") {
				word = offer
			}
		}
	}
	return "", ""
}

// WithoutOfferedToken removes that token and its word from the offer. It removes the field if nothing is left.
func WithoutOfferedToken(h http.Header) {
	var rest []string
	var sawWord, sawToken bool
	for _, line := range h[subprotocolField] {
		for offer := range strings.SplitSeq(line, ",") {
			offer = strings.TrimSpace(offer)
			switch {
			case !sawWord && strings.EqualFold(offer, "bearer"):
				sawWord = true
			case sawWord && !sawToken:
				sawToken = true
			case offer != "":
				rest = append(rest, offer)
			}
		}
	}
	if rest == nil {
		delete(h, subprotocolField)
		return
	}
	h[subprotocolField] = []string{strings.Join(rest, ", ")}
}

// WithoutPairs removes the pairs name=value for which drop returns true from a query or a Cookie field, whose
// separator is & or ;. drop gets both decoded, as a service would read them.
func WithoutPairs(text string, separator byte, drop func(name, value string) bool) string {
	kept := make([]byte, 0, len(text))
	for pair := range strings.SplitSeq(text, string(separator)) {
		name, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
		if drop(weburl.DecodePath(name), weburl.DecodePath(value)) {
			continue
		}
		if len(kept) > 0 {
			kept = append(kept, separator)
		} else {
			pair = strings.TrimLeft(pair, " ")
		}
		kept = append(kept, pair...)
	}
	return string(kept)
}

// MayContainKey reports whether a query contains the fixed part of API keys, escaped or not. It does not
// allocate.
func MayContainKey(query string) bool {
	matched := 0
	for i := 0; i < len(query); i++ {
		c := query[i]
		if c == '%' && i+2 < len(query) {
			c = hexdigit.Value(query[i+1])<<4 | hexdigit.Value(query[i+2])
			i += 2
		}
		switch {
		case c == keyEnvironment[matched]:
			matched++
		case c == keyEnvironment[0]:
			matched = 1
		default:
			matched = 0
		}
		if matched == len(keyEnvironment) {
			return true
		}
	}
	return false
}
