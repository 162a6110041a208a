package series

import (
	"encoding/binary"
	"errors"

	"sluice/internal/fields"
)

// Status classes: indexes in [Point.Classes].
const (
	Class1xx = iota
	Class2xx
	Class3xx
	Class4xx
	Class5xx
	ClassOther
	classes
)

// Point is the traffic of a period. The zero value is no traffic.
type Point struct {
	Classes [classes]uint64 // number of requests by status class

	// Number of requests with the statuses 429, 401 and 403.
	Limited, Unauthenticated, Forbidden uint64

	BytesIn, BytesOut uint64 // of bodies

	Latency Sketch // from the head read to the last byte written
}

// Requests returns the number of requests.
func (p *Point) Requests() (n uint64) {
	for _, c := range p.Classes {
		n += c
	}
	return n
}

// Merge adds o to p.
func (p *Point) Merge(o *Point) {
	to, from := p.counters(), o.counters()
	for i := range to {
		*to[i] += *from[i]
	}
	p.Latency.Merge(&o.Latency)
}

// Subtract removes the requests of o from p. No count falls below zero, though nodes may have responded for only one
// of the two.
func (p *Point) Subtract(o *Point) {
	from, less := p.counters(), o.counters()
	for i := range from {
		*from[i] -= min(*from[i], *less[i])
	}
	for i, n := range o.Latency {
		p.Latency[i] -= min(p.Latency[i], n)
	}
}

// counters returns all counters except the sketch, in the order of the encoding.
func (p *Point) counters() [classes + 5]*uint64 {
	c := &p.Classes
	return [...]*uint64{
		&c[0], &c[1], &c[2], &c[3], &c[4], &c[5],
		&p.Limited, &p.Unauthenticated, &p.Forbidden, &p.BytesIn, &p.BytesOut,
	}
}

// Append appends the point's short form: the counters, then for each non-empty bucket of the sketch the
// distance from the previous one and the count. All are varints. The caller must store the length.
func (p *Point) Append(b []byte) []byte {
	for _, c := range p.counters() {
		b = binary.AppendUvarint(b, *c)
	}
	last := -1
	for i, n := range p.Latency {
		if n > 0 {
			b = binary.AppendUvarint(b, uint64(i-last))
			b = binary.AppendUvarint(b, n)
			last = i
		}
	}
	return b
}

var errMalformed = errors.New("series: malformed point")

// Add merges a point in its short form. After an error, a part may have been added.
func (p *Point) Add(short []byte) error {
	r := fields.Of(short)
	for _, c := range p.counters() {
		*c += r.Uvarint()
	}
	for at := -1; len(r.Rest()) > 0 && !r.Bad(); {
		gap := r.Uvarint()
		at += int(min(gap, Buckets+1))
		if gap == 0 || at >= Buckets {
			return errMalformed
		}
		p.Latency[at] += r.Uvarint()
	}
	if r.Bad() {
		return errMalformed
	}
	return nil
}
