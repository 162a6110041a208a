package core

import (
	"cmp"
	"slices"
)

// Incarnation names one run of a node, as a holder of tokens. A restarted node is a new incarnation, so that
// nothing that the earlier one returned or lost can come back.
type Incarnation uint64

// Row is what happened between an authority and one incarnation since the incarnation began to use the key (see
// restart.go). Each number only grows, so of two copies the greater number is the newer one, field by field, and
// messages may be lost, repeated or overtaken. The only exception is in recorded.go.
type Row struct {
	Granted  int64 // tokens granted
	Used     int64 // of those, used and reported
	Returned int64 // of those, given back
}

// Held is H: the tokens that the incarnation may still spend, as far as the row knows.
func (r Row) Held() int64 { return r.Granted - r.Used - r.Returned }

// Merge is the newer of two copies of a row. It is commutative, associative and
// idempotent.
func (r Row) Merge(o Row) Row {
	return Row{
		Granted:  max(r.Granted, o.Granted),
		Used:     max(r.Used, o.Used),
		Returned: max(r.Returned, o.Returned),
	}
}

// Uses are N uses, none of them younger than Age ticks of the sender's clock when it sent them. Messages have
// ages and not stamps, because nodes share no clock.
type Uses struct {
	Age Stamp
	N   int64
}

// Take is what an incarnation reports to its authority: its side of the row, when its unreported uses
// happened, and how many tokens it wants.
type Take struct {
	From   Incarnation
	TermID uint64
	// Seq rises with every Take of the incarnation. A Take with the same Seq is a repetition and gets the
	// same Reply.
	Seq  uint64
	Row  Row
	Uses []Uses // the newest uses of Row.Used, oldest first; may reach back further than needed
	// Complete says that Uses are all that are still inside the window.
	Complete bool
	// Want is how many tokens the incarnation lacks. 0 asks for its share, for later use. ReportOnly asks for
	// none.
	Want int64
	// Most bounds the share, but not Want. 0: there is no bound.
	Most int64
	// Spent is how much is used at least, by a record that outlasts all tables. The authority counts what it lacks of
	// that before it grants.
	Spent int64
}

// ReportOnly is the Want of a Take that only reports or returns.
const ReportOnly = -1

// Verdict is how the authority treated a Take.
type Verdict uint8

// The verdicts.
const (
	Served Verdict = iota
	// Closed: the report was recorded, and nothing is granted for Wait ticks. When Wait is 0, the incarnation
	// has not heard of an earlier grant. Another authority may not have known of that grant either, and may
	// have granted the same tokens to others. So these tokens go back, and the incarnation asks again.
	Closed
	// Unknown: the authority does not know the incarnation, and Uses do not reach back far enough. The
	// incarnation sends its row and its whole log.
	Unknown
	// OtherTerm: the authority is in another term, which the reply names. The incarnation sends it its row
	// and its whole log.
	OtherTerm
	// Reclaimed: the authority has reclaimed what the incarnation held. It must not spend, and goes on as a
	// new incarnation.
	Reclaimed
)

// Reply answers a Take.
type Reply struct {
	To      Incarnation
	TermID  uint64
	Seq     uint64
	Verdict Verdict
	Granted int64 // the new Row.Granted
	Pool    int64 // left in the pool
	// Held and WrittenOff are the result of Table.Totals; 0 when the authority does not say. Serve leaves them to its
	// caller, because the stored reply to a repeated take would have old numbers.
	Held, WrittenOff int64
	// Holders are others that could return tokens, at most MaxHolders; when less was granted than wanted, or no share.
	Holders []Incarnation
	// Wait is the ticks until Want fits if nobody returns tokens. It is 0 when Want was granted, and when
	// only returned tokens can help.
	Wait Stamp
	// Reset is the ticks until the next used token comes back; 0 when none is used.
	Reset Stamp
}

// MaxHolders bounds Reply.Holders.
const MaxHolders = 8

// Table is the allocation table of one key at its authority: the account, and a row for each incarnation. A
// node that is alone needs only the Account.
//
// Invariant, after every method: Account.Held is the sum of the rows' Held, and each row's Held is at least
// what its incarnation can still spend.
//
// Methods ignore messages that are older than what they know. Use a Table from one goroutine at a time.
type Table struct {
	Account
	TermID uint64
	rows   []*tableRow // one for each incarnation: the folded ones by name (see fold.go), then the others in any order
	folded int32       // the number of folded rows
	swept  Stamp       // when stale ones were last dropped from them
	// Closed is for how many ticks from now nothing is granted; 0: grants are allowed.
	Closed Stamp
	// Lenient returns the tokens of a dead incarnation to the pool instead of writing them off.
	Lenient   bool
	foldSaved bool // UnsavedRows has returned all folded rows
	// Dead, if set, reports whether an incarnation certainly no longer spends. What it holds is reclaimed
	// or written off when others want it.
	Dead func(Incarnation) bool

	lost *Log // the part of the account's log that WriteOffFree has put there; nil: none
}

type tableRow struct {
	incarnation Incarnation
	Row
	seq        uint64
	reply      *Reply // the last one given here; nil when that was long ago
	seen       Stamp  // or when its tokens were written off
	reclaimed  bool
	writtenOff bool // see write_off.go
	saved      bool // UnsavedRows has returned it since it was folded
	// log has the incarnation's own part of the account's log, in fewer runs. Another authority gets it when
	// the incarnation itself can no longer report.
	log Log
}

// rowRuns bounds the runs of one incarnation's log. A new authority has only this log of an incarnation that has ended,
// so its uses stay too long by the length of a run. With 8 runs, a tenant at 80 % of its quota would be refused after
// all nodes have been replaced within one window.
const rowRuns = 32

// Serve merges what t reports and grants what it wants, as far as the pool allows. ok is false when t is
// older than what is known; it then gets no reply. maxRuns bounds the runs of the log.
func (g *Table) Serve(now Stamp, l Limit, t Take, maxRuns int) (r Reply, ok bool) {
	g.Expire(now, l)
	g.endWriteOffs(now, l)
	r = Reply{To: t.From, TermID: g.TermID, Seq: t.Seq}
	if t.TermID != g.TermID {
		r.Verdict = OtherTerm
		return r, true
	}
	if t.From == Recorded {
		g.mergeStandIn(now, l, t, maxRuns)
		return Reply{}, false
	}
	row, outdated := g.currentRow(now, l, t.From, t.Seq)
	switch {
	case outdated:
		return Reply{}, false
	case row == nil && !t.Complete && t.Row.Used > total(t.Uses):
		r.Verdict = Unknown
		return r, true
	case row == nil:
		row = g.row(t.From)
	case row.reclaimed:
		r.Verdict = Reclaimed
		return r, true
	case t.Seq <= row.seq && t.Complete && row.Merge(t.Row) != row.Row:
		// Several nodes report for an incarnation that has ended, and each may know something else.
		g.merge(now, l, row, t, maxRuns)
		g.fold(now, l, row)
		return Reply{}, false
	case t.Seq == row.seq && row.reply != nil && row.reply.Seq == t.Seq:
		return *row.reply, true
	case t.Seq <= row.seq: // or another authority has answered it
		return Reply{}, false
	}
	g.merge(now, l, row, t, maxRuns)
	g.Expire(now, l) // the incarnation may have a longer window
	row.seq, row.seen = t.Seq, now
	row.writtenOff = false
	var reported *tableRow
	if t.Want == ReportOnly {
		reported = row
	}
	if g.Closed > 0 || t.Row.Granted < row.Granted {
		t.Want, r.Verdict = ReportOnly, Closed
	}
	if t.Want != ReportOnly {
		g.countSpent(now, l, t.Spent, maxRuns)
	}
	if t.Want > g.Pool(l) && g.Closed == 0 { // until then, the last uses of the dead may be on their way
		g.reclaimDead(now, t.From)
	}
	granted := int64(0)
	if t.Want != ReportOnly {
		granted = g.Grant(l, t.Want, t.Most, g.activeHolders(now, l))
	}
	row.Granted += granted
	r.Granted = row.Granted
	r.Pool = max(0, g.Pool(l))
	emptyShare := t.Want == 0 && granted == 0
	if granted < t.Want || emptyShare {
		r.Holders = g.otherHolders(t.From)
	}
	if granted < t.Want {
		if at, ok := g.Fits(l, t.Want-granted); ok {
			r.Wait = l.Wait(now, at)
		} else {
			r.Wait = g.writeOffsEnd(now, l, t.Want-granted)
		}
	}
	if r.Verdict == Closed && t.Row.Granted == row.Granted {
		r.Wait = g.Closed
	}
	if at, ok := g.Log.Oldest(); ok {
		r.Reset = l.Wait(now, at)
	}
	row.reply = &r
	g.fold(now, l, reported)
	return r, true
}

// find returns the row of an incarnation, nil when there is none.
func (g *Table) find(from Incarnation) *tableRow {
	for _, row := range g.open() {
		if row.incarnation == from {
			return row
		}
	}
	if at, found := g.searchFolded(from); found {
		return g.rows[at]
	}
	return nil
}

// stale reports whether the row holds nothing, and its incarnation was not heard of for longer than a window.
func (r *tableRow) stale(now Stamp, l Limit) bool {
	return r.Held() == 0 && now-r.seen > l.Span+l.Ends+l.recent() && !now.Before(r.seen)
}

// active reports whether the incarnation has asked recently, and may do so again.
func (r *tableRow) active(now Stamp, l Limit) bool {
	return !r.reclaimed && !r.writtenOff && now-r.seen < l.recent()
}

// Prune drops stale rows, folds idle ones, and reports whether the table is empty.
func (g *Table) Prune(now Stamp, l Limit) (empty bool) {
	g.Expire(now, l)
	g.endWriteOffs(now, l)
	g.dropStale(now, l)
	g.fold(now, l, nil)
	return len(g.rows) == 0 && g.Log.Used() == 0
}

// ForgetReplies drops replies that no incarnation will ask for again: after that time it sends a new Take
// instead of a repetition.
func (g *Table) ForgetReplies(now Stamp, l Limit) {
	for _, row := range g.open() {
		if now-row.seen > l.recent() && !now.Before(row.seen) {
			row.reply = nil
		}
	}
}

func total(uses []Uses) (n int64) {
	for _, u := range uses {
		n += u.N
	}
	return n
}

// Learn merges what an incarnation reports, without granting. An authority that is new or has lost its memory
// learns so what is used and held. It ignores term and sequence, because rows merge in any order.
func (g *Table) Learn(now Stamp, l Limit, t Take, maxRuns int) {
	g.Expire(now, l)
	if t.From == Recorded {
		g.mergeStandIn(now, l, t, maxRuns)
		return
	}
	if _, outdated := g.currentRow(now, l, t.From, t.Seq); outdated {
		return
	}
	if row := g.row(t.From); !row.reclaimed {
		g.merge(now, l, row, t, maxRuns)
		row.seq, row.seen = max(row.seq, t.Seq), now
		g.fold(now, l, row)
	}
}

// merge adds what t knows and row does not.
func (g *Table) merge(now Stamp, l Limit, row *tableRow, t Take, maxRuns int) {
	g.unfold(row)
	row.log.Expire(now, l.Span)
	next := row.Merge(t.Row)
	// Tokens that were returned in the name of a dead incarnation may turn out to have been used.
	next.Granted = max(next.Granted, next.Used+next.Returned)
	// Tokens that the authority had forgotten, and that the incarnation has.
	g.Held += next.Granted - row.Granted
	fresh := next.Used - row.Used
	old := total(t.Uses) - fresh // the uses in t that were known already
	for _, u := range t.Uses {
		n := u.N - min(u.N, max(0, old))
		old -= u.N
		fresh -= n
		// These uses are not younger than the end of the present tick.
		g.use(row, now+1-u.Age, n, maxRuns)
	}
	if t.Complete {
		g.Return(fresh) // they have left the window
	} else {
		g.use(row, now+1, fresh, maxRuns) // of unknown age, so they count as the youngest possible
	}
	g.Return(next.Returned - row.Returned)
	row.Row = next
	g.shrinkStandIn(now, l, maxRuns)
}

// use is Account.Use for stamps in any order.
func (g *Table) use(row *tableRow, at Stamp, n int64, maxRuns int) {
	g.Held -= n
	if g.Held < 0 {
		panic("BUG: more tokens used than held")
	}
	g.put(row, at, n, maxRuns)
}

// put records uses of an incarnation.
func (g *Table) put(row *tableRow, at Stamp, n int64, maxRuns int) {
	g.Log.Put(at, uint32(n), maxRuns)
	row.log.Put(at, uint32(n), min(maxRuns, rowRuns))
}

// Row returns what is known of an incarnation.
func (g *Table) Row(from Incarnation) Row {
	if row := g.find(from); row != nil {
		return row.Row
	}
	return Row{}
}

// row returns the open row of an incarnation, and makes it if there is none.
func (g *Table) row(from Incarnation) *tableRow {
	row := g.find(from)
	if row == nil {
		row = &tableRow{incarnation: from}
		g.rows = append(g.rows, row)
	}
	g.unfold(row)
	return row
}

// activeHolders is the number of incarnations that have asked recently.
func (g *Table) activeHolders(now Stamp, l Limit) int {
	n := 0
	for _, row := range g.open() {
		if row.active(now, l) {
			n++
		}
	}
	return n
}

// otherHolders lists the incarnations other than from that hold the most tokens, in the order of their names.
func (g *Table) otherHolders(from Incarnation) (list []Incarnation) {
	var rows []*tableRow
	for _, row := range g.open() {
		if row.incarnation != from && !row.reclaimed && !row.writtenOff && row.Held() != 0 {
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, func(a, b *tableRow) int {
		return cmp.Or(cmp.Compare(b.Held(), a.Held()), cmp.Compare(a.incarnation, b.incarnation))
	})
	for _, row := range rows[:min(len(rows), MaxHolders)] {
		list = append(list, row.incarnation)
	}
	slices.Sort(list)
	return list
}
