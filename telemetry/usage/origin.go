package usage

import (
	"encoding/binary"

	"sluice/internal/fields"
)

// Origin says when the requests of a cell ended, and which batches brought them. Only exports need it, so it is no
// part of the format of cells.
type Origin struct {
	// LastSec is how long after the cell's start its last billable request ended. It is 0 when that is not known.
	LastSec uint16
	// Batches is a sum over the batches, so it is the same in whatever order they were merged.
	Batches uint32
}

func (o *Origin) add(more Origin) {
	o.LastSec = max(o.LastSec, more.LastSec)
	o.Batches += more.Batches
}

// Billable reports whether the cell has a request that was served, or an amount.
func (c *Cell) Billable() bool { return c.Served() > 0 || c.Cost != Amount{} }

// Last returns when the cell's last billable request ended, in Unix seconds; or its start.
func (c *Cell) Last() int64 { return c.Start + int64(c.LastSec) }

// EncodeOrigins returns the origins of cells, in their order.
func EncodeOrigins(cells []Cell) []byte {
	b := make([]byte, 0, 6*len(cells))
	for i := range cells {
		b = binary.AppendUvarint(b, uint64(cells[i].LastSec))
		b = binary.LittleEndian.AppendUint32(b, cells[i].Batches)
	}
	return b
}

// DecodeOrigins sets the origins of the cells for which [EncodeOrigins] returned b.
func DecodeOrigins(cells []Cell, b []byte) error {
	r := fields.Of(b)
	for i := range cells {
		cells[i].LastSec = uint16(r.Uvarint())
		cells[i].Batches = r.Uint32()
	}
	if r.Bad() || len(r.Rest()) > 0 {
		return ErrFormat
	}
	return nil
}

// Deduct takes from both cells what both have, number by number.
func (c *Cell) Deduct(other *Cell) {
	served := min(c.Served(), other.Served())
	both := Counts{
		Refused: min(c.Refused, other.Refused), Errors: min(c.Errors, other.Errors),
		BytesIn: min(c.BytesIn, other.BytesIn), BytesOut: min(c.BytesOut, other.BytesOut),
	}
	for _, cell := range []*Cell{c, other} {
		cell.Requests -= served + both.Refused + both.Errors
		cell.Refused -= both.Refused
		cell.Errors -= both.Errors
		cell.BytesIn -= both.BytesIn
		cell.BytesOut -= both.BytesOut
	}
	c.Cost, other.Cost = c.Cost.minus(other.Cost), other.Cost.minus(c.Cost)
}

// IsEmpty reports whether all numbers of the cell are zero.
func (c *Cell) IsEmpty() bool { return c.Counts == Counts{} && c.Cost == Amount{} }
