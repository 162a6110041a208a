package cluster

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/memberlist"
)

const (
	// fanout is how many nodes get a broadcast at once, in addition to the gossip: all nodes of a small
	// cluster. Broadcasts of the library wait for the next round and come after membership messages
	// (memberlist #299).
	fanout = 16

	// retransmitFactor, times the logarithm of the number of nodes, is how often each node repeats a
	// broadcast. The library's 4 misses one node in some 600 at 20 % loss (e^-6.4); 8 misses one in
	// 400,000.
	retransmitFactor = 8

	// maxBroadcasts bounds the queue; the oldest are dropped first. Entries that are lost this way are
	// repaired by comparing digests.
	maxBroadcasts = 2048
)

// broadcasts repeats messages for all nodes until gossip has spread them.
type broadcasts struct {
	n      *Node
	queue  memberlist.TransmitLimitedQueue
	seq    atomic.Uint64 // of this node's own broadcasts
	pruned atomic.Uint64 // dropped from the queue

}

func (b *broadcasts) init(n *Node) {
	b.n = n
	b.queue.RetransmitMult = retransmitFactor
	b.queue.NumNodes = func() int { return len(n.members.others()) + 1 }
}

// unnamedBroadcast is a frame in the queue that replaces no other frame.
type unnamedBroadcast []byte

func (unnamedBroadcast) Invalidates(memberlist.Broadcast) bool { return false }
func (b unnamedBroadcast) Message() []byte                     { return b }
func (unnamedBroadcast) Finished()                             {}
func (unnamedBroadcast) UniqueBroadcast()                      {}

// namedBroadcast is a frame in the queue that replaces the frame with the same name. The library looks for
// Name first, and then does not treat the frame as unique.
type namedBroadcast struct {
	unnamedBroadcast
	name string
}

func (b *namedBroadcast) Name() string { return b.name }

// enqueue puts a frame into the queue, in place of one with the same name.
func (b *broadcasts) enqueue(name string, msg []byte) {
	if name == "" {
		b.queue.QueueBroadcast(unnamedBroadcast(msg))
	} else {
		b.queue.QueueBroadcast(&namedBroadcast{msg, name})
	}
	if over := b.queue.NumQueued() - maxBroadcasts; over > 0 {
		b.pruned.Add(uint64(over))
		b.queue.Prune(maxBroadcasts)
	}
}

// frame encodes f as a broadcast of this node.
func (b *broadcasts) frame(f frame) []byte {
	f.from, f.to = b.n.self, 0
	f.flags |= flagBroadcast
	f.seq = b.seq.Add(1)
	f.sent = b.n.o.Now().UnixMilli()
	return f.append(make([]byte, 0, maxHeader+len(f.payload)))
}

// sendNow sends a frame to at most so many nodes. The node has started.
func (b *broadcasts) sendNow(msg []byte, nodes int) {
	list := b.n.list.Load()
	for _, p := range sample(b.n.members.others(), nodes) {
		list.SendBestEffort(p.node.Load(), msg) // gossip repeats it
	}
}

// sample returns at most n elements of list, at random.
func sample[T any](list []T, n int) (some []T) {
	for _, i := range rand.Perm(len(list))[:min(n, len(list))] {
		some = append(some, list[i])
	}
	return some
}

// spread sends f to all nodes: at once, and by gossip in place of an older frame with the same name.
func (b *broadcasts) spread(name string, f frame) {
	msg := b.frame(f)
	b.sendNow(msg, fanout)
	b.enqueue(name, msg)
}

// forward repeats another node's broadcast: the library repeats only messages of its own node.
func (b *broadcasts) forward(msg []byte) {
	if len(msg) <= b.n.budget {
		b.enqueue("", slices.Clone(msg))
	}
}
