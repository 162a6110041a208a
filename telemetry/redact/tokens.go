package redact

import (
	"bytes"
)

// jwt returns the end of the JSON web token that begins at i, or 0. Its header is an object in base64url, so
// it begins with eyJ. Dots join its three (JWS) or five (JWE) parts; the signature may be empty.
func jwt(src []byte, i, token int) int {
	if token-i < 20 || src[i] != 'e' || src[i+1] != 'y' || (src[i+2] != 'J' && src[i+2] != 'A') {
		return 0
	}
	dots, end := 0, i
	for end < token && (class[src[end]]&cWord != 0 || src[end] == '.' || src[end] == '=') {
		if src[end] == '.' {
			dots++
		}
		end++
	}
	if dots == 0 && end-i < 24 {
		return 0
	}
	return end
}

// keyPrefixes are the prefixes of keys of popular services, by their first letter, with the minimum length of
// what follows.
var keyPrefixes = func() (t [256][]keyPrefix) {
	for _, p := range []keyPrefix{
		{"sk_live_", 10}, {"sk_test_", 10}, {"pk_live_", 10}, {"rk_live_", 10}, {"rk_test_", 10}, {"whsec_", 10}, {"sk-", 16}, {"sk-ant-", 16},
		{"ghp_", 20}, {"gho_", 20}, {"ghu_", 20}, {"ghs_", 20}, {"ghr_", 20}, {"github_pat_", 20}, {"glpat-", 16}, {"gldt-", 16},
		{"xoxb-", 10}, {"xoxp-", 10}, {"xoxa-", 10}, {"xoxr-", 10}, {"xoxs-", 10}, {"xapp-", 10}, {"AKIA", 16}, {"ASIA", 16}, {"AGPA", 16}, {"AROA", 16}, {"ABIA", 16},
		{"AIza", 30}, {"ya29.", 16}, {"GOCSPX-", 16}, {"npm_", 20}, {"pypi-", 20}, {"SG.", 20}, {"hf_", 20}, {"dop_v1_", 20}, {"shpat_", 20}, {"shpss_", 20},
		{"dckr_pat_", 16}, {"hvs.", 20}, {"hvb.", 20}, {"sntrys_", 20}, {"lin_api_", 20}, {"figd_", 16}, {"rubygems_", 20}, {"NRAK-", 16}, {"dapi", 30},
		{"slc_", 16}, {"EAAC", 20}, {"key-", 24}, {"AccountKey=", 20}, {"PMAK-", 20}, {"ATATT3", 20}, {"sq0atp-", 16}, {"sq0csp-", 16},
	} {
		t[p.text[0]] = append(t[p.text[0]], p)
	}
	return t
}()

type keyPrefix struct {
	text string
	min  int
}

// isCapital reports whether w begins with 20 capitals and digits, as the ids of AWS keys do, and no more
// letters or digits follow.
func isCapital(w []byte) bool {
	for _, c := range w[:min(len(w), 20)] {
		if class[c]&(cUpper|cDigit) == 0 {
			return false
		}
	}
	return len(w) == 20 || len(w) > 20 && class[w[20]]&cAlnum == 0
}

// IsCredential reports whether word is a JSON web token or a key of a known service. It evaluates 128 bytes
// at most and allocates nothing.
func IsCredential(word string) bool {
	var buf [128]byte
	w := buf[:copy(buf[:], word)]
	if len(w) < 14 {
		return false
	}
	_, end := key(w, 0, len(w), len(w))
	return end > 0 || jwt(w, 0, len(w)) > 0
}

// schemes are authentication schemes, which a credential follows (RFC 9110 §11.1).
var schemes = [...]string{"bearer", "basic", "digest", "token", "apikey", "negotiate", "ntlm", "hawk", "dpop"}

// key returns the bounds of a credential that begins at i or follows the word at i, or 0, 0.
func key(src []byte, i, word, token int) (from, end int) {
	for _, p := range keyPrefixes[src[i]] {
		n := len(p.text)
		if token-i < n+p.min || string(src[i:i+n]) != p.text {
			continue
		}
		end := i + n
		digit := n == 4 && p.min == 16 && isCapital(src[i:token])
		for end < token && (digit || end-i < 256) && (class[src[end]]&cWord != 0 || src[end] == '.' || src[end] == '+' || src[end] == '/' || src[end] == '=') {
			digit = digit || class[src[end]]&cDigit != 0
			end++
		}
		// Ordinary words may begin with one of the shortest prefixes.
		if end-i >= n+p.min && (digit || n >= 4 && p.text[n-1] == '_') {
			return i, end
		}
	}
	if word-i <= 9 && word < len(src) && (src[word] == ' ' || src[word] == '+' || src[word] == '%') {
		if from, end := credential(src, i, word); end > 0 {
			return from, end
		}
	}
	const pem = "PRIVATE KEY-----"
	if src[i] == 'P' && bytes.HasPrefix(src[i:], []byte(pem)) {
		end := len(src)
		if n := bytes.Index(src[i+len(pem):], []byte("-----")); n >= 0 {
			end = i + len(pem) + n
		}
		return i + len(pem), end
	}
	return 0, 0
}

// credential returns the bounds of the credential after the scheme src[i:word], or 0, 0.
func credential(src []byte, i, word int) (from, end int) {
	var low [9]byte
	name := low[:copy(low[:], src[i:word])]
	for n := range name {
		name[n] |= 0x20
	}
	for _, s := range schemes {
		if string(name) != s {
			continue
		}
		from = word + 1
		if src[word] == '%' { // %20
			from = min(word+3, len(src))
		}
		for from < len(src) && src[from] == ' ' {
			from++
		}
		for end = from; end < len(src) && class[src[end]]&(cWord|cToken) != 0; end++ {
		}
		// Ordinary words are not credentials: "a bearer of news", "basic auth".
		if end-from >= 8 && (mixed(src[from:end]) || end-from > 24) {
			return from, end
		}
	}
	return 0, 0
}

// iban returns the end of the account number that begins at i, or 0. An IBAN has two letters, two digits and
// 11 to 30 letters and digits, with or without groups of four, and the check digits of ISO 7064.
func iban(src []byte, i int) int {
	if i+15 > len(src) || class[src[i]]&cLetter == 0 || class[src[i+1]]&cLetter == 0 || class[src[i+2]]&cDigit == 0 || class[src[i+3]]&cDigit == 0 {
		return 0
	}
	var b [34]byte
	var ends [35]int // ends[n] is the end of the first n characters in src
	n, end := 0, i
	for end < len(src) && n < len(b) {
		c := src[end]
		if (c == ' ' || c == '-') && n%4 == 0 && n > 0 && end+1 < len(src) && class[src[end+1]]&cAlnum != 0 {
			end++
			continue
		}
		if class[c]&cAlnum == 0 {
			break
		}
		if class[c]&cLower != 0 {
			c &^= 0x20
		}
		b[n] = c
		n++
		end++
		ends[n] = end
	}
	// Find the longest valid number, as a word may follow after a blank.
	for ; n >= 15; n-- {
		if e := ends[n]; e < len(src) && class[src[e]]&cAlnum != 0 {
			continue
		}
		rem, _ := mod97(0, b[4:n])
		if rem, ok := mod97(rem, b[:4]); ok && rem == 1 {
			return ends[n]
		}
	}
	return 0
}

// idWord returns the end of a national id that has letters, or 0.
func idWord(src []byte, i, word int) int {
	switch w := src[i:word]; len(w) {
	case 9:
		if isDNI(w) || isNINO(w) {
			return word
		}
	case 10: // 12345678-Z
		if w[8] == '-' {
			var b [9]byte
			copy(b[:], w[:8])
			b[8] = w[9]
			if isDNI(b[:]) {
				return word
			}
		}
	case 11:
		if isHETU(w) {
			return word
		}
	case 16:
		if isFiscalCode(w) {
			return word
		}
	case 2: // QQ 12 34 56 C
		const form = "AA 00 00 00 A"
		if i+len(form) > len(src) || i+len(form) < len(src) && class[src[i+len(form)]]&cAlnum != 0 {
			return 0
		}
		var b [9]byte
		n := 0
		for j := range len(form) {
			if (form[j] == ' ') != (src[i+j] == ' ') {
				return 0
			}
			if form[j] != ' ' {
				b[n] = src[i+j]
				n++
			}
		}
		if isNINO(b[:]) {
			return i + len(form)
		}
	}
	return 0
}

// ipv6 returns the end of the IPv6 address that begins at i (RFC 4291 §2.2), or 0. An address needs at least
// two colons, and either :: or all eight groups.
func ipv6(src []byte, i int) int {
	groups, digits, colons, end := 0, 0, 0, i
	double := false
	for end < len(src) {
		c := src[end]
		switch {
		case class[c]&cDigit != 0 || c|0x20 >= 'a' && c|0x20 <= 'f':
			if digits++; digits > 4 {
				return 0
			}
			if digits == 1 {
				groups++
			}
			if groups > 8 {
				return 0
			}
			end++
			continue
		case c == ':':
			if end+1 < len(src) && src[end+1] == ':' {
				if double {
					return 0
				}
				double = true
				end++
				colons++
			} else if end+1 >= len(src) || class[src[end+1]]&cAlnum == 0 {
				break // a colon that ends a phrase
			} else if end == i {
				return 0
			}
			colons++
			digits = 0
			end++
			continue
		case c == '.' && digits > 0 && colons > 1: // ::ffff:192.0.2.1
			for end < len(src) && (class[src[end]]&cDigit != 0 || src[end] == '.' && end+1 < len(src) && class[src[end+1]]&cDigit != 0) {
				end++
			}
			return end
		}
		break
	}
	if end < len(src) && class[src[end]]&cWord != 0 || colons < 2 || groups == 0 {
		return 0
	}
	if double && groups < 8 || !double && groups == 8 {
		return end
	}
	return 0
}
