package cluster

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/s2"
)

// Topic is a named stream of messages between nodes. Subscribers of the same topic on other nodes receive a
// message at most once. It may be late, out of order, or lost. Reliable messages are tried three times;
// broadcasts are repeated by every node that has received them.
type Topic struct {
	n    *Node
	name string
	id   uint32

	subscriber func(from NodeID, payload []byte) // nil: messages are ignored
	queue      chan delivery
}

type delivery struct {
	from    NodeID
	payload []byte
}

// TopicQueue is how many messages of one topic wait for its subscriber. More are dropped and counted.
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
	n.mu.Lock()
	defer n.mu.Unlock()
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

// Subscribe makes f the subscriber, which is called with every message, one at a time. It must be called before
// [Node.Run]. f must copy what it keeps of payload, and return soon: other messages of the topic wait for it.
func (t *Topic) Subscribe(f func(from NodeID, payload []byte)) {
	if t.subscriber != nil {
		panic("BUG: cluster: topic " + t.name + " has two subscribers: rename one")
	}
	t.subscriber = f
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
// which repeats it until very probably all nodes have it. payload has at most MaxBroadcast bytes.
func (t *Topic) Broadcast(payload []byte) error {
	if t.n.list.Load() == nil {
		return ErrNotRunning
	}
	body, flag := compressed(payload)
	if len(body) > MaxBroadcast {
		return ErrTooLarge
	}
	t.n.broadcasts.spread("", frame{kind: kindMessage, flags: flag, topic: t.id, payload: body})
	return nil
}

// send sends one payload to one incarnation: as one datagram, as several, or by a stream when it is
// reliable or large.
func (n *Node) send(to NodeID, f frame, payload []byte, reliable bool) error {
	list := n.list.Load()
	if list == nil {
		return ErrNotRunning
	}
	p := n.members.byID(to)
	if p == nil || to == n.self {
		return ErrUnknownNode
	}
	if len(payload) > MaxMessage {
		return ErrTooLarge
	}
	f.from = n.self
	f.to = to
	body, flag := compressed(payload)
	f.flags |= flag
	maxPayload := n.budget - maxHeader
	count := max(1, (len(body)+maxPayload-1)/maxPayload) // of datagrams
	if reliable || count > MaxDatagrams {
		f.flags |= flagStream
		f.seq = p.seq[byStream].Add(1)
		f.payload = body
		return p.stream(f.append(make([]byte, 0, maxHeader+len(body))))
	}
	buf := getBuffer(n.budget)
	defer func() { putBuffer(buf) }()
	if count > 1 {
		f.flags |= flagPart
		f.of = byte(count)
	}
	f.first = p.seq[byDatagram].Add(uint64(count)) - uint64(count) + 1
	for i := range count {
		f.index = byte(i)
		f.seq = f.first + uint64(i)
		f.payload = body[i*maxPayload : min((i+1)*maxPayload, len(body))]
		buf = f.append(buf[:0])
		if err := list.SendBestEffort(p.node.Load(), buf); err != nil {
			return err
		}
	}
	return nil
}

// receive handles a frame from the library. It must not block or keep b. For streams it is called from many
// goroutines, for packets from one.
func (n *Node) receive(b []byte) {
	if string(b) == marker {
		n.drain.arrived.Send()
		return
	}
	if reason := n.accept(b); reason != notDropped {
		n.drop(reason)
	}
}

// accept passes a frame on, or returns the reason for dropping it.
func (n *Node) accept(b []byte) (reason int) {
	f, err := parseFrame(b)
	switch {
	case errors.Is(err, errVersion):
		return dropVersion
	case err != nil:
		return dropMalformed
	case f.from == n.self:
		return notDropped // our own broadcast, repeated by another node
	case f.to != 0 && f.to != n.self:
		return dropMisdirected
	}
	p := n.members.byID(f.from)
	broadcast := f.flags&flagBroadcast != 0
	switch {
	case p == nil:
		return dropStranger
	case broadcast && n.o.Now().Sub(time.UnixMilli(f.sent)).Abs() > broadcastAge:
		return dropStale
	}
	payload, partOK := f.payload, true
	p.mu.Lock()
	fresh := p.windows[f.space()].accept(f.seq)
	if fresh && f.flags&flagPart != 0 {
		payload, partOK = p.parts.add(&f, time.Now())
	}
	p.mu.Unlock()
	switch {
	case !fresh && broadcast:
		return dropDuplicate
	case !fresh:
		return dropReplayed
	case !partOK:
		return dropPart
	}
	p.noteHeard()
	if !broadcast {
		p.noteAddressed()
	}
	if f.flags&flagPart != 0 && payload == nil {
		return notDropped // parts are missing
	}
	if f.flags&flagS2 != 0 {
		size, err := s2.DecodedLen(payload)
		if err != nil || size > MaxMessage {
			return dropOversized
		}
		buf := getBuffer(size)
		defer putBuffer(buf)
		payload, err = s2.Decode(buf[:cap(buf)], payload)
		if err != nil {
			return dropMalformed
		}
	}
	if len(payload) > MaxMessage {
		return dropOversized
	}
	return n.dispatch(p, &f, b, payload)
}

// broadcastAge bounds how old a broadcast may be. Without it, the window of a node that has just started
// would accept any old one.
const broadcastAge = 2 * time.Minute

// dispatch passes a payload to its receiver, which copies it, or returns the reason for dropping it.
func (n *Node) dispatch(p *peer, f *frame, whole, payload []byte) (reason int) {
	switch f.kind {
	case kindMessage:
		if f.flags&flagBroadcast != 0 {
			n.broadcasts.forward(whole) // also topics that this version does not know
		}
		if t := n.topics[f.topic]; t != nil {
			return t.deliver(f.from, payload)
		}
		return dropTopic
	case kindEntries, kindDigest, kindWant:
		broadcast := f.flags&flagBroadcast != 0
		n.queueSync(syncJob{kind: f.kind, from: p.id, gossip: broadcast, payload: slices.Clone(payload)})
	case kindProbe:
		return n.handleProbe(p, payload)
	case kindEcho:
		return n.handleEcho(p, payload)
	case kindKeyRequest:
		return n.handleKeyRequest(p, payload)
	case kindKeyResponse:
		return n.handleKeyResponse(p, payload)
	case kindLeaving:
		n.members.markLeaving(f.from)
	default:
		return dropKind
	}
	return notDropped
}

// deliver copies payload into the queue. It never blocks, because the gossip library calls it from the loop
// that reads the network.
func (t *Topic) deliver(from NodeID, payload []byte) (reason int) {
	if t.subscriber == nil {
		return notDropped
	}
	b := append(getBuffer(len(payload)), payload...)
	t.n.drain.inFlight.Add(1)
	select {
	case t.queue <- delivery{from, b}:
		return notDropped
	default:
		t.n.drain.inFlight.Add(-1)
		putBuffer(b)
		return dropOverflow
	}
}

// run calls the subscriber until the node ends, and then once more for each queued message.
func (t *Topic) run() {
	for {
		select {
		case d := <-t.queue:
			t.call(d)
		case <-t.n.ctx.Done():
			for len(t.queue) > 0 {
				t.call(<-t.queue)
			}
			return
		}
	}
}

func (t *Topic) call(d delivery) {
	t.subscriber(d.from, d.payload)
	putBuffer(d.payload)
	t.n.drain.inFlight.Add(-1)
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
