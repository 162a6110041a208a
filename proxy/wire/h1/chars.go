package h1

import "encoding/binary"

// Classes of bytes, one bit each.
const (
	classToken  = 1 << iota // tchar, RFC 9110 §5.6.2
	classTarget             // allowed in a request target
	classHost               // allowed in a host name
	classDigit
	classHex
)

// classes has the classes of each byte.
var classes = func() (t [256]uint8) {
	set := func(class uint8, chars string) {
		for i := range len(chars) {
			t[chars[i]] |= class
		}
	}
	const (
		digits = "0123456789"
		upper  = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
		lower  = "abcdefghijklmnopqrstuvwxyz"
	)
	set(classToken, "!#$%&'*+-.^_`|~"+digits+upper+lower)
	set(classHost, "-._~"+digits+upper+lower)
	set(classDigit, digits)
	set(classHex, digits+"abcdefABCDEF")
	// All visible ASCII except #, which begins a fragment. A fragment is never sent (RFC 9112 §3.2), and
	// parsers that split at # see another path than others. RFC 3986 also forbids "<>\^`{|}, but browsers send
	// some of them. curl and many libraries send other letters than those of ASCII as they are.
	for c := '!'; c <= 0xff; c++ {
		if c != '#' && c != 0x7f {
			t[c] |= classTarget
		}
	}
	return t
}()

// allOf reports whether every byte of s is in the class.
func allOf[S string | []byte](s S, class uint8) bool {
	for i := range len(s) {
		if classes[s[i]]&class == 0 {
			return false
		}
	}
	return true
}

// IsToken reports whether s is a token (RFC 9110 §5.6.2): not empty, and only tchars. Methods and field names are
// tokens.
func IsToken[S string | []byte](s S) bool { return len(s) > 0 && allOf(s, classToken) }

const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

// ValidValue reports whether b may be a field value (RFC 9110 §5.5): visible
// characters, SP, HTAB and obs-text; no other control character, no DEL.
//
// It passes over visible ASCII 32 bytes at a time. A bearer token has about 800 bytes, and checking them one by one
// would cost more than the rest of the head.
func ValidValue(b []byte) bool {
	for ; len(b) >= 32; b = b[32:] {
		if unusual(b)|unusual(b[8:])|unusual(b[16:])|unusual(b[24:]) != 0 && !validBytes(b[:32]) {
			return false
		}
	}
	for ; len(b) >= 8; b = b[8:] {
		if unusual(b) != 0 && !validBytes(b[:8]) {
			return false
		}
	}
	return validBytes(b)
}

// unusual returns 0 if the first eight bytes of b are all from 0x20 to 0x7e. The lowest byte that is not sets its high
// bit in one of the two terms, because no borrow or carry reaches it.
func unusual(b []byte) uint64 {
	x := binary.LittleEndian.Uint64(b)
	return ((x - 0x20*ones) | (x + ones)) & highs
}

func validBytes(b []byte) bool {
	for _, c := range b {
		if forbiddenInValue(c) {
			return false
		}
	}
	return true
}

// forbiddenInValue reports whether c is a control character other than HTAB.
func forbiddenInValue(c byte) bool { return (c < ' ' && c != '\t') || c == 0x7f }

// TrimValue removes optional whitespace (RFC 9110 §5.6.3) from both ends.
func TrimValue[S string | []byte](s S) S {
	for len(s) > 0 && (s[0] == ' ' || s[0] == '\t') {
		s = s[1:]
	}
	for len(s) > 0 && (s[len(s)-1] == ' ' || s[len(s)-1] == '\t') {
		s = s[:len(s)-1]
	}
	return s
}

// lowerASCII returns c in lower case when it is an ASCII letter.
func lowerASCII(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c | 0x20
	}
	return c
}

// equalFold compares two strings, ignoring the case of ASCII letters. [strings.EqualFold] folds Unicode, and so
// would treat U+212A (the Kelvin sign) as a k.
func equalFold(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if lowerASCII(a[i]) != lowerASCII(b[i]) {
			return false
		}
	}
	return true
}
