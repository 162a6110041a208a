package replicated

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/cespare/xxhash/v2"

	"sluice/internal/fields"
)

// Size limits of an entry, in bytes. The largest entry fits a datagram with room to spare.
const (
	MaxKindLen  = 32
	MaxKeyLen   = 255
	MaxValueLen = 768
)

// Retention is how long a deleted or expired version is remembered, at most.
const Retention = 31 * 24 * time.Hour

const (
	retentionMS = int64(Retention / time.Millisecond)

	// comparedMS is how long the digest has such a version, at most. Nodes that disagree about it would exchange their
	// entries without end, so it is part of the protocol.
	comparedMS = int64(24 * time.Hour / time.Millisecond)

	never = int64(math.MaxInt64)
)

// Version is one version of an entry as nodes exchange it. It is immutable.
type Version struct {
	Kind, Key string
	Value     []byte
	Stamp     Stamp
	Deleted   bool

	// expires is when the value ends, in Unix milliseconds. retainUntil is the latest such end of this
	// version and of all that it replaced: until then another node may still have an old version.
	expires, retainUntil int64
}

// Expires returns when the entry ends, or the zero time when it does not.
func (v *Version) Expires() time.Time {
	if v.expires == never {
		return time.Time{}
	}
	return time.UnixMilli(v.expires)
}

func (v *Version) live(nowMS int64) bool { return !v.Deleted && v.expires > nowMS }

// fits reports whether the version has a kind, and is within the size limits.
func (v *Version) fits() bool {
	return len(v.Kind) > 0 && len(v.Kind) <= MaxKindLen && len(v.Key) <= MaxKeyLen && len(v.Value) <= MaxValueLen
}

// consistent reports whether a tombstone has no value, and any other version is retained at least until it expires.
func (v *Version) consistent() bool {
	if v.Deleted {
		return len(v.Value) == 0
	}
	return v.retainUntil >= v.expires
}

// forgetAt returns when the version can be forgotten, in Unix milliseconds.
func (v *Version) forgetAt() int64 { return v.neededUntil(retentionMS) }

// dormantAt returns when the version leaves the digest, in Unix milliseconds.
func (v *Version) dormantAt() int64 { return v.neededUntil(comparedMS) }

// neededUntil returns when all that the version has replaced has expired, but at most limitMS after its own end.
func (v *Version) neededUntil(limitMS int64) int64 {
	ended := v.expires
	if v.Deleted {
		ended = v.Stamp.ms()
	}
	if ended == never {
		return never
	}
	return max(ended, min(v.retainUntil, ended+limitMS))
}

// Forgettable reports whether the version can be forgotten.
func (v *Version) Forgettable(now time.Time) bool { return v.forgetAt() <= now.UnixMilli() }

// compare orders versions of one entry by their stamps. The other fields only make the order total, in case
// two versions have the same stamp.
func compare(a, b *Version) int {
	return cmp.Or(a.Stamp.Compare(b.Stamp), cmp.Compare(fields.Flag(a.Deleted), fields.Flag(b.Deleted)),
		cmp.Compare(a.expires, b.expires), bytes.Compare(a.Value, b.Value))
}

// mergeVersions merges two versions of one entry: the newer version, with the later retainUntil. It returns
// a itself when b changes nothing.
func mergeVersions(a, b *Version) *Version {
	if a == nil {
		return b
	}
	winner := a
	if compare(b, a) > 0 {
		winner = b
	}
	retainUntil := max(a.retainUntil, b.retainUntil)
	if winner.retainUntil == retainUntil {
		return winner
	}
	j := *winner
	j.retainUntil = retainUntil
	return &j
}

const (
	flagDeleted       = 1
	flagNoExpiry      = 2
	flagRetainForever = 4
)

var errMalformed = errors.New("replicated: malformed version")

// Append appends the encoded version: flags, kind, key, stamp, expires, retainUntil, value. Lengths and
// times are varints.
func (v *Version) Append(b []byte) []byte {
	flags := fields.Flag(v.Deleted)*flagDeleted | fields.Flag(v.expires == never)*flagNoExpiry |
		fields.Flag(v.retainUntil == never)*flagRetainForever
	b = fields.AppendText(append(b, flags), v.Kind)
	b = fields.AppendText(b, v.Key)
	b = binary.LittleEndian.AppendUint64(b, v.Stamp.Time)
	b = binary.LittleEndian.AppendUint64(b, v.Stamp.Node)
	if flags&flagNoExpiry == 0 {
		b = binary.AppendUvarint(b, uint64(v.expires))
	}
	if flags&flagRetainForever == 0 {
		b = binary.AppendUvarint(b, uint64(v.retainUntil))
	}
	b = binary.AppendUvarint(b, uint64(len(v.Value)))
	return append(b, v.Value...)
}

// ParseVersion reads what Append wrote, and returns the remaining bytes. The version shares no memory with
// b.
func ParseVersion(b []byte) (e *Version, rest []byte, err error) {
	r := fields.Of(b)
	flags := r.Byte()
	e = &Version{Deleted: flags&flagDeleted != 0, Kind: r.Text(), Key: r.Text(), Stamp: Stamp{r.Uint64(), r.Uint64()}}
	e.expires, e.retainUntil = never, never
	if flags&flagNoExpiry == 0 {
		e.expires = readMillis(&r)
	}
	if flags&flagRetainForever == 0 {
		e.retainUntil = readMillis(&r)
	}
	e.Value = bytes.Clone(r.Bytes(int(r.Uvarint())))
	unknownFlags := flags &^ (flagDeleted | flagNoExpiry | flagRetainForever)
	if r.Bad() || unknownFlags != 0 || !e.fits() || !e.consistent() {
		return nil, nil, errMalformed
	}
	return e, r.Rest(), nil
}

// ParseVersions reads versions until b ends.
func ParseVersions(b []byte) ([]*Version, error) {
	var all []*Version
	for len(b) > 0 {
		e, rest, err := ParseVersion(b)
		if err != nil {
			return nil, err
		}
		all = append(all, e)
		b = rest
	}
	return all, nil
}

// hash returns the version's contribution to the digest of its range.
func (v *Version) hash() uint64 {
	var buf [1280]byte
	return xxhash.Sum64(v.Append(buf[:0]))
}

// rangeOf returns the digest range of an entry.
func rangeOf(kind, key string) uint16 {
	return uint16(xxhash.Sum64String(kind+"\x00"+key) >> (64 - rangeBits))
}

// readMillis reads Unix milliseconds. They have at most 48 bits, so that they are never equal to never.
func readMillis(r *fields.Reader) int64 {
	v := r.Uvarint()
	if v >= 1<<48 {
		r.Fail()
		return 0
	}
	return int64(v)
}
