package crs

import (
	"bytes"
	"slices"

	"sluice/internal/sniff"

	"github.com/tidwall/gjson"
)

// completeJSON closes what the beginning of a JSON text leaves open, so that it is a document. A name without a value
// is left out. The result has at most limit bytes, so the text ends earlier where its closing brackets need the room.
func completeJSON(b []byte, limit int) []byte {
	var open []byte // the missing closing brackets, in the order of the opening ones
	last := byte(0) // the last bracket, comma or colon
	end := 0        // of what is complete
	// stop leaves room for the missing brackets, and for one more or a quote.
	stop := func() int { return min(len(b), limit-len(open)-1) }
	for i := 0; i < stop(); i++ {
		switch c := b[i]; c {
		case '"':
			var closed bool
			i, closed = skipString(b[:stop()], i)
			if closed {
				continue
			}
			inObject := len(open) > 0 && open[len(open)-1] == '}'
			isName := last == '{' || (last == ',' && inObject)
			if !isName {
				b = append(b[:i:i], '"')
				end = len(b)
			}
			i = len(b)
		case '{', '[':
			open = append(open, c+2) // in ASCII, each closing bracket is two after the opening one
			last = c
			end = i + 1
		case '}', ']':
			open = open[:max(0, len(open)-1)]
			last = c
			end = i + 1
		case ',':
			last, end = c, i
		case ':':
			last = c
		}
	}
	slices.Reverse(open)
	return append(b[:end:end], open...)
}

// skipString returns the index of the quote that closes the string which begins at i. If there is none, it returns the
// end of the string's last whole character or escape.
func skipString(b []byte, i int) (end int, closed bool) {
	for i++; i < len(b); i++ {
		switch {
		case b[i] == '"':
			return i, true
		case b[i] != '\\':
		case isIncompleteEscape(b[i:]):
			return i, false
		default:
			i++
		}
	}
	return len(b), false
}

// isIncompleteEscape reports whether b ends within the escape sequence that it begins with.
func isIncompleteEscape(b []byte) bool {
	if len(b) < len(`\n`) {
		return true
	}
	return b[1] == 'u' && len(b) < len(`\u0000`)
}

// repairJSON returns a JSON text that the engine's parser reads as services do, of the same length. It returns b
// itself if nothing needs a change. It replaces NaN and Infinity, which Python writes and reads.
func repairJSON(b []byte) []byte {
	if (bytes.Contains(b, []byte("NaN")) || bytes.Contains(b, []byte("Infinity"))) && !gjson.ValidBytes(b) {
		b = repairNumbers(b)
	}
	return b
}

// endOfString returns the index of the quote that ends the string which begins at i, or one behind b.
func endOfString(b []byte, i int) int {
	for {
		distance := bytes.IndexByte(b[i+1:], '"')
		if distance < 0 {
			return len(b)
		}
		i += 1 + distance
		backslashes := 0
		for b[i-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return i
		}
	}
}

func repairNumbers(b []byte) []byte {
	b = bytes.Clone(b)
	for i := 0; i < len(b); i++ {
		switch b[i] {
		case '"':
			i = endOfString(b, i)
		case 'N', 'I':
			for _, word := range []string{"NaN", "Infinity"} {
				if bytes.HasPrefix(b[i:], []byte(word)) {
					copy(b[i:], "0       "[:len(word)])
					i += len(word) - 1
					break
				}
			}
		}
	}
	return b
}

// recordSeparator begins each text of a JSON text sequence (RFC 7464). No valid text contains it.
const recordSeparator = "\x1e"

// AppendToSequence appends a text to a JSON text sequence. A body of JSON may be such a sequence; each of its texts
// is inspected as a document.
func AppendToSequence(sequence, document []byte) []byte {
	document = bytes.ReplaceAll(sniff.AsUTF8(document), []byte(recordSeparator), []byte(" "))
	return append(append(sequence, recordSeparator...), document...)
}

// IsDocument reports whether a service may read a body as JSON or XML.
func IsDocument(b []byte) bool {
	if !sniff.MayBeJSON(b) {
		return bytes.HasPrefix(bytes.TrimLeft(sniff.AsUTF8(b), " \t\r\n"), []byte("<"))
	}
	return IsJSON(b)
}

// IsJSON reports whether a service may read a body as JSON: in any encoding of Unicode, with Python's numbers, and
// however deeply it is nested.
func IsJSON(b []byte) bool {
	b = sniff.AsUTF8(b)
	return gjson.ValidBytes(repairJSON(b)) || isDeepJSON(b, DefaultLimits.Depth)
}

// isDeepJSON reports whether a text is JSON up to a place where it has more than limit levels. Ask this before you take
// a text for no JSON: gjson and encoding/json call more than 10,000 levels invalid, but JavaScript reads them.
func isDeepJSON(b []byte, limit int) bool {
	_, deep := measureJSON(b, limit, true)
	return deep != nil && gjson.ValidBytes(repairJSON(deep))
}
