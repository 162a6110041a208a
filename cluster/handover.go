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
//	version  name  nonce (4)  generation (4)  seq (8)  configured keys' fingerprint
//	count of keys  keys
//	count of peers (2)  peers: id (8), since (8), name, address, seen (8 each)
type handover struct {
	name       string
	nonce      uint32
	generation uint32
	seq        uint64
	configured string
	keys       [][]byte
	peers      map[NodeID]inheritedPeer
}

const handoverVersion = 1

func (h *handover) append(b []byte) []byte {
	le := binary.LittleEndian
	b = append(b, handoverVersion)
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
		for _, s := range p.seen {
			b = le.AppendUint64(b, s)
		}
	}
	return b
}

var errHandover = errors.New("the predecessor's handover cannot be read")

func parseHandover(b []byte) (*handover, error) {
	r := fields.Of(b)
	if r.Byte() != handoverVersion {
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
		for i := range p.seen {
			p.seen[i] = r.Uint64()
		}
		h.peers[id] = p
	}
	if r.Bad() || h.nonce == 0 || h.name == "" || len(h.keys) == 0 {
		return nil, errHandover
	}
	return h, nil
}

// Handover ends the node for a successor process that has the same sockets. It stops reading, so that what
// arrives from now on waits for the successor. It ends without telling the peers, and returns what
// [Options.Handover] of the successor takes. Run then returns. The peers notice nothing when the successor
// runs within about a second.
//
// The bytes contain the keys.
func (n *Node) Handover() ([]byte, error) {
	if n.sockets == nil {
		return nil, errors.New("the transport cannot stop reading")
	}
	n.sockets.StopReading()
	n.awaitQuiet()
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
		for s := range i.seen {
			i.seen[s] = p.windows[s].last
		}
		p.mu.Unlock()
		h.seq = max(h.seq, p.seq[byDatagram].Load(), p.seq[byStream].Load())
		if len(h.peers) < maxMembers {
			h.peers[m.ID] = i
		}
	}
	return h.append(nil), nil
}

// awaitQuiet waits until what was read has been handled. The library queues packets and does not say when
// its queue is empty. A packet takes microseconds, so a few milliseconds without progress mean that it is.
func (n *Node) awaitQuiet() {
	const pause, timeout = 2 * time.Millisecond, 100 * time.Millisecond
	handled := func() (sum uint64) {
		sum = n.counters.accepted.Load()
		for i := range n.counters.dropped {
			sum += n.counters.dropped[i].Load()
		}
		return sum
	}
	quiet, last := 0, handled()
	for began := time.Now(); quiet < 3 && time.Since(began) < timeout; {
		time.Sleep(pause)
		if now := handled(); now == last {
			quiet++
		} else {
			quiet, last = 0, now
		}
	}
}
