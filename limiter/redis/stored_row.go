package redis

import (
	"math"
	"time"

	"sluice/internal/fields"
	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// Formats of MessagePack, in which take.lua stores a row as an array that begins with six numbers. None is negative.
const (
	packedFixarray = 0x90 // the low four bits are the length; numbers below 0x80 are their own format
	packedFloat32  = 0xca
	packedFloat64  = 0xcb
	packedUint8    = 0xcc // each of the next three formats has twice the bytes
	packedUint64   = 0xcf
)

// parseRow reads a field of a bucket. now is the server's time in ticks of the given length.
func parseRow(name, value string, now int64, tick time.Duration) (_ lease.StoredRow, ok bool) {
	r := fields.Of([]byte(value))
	isArray := r.Byte()&0xf0 == packedFixarray
	row := lease.StoredRow{
		Incarnation: parseIncarnation(name),
		Row:         core.Row{Granted: packedNumber(&r), Used: packedNumber(&r), Returned: packedNumber(&r)},
		Seq:         uint64(packedNumber(&r)),
		Silent:      time.Duration(max(0, now-packedNumber(&r))) * tick,
		Reclaimed:   packedNumber(&r) == 1,
	}
	return row, isArray && !r.Bad()
}

// packedNumber reads a number. A server with Lua 5.3 or later may store it as a float.
func packedNumber(r *fields.Reader) int64 {
	bigEndian := func(size int) (n uint64) {
		for _, b := range r.Bytes(size) {
			n = n<<8 | uint64(b)
		}
		return n
	}
	switch format := r.Byte(); {
	case format < 0x80:
		return int64(format)
	case format == packedFloat32:
		return int64(math.Float32frombits(uint32(bigEndian(4))))
	case format == packedFloat64:
		return int64(math.Float64frombits(bigEndian(8)))
	case format >= packedUint8 && format <= packedUint64:
		return int64(bigEndian(1 << (format - packedUint8)))
	}
	r.Fail()
	return 0
}
