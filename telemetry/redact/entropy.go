package redact

import (
	"bytes"
	"slices"

	"sluice/internal/hexdigit"
)

// random returns the bounds of a random text within src[i:token]: at least 20 characters without a boundary,
// in which letters and digits alternate as often as by chance. Joined words do not have that property. Ids of
// known form (UUID, ULID, an object id of 24 hexadecimal digits) are ignored.
func random(src []byte, i, token int, ident bool) (from, end int) {
	minLength := minRandom
	if ident {
		minLength = minIdent
	}
	if token-i < minLength {
		return 0, 0
	}
	for from = i; from < token; from = end + 1 {
		// The parts of a path or of a name with dots are checked one by one.
		end = from
		for end < token && src[end] != '/' && src[end] != '.' && src[end] != '=' {
			end++
		}
		part := src[from:end]
		mayBeID := ident && couldBeID(part)
		if !mayBeID && isRandom(part) {
			return from, grow(src, end, token)
		}
	}
	// Base64 with many slashes has only short parts.
	whole := src[i:token]
	if !ident && bytes.IndexByte(whole, '.') < 0 && bytes.IndexByte(whole, '/') > 0 && isRandom(whole) {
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

// couldBeID reports whether w is short enough for an identifier, or is a UUID without its dashes.
func couldBeID(w []byte) bool {
	if len(w) == minIdent {
		return isHex(w)
	}
	return len(w) < minIdent
}

func isHex(w []byte) bool {
	return !slices.ContainsFunc(w, func(c byte) bool { return hexdigit.Value(c) > 15 })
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
		case cUpper:
			upper++
		case cLower:
			lower++
		default:
			joins++
		}
		if hexdigit.Value(c) < 16 {
			hex++
		}
		if k == last && k == cLower {
			run++
			longest = max(longest, run)
		} else {
			run = 1
		}
		// The capital that begins a word in camelCase is one change, not two.
		afterInitial := k == cLower && last == cUpper && before != cUpper
		if k != 0 && last != 0 && k != last && !afterInitial {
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
	if hasWord := longest > 7; hasWord {
		return changes*3 >= len(w)
	}
	return changes*4 >= len(w)
}

// isUUID reports whether w has the form 8-4-4-4-12 (RFC 9562 §4).
func isUUID(w []byte) bool {
	return hasForm(w, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx")
}

// isULID reports whether w is a ULID, as sluice's request ids are: 26 characters of Crockford's base 32, the
// first at most 7.
func isULID(w []byte) bool {
	return len(w) == 26 && '0' <= w[0] && w[0] <= '7' &&
		skip(w, 0, cDigit|cUpper) == len(w) && !bytes.ContainsAny(w, "ILOU")
}
