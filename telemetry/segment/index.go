package segment

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"sluice/internal/fields"
)

// BlockSize is the approximate size of a block's lines in bytes.
const BlockSize = 256 << 10

// Extensions of the two files of a segment.
const (
	Compressed = ".zst"
	IndexExt   = ".idx"
)

// block is the entry of one block in the index.
type block struct {
	offset, size     int64 // of the frame in the compressed file
	rawOffset        int64 // of the lines in the text
	rawSize          int64
	minTime, maxTime int64 // Unix milliseconds
	filter           filter
}

// numbers returns the numbers in the order in which they are encoded.
func (b *block) numbers() [6]*int64 {
	return [...]*int64{&b.offset, &b.size, &b.rawOffset, &b.rawSize, &b.minTime, &b.maxTime}
}

// index is the table of a segment's blocks, oldest first.
type index struct {
	key    uint64 // of the text: see textKey
	raw    int64  // size of the text
	blocks []block
}

// textKey identifies a text by its first line, so that it is recognised after it was renamed and compressed.
func textKey(text []byte) uint64 {
	line, _, _ := bytes.Cut(text, []byte{'\n'})
	return xxhash.Sum64(line)
}

// filter is a Bloom filter.
type filter []byte

const (
	bitsPerKey = 12
	probes     = 8
)

func newFilter(keys map[uint64]bool) filter {
	f := make(filter, (len(keys)*bitsPerKey+7)/8+1)
	for h := range keys {
		for n := range uint64(probes) {
			i := f.bit(h, n)
			f[i/8] |= 1 << (i % 8)
		}
	}
	return f
}

// bit returns the number of the bit for the nth probe of a key.
func (f filter) bit(h, n uint64) uint64 { return (h + n*(h>>33|h<<31|1)) % (uint64(len(f)) * 8) }

// has reports whether the filter may contain the key; false is certain.
func (f filter) has(h uint64) bool {
	for n := uint64(0); n < probes && len(f) > 0; n++ {
		if i := f.bit(h, n); f[i/8]&(1<<(i%8)) == 0 {
			return false
		}
	}
	return true
}

// Prefixes of the keys in a filter. A tenant or route also has a key for each of its status classes, because
// a common search is for one tenant's errors.
const (
	keyRequest = "r="
	keyTenant  = "t="
	keyRoute   = "o="
	keyStatus  = "s="
)

func hash2(kind string, value []byte) uint64 {
	var d xxhash.Digest
	d.Reset()
	d.WriteString(kind) // it never fails
	d.Write(value)      // it never fails
	return d.Sum64()
}

func hashClass(h uint64, class int) uint64 { return h ^ uint64(class)*0x9e3779b97f4a7c15 }

// keysOf appends the keys of a line. It reads the line once, up to the last field with a key, because it
// takes most of the time beside the compression itself.
func keysOf(keys []uint64, line []byte) []uint64 {
	var id, tenant, route []byte
	status, missing := 0, 4
	for name, value := range Members(line) {
		switch string(name) {
		case "request_id":
			id = value
		case "upstream_request_id": // follows request_id, if there is one
			keys = append(keys, hash2(keyRequest, value))
			continue
		case "tenant":
			tenant = value
		case "route":
			route = value
		case "status":
			status = statusOf(value)
		default:
			continue
		}
		missing--
		if missing == 0 {
			break
		}
	}
	if missing > 0 { // searches also find these fields in nested objects
		id = orNested(id, line, "request_id")
		tenant = orNested(tenant, line, "tenant")
		route = orNested(route, line, "route")
		if status == 0 {
			status = Status(line)
		}
	}
	if len(id) > 0 {
		keys = append(keys, hash2(keyRequest, id))
	}
	if hasFailed(line) {
		keys = append(keys, hashClass(0, 5), hashClass(hash2(keyTenant, tenant), 5), hashClass(hash2(keyRoute, route), 5))
	}
	if len(tenant) > 0 {
		h := hash2(keyTenant, tenant)
		keys = append(keys, h, hashClass(h, status/100))
	}
	if len(route) > 0 {
		h := hash2(keyRoute, route)
		keys = append(keys, h, hashClass(h, status/100))
	}
	if status > 0 {
		var digits [3]byte
		code := strconv.AppendInt(digits[:0], int64(status), 10)
		keys = append(keys, hash2(keyStatus, code), hashClass(0, status/100))
	}
	return keys
}

// orNested returns found, or else the text of the field in a nested object.
func orNested(found, line []byte, field string) []byte {
	if found != nil {
		return found
	}
	return Text(line, field)
}

// An index file has a magic number, the key and the size of the text, the number of blocks, the blocks, and a
// checksum of everything before it. Numbers are little-endian.
const indexMagic = "SLIX0001"

func (i *index) encode() []byte {
	b := []byte(indexMagic)
	b = binary.LittleEndian.AppendUint64(b, i.key)
	b = binary.LittleEndian.AppendUint64(b, uint64(i.raw))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(i.blocks)))
	for at := range i.blocks {
		k := &i.blocks[at]
		for _, n := range k.numbers() {
			b = binary.LittleEndian.AppendUint64(b, uint64(*n))
		}
		b = binary.LittleEndian.AppendUint32(b, uint32(len(k.filter)))
		b = append(b, k.filter...)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// decodeIndex returns nil for an index that is damaged.
func decodeIndex(b []byte) *index {
	end := len(b) - 4
	if end < 0 || crc32.ChecksumIEEE(b[:end]) != binary.LittleEndian.Uint32(b[end:]) {
		return nil
	}
	r := fields.Of(b[:end])
	if string(r.Bytes(len(indexMagic))) != indexMagic {
		return nil
	}
	x := &index{key: r.Uint64(), raw: int64(r.Uint64())}
	for count := r.Uint32(); count > 0 && !r.Bad(); count-- {
		var k block
		for _, n := range k.numbers() {
			*n = int64(r.Uint64())
		}
		if k.offset < 0 || k.size < 0 || k.size > math.MaxInt32 || k.rawSize < 0 || k.rawSize > 1<<30 {
			return nil
		}
		k.filter = r.Bytes(int(r.Uint32()))
		x.blocks = append(x.blocks, k)
	}
	if r.Bad() {
		return nil
	}
	return x
}
