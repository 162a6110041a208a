package lease

import (
	"encoding/binary"
	"time"

	"sluice/internal/fields"
)

// The body of MsgTallies: see wire.go. Times are in milliseconds.

// A tag is so many bytes of a key. Of two million keys, two have the same tag in one cluster of 140. Their clients then
// see wrong numbers of remaining requests until they are near their limits.
const (
	tagBytes = 6
	tagMask  = 1<<(8*tagBytes) - 1
)

// talliesBytes is the size of the tallies of one message, so that it fits into a datagram.
const talliesBytes = 1260

// splitTallies returns the updates in parts for one message each.
func splitTallies(updates []TallyUpdate) (parts [][]TallyUpdate) {
	var b []byte
	first := 0
	for i, u := range updates {
		b = appendTally(b, u)
		if len(b) > talliesBytes {
			parts = append(parts, updates[first:i])
			first = i
			b = appendTally(b[:0], u)
		}
	}
	if first < len(updates) {
		parts = append(parts, updates[first:])
	}
	return parts
}

func appendTallies(b []byte, updates []TallyUpdate) []byte {
	b = binary.AppendUvarint(b, uint64(len(updates)))
	for _, u := range updates {
		b = appendTally(b, u)
	}
	return b
}

func appendTally(b []byte, u TallyUpdate) []byte {
	b = binary.LittleEndian.AppendUint64(b, u.Tag)[:len(b)+tagBytes]
	b = binary.AppendUvarint(b, uint64(u.Unreported)<<1|uint64(fields.Flag(u.FromAuthority)))
	if u.FromAuthority {
		b = binary.AppendUvarint(b, uint64(u.Reported))
		b = binary.AppendUvarint(b, uint64(u.Age.Milliseconds()))
		b = binary.AppendUvarint(b, uint64(u.Reset.Milliseconds()))
	}
	return b
}

func (r *wireReader) tallies() []TallyUpdate {
	updates := make([]TallyUpdate, r.count(maxItems, tagBytes+1))
	for i := range updates {
		u := &updates[i]
		var tag [8]byte
		copy(tag[:], r.Bytes(tagBytes))
		u.Tag = binary.LittleEndian.Uint64(tag[:])
		unreported := r.uvarint(maxTokens << 1)
		u.Unreported = int64(unreported >> 1)
		u.FromAuthority = unreported&1 != 0
		if u.FromAuthority {
			u.Reported = r.tokens()
			u.Age = r.milliseconds()
			u.Reset = r.milliseconds()
		}
	}
	return updates
}

func (r *wireReader) milliseconds() time.Duration {
	return time.Duration(r.uvarint(uint64(2*longestWindow.Milliseconds()))) * time.Millisecond
}
