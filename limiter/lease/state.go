package lease

import (
	"encoding/binary"
	"errors"

	"sluice/internal/fields"
	"sluice/limiter/core"
)

// A node leaves its state to its successor, the process that takes its place on the same machine: everything
// except its local buckets, which it has emptied before. The successor goes on as the same member with the
// same allocation tables. To the cluster it is a node that was silent for a moment, and the package
// documentation says why such a node may go on. All moments are on the clock that both processes read, so
// they are as old to the successor as to the predecessor.
//
// The successor spends as an incarnation of its own. So tokens that the predecessor had and could not give
// back in time are not spent twice. Where the authority may not know the predecessor's rows, they are among
// the allocation tables, and are presented like those of any incarnation that cannot present them itself.
//
// The format, integers as varints unless a size is given:
//
//	head:  version (1)  'h'  self (8)  length, term as a message  transferred (1)
//	       completeTermID  Redis's greatest term  quorateNS  termNS  startNS  contactNS
//	       members: count, and of each: name (8), and of self the term's revision, and of others
//	         joinedNS  incarnation (8)  term  echoNS  anyNS  heardNS  transferred  flags (1)
//	       heard, partitionedNS: count, and of each: incarnation (8)  moment
//	       uncopiedNS
//	allocation tables: version (1)  'b'  and of each key until the end:
//	       key (16)  limit  countedFreeIn  runs  rows: count, and of each:
//	         incarnation (8)  row  seq  reply  seen  reclaimed (1)  runs
//	losses: version (1)  'l'  monoNS  rows (see losses.rows)  and of each key until the end: key (16)  runs
//	runs:  count, and of each: stamp  uses
const (
	stateVersion = 3
	// stateWitnessed is the version in a term with witnesses; its head ends with witnessedTermID.
	stateWitnessed = 4
	stateHead      = 'h'
	stateTables    = 'b'
	stateLosses    = 'l'
)

// chunkSize is about the length of one part of the exported state, in bytes.
const chunkSize = 256 << 10

var errState = errors.New("limiter: what the predecessor left cannot be read")

// ExportState calls leave with the state for the successor's ImportState, in parts and in order. Instant.MonoNS
// must be the same in the successor.
//
// The node must not be used afterwards, unless the successor has failed. The successor would not know what it
// does.
func (n *Node) ExportState(now Instant, leave func(part []byte)) {
	if !n.mayVote || n.termID == 0 || !n.knowsTerm() {
		return
	}
	unnumbered := n.term
	unnumbered.Revision = 0 // the head has it among the members
	term := Message{Kind: MsgTerm, Term: &unnumbered}
	transferred := n.transfer.done() && !n.redisMayBeAnother(now)
	for _, l := range n.leases.list {
		transferred = n.exportLease(now, l) && transferred
	}
	leave(n.appendHead(nil, term.Append(nil), transferred))
	var b []byte
	for i, k := range n.tables.list {
		if b == nil {
			b = append(make([]byte, 0, chunkSize+chunkSize/4), n.stateVersion(), stateTables)
		}
		b = appendTable(b, k)
		if len(b) >= chunkSize || i == len(n.tables.list)-1 {
			leave(b)
			b = nil
		}
	}
	if part := n.appendLosses(now); part != nil {
		leave(part)
	}
}

// redisMayBeAnother reports whether this node's Redis has yet to open its term. During a move, the term may belong to
// another Redis, which the successor uses, and which has heard nothing of this node.
func (n *Node) redisMayBeAnother(now Instant) bool {
	noBeatInTerm := n.closedNS == 0 && n.counts.Terms > 0 // of an inherited term, the predecessor has judged
	return !n.ownersRule() && (noBeatInTerm || now.MonoNS < n.closedNS)
}

// appendLosses returns the part of the state about losses, or nil.
func (n *Node) appendLosses(now Instant) []byte {
	l := n.losses
	if len(l.list) == 0 && !n.LostQuotas() {
		return nil
	}
	b := binary.AppendVarint([]byte{n.stateVersion(), stateLosses}, now.MonoNS)
	b = appendRows(b, l.rows(now))
	for _, k := range n.tables.list {
		if runs := k.LostRuns(); len(runs) > 0 {
			b = appendRuns(appendKey(b, k.key), runs)
		}
	}
	return b
}

func (n *Node) readLosses(r *wireReader) {
	then := Instant{MonoNS: r.Varint()}
	n.losses.learn(then, r.rows())
	for !r.Bad() && len(r.Rest()) > 0 {
		k := n.tables.get(r.key())
		for _, run := range r.runs() {
			if k != nil {
				k.MarkLost(run)
			}
		}
	}
}

func (n *Node) stateVersion() byte {
	if n.term.Witnessed {
		return stateWitnessed
	}
	return stateVersion
}

// exportLease adds the lease's rows to the allocation tables, if the authority may not know them. It reports
// whether the authority does.
func (n *Node) exportLease(now Instant, l *lease) (known bool) {
	now = l.sync(now)
	l.takeOverdraft(now)
	tick := l.limit().Stamp(now)
	known = !l.presenting && !l.queued && !l.inFlight && l.account.Unreported() == 0 && l.account.Tokens() == 0 &&
		l.former.next() == nil && !n.redisMayBeAnother(now)
	uncopied := n.copier.uncopiedNS != 0 && now.since(n.copier.uncopiedNS) < l.limit().Window
	if known && !uncopied && !l.copiesLack() {
		return true
	}
	for _, former := range l.former.all() {
		n.tables.learn(now, copyItem(l.key, l.limit(), former.FullTake(tick, core.ReportOnly)))
	}
	if l.account.Row() != (core.Row{}) {
		n.tables.learn(now, copyItem(l.key, l.limit(), l.account.FullTake(tick, core.ReportOnly)))
	}
	return known
}

func (n *Node) appendHead(b, term []byte, transferred bool) []byte {
	le := binary.LittleEndian
	b = append(b, n.stateVersion(), stateHead)
	b = le.AppendUint64(b, uint64(n.o.Self))
	b = binary.AppendUvarint(b, uint64(len(term)))
	b = append(b, term...)
	b = append(b, fields.Flag(transferred))
	b = binary.AppendUvarint(b, n.takeover.completeTermID)
	b = binary.AppendUvarint(b, n.redisClient.maxTermID)
	contactNS := n.contactNS
	if !n.reached {
		contactNS = 0
	}
	for _, at := range []int64{n.takeover.quorateNS, n.termNS, n.startNS, contactNS} {
		b = binary.AppendVarint(b, at)
	}
	b = binary.AppendUvarint(b, uint64(len(n.members)))
	for _, m := range n.members {
		b = le.AppendUint64(b, uint64(m))
		p := n.peer(m)
		if p == nil {
			b = binary.AppendVarint(b, int64(n.term.Revision))
			continue
		}
		b = binary.AppendVarint(b, p.joinedNS)
		b = le.AppendUint64(b, uint64(p.incarnation))
		b = binary.AppendUvarint(b, p.termID)
		for _, at := range []int64{p.echoNS, p.anyNS, p.heardNS} {
			b = binary.AppendVarint(b, at)
		}
		b = binary.AppendUvarint(b, p.transferred)
		// Without flagExtended, a successor of 0.11.0 would use no relays and witnesses until it has heard from p.
		b = append(b, fields.Flag(p.redisUp)*flagRedisUp|fields.Flag(p.mayVote)*flagMayVote|flagExtended)
	}
	for _, moments := range []map[core.Incarnation]int64{n.heard, n.losses.partitionedNS} {
		b = binary.AppendUvarint(b, uint64(len(moments)))
		for r, at := range moments {
			b = le.AppendUint64(b, uint64(r))
			b = binary.AppendVarint(b, at)
		}
	}
	b = binary.AppendVarint(b, n.copier.uncopiedNS)
	if n.term.Witnessed {
		b = binary.AppendUvarint(b, n.takeover.witnessedTermID)
	}
	return b
}

func appendTable(b []byte, k *keyTable) []byte {
	le := binary.LittleEndian
	b = appendLimit(appendKey(b, k.key), k.limit())
	b = binary.AppendUvarint(b, k.countedFreeIn)
	s := k.State()
	b = appendRuns(b, s.Log)
	b = binary.AppendUvarint(b, uint64(len(s.Rows)))
	for i := range s.Rows {
		r := &s.Rows[i]
		b = le.AppendUint64(b, uint64(r.Incarnation))
		b = appendRow(b, r.Row)
		b = binary.AppendUvarint(b, r.Seq)
		b = appendReply(b, &r.Reply, 0, &core.Take{})
		b = binary.AppendUvarint(b, uint64(r.Seen))
		b = append(b, fields.Flag(r.Reclaimed))
		b = appendRuns(b, r.Log)
	}
	return b
}

func appendRuns(b []byte, runs []core.Run) []byte {
	b = binary.AppendUvarint(b, uint64(len(runs)))
	for _, r := range runs {
		b = binary.AppendUvarint(b, uint64(r.At))
		b = binary.AppendUvarint(b, uint64(r.N))
	}
	return b
}

// ImportState loads a part of a predecessor's state into a node that has not been used yet. The node is then
// the member Member. ErrMessage means that the predecessor's version is unknown; the node can start without
// the state. After any other error the node has loaded a part, and cannot be used.
func (n *Node) ImportState(part []byte) error {
	if len(part) < 2 || (part[0] != stateVersion && part[0] != stateWitnessed) {
		return ErrMessage
	}
	r := wireReader{fields.Of(part[2:])}
	switch part[1] {
	case stateHead:
		n.readHead(&r)
	case stateTables:
		for !r.Bad() && len(r.Rest()) > 0 {
			n.readTable(&r)
		}
		if n.inherited {
			n.tables.transferredTo = len(n.tables.list)
		}
	case stateLosses:
		n.readLosses(&r)
	default:
		return ErrMessage
	}
	if r.Bad() || len(r.Rest()) > 0 {
		return errState
	}
	return nil
}

func (n *Node) readHead(r *wireReader) {
	self := Member(r.Uint64())
	m, err := Parse(r.Bytes(r.count(1<<20, 1)))
	if err != nil || m.Term == nil || nodeOf(self) != nodeOf(n.o.Self) {
		r.Fail()
		return
	}
	n.o.Self = self
	n.nextIncarnation()
	n.term = *m.Term
	n.termID = m.Term.ID
	n.mayVote = true
	n.inherited = r.bool()
	n.takeover.completeTermID = r.uvarint(1 << 62)
	n.redisClient.maxTermID = r.uvarint(1 << 62)
	for _, at := range []*int64{&n.takeover.quorateNS, &n.termNS, &n.startNS, &n.contactNS} {
		*at = r.Varint()
	}
	n.reached = n.contactNS != 0
	for range r.count(maxNames, 9) {
		m := Member(r.Uint64())
		n.members = append(n.members, m)
		if m == self {
			n.term.Revision = r.above(0, 1<<62)
			continue
		}
		p := &peer{name: m, joinedNS: r.Varint(), incarnation: core.Incarnation(r.Uint64()), termID: r.uvarint(1 << 62)}
		for _, at := range []*int64{&p.echoNS, &p.anyNS, &p.heardNS} {
			*at = r.Varint()
		}
		p.transferred = r.uvarint(1 << 62)
		flags := r.Byte()
		p.redisUp = flags&flagRedisUp != 0
		p.mayVote = flags&flagMayVote != 0
		p.directNS = p.anyNS
		n.peers = append(n.peers, p)
		n.expected = append(n.expected, m)
	}
	for _, moments := range []map[core.Incarnation]int64{n.heard, n.losses.partitionedNS} {
		for range r.count(1<<20, 9) {
			replica := core.Incarnation(r.Uint64())
			moments[replica] = r.Varint()
		}
	}
	n.copier.uncopiedNS = r.Varint()
	if n.term.Witnessed {
		n.takeover.witnessedTermID = r.uvarint(1 << 62)
	}
}

func (n *Node) readTable(r *wireReader) {
	b := &keyTable{key: r.key()}
	b.setLimit(r.limit())
	b.countedFreeIn = r.uvarint(1 << 62)
	s := core.State{Log: r.runs()}
	for range r.count(maxRows, 16) {
		s.Rows = append(s.Rows, core.RowState{
			Incarnation: Member(r.Uint64()), Row: r.row(), Seq: r.uvarint(1 << 62), Reply: r.reply(0, &core.Take{}),
			Seen: core.Stamp(r.uvarint(1<<32 - 1)), Reclaimed: r.bool(), Log: r.runs(),
		})
		if r.Bad() {
			return
		}
	}
	if r.Bad() || n.tables.get(b.key) != nil || b.Restore(s) != nil {
		r.Fail()
		return
	}
	n.tables.add(b)
}

// runs reads the runs of a log. It does not check the stamps.
func (r *wireReader) runs() (runs []core.Run) {
	count := r.count(core.MaxRuns, 2)
	if count > 0 {
		runs = make([]core.Run, 0, count)
	}
	for range count {
		runs = append(runs, core.Run{At: core.Stamp(r.uvarint(1<<32 - 1)), N: uint32(r.uvarint(1<<32 - 1))})
	}
	return runs
}
