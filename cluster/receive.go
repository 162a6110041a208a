package cluster

import (
	"errors"
	"time"

	"github.com/klauspost/compress/s2"
)

// Reasons for which a frame is dropped, as Stats names them.
const (
	dropMalformed = iota
	dropVersion
	dropMisdirected // for another incarnation: a recorded frame, or an address that now belongs to another node
	dropStranger    // from an incarnation that is not a member
	dropReplayed
	dropDuplicate // repeated broadcasts, which are normal
	dropStale     // a broadcast too old to be believed
	dropOversized
	dropTopic
	dropPart
	dropKind
	dropLabel // counted from the library's log, as are the next two: such packets never become frames
	dropKey
	dropOverflow // a queue was full: the library's, or that of a topic
	dropReasons
)

var dropNames = [dropReasons]string{
	"malformed", "version", "misdirected", "stranger", "replayed", "duplicate", "stale", "oversized",
	"unknown_topic", "part", "unknown_kind", "wrong_label", "wrong_key", "overflow",
}

// broadcastAge bounds how old a broadcast may be. Without it, the window of a node that has just started
// would accept any old one.
const broadcastAge = 2 * time.Minute

// receive handles a frame from the library. It must not block or keep b. For streams it is called from many
// goroutines, for packets from one.
func (n *Node) receive(b []byte) {
	f, err := parseFrame(b)
	if err != nil {
		reason := dropMalformed
		if errors.Is(err, errVersion) {
			reason = dropVersion
		}
		n.drop(reason)
		return
	}
	if f.from == n.self {
		return // our own broadcast, repeated by another node
	}
	if f.to != 0 && f.to != n.self {
		n.drop(dropMisdirected)
		return
	}
	p := n.members.byID(f.from)
	if p == nil {
		n.drop(dropStranger)
		return
	}
	if f.flags&flagBroadcast != 0 {
		if age := n.o.Now().Sub(time.UnixMilli(f.sent)); age > broadcastAge || age < -broadcastAge {
			n.drop(dropStale)
			return
		}
	}
	n.counters.accepted.Add(1)
	payload := f.payload
	p.mu.Lock()
	fresh := p.windows[f.space()].accept(f.seq)
	ok := true
	if fresh && f.flags&flagPart != 0 {
		payload, ok = p.parts.add(&f, time.Now())
	}
	p.mu.Unlock()
	switch {
	case !fresh && f.flags&flagBroadcast != 0:
		n.drop(dropDuplicate)
		return
	case !fresh:
		n.drop(dropReplayed)
		return
	case !ok:
		n.drop(dropPart)
		return
	}
	p.noteHeard()
	if f.flags&flagPart != 0 && payload == nil {
		return // parts are missing
	}
	if f.flags&flagS2 != 0 {
		size, err := s2.DecodedLen(payload)
		if err != nil || size > MaxMessage {
			n.drop(dropOversized)
			return
		}
		buf := getBuffer(size)
		defer func() { putBuffer(buf) }()
		if payload, err = s2.Decode(buf[:cap(buf)], payload); err != nil {
			n.drop(dropMalformed)
			return
		}
	}
	if len(payload) > MaxMessage {
		n.drop(dropOversized)
		return
	}
	n.dispatch(p, &f, b, payload)
}

// dispatch passes a payload to its receiver, which copies it.
func (n *Node) dispatch(p *peer, f *frame, whole, payload []byte) {
	switch f.kind {
	case kindMessage:
		t := n.topics[f.topic]
		if f.flags&flagBroadcast != 0 {
			n.broadcasts.forward(f, whole) // also topics that this version does not know
		}
		if t == nil {
			n.drop(dropTopic)
			return
		}
		t.deliver(f.from, payload)
	case kindEntries, kindDigest, kindWant:
		n.queueSync(p, f, payload)
	case kindProbe:
		n.answerProbe(p, payload)
	case kindEcho:
		n.handleEcho(p, payload)
	case kindKeyRequest:
		n.answerKeys(p, payload)
	case kindKeyAnswer:
		n.keyRequests.handleAnswer(p, payload)
	case kindLeaving:
		n.members.markLeaving(f.from)
	default:
		n.drop(dropKind)
	}
}

func (n *Node) drop(reason int) { n.counters.dropped[reason].Add(1) }
