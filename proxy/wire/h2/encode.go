package h2

import (
	"net/http"
	"slices"
	"strconv"

	"golang.org/x/net/http2/hpack"

	"sluice/internal/must"
	"sluice/proxy/wire/h1"
)

// The encoder uses HPACK's static table and no dynamic one, and no Huffman code. So a response is encoded without
// the lock of its connection, at the cost of a copy. nginx and HAProxy do without the dynamic table as well.

// staticName returns the index of a canonical name in HPACK's static table (RFC 7541, appendix A), or 0.
func staticName(name string) byte {
	if slot := &staticNames[staticSlot(name)]; slot.name == name {
		return slot.index
	}
	return 0
}

// staticSlot is a hash that differs for all names of the static table. name must not be empty.
func staticSlot(name string) byte { return byte(len(name))*25 + name[0]*2 + name[len(name)-1] }

// staticEntries is the number of fields in the static table. The first has index 1.
const staticEntries = 61

// indexedName is a canonical name with its index in the static table.
type indexedName struct {
	name  string
	index byte
}

var staticNames = func() (t [256]indexedName) {
	decoder := hpack.NewDecoder(0, nil)
	for index := byte(1); index <= staticEntries; index++ {
		field := must.Get(decoder.DecodeFull([]byte{0x80 | index}))[0]
		if !field.IsPseudo() {
			name := http.CanonicalHeaderKey(field.Name)
			t[staticSlot(name)] = indexedName{name, index}
		}
	}
	return t
}()

// appendInt appends an integer with a prefix of bits bits (RFC 7541 §5.1). first has the bits before it.
func appendInt(b []byte, first byte, bits uint, n int) []byte {
	most := 1<<bits - 1
	if n < most {
		return append(b, first|byte(n))
	}
	b = append(b, first|byte(most))
	for n -= most; n >= 0x80; n >>= 7 {
		b = append(b, byte(n)|0x80)
	}
	return append(b, byte(n))
}

// appendStatus appends the :status field.
func appendStatus(b []byte, status int) []byte {
	if i := slices.Index(staticStatuses[:], status); i >= 0 {
		return append(b, 0x80|byte(8+i))
	}
	return strconv.AppendInt(append(b, 8, 3), int64(status), 10)
}

// staticStatuses are those in HPACK's static table, from index 8 on.
var staticStatuses = [...]int{200, 204, 206, 304, 400, 404, 500}

// appendField appends a field as a literal without indexing (RFC 7541 §6.2.2). name must be a token. As in HTTP/1.1,
// characters that are not allowed in a value become spaces.
func appendField(b []byte, name, value string) []byte {
	if i := staticName(name); i > 0 {
		b = appendInt(b, 0, 4, int(i))
	} else {
		b = appendInt(append(b, 0), 0, 7, len(name))
		for i := range len(name) {
			c := name[i]
			if 'A' <= c && c <= 'Z' {
				c |= 0x20
			}
			b = append(b, c)
		}
	}
	value = h1.TrimValue(value)
	return h1.AppendValue(appendInt(b, 0, 7, len(value)), value)
}

// The indexes of the fields that the server adds.
const contentLengthIndex, dateIndex = 28, 33

// appendLiteral begins a field whose name has an index above 14, and whose value has less than 127 bytes.
func appendLiteral(b []byte, index byte, length int) []byte {
	return append(b, 15, index-15, byte(length))
}

// forOneHop reports whether a field has no place in HTTP/2 (RFC 9113 §8.2.2). name is canonical.
func forOneHop(name string) bool {
	switch name {
	case "Connection", "Keep-Alive", "Proxy-Connection", "Transfer-Encoding", "Upgrade":
		return true
	}
	return false
}
