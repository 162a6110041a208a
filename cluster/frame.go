package cluster

import (
	"encoding/binary"
	"errors"

	"github.com/klauspost/compress/s2"

	"sluice/internal/fields"
)

// A frame is a message between two nodes. It travels in the gossip library's user messages, which are
// encrypted and authenticated but do not name the sender:
//
//	magic  version  kind  flags   1 byte each
//	from                          8 bytes, incarnation that made the frame
//	to                            8 bytes, incarnation that it is addressed to; 0 for broadcasts
//	seq                           varint, see window
//	topic                         4 bytes, when kind is message
//	sent                          varint, Unix ms, when flags has broadcast
//	name                          length and bytes, when flags has broadcast; empty so far
//	part                          index and count, 1 byte each, first seq as a varint, when flags has part
//	payload                       the rest
const (
	frameMagic   = 0xC5
	frameVersion = 1

	// APIVersion is the version of all messages between nodes.
	APIVersion = frameVersion
)

type kind uint8

const (
	kindMessage kind = iota + 1 // of a topic
	kindEntries                 // entries
	kindDigest                  // of entries
	kindWant                    // ranges of entries
	kindProbe                   // clock request
	kindEcho                    // clock response
	kindKeyRequest
	kindKeyResponse
	kindLeaving
	kindEnd
)

const (
	flagS2        = 1 << iota // the whole payload is compressed
	flagPart                  // the payload is a part
	flagBroadcast             // passed on by those who receive it
	flagStream                // sent by a stream: numbered separately, since it may be late
	flagsKnown    = 1<<iota - 1
)

type frame struct {
	kind      kind
	flags     byte
	from, to  NodeID
	seq       uint64
	topic     uint32
	sent      int64
	name      string
	index, of byte
	first     uint64
	payload   []byte
}

// maxHeader is the longest header without a name: the fixed bytes, the topic, and the varints of seq, sent
// and part.
const maxHeader = 20 + 10 + 4 + 10 + 12

func (f *frame) append(b []byte) []byte {
	b = append(b, frameMagic, frameVersion, byte(f.kind), f.flags)
	b = binary.LittleEndian.AppendUint64(b, uint64(f.from))
	b = binary.LittleEndian.AppendUint64(b, uint64(f.to))
	b = binary.AppendUvarint(b, f.seq)
	if f.kind == kindMessage {
		b = binary.LittleEndian.AppendUint32(b, f.topic)
	}
	if f.flags&flagBroadcast != 0 {
		b = binary.AppendUvarint(b, uint64(f.sent))
		b = fields.AppendText(b, f.name)
	}
	if f.flags&flagPart != 0 {
		b = append(b, f.index, f.of)
		b = binary.AppendUvarint(b, f.first)
	}
	return append(b, f.payload...)
}

var (
	errMalformed = errors.New("malformed")
	errVersion   = errors.New("version")
)

// parseFrame reads a frame. The payload is part of b; the name is a copy.
func parseFrame(b []byte) (f frame, err error) {
	if len(b) < 21 || b[0] != frameMagic {
		return f, errMalformed
	}
	if b[1] != frameVersion {
		return f, errVersion
	}
	r := fields.Of(b[2:])
	f = frame{kind: kind(r.Byte()), flags: r.Byte(), from: NodeID(r.Uint64()), to: NodeID(r.Uint64()), seq: r.Uvarint()}
	if f.kind == 0 || f.kind >= kindEnd || f.flags&^flagsKnown != 0 || f.from == 0 {
		return f, errMalformed
	}
	if f.kind == kindMessage {
		f.topic = r.Uint32()
	}
	if f.flags&flagBroadcast != 0 {
		f.sent = int64(r.Uvarint() & (1<<63 - 1))
		f.name = r.Text()
	}
	if f.flags&flagPart != 0 {
		f.index, f.of = r.Byte(), r.Byte()
		f.first = r.Uvarint()
		if !f.validPart() {
			return f, errMalformed
		}
	}
	addressed := f.to != 0
	broadcast := f.flags&flagBroadcast != 0
	if r.Bad() || addressed == broadcast { // a frame is exactly one of the two
		return f, errMalformed
	}
	f.payload = r.Rest()
	return f, nil
}

// validPart reports whether the fields of a part agree with each other. Broadcasts are never split.
func (f *frame) validPart() bool {
	if f.flags&flagBroadcast != 0 {
		return false
	}
	if f.of < 2 || f.of > MaxDatagrams {
		return false
	}
	return f.index < f.of && f.first+uint64(f.index) == f.seq
}

const (
	// datagram is the largest packet in bytes, encryption included: an Ethernet frame with room for tunnels.
	datagram = 1400
	// compressAbove is the payload size in bytes up to which S2 gains nothing.
	compressAbove = 512
)

// datagramBudget returns the largest size of a frame: a datagram without what the library adds. The library
// itself enforces no limit (memberlist #348). IP would fragment a longer packet, and lose it with any of
// its fragments.
func datagramBudget(label string) int {
	const (
		encryption = 1 + 12 + 16 // version, nonce, tag
		crc        = 5
		compound   = 2 + 2 // header, length of the entry
		message    = 1
	)
	return datagram - encryption - crc - compound - message - (2 + len(label))
}

// compressed returns the payload as it is sent, and the flag that says whether it is compressed.
func compressed(payload []byte) ([]byte, byte) {
	if len(payload) <= compressAbove {
		return payload, 0
	}
	//lint:ignore SA1019 S2 is a part of the format of messages, which other nodes must read
	c := s2.Encode(nil, payload)
	if len(c) >= len(payload) {
		return payload, 0
	}
	return c, flagS2
}
