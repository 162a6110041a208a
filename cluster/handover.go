package cluster

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"time"

	"sluice/internal/fields"
)

// handover is what a successor process needs to continue the incarnation: the next generation, the keys
// in use, sequence numbers that continue the predecessor's, and what it knew about its peers.
//
//	format  name  nonce (4)  generation (4)  seq (8)  configured keys' fingerprint
//	count of keys  keys
//	count of peers (2)  peers: id (8), since (8), name, address, newest number of each window (8 each)
//	for each peer: id (8), bits of each window
type handover struct {
	name       string
	nonce      uint32
	generation uint32
	seq        uint64
	configured string
	keys       [][]byte
	peers      map[NodeID]inheritedPeer
}

// handoverFormat is the first byte of a handover.
const handoverFormat = 2

func (h *handover) encode() []byte {
	le := binary.LittleEndian
	b := []byte{handoverFormat}
	b = fields.AppendText(b, h.name)
	b = le.AppendUint32(b, h.nonce)
	b = le.AppendUint32(b, h.generation)
	b = le.AppendUint64(b, h.seq)
	b = fields.AppendText(b, h.configured)
	b = append(b, byte(len(h.keys)))
	for _, k := range h.keys {
		b = fields.AppendText(b, string(k))
	}
	b = le.AppendUint16(b, uint16(len(h.peers)))
	for id, p := range h.peers {
		b = le.AppendUint64(b, uint64(id))
		b = le.AppendUint64(b, uint64(p.since.UnixNano()))
		b = fields.AppendText(b, p.name)
		b = fields.AppendText(b, p.addr.String())
		for _, w := range p.windows {
			b = le.AppendUint64(b, w.last)
		}
	}
	for id, p := range h.peers {
		b = le.AppendUint64(b, uint64(id))
		for _, w := range p.windows {
			for _, word := range w.bits {
				b = le.AppendUint64(b, word)
			}
		}
	}
	return b
}

var errHandover = errors.New("the predecessor's handover cannot be read")

func parseHandover(b []byte) (*handover, error) {
	r := fields.Of(b)
	if r.Byte() != handoverFormat {
		return nil, errHandover
	}
	h := &handover{name: r.Text(), nonce: r.Uint32(), generation: r.Uint32(), seq: r.Uint64(), configured: r.Text()}
	h.peers = map[NodeID]inheritedPeer{}
	for range r.Byte() {
		h.keys = append(h.keys, []byte(r.Text()))
	}
	lo, hi := r.Byte(), r.Byte()
	for range int(lo) | int(hi)<<8 {
		id := NodeID(r.Uint64())
		p := inheritedPeer{since: time.Unix(0, int64(r.Uint64())), name: r.Text()}
		p.addr, _ = netip.ParseAddrPort(r.Text())
		for i := range p.windows {
			p.windows[i].last = r.Uint64()
		}
		h.peers[id] = p
	}
	h.readWindowBits(&r)
	if r.Bad() || h.nonce == 0 || h.name == "" || len(h.keys) == 0 {
		return nil, errHandover
	}
	return h, nil
}

// readWindowBits reads which numbers below the newest have arrived. The others were overtaken, and may still come.
func (h *handover) readWindowBits(r *fields.Reader) {
	for range len(h.peers) {
		id := NodeID(r.Uint64())
		p, known := h.peers[id]
		if !known {
			r.Fail()
			return
		}
		for i := range p.windows {
			for word := range p.windows[i].bits {
				p.windows[i].bits[word] = r.Uint64()
			}
		}
		h.peers[id] = p
	}
}

// Handover ends the node for a successor process that has the same sockets. It stops reading, so that what
// arrives from now on waits for the successor, and handles what it has read. It ends without telling the peers, and
// returns what [Options.Handover] of the successor takes. Run then returns. The peers notice nothing when the
// successor runs within about a second.
//
// The bytes contain the keys.
func (n *Node) Handover() ([]byte, error) {
	if n.sockets == nil {
		return nil, errors.New("the transport cannot stop reading")
	}
	n.sockets.StopReading()
	n.awaitDrained()
	n.Close()
	h := handover{
		name: n.id.name, nonce: n.id.nonce, generation: n.id.generation, configured: n.id.configured,
		keys: n.keyring.ring.GetKeys(), peers: map[NodeID]inheritedPeer{},
		seq: n.broadcasts.seq.Load(),
	}
	v := n.members.view.Load()
	for _, m := range v.members {
		p := v.peers[m.ID]
		if p == nil {
			continue
		}
		i := inheritedPeer{since: m.Since, name: m.Name, addr: m.Address}
		p.mu.Lock()
		i.windows = p.windows
		p.mu.Unlock()
		h.seq = max(h.seq, p.seq[byDatagram].Load(), p.seq[byStream].Load())
		if len(h.peers) < maxMembers {
			h.peers[m.ID] = i
		}
	}
	return h.encode(), nil
}
