package h1

import "strings"

// ValidHost reports whether s is a valid host of a request: a DNS name, an IPv4 address or an IPv6 address in
// brackets, with an optional port (RFC 9110 §7.2).
//
// It is stricter than the grammar of RFC 3986, which allows percent-encoding and sub-delims in names, and zone
// ids. No such host is served, and two parsers could read each of them as different hosts.
func ValidHost(s string) bool {
	host, port := s, ""
	if strings.HasPrefix(s, "[") {
		end := strings.IndexByte(s, ']')
		if end < 0 || !validIPv6(s[1:end]) {
			return false
		}
		if rest := s[end+1:]; rest != "" {
			return rest[0] == ':' && validPort(rest[1:])
		}
		return true
	}
	if colon := strings.IndexByte(s, ':'); colon >= 0 {
		host, port = s[:colon], s[colon+1:]
		if !validPort(port) {
			return false
		}
	}
	return len(host) > 0 && len(host) <= 255 && allOf(host, classHost)
}

// validIPv6 checks only the characters and the number of colons, not the address. This ensures that the
// brackets contain nothing else.
func validIPv6(s string) bool {
	colons := 0
	for i := range len(s) {
		switch c := s[i]; {
		case c == ':':
			colons++
		case c != '.' && classes[c]&classHex == 0:
			return false
		}
	}
	return colons >= 2 && colons <= 7 && len(s) <= 45
}

func validPort(s string) bool {
	if len(s) > 5 || !allOf(s, classDigit) {
		return false
	}
	n := 0
	for i := range len(s) {
		n = n*10 + int(s[i]-'0')
	}
	return n <= 65535
}

// SameAuthority reports whether two hosts with their ports are the same in URLs of a scheme, whose default port may
// be left out (RFC 9110 §4.2.3).
func SameAuthority(scheme, a, b string) bool {
	port := ":80"
	if equalFold(scheme, "https") || equalFold(scheme, "wss") {
		port = ":443"
	}
	return equalFold(strings.TrimSuffix(a, port), strings.TrimSuffix(b, port))
}
