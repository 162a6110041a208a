package h2

import (
	"bytes"
	"errors"
	"hash/maphash"
	"slices"

	"golang.org/x/net/http2/hpack"

	"sluice/internal/must"
)

// decoder decodes header blocks (RFC 7541). Unlike that of x/net it makes no string of a value, because its caller
// copies all of them into one. For a request with a bearer token, which clients never index, it takes a third of the
// time.
type decoder struct {
	entries []entry // the dynamic table, the newest last
	size    int     // as RFC 7541 §4.1 counts it
	maxSize int     // chosen by the client

	name, value []byte // decoded strings of the current field
	last        decoded
}

// decoded is a long string with its Huffman code. A client repeats its token in each request and never indexes it.
type decoded struct {
	hash       uint64 // of code
	code, text []byte
}

var codeSeed = maphash.MakeSeed()

// longCode is the length from which a code is compared with the last one, in bytes. Only tokens and cookies are longer.
const longCode = 128

// entry is a field of a table.
type entry struct{ name, value []byte }

func (e entry) size() int { return len(e.name) + len(e.value) + 32 }

// tableBytes is the largest size of the dynamic table (SETTINGS_HEADER_TABLE_SIZE).
const tableBytes = 4096

// staticTable has index 1 at position 0.
var staticTable = func() (t []entry) {
	for i := 1; i <= 61; i++ {
		field := must.Get(hpack.NewDecoder(0, nil).DecodeFull([]byte{0x80 | byte(i)}))[0]
		t = append(t, entry{[]byte(field.Name), []byte(field.Value)})
	}
	return t
}()

var errBlock = errors.New("http/2: malformed header block")

// decode passes the fields of a block to add, which must not keep them.
func (d *decoder) decode(block []byte, add func(name, value []byte)) error {
	first := true // changes of the table's size come first
	for len(block) > 0 {
		var n int
		var ok bool
		switch b := block[0]; {
		case b&0x80 != 0: // indexed
			if n, block, ok = readInt(block, 7); !ok {
				return errBlock
			}
			e, ok := d.at(n)
			if !ok {
				return errBlock
			}
			add(e.name, e.value)
		case b&0xe0 == 0x20:
			if n, block, ok = readInt(block, 5); !ok || !first && d.size > 0 || n > tableBytes {
				return errBlock
			}
			d.maxSize = n
			d.evict(0)
			continue
		default:
			indexed, bits := b&0x40 != 0, uint(4)
			if indexed {
				bits = 6
			}
			if n, block, ok = readInt(block, bits); !ok {
				return errBlock
			}
			e, known := d.at(n)
			switch {
			case n == 0:
				if e.name, block, ok = readString(block, &d.name); !ok {
					return errBlock
				}
			case !known:
				return errBlock
			}
			if e.value, block, ok = d.readValue(block); !ok {
				return errBlock
			}
			add(e.name, e.value)
			if indexed {
				d.insert(e)
			}
		}
		first = false
	}
	return nil
}

// at returns the field with an index.
func (d *decoder) at(i int) (e entry, ok bool) {
	if i >= 1 && i <= len(staticTable) {
		return staticTable[i-1], true
	}
	if i = len(d.entries) - (i - len(staticTable)); i < 0 || i >= len(d.entries) {
		return e, false
	}
	return d.entries[i], true
}

// insert adds a copy of e to the dynamic table.
func (d *decoder) insert(e entry) {
	both := append(append(make([]byte, 0, len(e.name)+len(e.value)), e.name...), e.value...)
	e = entry{both[:len(e.name):len(e.name)], both[len(e.name):]}
	d.evict(e.size())
	if e.size() <= d.maxSize {
		d.entries = append(d.entries, e)
		d.size += e.size()
	}
}

// evict makes room for more bytes.
func (d *decoder) evict(more int) {
	n := 0
	for ; n < len(d.entries) && d.size+more > d.maxSize; n++ {
		d.size -= d.entries[n].size()
	}
	d.entries = slices.Delete(d.entries, 0, n)
}

// readInt reads an integer with a prefix of bits bits (RFC 7541 §5.1).
func readInt(b []byte, bits uint) (n int, rest []byte, ok bool) {
	most := 1<<bits - 1
	n = int(b[0]) & most
	if n < most {
		return n, b[1:], true
	}
	for i, c := range b[1:min(len(b), 5)] {
		n += int(c&0x7f) << (7 * i)
		if c&0x80 == 0 {
			return n, b[i+2:], true
		}
	}
	return 0, nil, false // longer than any size here
}

// readValue reads the value of a field.
func (d *decoder) readValue(b []byte) (value, rest []byte, ok bool) {
	if len(b) <= longCode || b[0]&0x80 == 0 {
		return readString(b, &d.value)
	}
	n, rest, ok := readInt(b, 7)
	if !ok || n < longCode || n > len(rest) {
		return readString(b, &d.value)
	}
	code, l := rest[:n], &d.last
	// A proxy in front may send requests of several users here. The hash comes first, so the time does not tell how much
	// the code has in common with another one's.
	if hash := maphash.Bytes(codeSeed, code); hash != l.hash || !bytes.Equal(code, l.code) {
		l.hash, l.code = hash, l.code[:0]
		if l.text, ok = appendHuffman(l.text[:0], code); ok {
			l.code = append(l.code, code...)
		}
	}
	return l.text, rest[n:], ok
}

// readString reads a string (RFC 7541 §5.2). What must be decoded is put into buf.
func readString(b []byte, buf *[]byte) (s, rest []byte, ok bool) {
	if len(b) == 0 {
		return nil, nil, false
	}
	coded := b[0]&0x80 != 0
	n, b, ok := readInt(b, 7)
	if !ok || n > len(b) {
		return nil, nil, false
	}
	if !coded {
		return b[:n], b[n:], true
	}
	*buf, ok = appendHuffman((*buf)[:0], b[:n])
	return *buf, b[n:], ok
}
