package transform

import (
	"encoding/base64"
	"strconv"
	"strings"
	"unicode/utf8"
)

// unescape replaces the escape sequences that begin with mark. decode gets the text after a mark, and returns the
// replacement and how many bytes of that text belong to the sequence.
func unescape(s string, mark byte, decode func(rest string) (replacement string, n int)) string {
	if strings.IndexByte(s, mark) < 0 {
		return s
	}
	var b strings.Builder
	b.Grow(len(s))
	for i := 0; i < len(s); i++ {
		if s[i] != mark {
			b.WriteByte(s[i])
			continue
		}
		replacement, n := decode(s[i+1:])
		b.WriteString(replacement)
		i += n
	}
	return b.String()
}

// leadingNumber parses up to maxDigits digits at the start of s, in a base of at most 16.
func leadingNumber(s string, base rune, maxDigits int) (value rune, digits int) {
	for digits < min(len(s), maxDigits) {
		d := digitValue(s[digits])
		if d >= base {
			break
		}
		value = value*base + d
		digits++
	}
	return value, digits
}

// digitValue returns the value of a hexadecimal digit, and 16 for any other byte.
func digitValue(c byte) rune {
	switch {
	case '0' <= c && c <= '9':
		return rune(c - '0')
	case 'a' <= c && c <= 'f':
		return rune(c-'a') + 10
	case 'A' <= c && c <= 'F':
		return rune(c-'A') + 10
	}
	return 16
}

// lowByte returns the lowest byte of code as a string. Go does not allocate strings of one byte.
func lowByte(code rune) string { return string([]byte{byte(code)}) }

// foldFullWidth maps the full-width forms of ASCII, U+FF01 to U+FF5E, to ASCII.
func foldFullWidth(code rune) rune {
	if '！' <= code && code <= '～' {
		return code - '！' + '!'
	}
	return code
}

// urlDecode decodes + and %HH. A malformed sequence stays as it is.
func urlDecode(s string) string {
	return unescape(strings.ReplaceAll(s, "+", " "), '%', percentEscape)
}

func percentEscape(rest string) (string, int) {
	if code, digits := leadingNumber(rest, 16, 2); digits == 2 {
		return lowByte(code), 2
	}
	return "%", 0
}

// urlDecodeUni also decodes the %uHHHH of IIS, to one byte.
func urlDecodeUni(s string) string {
	return unescape(strings.ReplaceAll(s, "+", " "), '%', percentUnicodeEscape)
}

func percentUnicodeEscape(rest string) (string, int) {
	if strings.HasPrefix(rest, "u") || strings.HasPrefix(rest, "U") {
		if code, digits := leadingNumber(rest[1:], 16, 4); digits == 4 {
			return bestFit()[code : code+1], len("uHHHH")
		}
	}
	return percentEscape(rest)
}

// utf8ToUnicode writes each character outside ASCII as %u and at least four digits. An invalid byte is U+FFFD.
func utf8ToUnicode(s string) string {
	if !strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return s
	}
	var b strings.Builder
	b.Grow(2 * len(s))
	for _, r := range s {
		if r < utf8.RuneSelf {
			b.WriteByte(byte(r))
		} else {
			writePercentUnicode(&b, r)
		}
	}
	return b.String()
}

func writePercentUnicode(b *strings.Builder, r rune) {
	var buf [8]byte
	digits := strconv.AppendUint(buf[:0], uint64(r), 16)
	b.WriteString("%u")
	for range 4 - len(digits) {
		b.WriteByte('0')
	}
	b.Write(digits)
}

// jsDecode decodes the escape sequences of JavaScript strings, each to one byte.
func jsDecode(s string) string { return unescape(s, '\\', jsEscape) }

func jsEscape(rest string) (string, int) {
	if rest == "" {
		return `\`, 0
	}
	switch rest[0] {
	case 'u':
		if code, n := jsCodePoint(rest[1:]); n > 0 {
			return lowByte(foldFullWidth(code)), 1 + n
		}
	case 'x':
		if code, digits := leadingNumber(rest[1:], 16, 2); digits == 2 {
			return lowByte(code), len("xHH")
		}
	case '0', '1', '2', '3':
		code, digits := leadingNumber(rest, 8, 3)
		return lowByte(code), digits
	case '4', '5', '6', '7': // a third digit would not fit a byte
		code, digits := leadingNumber(rest, 8, 2)
		return lowByte(code), digits
	}
	const letters, controls = "abfnrtv", "\a\b\f\n\r\t\v"
	if i := strings.IndexByte(letters, rest[0]); i >= 0 {
		return controls[i : i+1], 1
	}
	return rest[:1], 1
}

// jsCodePoint parses what follows \u: four digits, or one to six in braces. n is 0 if it is malformed.
func jsCodePoint(s string) (code rune, n int) {
	if inner, braced := strings.CutPrefix(s, "{"); braced {
		code, digits := leadingNumber(inner, 16, 6)
		if digits == 0 || !strings.HasPrefix(inner[digits:], "}") {
			return 0, 0
		}
		return code, digits + len("{}")
	}
	if code, digits := leadingNumber(s, 16, 4); digits == 4 {
		return code, 4
	}
	return 0, 0
}

// cssDecode decodes the escape sequences of CSS to UTF-8 (CSS Syntax Level 3, §4.3.7).
func cssDecode(s string) string { return unescape(s, '\\', cssEscape) }

func cssEscape(rest string) (string, int) {
	code, n := leadingNumber(rest, 16, 6)
	switch {
	case rest == "":
		return "", 0
	case rest[0] == '\n':
		return "", 1
	case n == 0:
		return rest[:1], 1
	}
	if n < len(rest) && strings.IndexByte(asciiSpace, rest[n]) >= 0 {
		n++
	}
	code = foldFullWidth(code)
	switch {
	case code == 0:
		return string(utf8.RuneError), n
	case code < utf8.RuneSelf:
		return lowByte(code), n
	}
	return string(code), n // U+FFFD for a surrogate, and beyond Unicode
}

// base64Decode decodes up to the first byte outside the standard alphabet. It skips line breaks and needs no padding.
func base64Decode(s string) string {
	if end := strings.IndexFunc(s, endsBase64); end >= 0 {
		s = s[:end]
	}
	var buf [128]byte
	decoded, _ := base64.RawStdEncoding.AppendDecode(buf[:0], []byte(s)) // an error is one character left over
	return string(decoded)
}

func endsBase64(r rune) bool {
	switch r {
	case '+', '/', '\r', '\n':
		return false
	}
	isDigit := '0' <= r && r <= '9'
	return !isDigit && !isASCIILetter(r)
}

func isASCIILetter(r rune) bool { return ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z') }
