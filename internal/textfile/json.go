package textfile

import (
	"bytes"
	"unicode/utf8"
)

// PlainJSON returns JSON as editors allow it, with comments, tabs and a comma behind the last value, as JSON of RFC
// 8259. Each character that it removes becomes a space, so that lines and columns stay. It returns nil for a text that
// does not begin like an object of JSON. It does not check the rest.
func PlainJSON(text []byte) []byte {
	var plain []byte
	tokens := 0
	comma := -1 // where plain has a comma that no value has followed yet
	for len(text) > 0 {
		n, blank := 1, false
		switch c := text[0]; {
		case bytes.HasPrefix(text, []byte("//")):
			n, blank = lengthUpTo(text, "\n"), true
		case bytes.HasPrefix(text, []byte("/*")):
			n, blank = 2+lengthUpTo(text[2:], "*/"), true
		case c == ' ' || c == '\t' || c == '\n':
			blank = true
		case tokens == 0 && c != '{', tokens == 1 && c != '"' && c != '}':
			return nil
		case c == '"':
			for n < len(text) && text[n] != '"' && text[n] != '\n' {
				if text[n] == '\\' {
					n++
				}
				n++
			}
			n = min(n+1, len(text))
		case (c == '}' || c == ']') && comma >= 0:
			plain[comma] = ' '
		}
		if blank {
			plain = appendBlanks(plain, text[:n])
		} else {
			tokens++
			comma = -1
			if text[0] == ',' {
				comma = len(plain)
			}
			plain = append(plain, text[:n]...)
		}
		text = text[n:]
	}
	if tokens == 0 {
		return nil
	}
	return plain
}

// lengthUpTo returns the length of text up to and including end, or its whole length.
func lengthUpTo(text []byte, end string) int {
	if i := bytes.Index(text, []byte(end)); i >= 0 {
		return i + len(end)
	}
	return len(text)
}

func appendBlanks(b, text []byte) []byte {
	for len(text) > 0 {
		c, n := utf8.DecodeRune(text)
		if c != '\n' {
			c = ' '
		}
		b = append(b, byte(c))
		text = text[n:]
	}
	return b
}
