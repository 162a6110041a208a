package mcp

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/maphash"
	"sync"
	"time"
)

// Most servers end a cancelled call with an error, for which the client must get no refund. The notification is a
// request of its own, and may pass any node. So that node tells all others before it forwards it, and a call that has
// failed looks here whether it was cancelled.

// Cancellation identifies a cancelled call, or a session that its client has ended. It is the same on every node.
type Cancellation uint64

// cancellationOf returns the cancellation of the call with an id, or of all calls of the session for "".
func (x *Exchange) cancellationOf(id string) Cancellation {
	sum := sha256.Sum256(appendTexts(ownerOf(x.Caller), x.session.id, plainID(id)))
	return Cancellation(binary.BigEndian.Uint64(sum[:]))
}

// announce tells all nodes what the request cancels.
func (x *Exchange) announce(id string) {
	node, c := x.guard.node, x.cancellationOf(id)
	node.Cancelled(c)
	if node.TellOthers != nil {
		node.TellOthers(x.Head.HTTP.Context(), c)
	}
}

// overtaking is how long before a call its cancellation may have come, and still reach the server after it.
const overtaking = 5 * time.Second

// wasCancelled reports whether the client has cancelled the call, or ended its session.
func (x *Exchange) wasCancelled() bool {
	known, since := &x.guard.node.cancellations, x.Head.Start.Add(-overtaking)
	if known.has(x.cancellationOf(x.message.id), since) {
		return true
	}
	return x.session.id != "" && known.has(x.cancellationOf(""), since)
}

// Cancelled notes a cancellation.
func (n *Node) Cancelled(c Cancellation) { n.cancellations.add(c) }

// cancellations has the recent ones. A new one replaces the one in its slot, which no client can foresee.
type cancellations struct {
	mu    sync.Mutex // guards slots; calls that succeed do not take it
	slots []cancellationSlot
}

type cancellationSlot struct {
	of Cancellation
	at time.Time
}

const cancellationSlots = 1 << 14

var slotSeed = maphash.MakeSeed()

func (c Cancellation) slot() uint64 { return maphash.Comparable(slotSeed, c) % cancellationSlots }

func (cs *cancellations) add(c Cancellation) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.slots == nil {
		cs.slots = make([]cancellationSlot, cancellationSlots)
	}
	cs.slots[c.slot()] = cancellationSlot{c, time.Now()}
}

func (cs *cancellations) has(c Cancellation, since time.Time) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.slots == nil {
		return false
	}
	found := cs.slots[c.slot()]
	return found.of == c && found.at.After(since)
}
