package h1

import "strings"

// Known is a set of field names that have a meaning in HTTP/1.1 itself.
type Known uint64

// The names that the parser records, which saves looking them up in the map.
const (
	KnownHost Known = 1 << iota
	KnownContentLength
	KnownTransferEncoding
	KnownConnection
	KnownKeepAlive
	KnownProxyConnection
	KnownTE
	KnownTrailer
	KnownUpgrade
	KnownExpect
	KnownProxyAuthenticate
	KnownProxyAuthorization
)

// HopByHop has the fields for one hop only (RFC 9110 §7.6.1) that are known by name. Connection can list
// further ones.
const HopByHop = KnownTransferEncoding | KnownConnection | KnownKeepAlive | KnownProxyConnection |
	KnownTE | KnownTrailer | KnownUpgrade | KnownProxyAuthenticate | KnownProxyAuthorization

// names has the interned names in canonical form. The first ones are in the order of the constants above. The
// index of each is its bit in a Known.
var names = [...]string{
	"Host", "Content-Length", "Transfer-Encoding", "Connection", "Keep-Alive", "Proxy-Connection", "Te",
	"Trailer", "Upgrade", "Expect", "Proxy-Authenticate", "Proxy-Authorization",

	"Accept", "Accept-Encoding", "Accept-Language", "Accept-Ranges", "Access-Control-Allow-Origin",
	"Access-Control-Request-Headers", "Access-Control-Request-Method", "Age", "Authorization",
	"Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Range",
	"Content-Security-Policy", "Content-Type", "Cookie", "Date", "Etag", "Expires", "Forwarded", "If-Match",
	"If-Modified-Since", "If-None-Match", "Last-Modified", "Link", "Location", "Origin", "Pragma", "Priority",
	"Range", "Referer", "Retry-After", "Sec-Fetch-Dest", "Sec-Fetch-Mode", "Sec-Fetch-Site",
	"Sec-Websocket-Key", "Sec-Websocket-Version", "Server", "Set-Cookie", "Strict-Transport-Security",
	"Traceparent", "Tracestate", "User-Agent", "Vary", "Www-Authenticate", "X-Content-Type-Options",
	"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Request-Id", "X-Tenant-Id",
}

// This fails to compile when there are more names than bits in a Known.
const _ = uint(64 - len(names))

const nameSlots = 512 // at most an eighth is in use, so that most lookups need one comparison

// nameTable finds an interned name by its hash.
var nameTable = hashTable(names[:])

// hashTable puts each name into the slot of its hash, or if that is taken into the next free one. An entry is the index
// in names plus one; 0 is an empty slot.
func hashTable(names []string) (t [nameSlots]uint8) {
	for i, name := range names {
		slot := nameHash(name)
		for t[slot] != 0 {
			slot = (slot + 1) % nameSlots
		}
		t[slot] = uint8(i + 1)
	}
	return t
}

// lowerNames has the names in lower case, as HTTP/2 gateways and many libraries send them.
var lowerNames = func() (l [len(names)]string) {
	for i, name := range names {
		l[i] = strings.ToLower(name)
	}
	return l
}()

// nameHash hashes the length and three letters, ignoring case. b must not be empty.
func nameHash[S string | []byte](b S) uint {
	n := uint(len(b))
	return (n*37 + uint(b[0]|0x20)*7 + uint(b[n/2]|0x20)*61 + uint(b[n-1]|0x20)*131) % nameSlots
}

// lookup finds an interned name in canonical form or in lower case. It returns the index in names, or -1.
func lookup(b []byte) int {
	for slot := nameHash(b); nameTable[slot] != 0; slot = (slot + 1) % nameSlots {
		if i := int(nameTable[slot]) - 1; string(b) == names[i] || string(b) == lowerNames[i] {
			return i
		}
	}
	return -1
}

// canonicalise changes the name b to canonical form in place: the first letter and each letter after a hyphen
// are in upper case, all others in lower case. It reports whether b is a valid field name (a token, RFC 9110
// §5.1), and whether it changed.
func canonicalise(b []byte) (valid, changed bool) {
	upper := true
	for i, c := range b {
		if classes[c]&classToken == 0 {
			return false, changed
		}
		if letter := c | 0x20; 'a' <= letter && letter <= 'z' {
			want := letter
			if upper {
				want = letter &^ 0x20
			}
			if c != want {
				b[i], changed = want, true
			}
		}
		upper = c == '-'
	}
	return len(b) > 0, changed
}
