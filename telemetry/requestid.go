package telemetry

import (
	"math/rand/v2"
	"time"

	"sluice/telemetry/redact"
)

// crockford is the alphabet of ULIDs: digits and letters in ASCII order,
// without I, L, O and U.
const crockford = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// requestIDLen is 10 characters of time and 16 of randomness, 5 bits each.
const requestIDLen = 26

// NewRequestID returns an id for a request that arrived at now. It is a ULID, whose text sorts by time to the
// millisecond. Two ids of one millisecond are equal with probability 2⁻⁸⁰. It makes one allocation, the
// string.
func NewRequestID(now time.Time) string {
	var id [requestIDLen]byte
	putBase32(id[:10], uint64(now.UnixMilli()))
	putBase32(id[10:18], rand.Uint64())
	putBase32(id[18:], rand.Uint64())
	return string(id[:])
}

// putBase32 fills dst with the low bits of n, 5 for each character.
func putBase32(dst []byte, n uint64) {
	for i := len(dst) - 1; i >= 0; i-- {
		dst[i] = crockford[n&31]
		n >>= 5
	}
}

// maxRequestID is the longest id taken from a client.
const maxRequestID = 128

// ValidRequestID reports whether an id from a client is kept. It must have 1 to 128 letters, digits or any of
// . _ : ~ + / = - and must not be a token or key of a known service. That admits UUIDs, ULIDs, base64 and the
// ids of common proxies, but nothing that has a special meaning in a log, a header or a shell.
func ValidRequestID(s string) bool {
	if len(s) == 0 || len(s) > maxRequestID {
		return false
	}
	for i := range len(s) {
		if !requestIDByte[s[i]] {
			return false
		}
	}
	return !redact.IsCredential(s)
}

// MethodName returns the method of a request for a [Record]. A client may send any token as method, and one
// that is not a word of letters could be a secret, so it becomes other.
func MethodName(m string) string {
	if methodIndex(m) < len(methods)-1 {
		return m
	}
	if len(m) > maxMethod {
		return other
	}
	for i := range len(m) {
		lower := m[i] | 0x20
		isLetter := 'a' <= lower && lower <= 'z'
		if !isLetter && m[i] != '-' {
			return other
		}
	}
	return m
}

// maxMethod is longer than any method that is registered with IANA.
const maxMethod = 20

var requestIDByte = func() (t [256]bool) {
	for _, b := range []byte("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz._:~+/=-") {
		t[b] = true
	}
	return t
}()
