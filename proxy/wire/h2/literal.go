package h2

import (
	"bytes"
	"hash/maphash"
)

// Most clients never put a token into HPACK's dynamic table, so they send the same Huffman code with each request. Such
// a literal means the same whatever the table holds. A connection therefore remembers its last long one.
const (
	minLiteral = 128
	maxLiteral = 8 << 10
)

var literalSeed = maphash.MakeSeed()

// literal is a value that was sent in Huffman code, and not for the dynamic table.
type literal struct {
	hash  uint64 // of code
	code  []byte // with its length
	value string
}

// is reports whether code is that of l. A proxy sends the requests of many users on one connection. The hash comes
// first, so the time does not tell how much a guess has in common with the token of another.
func (l *literal) is(code []byte) bool {
	return l.hash == maphash.Bytes(literalSeed, code) && bytes.Equal(l.code, code)
}

func (l *literal) set(code []byte, value string) {
	l.hash = maphash.Bytes(literalSeed, code)
	l.code = append(l.code[:0], code...)
	l.value = value
}

// fieldSpan is the place of a field in a header block.
type fieldSpan struct{ start, value, end int }

// longestLiteral finds the field of a block with the longest value that is worth remembering. It only follows the
// lengths (RFC 7541 §6), and finds nothing if they do not add up. Everything else is for the decoder to judge.
func longestLiteral(block []byte) (longest fieldSpan, found bool) {
	for at := 0; at != len(block); {
		first, field := block[at], fieldSpan{start: at}
		switch {
		case first&0x80 != 0: // a field of a table
			_, at = readInt(block, at, 7)
		case first&0xe0 == 0x20: // the size of the dynamic table
			_, at = readInt(block, at, 5)
		case first&0x40 != 0: // a literal for the dynamic table
			at = skipString(block, skipName(block, at, 6))
		default:
			field.value = skipName(block, at, 4)
			field.end = skipString(block, field.value)
			at = field.end
		}
		if at > len(block) {
			return fieldSpan{}, false
		}
		size := field.end - field.value
		if minLiteral <= size && size <= maxLiteral && size > longest.end-longest.value && block[field.value]&0x80 != 0 {
			longest, found = field, true
		}
	}
	return longest, found
}

// The following return the position after what they have read. It is beyond the block if that ends too early.

func skipName(block []byte, at int, bits uint) int {
	index, at := readInt(block, at, bits)
	if index == 0 {
		return skipString(block, at)
	}
	return at
}

func skipString(block []byte, at int) int {
	length, at := readInt(block, at, 7)
	return at + length
}

// readInt reads an integer with a prefix of bits bits (RFC 7541 §5.1). No block needs more than three further bytes.
func readInt(block []byte, at int, bits uint) (n, next int) {
	if at >= len(block) {
		return 0, len(block) + 1
	}
	most := 1<<bits - 1
	n = int(block[at]) & most
	if n < most {
		return n, at + 1
	}
	for i, b := range block[at+1 : min(at+4, len(block))] {
		n += int(b&0x7f) << (7 * i)
		if b < 0x80 {
			return n, at + i + 2
		}
	}
	return 0, len(block) + 1
}
