// Package fields reads compact binary messages field by field.
//
//	r := fields.Of(message)
//	id, name := r.Uint64(), r.Text()
//	if r.Bad() { … }
//
// A missing field is read as zero, and so is every field after it. So one check of Bad at the end is
// enough. Only Text copies, and no call allocates more than the message's size, whatever lengths the
// message contains.
package fields

import "encoding/binary"

// Reader reads the fields of one message. It must not be used by several goroutines at once.
type Reader struct {
	rest []byte
	bad  bool
}

// Of returns a Reader for b, which must not change while it is read.
func Of(b []byte) Reader { return Reader{rest: b} }

// Bad reports whether a field was missing, or Fail was called.
func (r *Reader) Bad() bool { return r.bad }

// Fail marks the message as bad, so that every further field is read as zero.
func (r *Reader) Fail() { r.bad = true }

// Rest returns the bytes that have not been read.
func (r *Reader) Rest() []byte { return r.rest }

// Bytes returns the next n bytes as a part of the message, or nil when there are fewer.
func (r *Reader) Bytes(n int) []byte {
	if r.bad || n < 0 || n > len(r.rest) {
		r.bad = true
		return nil
	}
	v := r.rest[:n:n]
	r.rest = r.rest[n:]
	return v
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if v := r.Bytes(1); v != nil {
		return v[0]
	}
	return 0
}

// Uint32 reads 4 bytes, little-endian.
func (r *Reader) Uint32() uint32 {
	if v := r.Bytes(4); v != nil {
		return binary.LittleEndian.Uint32(v)
	}
	return 0
}

// Uint64 reads 8 bytes, little-endian.
func (r *Reader) Uint64() uint64 {
	if v := r.Bytes(8); v != nil {
		return binary.LittleEndian.Uint64(v)
	}
	return 0
}

// Uvarint reads a number in the varint format of encoding/binary.
func (r *Reader) Uvarint() uint64 {
	if r.bad {
		return 0
	}
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.bad = true
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// Varint is [Reader.Uvarint] for a number with a sign.
func (r *Reader) Varint() int64 {
	n := r.Uvarint()
	return int64(n>>1) ^ -int64(n&1)
}

// Text reads a length of one byte, and a string of that length.
func (r *Reader) Text() string { return string(r.Bytes(int(r.Byte()))) }

// AppendText appends what [Reader.Text] reads. s has at most 255 bytes.
func AppendText(b []byte, s string) []byte { return append(append(b, byte(len(s))), s...) }

// Flag is 1 for true and 0 for false.
func Flag(b bool) byte {
	if b {
		return 1
	}
	return 0
}
