package lease

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"sluice/internal/fields"
	"sluice/limiter/core"
)

// The format of a message, integers as varints unless a size is given:
//
//	version (1)  kind (1)  flags (1)  term ID
//	pings and pongs: sentNS  incarnation (8)  [status: flags (1)  identity of Redis (8)  [revision]]
//	term:            ID  by (1)  voters  previous voters  owners  complete owners  [revision]
//	relay:           from (8)  to (8)  a message of another kind
//	tallies:         count, and of each: tag (6)  unreported and whether from the authority  [reported  age  reset]
//	roll calls:      roster (8)  sentNS  sentNS − heardNS  echoNS
//	items:           count, and of each: key (16), and by kind
//	  takes, copies: limit  take  [reply of copies]
//	  grants:        reply
//	  copied:        to (8)  seq
//	  recall, merged: nothing
//	  rows, known:   limit  rows with their uses
//	  inquiry:       the same, without rows
//	limit:           tokens  version  window and whether it is fixed
//	take:            from (8)  term ID  seq  row  want and whether complete  uses
//	reply:           verdict and whether it goes to the sender of the take (1)  [to (8)]  term ID
//	                 seq  granted  pool  wait  reset  holders  [held]  [written off]
//	uses:            count, and of each: age  n
//
// Most numbers are written as differences, to take one byte: term IDs from that of the message, the reply in a
// copy from its take, and each age from the one before.
//
// A reader drops a message of another version or of an unknown kind, and ignores unknown flags. core.Take.Most is
// written as the age of a last entry with no uses, and core.Take.Spent as another one before it.
//
// A node of 0.11.0 leaves out the status and revisions until it has heard a ping of the receiver, or of the relay.
const wireVersion = 1

const (
	flagRedisUp = 1 << iota
	flagMayVote
	flagTransferred
	flagPresented
	flagExtended
	flagWitnessed // of pings, pongs and terms
	flagCompleteWitnessed
	flagTallies

	flagStatus         = flagCompleteWitnessed // of pings and pongs
	flagAll            = flagTransferred       // of recalls
	flagKnowsRevisions = flagTallies           // of terms
	flagHasRevision    = flagExtended          // of terms
)

// Flags of a status.
const (
	statusLeaving = 1 << iota
	statusComplete
	statusPresenting
	statusFolds
	statusInquiries
	statusKnowsRevisions
	statusHasRevision
)

// These flags are always sent, and never read. A node of 0.11.0 uses relays, witnesses, tallies, roll calls, inquiries
// and revisions only with peers that send them.
const (
	pingCapabilities   = flagExtended | flagTallies | flagStatus
	statusCapabilities = statusFolds | statusInquiries | statusKnowsRevisions
	termCapabilities   = flagKnowsRevisions
)

// Bounds of what is read, since a peer may run other software.
const (
	maxItems  = 4096
	maxUses   = 1024
	maxNames  = 4096
	maxTokens = 1 << 40
	maxRows   = 1 << 20 // of a table, which in a journal or a handover may be larger than any message
)

// ErrMessage says that bytes are not a message of this version.
var ErrMessage = errors.New("limiter: not a message of this version")

// Append appends the message to b.
func (m *Message) Append(b []byte) []byte {
	flags := fields.Flag(m.RedisUp)*flagRedisUp | fields.Flag(m.MayVote)*flagMayVote |
		fields.Flag(m.Transferred)*flagTransferred | fields.Flag(m.Presented)*flagPresented |
		fields.Flag(m.Witnessed)*flagWitnessed | fields.Flag(m.All)*flagAll
	switch m.Kind {
	case MsgPing, MsgPong:
		flags |= pingCapabilities
	case MsgTerm:
		flags = termCapabilities | fields.Flag(m.Term.Witnessed)*flagWitnessed |
			fields.Flag(m.Term.CompleteWitnessed)*flagCompleteWitnessed |
			fields.Flag(m.Term.Revision != 0)*flagHasRevision
	}
	b = append(b, wireVersion, byte(m.Kind), flags)
	b = binary.AppendUvarint(b, m.TermID)
	switch m.Kind {
	case MsgPing, MsgPong:
		b = binary.AppendVarint(b, m.SentNS)
		b = binary.LittleEndian.AppendUint64(b, uint64(m.Incarnation))
		return appendStatus(b, m.Status)
	case MsgTallies:
		return appendTallies(b, m.Tallies)
	case MsgRollCall, MsgRollReply:
		c := m.RollCall
		b = binary.LittleEndian.AppendUint64(b, c.Roster)
		b = binary.AppendVarint(b, c.SentNS)
		b = binary.AppendVarint(b, c.SentNS-c.HeardNS)
		return binary.AppendVarint(b, c.EchoNS)
	case MsgRelay:
		b = binary.LittleEndian.AppendUint64(b, uint64(m.Relay.From))
		return m.Relay.Append(binary.LittleEndian.AppendUint64(b, uint64(m.Relay.To)))
	case MsgTerm:
		d := m.Term
		b = binary.AppendUvarint(b, d.ID)
		b = append(b, byte(d.By))
		for _, list := range [][]uint32{d.Voters, d.PreviousVoters} {
			b = binary.AppendUvarint(b, uint64(len(list)))
			for _, v := range list {
				b = binary.LittleEndian.AppendUint32(b, v)
			}
		}
		for _, list := range [][]Member{d.Owners, d.CompleteOwners} {
			b = binary.AppendUvarint(b, uint64(len(list)))
			for _, h := range list {
				b = binary.LittleEndian.AppendUint64(b, uint64(h))
			}
		}
		return appendRevision(b, d.Revision)
	}
	b = binary.AppendUvarint(b, uint64(len(m.Items)))
	for i := range m.Items {
		it := &m.Items[i]
		b = appendKey(b, it.Key)
		switch m.Kind {
		case MsgTake:
			b = appendTake(appendLimit(b, it.Limit), &it.Take, m.TermID)
		case MsgCopy:
			b = appendTake(appendLimit(b, it.Limit), &it.Take, m.TermID)
			b = appendReply(b, &it.Reply, m.TermID, &it.Take)
		case MsgGrant:
			b = appendReply(b, &it.Reply, m.TermID, &core.Take{})
		case MsgCopied:
			b = binary.LittleEndian.AppendUint64(b, uint64(it.Reply.To))
			b = binary.AppendUvarint(b, it.Reply.Seq)
		case MsgRows, MsgInquiry, MsgKnown:
			b = appendRows(appendLimit(b, it.Limit), it.Rows)
		}
	}
	return b
}

func appendStatus(b []byte, s Status) []byte {
	b = append(b, statusCapabilities|fields.Flag(s.Leaving)*statusLeaving|fields.Flag(s.Complete)*statusComplete|
		fields.Flag(s.Presenting)*statusPresenting|fields.Flag(s.Revision != 0)*statusHasRevision)
	return appendRevision(binary.LittleEndian.AppendUint64(b, s.Redis), s.Revision)
}

func appendRevision(b []byte, revision uint64) []byte {
	if revision == 0 {
		return b
	}
	return binary.AppendUvarint(b, revision)
}

func appendRows(b []byte, rows []core.PortableRow) []byte {
	b = binary.AppendUvarint(b, uint64(len(rows)))
	for _, r := range rows {
		b = binary.LittleEndian.AppendUint64(b, uint64(r.Incarnation))
		b = appendRow(b, r.Row)
		b = binary.AppendUvarint(b, r.Seq)
		b = append(b, fields.Flag(r.Reclaimed))
		b = appendUses(b, r.Uses)
	}
	return b
}

func appendKey(b []byte, k Key) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, k[0]), k[1])
}

// Flags of a window: whether it is fixed, and whether it is in nanoseconds instead of milliseconds.
const (
	windowFixed = 1 << iota
	windowFine
	windowShift = iota
)

func appendLimit(b []byte, l Limit) []byte {
	b = binary.AppendUvarint(b, uint64(l.Tokens))
	b = binary.AppendUvarint(b, l.Version)
	window := uint64(l.Window/time.Millisecond) << windowShift
	if l.Window%time.Millisecond != 0 {
		window = uint64(l.Window)<<windowShift | windowFine
	}
	return binary.AppendUvarint(b, window|uint64(fields.Flag(l.Fixed))*windowFixed)
}

func appendRow(b []byte, r core.Row) []byte {
	b = binary.AppendUvarint(b, uint64(r.Granted))
	b = binary.AppendUvarint(b, uint64(r.Used))
	return binary.AppendUvarint(b, uint64(r.Returned))
}

func appendUses(b []byte, uses []core.Uses) []byte {
	b = binary.AppendUvarint(b, uint64(len(uses)))
	before := core.Stamp(0)
	for _, u := range uses {
		b = binary.AppendVarint(b, int64(before)-int64(u.Age))
		b = binary.AppendUvarint(b, uint64(u.N))
		before = u.Age
	}
	return b
}

func appendTake(b []byte, t *core.Take, termID uint64) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(t.From))
	b = binary.AppendVarint(b, int64(t.TermID-termID))
	b = binary.AppendUvarint(b, t.Seq)
	b = appendRow(b, t.Row)
	b = binary.AppendUvarint(b, uint64(t.Want-core.ReportOnly)<<1|uint64(fields.Flag(t.Complete)))
	uses := slices.Clip(t.Uses)
	if t.Spent > 0 {
		uses = append(uses, core.Uses{Age: core.Stamp(t.Spent)})
	}
	if t.Spent > 0 || t.Most > 0 {
		uses = append(uses, core.Uses{Age: core.Stamp(t.Most)})
	}
	return appendUses(b, uses)
}

// Flags that are added to the verdict.
const (
	replyToTake        = 0x80 // the reply goes to the sender of the take
	replyHasHeld       = 0x40
	replyHasWrittenOff = 0x20
)

func appendReply(b []byte, r *core.Reply, termID uint64, t *core.Take) []byte {
	verdict := byte(r.Verdict) | fields.Flag(r.Held > 0)*replyHasHeld | fields.Flag(r.WrittenOff > 0)*replyHasWrittenOff
	if r.To == t.From {
		b = append(b, verdict|replyToTake)
	} else {
		b = binary.LittleEndian.AppendUint64(append(b, verdict), uint64(r.To))
	}
	for _, n := range []int64{int64(r.TermID - termID), int64(r.Seq - t.Seq), r.Granted - t.Row.Granted} {
		b = binary.AppendVarint(b, n)
	}
	for _, n := range []uint64{uint64(r.Pool), uint64(r.Wait), uint64(r.Reset), uint64(len(r.Holders))} {
		b = binary.AppendUvarint(b, n)
	}
	for _, h := range r.Holders {
		b = binary.LittleEndian.AppendUint64(b, uint64(h))
	}
	if r.Held > 0 {
		b = binary.AppendUvarint(b, uint64(r.Held))
	}
	if r.WrittenOff > 0 {
		b = binary.AppendUvarint(b, uint64(r.WrittenOff))
	}
	return b
}

// Parse reads a message. It keeps nothing of b.
func Parse(b []byte) (m Message, err error) {
	r := wireReader{fields.Of(b)}
	if r.Byte() != wireVersion {
		return m, ErrMessage
	}
	m.Kind = MessageKind(r.Byte())
	flags := r.Byte()
	m.RedisUp = flags&flagRedisUp != 0
	m.MayVote = flags&flagMayVote != 0
	m.Presented = flags&flagPresented != 0
	m.Transferred = m.Kind != MsgRecall && flags&flagTransferred != 0
	m.All = m.Kind == MsgRecall && flags&flagAll != 0
	m.TermID = r.uvarint(1 << 62)
	switch {
	case m.Kind == MsgPing || m.Kind == MsgPong:
		m.Witnessed = flags&flagWitnessed != 0
		m.SentNS = r.Varint()
		m.Incarnation = core.Incarnation(r.Uint64())
		if len(r.Rest()) > 0 {
			m.Status = r.status()
		}
	case m.Kind == MsgTerm:
		m.Term = r.term()
		m.Term.Witnessed = flags&flagWitnessed != 0
		m.Term.CompleteWitnessed = flags&flagCompleteWitnessed != 0
		if flags&flagHasRevision != 0 {
			m.Term.Revision = r.uvarint(1 << 62)
		}
	case m.Kind == MsgRelay:
		m.Relay = r.relay()
	case m.Kind == MsgTallies:
		m.Tallies = r.tallies()
	case m.Kind == MsgRollCall || m.Kind == MsgRollReply:
		m.RollCall = r.rollCall()
	case m.Kind < MsgTake || m.Kind > MsgKnown:
		return m, ErrMessage
	default:
		for range r.count(maxItems, 16) {
			m.Items = append(m.Items, r.item(m.Kind, m.TermID))
			if r.Bad() {
				break
			}
		}
	}
	if r.Bad() || len(r.Rest()) > 0 {
		return Message{}, ErrMessage
	}
	return m, nil
}

// wireReader reads the fields of a message.
type wireReader struct{ fields.Reader }

func (r *wireReader) bool() bool { return r.Byte() == 1 }
func (r *wireReader) key() Key   { return Key{r.Uint64(), r.Uint64()} }

// uvarint reads a number, and fails above most.
func (r *wireReader) uvarint(most uint64) uint64 { return r.atMost(r.Uvarint(), most) }

// above reads a number that is written as its difference from base, and fails above most.
func (r *wireReader) above(base, most uint64) uint64 { return r.atMost(base+uint64(r.Varint()), most) }

func (r *wireReader) atMost(n, most uint64) uint64 {
	if n > most {
		r.Fail()
		return 0
	}
	return n
}

// count reads the number of items that follow, each of at least so many bytes.
func (r *wireReader) count(most, bytes int) int {
	return int(r.atMost(r.uvarint(uint64(most)), uint64(len(r.Rest())/bytes)))
}

func (r *wireReader) tokens() int64     { return int64(r.uvarint(maxTokens)) }
func (r *wireReader) stamp() core.Stamp { return core.Stamp(r.uvarint(1<<31 - 1)) }

func (r *wireReader) term() *Term {
	d := &Term{ID: r.uvarint(1 << 62), By: Authority(r.Byte())}
	if d.By > ByOwners {
		r.Fail()
	}
	for _, list := range []*[]uint32{&d.Voters, &d.PreviousVoters} {
		for range r.count(maxNames, 4) {
			*list = append(*list, r.Uint32())
		}
	}
	for _, list := range []*[]Member{&d.Owners, &d.CompleteOwners} {
		for range r.count(maxNames, 8) {
			*list = append(*list, Member(r.Uint64()))
		}
	}
	return d
}

func (r *wireReader) rollCall() *RollCall {
	c := &RollCall{Roster: r.Uint64(), SentNS: r.Varint()}
	c.HeardNS = c.SentNS - r.Varint()
	c.EchoNS = r.Varint()
	return c
}

// relay reads the rest of the message.
func (r *wireReader) relay() *Relay {
	relay := &Relay{From: Member(r.Uint64()), To: Member(r.Uint64())}
	inner := r.Bytes(len(r.Rest()))
	if len(inner) < 2 || MessageKind(inner[1]) == MsgRelay {
		r.Fail()
		return nil
	}
	var err error
	if relay.Message, err = Parse(inner); err != nil {
		r.Fail()
	}
	return relay
}

func (r *wireReader) item(kind MessageKind, termID uint64) (it Item) {
	it.Key = r.key()
	switch kind {
	case MsgTake:
		it.Limit, it.Take = r.limit(), r.take(termID)
	case MsgCopy:
		it.Limit, it.Take = r.limit(), r.take(termID)
		it.Reply = r.reply(termID, &it.Take)
	case MsgGrant:
		it.Reply = r.reply(termID, &core.Take{})
	case MsgCopied:
		it.Reply.To = core.Incarnation(r.Uint64())
		it.Reply.Seq = r.uvarint(1 << 62)
	case MsgRows, MsgInquiry, MsgKnown:
		it.Limit = r.limit()
		it.Rows = r.rows()
	}
	return it
}

func (r *wireReader) status() Status {
	flags := r.Byte()
	s := Status{
		Leaving: flags&statusLeaving != 0, Complete: flags&statusComplete != 0, Presenting: flags&statusPresenting != 0,
		Redis: r.Uint64(),
	}
	if flags&statusHasRevision != 0 {
		s.Revision = r.uvarint(1 << 62)
	}
	return s
}

func (r *wireReader) rows() (rows []core.PortableRow) {
	for range r.count(maxRows, 8) {
		rows = append(rows, core.PortableRow{
			Incarnation: Member(r.Uint64()), Row: r.row(), Seq: r.uvarint(1 << 62), Reclaimed: r.bool(), Uses: r.uses(),
		})
	}
	return rows
}

func (r *wireReader) limit() (l Limit) {
	l.Tokens, l.Version = r.tokens(), r.uvarint(1<<63-1)
	window := r.uvarint(uint64(longestWindow)<<windowShift | windowFixed | windowFine)
	l.Fixed = window&windowFixed != 0
	l.Window = time.Duration(window >> windowShift)
	if window&windowFine == 0 {
		if l.Window > longestWindow/time.Millisecond {
			r.Fail()
		}
		l.Window *= time.Millisecond
	}
	if l.Tokens < 1 || l.Window < time.Millisecond {
		r.Fail()
	}
	return l
}

// row reads a row, and fails if more was used or returned than granted.
func (r *wireReader) row() core.Row {
	row := core.Row{Granted: r.tokens(), Used: r.tokens(), Returned: r.tokens()}
	if row.Held() < 0 {
		r.Fail()
	}
	return row
}

func (r *wireReader) uses() (uses []core.Uses) {
	before := int64(0)
	for range r.count(maxUses, 2) {
		before -= r.Varint()
		if before < 0 || before >= 1<<31 {
			r.Fail()
			break
		}
		uses = append(uses, core.Uses{Age: core.Stamp(before), N: int64(r.uvarint(1<<32 - 1))})
	}
	return uses
}

func (r *wireReader) take(termID uint64) (t core.Take) {
	t.From = core.Incarnation(r.Uint64())
	t.TermID = r.above(termID, 1<<62)
	t.Seq = r.uvarint(1 << 62)
	t.Row = r.row()
	want := r.uvarint(maxTokens << 1)
	t.Complete = want&1 != 0
	t.Want = int64(want>>1) + core.ReportOnly
	t.Uses = r.uses()
	for _, number := range []*int64{&t.Most, &t.Spent} {
		if last := len(t.Uses) - 1; last >= 0 && t.Uses[last].N == 0 {
			*number = int64(t.Uses[last].Age)
			t.Uses = t.Uses[:last]
		}
	}
	return t
}

func (r *wireReader) reply(termID uint64, t *core.Take) (p core.Reply) {
	verdict := r.Byte()
	p.To = t.From
	if verdict&replyToTake == 0 {
		p.To = core.Incarnation(r.Uint64())
	}
	p.Verdict = core.Verdict(verdict &^ (replyToTake | replyHasHeld | replyHasWrittenOff))
	if p.Verdict > core.Reclaimed {
		r.Fail()
	}
	p.TermID = r.above(termID, 1<<62)
	p.Seq = r.above(t.Seq, 1<<62)
	p.Granted = int64(r.above(uint64(t.Row.Granted), maxTokens))
	p.Pool = r.tokens()
	p.Wait = r.stamp()
	p.Reset = r.stamp()
	for range r.count(maxNames, 8) {
		p.Holders = append(p.Holders, core.Incarnation(r.Uint64()))
	}
	slices.Sort(p.Holders)
	if verdict&replyHasHeld != 0 {
		p.Held = r.tokens()
	}
	if verdict&replyHasWrittenOff != 0 {
		p.WrittenOff = r.tokens()
	}
	return p
}
