package transform

import "strings"

// charset has the characters that stay as they are. Others are percent-encoded.
type charset [256]bool

func newCharset(stays func(c byte) bool) *charset {
	s := new(charset)
	for c := range s {
		s[c] = stays(byte(c))
	}
	return s
}

func isControl(c byte) bool { return c < ' ' || c == 0x7f }

// isUnreserved reports whether a character means the same everywhere in a URL (RFC 3986 §2.3).
func isUnreserved(c byte) bool {
	digit := '0' <= c && c <= '9'
	letter := 'a' <= c|0x20 && c|0x20 <= 'z'
	return digit || letter || strings.IndexByte("-._~", c) >= 0
}

// The places where a value may go.
var (
	inHeader = newCharset(func(c byte) bool { return !isControl(c) || c == '\t' })
	// RFC 6265 §4.1.1. Other characters than ASCII are common and harmless.
	inCookie = newCharset(func(c byte) bool { return !isControl(c) && strings.IndexByte(` ",;\`, c) < 0 })
	inURL    = newCharset(isUnreserved)
	inPath   = newCharset(isUnreserved) // of a request, where a slash may end a segment, even encoded
	inText   *charset                   // what is escaped as a whole
)

func (c *charset) hasAll(text string) bool {
	for i := range len(text) {
		if !c[text[i]] {
			return false
		}
	}
	return true
}

func (c *charset) appendEscaped(b []byte, text string) []byte {
	const upperHex = "0123456789ABCDEF"
	for i := range len(text) {
		if char := text[i]; c[char] {
			b = append(b, char)
		} else {
			b = append(b, '%', upperHex[char>>4], upperHex[char&15])
		}
	}
	return b
}
