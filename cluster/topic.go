package cluster

import (
	"sync"

	"github.com/cespare/xxhash/v2"
)

// Topic is a named stream of messages between nodes. Subscribers of the same topic on other nodes receive a
// message at most once. It may be late, out of order, or lost. Reliable messages are tried three times;
// broadcasts are repeated by every node that has received them.
type Topic struct {
	n    *Node
	name string
	id   uint32

	subscribers []func(from NodeID, payload []byte)
	queue       chan delivery
}

type delivery struct {
	from    NodeID
	payload []byte
}

// TopicQueue is how many messages of one topic wait for its subscribers. More are dropped and counted.
const TopicQueue = 1024

// Largest messages, in bytes. [Topic.Send] splits what does not fit one datagram, and uses a stream for
// more than MaxDatagrams.
const (
	MaxMessage   = 1 << 20
	MaxBroadcast = 1024 // after compression; must fit a datagram
	MaxDatagrams = 16
)

func topicID(name string) uint32 { return uint32(xxhash.Sum64String(name)) }

// Topic returns the topic with that name, the same one each time. Its first call must come before
// [Node.Run]. Two names with the same hash cause a panic, because only the program's own names are topics.
func (n *Node) Topic(name string) *Topic {
	id := topicID(name)
	n.topicsMu.Lock()
	defer n.topicsMu.Unlock()
	if t := n.topics[id]; t != nil {
		if t.name != name {
			panic("BUG: cluster: topics " + t.name + " and " + name + " share a hash: rename one")
		}
		return t
	}
	if n.started {
		panic("BUG: cluster: topic " + name + " made after Run")
	}
	t := &Topic{n: n, name: name, id: id, queue: make(chan delivery, TopicQueue)}
	n.topics[id] = t
	return t
}

// Subscribe registers f, which is called with every message, one at a time. It must be called before
// [Node.Run]. f must copy what it keeps of payload, and return soon: other messages of the topic wait for
// it.
func (t *Topic) Subscribe(f func(from NodeID, payload []byte)) {
	t.subscribers = append(t.subscribers, f)
}

// Send sends payload to one incarnation by datagrams, or by a stream when it is
// large. It does not block and keeps nothing of payload. The errors are
// ErrUnknownNode, ErrTooLarge, ErrNotRunning, ErrQueueFull and those of the
// socket; nil does not mean that it arrived.
func (t *Topic) Send(to NodeID, payload []byte) error {
	return t.n.send(to, frame{kind: kindMessage, topic: t.id}, payload, false)
}

// SendReliable sends payload to one incarnation by a stream. It arrives unless the connection breaks or the
// peer's queue is full. SendReliable does not block; a later failure is counted and logged. Errors as for
// Send.
func (t *Topic) SendReliable(to NodeID, payload []byte) error {
	return t.n.send(to, frame{kind: kindMessage, topic: t.id}, payload, true)
}

// Broadcast sends payload to all other nodes: at once to those of a small cluster, and then by gossip,
// which repeats it until very probably all nodes have it. payload has at most MaxBroadcast bytes. A
// broadcast replaces an earlier one of the same topic and name that is still being repeated; an empty name
// replaces none.
func (t *Topic) Broadcast(name string, payload []byte) error {
	return t.n.broadcast(t, name, payload)
}

// run calls the subscribers until the node ends, and then once more for each queued message.
func (t *Topic) run(stop <-chan struct{}) {
	for {
		select {
		case d := <-t.queue:
			t.call(d)
		case <-stop:
			for {
				select {
				case d := <-t.queue:
					t.call(d)
				default:
					return
				}
			}
		}
	}
}

func (t *Topic) call(d delivery) {
	for _, f := range t.subscribers {
		f(d.from, d.payload)
	}
	putBuffer(d.payload)
}

// deliver copies payload into the queue. It never blocks, because the gossip library calls it from the loop
// that reads the network.
func (t *Topic) deliver(from NodeID, payload []byte) {
	if len(t.subscribers) == 0 {
		return
	}
	b := append(getBuffer(len(payload)), payload...)
	select {
	case t.queue <- delivery{from, b}:
	default:
		t.n.drop(dropOverflow)
		putBuffer(b)
	}
}

// buffers are reused for queued payloads. Buffers larger than a datagram are left to the garbage collector.
var buffers = sync.Pool{New: func() any { return new([pooled]byte) }}

const pooled = 2048

func getBuffer(n int) []byte {
	if n > pooled {
		return make([]byte, 0, n)
	}
	return buffers.Get().(*[pooled]byte)[:0]
}

func putBuffer(b []byte) {
	if cap(b) == pooled {
		buffers.Put((*[pooled]byte)(b[:pooled]))
	}
}
