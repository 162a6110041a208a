package lease

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"sluice/internal/fields"
	"sluice/limiter/core"
)

// A node writes its own rows and its allocation tables to a journal. The next process loads both into its tables, and
// the transfer of its first term brings them to the authority, like the rows of any incarnation that has ended. Rows
// merge in any order, so neither the order of records matters, nor how old a journal is. A record may have only some
// rows of its table: a folded row is written once, and again in each checkpoint.
//
// No request waits for the disk. A lease is written within a tick once this node's part of 1 % of the quota is used and
// not written, and everything else within saveEvery.
//
// The format, with the fields of wire.go. A chunk has records until its end:
//
//	chunk:  length  monoNS  unixNS  records
//	lease:  'o'  key (16)  limit  rows of this node's incarnations
//	table:  'b'  key (16)  limit  rows
//	term:   't'  ID  identity of Redis (8)  witnessed (1)  owners: count, and of each: name (8)
const (
	savedLease = 'o'
	savedTable = 'b'
	savedTerm  = 't'
)

const (
	saveEvery = time.Second
	// recordsEach bounds the time for one chunk to a millisecond or two. recordBytes does so for large tables.
	recordsEach = 1024
	recordBytes = 1 << 20
	// restoreWithin is how long after its start a node with saved counts does without its own share, which knows
	// nothing of them.
	restoreWithin = 15 * time.Second
)

// saving says how soon a lease must be written.
type saving uint8

const (
	saved saving = iota
	saveLater
	saveNow
)

// journal knows what has changed since it was written.
type journal struct {
	o              *Options
	cluster        cluster
	urgent, leases queue
	tables         []*keyTable
	drainedNS      int64 // when nothing was left to write
	term           savedAuthority
}

// savedAuthority is who had the allocation tables.
type savedAuthority struct {
	termID    uint64
	redis     uint64   // its identity; 0: owners
	owners    []Member // after a start, until the first term is complete
	witnessed bool
}

// formerLife is what a node knows of the time before its start.
type formerLife struct {
	savedAuthority
	incarnations []core.Incarnation // of this node, whose own rows the journal has

	loaded    bool // the journal had counts
	loadedNS  int64
	restored  bool   // an authority has been ready since
	noTerm    streak // a majority is in touch, and nobody knows a term
	coldStart bool   // no authority has outlasted the nodes
}

// restoring reports whether saved counts are on their way to the first authority.
func (v *view) restoring(now Instant) bool {
	return v.former.loaded && !v.former.restored && now.since(v.former.loadedNS) < restoreWithin
}

// forgetFormerOwners is called when the first term after a start is complete.
func (v *view) forgetFormerOwners() { v.former.owners = nil }

// leaseChanged notes that the row of a lease has changed.
func (j *journal) leaseChanged(l *lease, urgent bool) {
	switch {
	case !j.o.Saves || l.unsaved == saveNow || l.bucket.Reusable():
	case urgent:
		l.unsaved = saveNow
		j.urgent = append(j.urgent, l)
	case l.unsaved == saved:
		l.unsaved = saveLater
		j.leases = append(j.leases, l)
	}
}

// leaseUsed is leaseChanged after uses.
func (j *journal) leaseUsed(l *lease) {
	unsaved := uint32(l.account.Row().Used) - l.savedUses
	j.leaseChanged(l, int64(unsaved) >= j.unsavedMost(l.limit()))
}

// unsavedMost is this node's part of the 1 % of a quota that a power cut may cost.
func (j *journal) unsavedMost(limit Limit) int64 {
	return limit.Tokens / 100 / int64(max(1, j.cluster.size(), j.o.Nodes))
}

func (j *journal) tableChanged(k *keyTable) {
	if j.o.Saves && !k.unsaved {
		k.unsaved = true
		j.tables = append(j.tables, k)
	}
}

// AppendUnsaved appends a chunk with changes that are due, if there are any. With all, every change is due; call it
// until it appends nothing then.
func (n *Node) AppendUnsaved(b []byte, now Instant, all bool) []byte {
	j := n.journal
	var records []byte
	if n.noteAuthority() {
		records = j.term.append(records)
	}
	due := all || now.since(j.drainedNS) >= saveEvery
	for left := recordsEach; left > 0 && len(records) < recordBytes; left-- {
		var l *lease
		switch {
		case len(j.urgent) > 0:
			l = j.urgent.pop()
		case due && len(j.leases) > 0:
			l = j.leases.pop()
		case due && len(j.tables) > 0:
			k := j.tables[0]
			records = k.appendSaved(records, k.UnsavedRows(k.at(now)))
			k.unsaved = false
			j.tables[0] = nil
			j.tables = j.tables[1:]
			continue
		default:
			if due {
				j.drainedNS = now.MonoNS
			}
			return appendChunk(b, now, records)
		}
		if l.unsaved == saved { // it was in both queues
			left++
			continue
		}
		records = l.appendSaved(records, now)
		l.unsaved = saved
	}
	return appendChunk(b, now, records)
}

// noteAuthority updates journal.term when a term has begun to grant, and reports whether it has changed.
func (n *Node) noteAuthority() bool {
	next := savedAuthority{termID: n.termID, redis: n.redis.identity}
	was := &n.journal.term
	if n.ownersRule() {
		next = savedAuthority{termID: n.takeover.completeTermID, owners: n.term.Owners, witnessed: n.term.Witnessed}
	}
	unchanged := next.termID == was.termID && next.redis == was.redis
	if unchanged || next.termID != n.termID || !n.former.restored {
		return false
	}
	if !n.ownersRule() && !n.transfer.done() {
		return false // the next process would rely on rows that Redis may lack: see sameRedisAsBefore
	}
	*was = next
	return true
}

// Checkpoint is a position in all that a node saves. The zero value is the beginning.
type Checkpoint struct {
	begun          bool
	leases, tables int // how many are left, from the start of their lists: dropping moves only the last entry
}

// AppendCheckpoint appends the next chunk of all that the node saves, and reports whether it is the last one.
func (n *Node) AppendCheckpoint(b []byte, now Instant, at *Checkpoint) (_ []byte, last bool) {
	var records []byte
	if !at.begun {
		*at = Checkpoint{begun: true, leases: len(n.leases.list), tables: len(n.tables.list)}
		records = n.journal.term.append(records)
	}
	at.leases = min(at.leases, len(n.leases.list))
	at.tables = min(at.tables, len(n.tables.list))
	for left := min(recordsEach, at.leases+at.tables); left > 0 && len(records) < recordBytes; left-- {
		if at.leases == 0 {
			at.tables--
			k := n.tables.list[at.tables]
			records = k.appendSaved(records, k.rows(now, nil))
			continue
		}
		at.leases--
		l := n.leases.list[at.leases]
		if !l.bucket.Reusable() && (l.account.Used() > 0 || l.account.Tokens() > 0 || l.former != nil) {
			records = l.appendSaved(records, now)
		}
	}
	return appendChunk(b, now, records), at.leases+at.tables == 0
}

func appendChunk(b []byte, now Instant, records []byte) []byte {
	if len(records) == 0 {
		return b
	}
	head := binary.AppendVarint(binary.AppendVarint(nil, now.MonoNS), now.UnixNS)
	b = binary.AppendUvarint(b, uint64(len(head)+len(records)))
	return append(append(b, head...), records...)
}

func (l *lease) appendSaved(b []byte, now Instant) []byte {
	l.sync(now) // later uses have the age 0, which is right within the moment that this takes
	tick := l.limit().Stamp(now)
	var rows []core.PortableRow
	for _, former := range l.former.all() {
		rows = append(rows, former.Portable(tick))
	}
	rows = append(rows, l.account.Portable(tick))
	l.savedUses = uint32(l.account.Row().Used)
	return appendRows(appendLimit(appendKey(append(b, savedLease), l.key), l.limit()), rows)
}

// appendSaved appends a record with rows of the table, if there are any.
func (k *keyTable) appendSaved(b []byte, rows []core.PortableRow) []byte {
	if len(rows) == 0 {
		return b
	}
	return appendRows(appendLimit(appendKey(append(b, savedTable), k.key), k.limit()), rows)
}

func (a *savedAuthority) append(b []byte) []byte {
	b = binary.AppendUvarint(append(b, savedTerm), a.termID)
	b = binary.LittleEndian.AppendUint64(b, a.redis)
	b = binary.AppendUvarint(append(b, fields.Flag(a.witnessed)), uint64(len(a.owners)))
	for _, m := range a.owners {
		b = binary.LittleEndian.AppendUint64(b, uint64(m))
	}
	return b
}

var errSaved = errors.New("limiter: saved counts cannot be read")

// Load merges chunks that an earlier process has saved into the allocation tables. since tells how long ago a moment of
// that process is. After an error, the records before it have been loaded. Loaded must follow the last call.
func (n *Node) Load(now Instant, chunks []byte, since func(then Instant) time.Duration) error {
	all := wireReader{fields.Of(chunks)}
	for len(all.Rest()) > 0 {
		r := wireReader{fields.Of(all.Bytes(all.count(len(chunks), 1)))}
		passed := max(0, since(Instant{MonoNS: r.Varint(), UnixNS: r.Varint()}))
		for !r.Bad() && len(r.Rest()) > 0 {
			n.loadRecord(now, &r, passed)
		}
		if r.Bad() || all.Bad() {
			return errSaved
		}
	}
	return nil
}

func (n *Node) loadRecord(now Instant, r *wireReader, passed time.Duration) {
	kind := r.Byte()
	if kind == savedTerm {
		a := savedAuthority{termID: r.uvarint(1 << 62), redis: r.Uint64(), witnessed: r.bool()}
		for range r.count(maxNames, 8) {
			a.owners = append(a.owners, Member(r.Uint64()))
		}
		if !r.Bad() {
			n.former.savedAuthority = a
		}
		return
	}
	if kind != savedLease && kind != savedTable {
		r.Fail()
	}
	it := Item{Key: r.key(), Limit: r.limit(), Rows: r.rows()}
	// A record that has outlasted its window still corrects the rows of earlier ones with a longer window.
	k, expired := n.tables.get(it.Key), passed > it.Limit.Window
	if r.Bad() || (expired && k == nil) {
		return
	}
	if k != nil && (expired || it.Limit.Window < k.limit().Window) && k.limit().yieldsTo(it.Limit, now) {
		it.Limit.Version = k.limit().Version // so the longer window stays, which a later record may bring back
	}
	it.Rows = slices.DeleteFunc(it.Rows, func(row core.PortableRow) bool {
		return row.Row == core.Row{} || (expired && k.Row(row.Incarnation) == core.Row{})
	})
	for _, row := range it.Rows {
		for i := range row.Uses {
			row.Uses[i].Age = min(row.Uses[i].Age+core.Stamp(passed/it.Limit.Tick()), 1<<30)
		}
		if kind == savedLease && !slices.Contains(n.former.incarnations, row.Incarnation) {
			n.former.incarnations = append(n.former.incarnations, row.Incarnation)
		}
	}
	if len(it.Rows) > 0 {
		n.tables.merge(now, it)
		n.former.loaded = true
	}
}

// Loaded ends what Load has begun.
func (n *Node) Loaded(now Instant) {
	n.former.loadedNS = now.MonoNS
	n.former.restored = n.former.restored || n.mayVote // the successor of an upgrade has an authority
	if n.journal.term.termID == 0 {
		n.journal.term = n.former.savedAuthority
	}
	for _, k := range n.journal.tables { // the first checkpoint has them
		k.unsaved = false
	}
	n.journal.tables = nil
	if n.o.Available {
		n.releaseFormer(func(Limit) int64 { return 0 })
	}
	if n.termID != 0 && !n.inherited {
		n.transfer.restart()
	}
}

// noteColdStart notices that all nodes have started anew, and that no Redis remembers them. The journals are then all
// that is known. So the strict mode writes off only what they may lack, instead of whole leases.
func (n *Node) noteColdStart(now Instant) {
	f := &n.former
	if f.coldStart || n.termID != 0 {
		return
	}
	inTouch := n.nodesWith(func(p *peer) bool { return p.inTouch(now) })
	remembers := n.redis.termID != 0 || slices.ContainsFunc(n.peers, func(p *peer) bool { return p.termID != 0 })
	majority := isQuorum(len(inTouch), max(n.o.Nodes, len(n.members)), false)
	if f.noTerm.observe(now, majority && !remembers) > routeFor { // a node with a term has answered by then
		f.coldStart = true
		n.releaseFormer(n.journal.unsavedMost)
		if !n.o.Available { // there, the first checkpoint has the release
			n.saveFormer()
		}
	}
}

// saveFormer has the tables with rows of this node's former incarnations written at once. A checkpoint does not say
// whose rows they are, so the next process could not release their tokens again.
func (n *Node) saveFormer() {
	for _, k := range n.tables.list {
		hasRow := func(r core.Incarnation) bool { return k.Row(r) != core.Row{} }
		if slices.ContainsFunc(n.former.incarnations, hasRow) {
			n.journal.tableChanged(k)
			n.journal.drainedNS = never
		}
	}
}

// releaseFormer returns the tokens that this node's former incarnations held, except for so many of each key.
func (n *Node) releaseFormer(keep func(Limit) int64) {
	for _, k := range n.tables.list {
		for _, r := range n.former.incarnations {
			k.Release(r, keep(k.limit()))
			k.Disclaim(r, k.limit().Tokens) // a grant may have been on its way at the end
		}
	}
}
