// Package digest lets two nodes find out where their sets of records differ without sending the records
// (anti-entropy). It is a hash tree of two levels: each record belongs to a bucket, a bucket's hash is the XOR of the
// hashes of its records, and the root is the XOR of all buckets. Nodes compare roots, then buckets, and then send only
// the records of the buckets that differ.
//
// The owner chooses the number of buckets, a record's bucket and hash, and the messages. All are part of its wire
// format.
package digest

import "slices"

// Digest summarises a set of records. Equal sets have equal digests, in whatever order they were built. It is not safe
// for concurrent use.
type Digest struct {
	buckets []uint64
	root    uint64
}

// New returns the digest of an empty set.
func New(buckets int) *Digest { return &Digest{buckets: make([]uint64, buckets)} }

// Toggle adds a record's hash to a bucket, or removes it if it was added before.
func (d *Digest) Toggle(bucket int, hash uint64) {
	d.buckets[bucket] ^= hash
	d.root ^= hash
}

// Root returns the hash of the whole set.
func (d *Digest) Root() uint64 { return d.root }

// Buckets returns a copy of the hashes of all buckets.
func (d *Digest) Buckets() []uint64 { return slices.Clone(d.buckets) }

// Diff returns the buckets, in rising order, that differ from another node's [Digest.Buckets]. Both must have the same
// number of buckets.
func (d *Digest) Diff(theirs []uint64) []int {
	var differing []int
	for i, hash := range d.buckets {
		if hash != theirs[i] {
			differing = append(differing, i)
		}
	}
	return differing
}
