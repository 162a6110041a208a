package usage

import (
	"encoding/binary"
	"errors"
	"math"

	"sluice/internal/fields"
)

// The format of cells, which databases keep for years. After the byte format, each cell is written as its
// difference from the cell before:
//
//	flags    one bit for each name that differs, then the flags below
//	names    for each that differs: the length of the common prefix, the length of the rest, the rest
//	start    if it differs
//	present  one bit for each number that is not zero
//	numbers  those that are present
//
// Lengths and numbers are unsigned varints.
const (
	format = 1

	endpointField = 3

	flagStart   = 1 << 5
	flagLate    = 1 << 6
	flagAsRoute = 1 << 7 // the endpoint is the route's name, as for most routes without a document
)

// maxName is the longest name in bytes. Longer ones are cut when they are counted.
const maxName = 1024

// ErrFormat is the error for bytes that are not encoded cells.
var ErrFormat = errors.New("usage: the counts are damaged, or a newer version wrote them")

// Encode returns the short form of cells. It is shortest for the result of [Merge].
func Encode(cells []Cell) []byte {
	b := append(make([]byte, 0, 24*len(cells)+1), format)
	last := new(Cell)
	for i := range cells {
		b = appendCell(b, &cells[i], last)
		last = &cells[i]
	}
	return b
}

func appendCell(b []byte, c, last *Cell) []byte {
	flags, before := len(b), last.fields()
	b = append(b, 0)
	for i, name := range c.fields() {
		switch now, was := *name, *before[i]; {
		case now == was:
		case i == endpointField && now == c.Route:
			b[flags] |= flagAsRoute
		default:
			common := 0
			for common < min(len(now), len(was)) && now[common] == was[common] {
				common++
			}
			b[flags] |= 1 << i
			b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(common)), uint64(len(now)-common))
			b = append(b, now[common:]...)
		}
	}
	if c.Start != last.Start {
		b[flags] |= flagStart
		b = binary.AppendUvarint(b, uint64(c.Start))
	}
	if c.Late {
		b[flags] |= flagLate
	}
	present := len(b)
	b = append(b, 0)
	for i, n := range c.numbers() {
		if *n != 0 {
			b[present] |= 1 << i
			b = binary.AppendUvarint(b, uint64(*n))
		}
	}
	return b
}

// Decode appends the cells in b to cells.
func Decode(cells []Cell, b []byte) ([]Cell, error) {
	r := fields.Of(b)
	number := func(most int64) int64 {
		n := r.Uvarint()
		if n > uint64(most) {
			r.Fail()
			return 0
		}
		return int64(n)
	}
	if r.Byte() != format {
		return nil, ErrFormat
	}
	var c Cell
	for len(r.Rest()) > 0 {
		flags := r.Byte()
		for i, name := range c.fields() {
			if flags&(1<<i) != 0 {
				common := number(int64(len(*name)))
				*name = (*name)[:common] + string(r.Bytes(int(number(maxName-common))))
			}
		}
		if flags&flagAsRoute != 0 {
			c.Endpoint = c.Route
		}
		if flags&flagStart != 0 {
			c.Start = number(math.MaxInt64)
		}
		c.Late = flags&flagLate != 0
		present := r.Byte()
		for i, n := range c.numbers() {
			*n = 0
			if present&(1<<i) != 0 {
				*n = number(math.MaxInt64)
			}
		}
		if r.Bad() || c.Cost.Nanos >= billion {
			return nil, ErrFormat
		}
		cells = append(cells, c)
	}
	return cells, nil
}
