package h2

import (
	"encoding/binary"
	"slices"

	"golang.org/x/net/http2/hpack"
)

// huffmanCode is the code of HPACK (RFC 7541, appendix B). It is canonical: the codes of one length are consecutive
// numbers, in the order of their symbols.
type huffmanCode struct {
	quick  [1 << quickBits]quickSymbols // by the next quickBits bits; 0: the code is longer
	longer [31]longCodes                // by length
}

// quickSymbols are the one or two symbols whose codes are complete within quickBits bits. The lowest six bits are the
// length of both codes, so that a shift by it needs no other instruction.
type quickSymbols uint32

func (q quickSymbols) length() uint   { return uint(q & 63) }
func (q quickSymbols) ofFirst() uint  { return uint(q >> 6 & 63) }
func (q quickSymbols) number() int    { return int(q >> 12 & 3) }
func (q quickSymbols) put(dst []byte) { binary.LittleEndian.PutUint16(dst, uint16(q>>16)) }

// quickBits finds two letters or digits at once, in most cases. With more bits, the table would not stay in the
// processor's first cache.
const quickBits = 12

// longCodes are the symbols with one length of their code.
type longCodes struct {
	first   uint32
	symbols []byte
}

// huffman is derived from the encoder of x/net: eight times a symbol need as many bytes as its code has bits.
var huffman = func() (h huffmanCode) {
	for symbol := range 256 {
		text := string([]byte{byte(symbol)})
		length := uint(hpack.HuffmanEncodeLength(text + text + text + text + text + text + text + text))
		code := binary.BigEndian.Uint32(append(hpack.AppendHuffmanString(nil, text), 0, 0, 0)) >> (32 - length)
		if length > quickBits {
			l := &h.longer[length]
			if len(l.symbols) == 0 {
				l.first = code
			}
			l.symbols = append(l.symbols, byte(symbol))
			continue
		}
		from := code << (quickBits - length)
		for i := range uint32(1) << (quickBits - length) {
			h.quick[from+i] = quickSymbols(uint32(length) | uint32(length)<<6 | 1<<12 | uint32(symbol)<<16)
		}
	}
	// What follows a symbol is found as if its bits were the next ones, and zeros came after them.
	single := h.quick
	for bits, q := range single {
		next := single[uint(bits)<<q.length()&(1<<quickBits-1)]
		if q != 0 && next != 0 && q.length()+next.length() <= quickBits {
			h.quick[bits] = q + quickSymbols(next.length()) + 1<<12 + next>>16<<24
		}
	}
	return h
}()

// appendHuffman appends the decoded src. It reports whether src is valid.
func appendHuffman(dst, src []byte) (_ []byte, ok bool) {
	at := len(dst)
	dst = slices.Grow(dst, len(src)*8/5+2) // the shortest code has five bits, and two symbols are written at a time
	dst = dst[:cap(dst)]
	var bits uint64 // the highest n are valid; after them, there can be some of the next byte
	var n uint
	for len(src) >= 8 {
		bits |= binary.BigEndian.Uint64(src) >> n
		src = src[(63-n)/8:]
		n |= 56
		var q quickSymbols
		for range 4 {
			q = huffman.quick[bits>>(64-quickBits)]
			q.put(dst[at:])
			at += q.number()
			bits <<= q.length()
			n -= q.length()
		}
		if q == 0 && n >= 30 {
			symbol, length := huffman.long(bits)
			if length == 0 {
				return dst[:at], false
			}
			dst[at] = symbol
			at++
			bits <<= length
			n -= length
		}
	}
	for {
		for ; len(src) > 0 && n <= 56; src = src[1:] {
			bits |= uint64(src[0]) << (56 - n)
			n += 8
		}
		// The end is filled with ones, which are the beginning of a code that is longer.
		padded := bits | ^uint64(0)>>n
		q := huffman.quick[padded>>(64-quickBits)]
		symbol, length := byte(q>>16), q.ofFirst()
		if q == 0 {
			symbol, length = huffman.long(padded)
		}
		if length == 0 || length > n {
			return dst[:at], len(src) == 0 && n < 8 && padded == ^uint64(0)
		}
		dst[at] = symbol
		at++
		bits <<= length
		n -= length
	}
}

// long finds a code that is longer than quickBits at the beginning of bits. length is 0 if there is none.
func (h *huffmanCode) long(bits uint64) (symbol byte, length uint) {
	for length = quickBits + 1; length <= 30; length++ {
		l := &h.longer[length]
		code := uint32(bits >> (64 - length))
		if i := code - l.first; code >= l.first && int(i) < len(l.symbols) {
			return l.symbols[i], length
		}
	}
	return 0, 0
}
