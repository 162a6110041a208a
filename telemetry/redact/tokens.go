package redact

import (
	"bytes"
	"strings"

	"sluice/internal/hexdigit"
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
	for least, prefixes := range map[int]string{
		10: "sk_live_ sk_test_ pk_live_ rk_live_ rk_test_ whsec_ xoxb- xoxp- xoxa- xoxr- xoxs- xapp-",
		16: "sk- sk-ant- glpat- gldt- AKIA ASIA AGPA AROA ABIA ya29. GOCSPX- dckr_pat_ figd_ NRAK- slc_ " +
			"sq0atp- sq0csp-",
		20: "ghp_ gho_ ghu_ ghs_ ghr_ github_pat_ npm_ pypi- SG. hf_ dop_v1_ shpat_ shpss_ hvs. hvb. sntrys_ " +
			"lin_api_ rubygems_ EAAC AccountKey= PMAK- ATATT3",
		24: "key-",
		30: "AIza dapi",
	} {
		for text := range strings.FieldsSeq(prefixes) {
			t[text[0]] = append(t[text[0]], keyPrefix{text, least})
		}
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
	return skip(w[:min(len(w), 20)], 0, cUpper|cDigit) == 20 && !is(w, 20, cAlnum)
}

// IsCredential reports whether word is a JSON web token or a key of a known service. It evaluates 128 bytes
// at most and allocates nothing.
func IsCredential(word string) bool {
	var buf [128]byte
	w := buf[:copy(buf[:], word)]
	return len(w) >= 14 && (key(w, 0, len(w), len(w)).found() || jwt(w, 0, len(w)) > 0)
}

// isScheme reports whether a word is an authentication scheme, which a credential follows (RFC 9110 §11.1).
func isScheme(word []byte) bool {
	var low [9]byte
	switch string(fold(low[:0], word)) {
	case "bearer", "basic", "digest", "token", "apikey", "negotiate", "ntlm", "hawk", "dpop":
		return !bytes.ContainsAny(word, "_-") // which fold leaves out
	}
	return false
}

// key finds a credential that begins at i or follows the word at i.
func key(src []byte, i, word, token int) match {
	for _, p := range keyPrefixes[src[i]] {
		n := len(p.text)
		if token-i < n+p.min || string(src[i:i+n]) != p.text {
			continue
		}
		end := i + n
		digit := n == 4 && p.min == 16 && isCapital(src[i:token])
		for end < token && (digit || end-i < 256) && is(src, end, cWord|cToken) && src[end] != '~' {
			digit = digit || class[src[end]]&cDigit != 0
			end++
		}
		// Ordinary words may begin with one of the shortest prefixes.
		distinctPrefix := n >= 4 && p.text[n-1] == '_'
		if end-i >= n+p.min && (digit || distinctPrefix) {
			return match{kind: Key, from: i, end: end}
		}
	}
	blankFollows := word < len(src) && (src[word] == ' ' || src[word] == '+' || src[word] == '%')
	if word-i <= 9 && blankFollows && isScheme(src[i:word]) {
		if m := credential(src, word); m.found() {
			return m
		}
	}
	const pem = "PRIVATE KEY-----"
	if src[i] == 'P' && bytes.HasPrefix(src[i:], []byte(pem)) && !endsPEM(src[:i]) {
		from := i + len(pem)
		content, _, _ := bytes.Cut(src[from:], []byte("-----"))
		return match{kind: Key, from: from, end: from + len(content), enclosed: true}
	}
	return match{}
}

// endsPEM reports whether the label after this text belongs to the last line of a key, which no secret follows.
func endsPEM(before []byte) bool {
	const longest = len("-----END ENCRYPTED ")
	return bytes.Contains(before[max(0, len(before)-longest):], []byte("-----END "))
}

// credential finds the credential after the scheme that ends at word.
func credential(src []byte, word int) match {
	from := word + 1
	if src[word] == '%' { // %20
		from = min(word+3, len(src))
	}
	from = len(src) - len(bytes.TrimLeft(src[from:], " "))
	// Ordinary words are not credentials: "a bearer of news", "basic auth".
	if end := skip(src, from, cWord|cToken); end-from >= 8 && (mixed(src[from:end]) || end-from > 24) {
		return match{kind: Key, from: from, end: end}
	}
	return match{}
}

// iban returns the end of the account number that begins at i, or 0. An IBAN has two letters, two digits and
// 11 to 30 letters and digits, with or without groups of four, and the check digits of ISO 7064.
func iban(src []byte, i int) int {
	if i+15 > len(src) || !is(src, i, cLetter) || !is(src, i+1, cLetter) || !hasForm(src[i+2:i+4], "00") {
		return 0
	}
	var b [34]byte
	var ends [35]int // ends[n] is the end of the first n characters in src
	n, end := 0, i
	for end < len(src) && n < len(b) {
		c := src[end]
		if (c == ' ' || c == '-') && n%4 == 0 && n > 0 && is(src, end+1, cAlnum) {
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
		if !is(src, ends[n], cAlnum) && mod97(mod97(0, b[4:n]), b[:4]) == 1 {
			return ends[n]
		}
	}
	return 0
}

// idWord returns the end of a national id that has letters, or 0.
func idWord(src []byte, i, word int) int {
	const spaced = "AA 00 00 00 A"
	var b [9]byte // the id without its separators
	switch w, end := src[i:word], i+len(spaced); {
	case len(w) == 9 && (isDNI(w) || isNINO(w)), len(w) == 11 && isHETU(w), len(w) == 16 && isFiscalCode(w),
		len(w) == 10 && w[8] == '-' && isDNI(append(append(b[:0], w[:8]...), w[9])): // 12345678-Z
		return word
	case len(w) == 2 && is(src, i, cUpper) && end <= len(src) && !is(src, end, cAlnum) && hasForm(src[i:end], spaced):
		if s := src[i:end]; isNINO(append(b[:0], s[0], s[1], s[3], s[4], s[6], s[7], s[9], s[10], s[12])) {
			return end
		}
	}
	return 0
}

// ipv6 returns the end of the IPv6 address that begins at i (RFC 4291 §2.2), or 0. An address needs at least
// two colons, and either :: or all eight groups.
func ipv6(src []byte, i int) int {
	var groups, digits, colons int
	end := i
	double := false
	for end < len(src) {
		c := src[end]
		switch {
		case hexdigit.Value(c) < 16:
			digits++
			if digits == 1 {
				groups++
			}
			if digits > 4 || groups > 8 {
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
			} else if !is(src, end+1, cAlnum) {
				break // a colon that ends a phrase
			} else if end == i {
				return 0
			}
			colons++
			digits = 0
			end++
			continue
		case c == '.' && digits > 0 && colons > 1: // ::ffff:192.0.2.1
			return dottedDigitsEnd(src, end)
		}
		break
	}
	if is(src, end, cWord) || colons < 2 || groups == 0 || double == (groups == 8) {
		return 0
	}
	return end
}

// dottedDigitsEnd returns the end of the digits from src[i] on, and of the dots that a digit follows.
func dottedDigitsEnd(src []byte, i int) int {
	for ; i < len(src); i++ {
		innerDot := src[i] == '.' && is(src, i+1, cDigit)
		if !innerDot && !is(src, i, cDigit) {
			break
		}
	}
	return i
}
