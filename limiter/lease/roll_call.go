package lease

import (
	"encoding/binary"
	"math"

	"github.com/cespare/xxhash/v2"

	"sluice/internal/fields"
)

// Pings between all pairs grow with the square of the cluster. So in a large cluster in which nothing changes, the
// first member, the hub, calls the roll, and its calls stand in for the pings between the others.
//
//	hub ── call: all have answered since HeardNS; all echo your stamp EchoNS ──▶ member
//	hub ◀─ answer: the SentNS and HeardNS of the call; a new stamp ───────────── member
//
// Both carry a roster, the hash of all that pings would say: the term, and each member's incarnation and flags. A node
// ignores those with another roster than its own. So a roll call renews what pings have told, and tells nothing new.
//
// A pong proves two things about the time after its ping was sent: the peer has heard of this incarnation, and it has
// followed this term. An echo by the hub proves the same of every peer:
//
//  1. A call says since when the hub has had a reply of every member. Its receiver notes that it has heard of them
//     all at that moment, counted back from the call's arrival, which can only be too late. Then it answers.
//  2. Take the earliest such moment among the last calls that the members have answered. Each member has heard of all
//     others at that moment or later, and has followed the term later.
//  3. The hub puts that moment on each member's clock. It counts back from the arrival of the member's stamp, which
//     can only be too early.
//
// A node pings as in a small cluster as soon as its roster changes, or its last echo is older than echoedFor. One
// member that is silent, disagrees or has a broken link has that effect on all. Nothing else is needed when the hub
// fails. The roll call says nothing about the links between the others, so pings go on where messages are sent, where
// the last one was not answered, and to one more peer in turn.

const (
	rollCallFrom  = 8 // members; smaller clusters save too little
	rollCallEvery = pingEvery / 2

	// echoedFor is how long an echo stands in for pings. It is up to three calls old before the next one comes, and one
	// call may get lost. That leaves two rounds of pings before QuorumFor has passed, and one before partitionedAfter.
	echoedFor = 4 * rollCallEvery
)

// RollCall is the body of a call and of its reply. Times are 0 while there is none.
type RollCall struct {
	Roster  uint64
	SentNS  int64 // when the call was sent, on the hub's clock
	HeardNS int64 // since when the hub had had a reply of every member by then, on its clock
	EchoNS  int64 // on the member's clock. Of a reply: when it was sent. Of a call: up to when all peers echo
}

// rollCall is a node's state in the roll calls of one roster.
type rollCall struct {
	roster   uint64 // 0: there are no roll calls
	echoedNS int64  // up to when all peers echo

	// Of the hub.
	calledNS int64
	replies  map[Member]rollReply // the newest of each member
}

type rollReply struct {
	RollCall
	arrivedNS int64
}

// updateRoster forgets the roll calls so far if the roster has changed.
func (v *view) updateRoster(now Instant, own progress) {
	if roster := v.currentRoster(now, own); roster != v.roll.roster {
		v.roll = rollCall{roster: roster}
	}
}

// currentRoster returns the hash of what all members have said in their pings, or 0 if pings are needed.
func (v *view) currentRoster(now Instant, own progress) uint64 {
	if len(v.members) < rollCallFrom || !v.mayVote || v.termID == 0 || v.departing {
		return 0
	}
	self := v.pingMessage(MsgPing, 0, own)
	sum := rosterEntry(v.o.Self, &self) // the sum does not depend on the order
	for _, p := range v.peers {
		linked := p.via == 0 && now.since(p.directNS) <= routeFor
		if !p.heardFrom || !p.mayVote || p.termID != v.termID || !linked || p.leaving {
			return 0
		}
		sum += rosterEntry(p.name, &Message{
			TermID: p.termID, Incarnation: p.incarnation, RedisUp: p.redisUp, Presented: p.presented == p.termID,
			Transferred: p.transferred == p.termID, Witnessed: p.witnessed == p.termID,
		})
	}
	return sum
}

// rosterEntry returns the hash of what a member's ping says.
func rosterEntry(name Member, ping *Message) uint64 {
	b := make([]byte, 0, 32)
	b = binary.LittleEndian.AppendUint64(b, uint64(name))
	b = binary.LittleEndian.AppendUint64(b, uint64(ping.Incarnation))
	b = binary.LittleEndian.AppendUint64(b, ping.TermID)
	b = append(b, fields.Flag(ping.RedisUp), fields.Flag(ping.Presented))
	b = append(b, fields.Flag(ping.Transferred), fields.Flag(ping.Witnessed))
	return xxhash.Sum64(b)
}

// echoedByAll reports whether roll calls stand in for this node's pings at the moment.
func (v *view) echoedByAll(now Instant) bool {
	return v.roll.echoedNS != 0 && now.since(v.roll.echoedNS) <= echoedFor
}

// callRoll sends the calls, if this node is the hub and they are due.
func (v *view) callRoll(now Instant) {
	r := &v.roll
	if r.roster == 0 || v.members[0] != v.o.Self || now.since(r.calledNS) < rollCallEvery {
		return
	}
	r.calledNS = now.MonoNS
	heardNS := v.earliestReply(func(a rollReply) int64 { return a.arrivedNS })
	confirmedNS := v.earliestReply(func(a rollReply) int64 { return a.HeardNS })
	r.echoedNS = confirmedNS // so the hub goes back to pings together with the others
	for _, p := range v.peers {
		call := &RollCall{Roster: r.roster, SentNS: now.MonoNS, HeardNS: heardNS}
		if a := r.replies[p.name]; confirmedNS != 0 {
			call.EchoNS = a.EchoNS - max(0, a.arrivedNS-confirmedNS)
		}
		v.postVia(0, Envelope{To: p.name, Message: Message{Kind: MsgRollCall, TermID: v.termID, RollCall: call}})
	}
}

// earliestReply returns the earliest of a moment among the replies of all peers; 0: one of them has none.
func (v *view) earliestReply(moment func(rollReply) int64) int64 {
	earliest := int64(math.MaxInt64)
	for _, p := range v.peers {
		at := moment(v.roll.replies[p.name])
		if at == 0 {
			return 0
		}
		earliest = min(earliest, at)
	}
	return earliest
}

// receiveRollCall processes a call of the hub, or a reply to this node's call.
func (v *view) receiveRollCall(now Instant, p *peer, m *Message, own progress) {
	v.updateRoster(now, own)
	if v.roll.roster == 0 || m.RollCall.Roster != v.roll.roster {
		return
	}
	switch hub := v.members[0]; {
	case m.Kind == MsgRollCall && hub == p.name:
		v.replyToRollCall(now, p, *m.RollCall)
	case m.Kind == MsgRollReply && hub == v.o.Self:
		v.noteRollReply(now, p, *m.RollCall)
	}
}

func (v *view) replyToRollCall(now Instant, hub *peer, call RollCall) {
	v.noteHeard(hub, now.MonoNS)
	for _, p := range v.peers {
		if call.HeardNS != 0 {
			v.noteHeard(p, now.MonoNS-(call.SentNS-call.HeardNS))
		}
		if call.EchoNS != 0 {
			p.noteEcho(call.EchoNS)
		}
	}
	raise(&v.roll.echoedNS, call.EchoNS, call.EchoNS != 0)
	reply := call
	reply.EchoNS = now.MonoNS
	v.postVia(0, Envelope{To: hub.name, Message: Message{Kind: MsgRollReply, TermID: v.termID, RollCall: &reply}})
}

// noteRollReply notes a reply, which is also a pong to the hub.
func (v *view) noteRollReply(now Instant, p *peer, reply RollCall) {
	v.noteHeard(p, now.MonoNS)
	p.noteEcho(reply.SentNS)
	if v.roll.replies == nil {
		v.roll.replies = map[Member]rollReply{}
	}
	if reply.SentNS > v.roll.replies[p.name].SentNS {
		v.roll.replies[p.name] = rollReply{reply, now.MonoNS}
	}
}

// noteHeard notes that p, and the incarnation that spends there, were alive at a moment.
func (v *view) noteHeard(p *peer, atNS int64) {
	p.heardNS = max(p.heardNS, atNS)
	v.heard[p.incarnation] = max(v.heard[p.incarnation], atNS)
}

// noteEcho is the effect of a pong, in this term and with a vote, to a ping that was sent at sentNS.
func (p *peer) noteEcho(sentNS int64) {
	p.anyNS = max(p.anyNS, sentNS)
	p.echoNS = max(p.echoNS, sentNS)
}
