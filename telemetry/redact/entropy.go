package redact

import (
	"bytes"

	"sluice/internal/hexdigit"
)

// random returns the bounds of a random text within src[i:token]: at least 20 characters without a boundary,
// in which letters and digits alternate as often as by chance. Joined words do not have that property. Ids of
// known form (UUID, ULID, an object id of 24 hexadecimal digits) are ignored.
func random(src []byte, i, token int, ident bool) (from, end int) {
	if token-i < minRandom || ident && token-i < minIdent {
		return 0, 0
	}
	for from = i; from < token; from = end + 1 {
		// The parts of a path or of a name with dots are checked one by one.
		for end = from; end < token && src[end] != '/' && src[end] != '.' && src[end] != '='; end++ {
		}
		part := src[from:end]
		if isRandom(part) && !(ident && (len(part) < minIdent || len(part) == minIdent && isHex(part))) {
			return from, grow(src, end, token)
		}
	}
	// Base64 with many slashes has only short parts.
	if whole := src[i:token]; bytes.IndexByte(whole, '.') < 0 && bytes.IndexByte(whole, '/') > 0 && isRandom(whole) && !ident {
		return i, token
	}
	return 0, 0
}

// grow extends a random part to the next dot or to the end of the token.
func grow(src []byte, end, token int) int {
	for end < token && src[end] != '.' {
		end++
	}
	return end
}

// minRandom is the minimum length of a random text. minIdent is that for identifiers; a UUID without its
// dashes, which has exactly this length, stays.
const (
	minRandom = 20
	minIdent  = 32
)

func isHex(w []byte) bool {
	for _, c := range w {
		if hexdigit.Value(c) > 15 {
			return false
		}
	}
	return true
}

func isRandom(w []byte) bool {
	if len(w) < minRandom {
		return false
	}
	var upper, lower, digits, hex, joins, changes, run, longest int
	var seen [4]uint64
	distinct := 0
	last, before := uint8(0), uint8(0)
	for _, c := range w {
		k := class[c] & (cDigit | cUpper | cLower)
		switch k {
		case cDigit:
			digits++
			hex++
		case cUpper:
			upper++
			if c <= 'F' {
				hex++
			}
		case cLower:
			lower++
			if c <= 'f' {
				hex++
			}
		default:
			joins++
		}
		if k == last && k == cLower {
			if run++; run > longest {
				longest = run
			}
		} else {
			run = 1
		}
		// The capital that begins a word in camelCase is one change, not two.
		if k != 0 && last != 0 && k != last && !(k == cLower && last == cUpper && before != cUpper) {
			changes++
		}
		before, last = last, k
		if seen[c>>6]&(1<<(c&63)) == 0 {
			seen[c>>6] |= 1 << (c & 63)
			distinct++
		}
	}
	letters := upper + lower
	switch {
	case digits == 0 && (upper == 0 || lower == 0):
		return false // only letters of one case
	case letters == 0, joins*4 > len(w):
		return false
	case isUUID(w), isULID(w), len(w) == 24 && hex == 24:
		return false
	case hex == len(w):
		return len(w) >= 32 && distinct >= 6
	case hex == len(w)-joins && joins > 0 && len(w) < 40:
		return false // groups of digits: a serial number, a date with a time
	}
	if distinct < 10 {
		return false
	}
	// In random base64, four of ten characters are of another class than the one before; in camelCase with a
	// number, one of five. A long run of small letters is a word.
	return changes*4 >= len(w) && longest <= 7 || changes*3 >= len(w)
}

// isUUID reports whether w has the form 8-4-4-4-12 (RFC 9562 §4).
func isUUID(w []byte) bool {
	if len(w) != 36 || w[8] != '-' || w[13] != '-' || w[18] != '-' || w[23] != '-' {
		return false
	}
	for i, c := range w {
		if i != 8 && i != 13 && i != 18 && i != 23 && class[c]&cDigit == 0 && (c|0x20 < 'a' || c|0x20 > 'f') {
			return false
		}
	}
	return true
}

// isULID reports whether w is a ULID, as sluice's request ids are: 26 characters of Crockford's base 32, the
// first at most 7.
func isULID(w []byte) bool {
	if len(w) != 26 || w[0] < '0' || w[0] > '7' {
		return false
	}
	for _, c := range w {
		if class[c]&cDigit == 0 && (c < 'A' || c > 'Z' || c == 'I' || c == 'L' || c == 'O' || c == 'U') {
			return false
		}
	}
	return true
}
