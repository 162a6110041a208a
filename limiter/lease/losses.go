package lease

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"sluice/internal/fields"
	"sluice/limiter/core"
)

// losses remembers when the allocation tables may have missed uses. In the strict mode, an owner then writes off all free
// tokens of a key that may be concerned, as of that moment. It does so when it is first asked for the key. That
// may be in a later term, in which another node owns the key. So losses are remembered for the longest window, and
// each term begins with sending them to all owners, since one may have joined after the loss.
//
// There are two causes. Too many owners may have ended before other nodes had what they knew. Or an incarnation has
// reached Redis but no other node, and has gone on spending without a copy. When Redis fails, too, the owners know of
// that, because Redis had told them that the incarnation was alive while they did not hear it. They grant nothing
// before it has fenced itself. The loss lasts until the incarnation, or its successor, is back and has sent its rows.
type losses struct {
	o             *Options
	view          *view
	list          []loss
	partitionedNS map[core.Incarnation]int64 // when an incarnation last gave a sign of life to Redis only
	liftedNS      int64                      // an operator has lifted the losses before this moment; 0: none
}

// loss is a loss of owners.
type loss struct {
	owners []Member // Term.CompleteOwners at that time
	lost   []Member // those of them that ended
	atNS   int64    // unknown uses happened before this moment
}

// lossesKey stands for the losses in a transfer. No key has this hash.
var lossesKey = Key{}

// partitionedAfter is how long the other nodes must not have heard of an incarnation that is alive.
const partitionedAfter = 3 * pingEvery

// missing reports whether a member has not sent all that it knows in this term.
func (l *losses) missing(m Member) bool {
	p := l.view.peer(m)
	return p == nil || p.transferred != l.view.termID
}

// missingOwners returns the missing ones of Term.CompleteOwners. Each may have known something that nobody
// else knows.
func (l *losses) missingOwners() []Member {
	here := func(m Member) bool { return m == l.o.Self || !l.missing(m) }
	return slices.DeleteFunc(slices.Clone(l.view.term.CompleteOwners), here)
}

// tablesLost reports whether so many owners are missing that all copies of a table may be gone.
func (l *losses) tablesLost() bool {
	return len(l.missingOwners()) >= 2+int(fields.Flag(l.view.term.CompleteWitnessed))
}

// missingSavedOwners returns the owners of the time before a cold start whose nodes have not sent what they had saved.
func (l *losses) missingSavedOwners() []Member {
	if !l.view.former.coldStart {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.view.former.owners), func(m Member) bool {
		sent := func(p *peer) bool { return nodeOf(p.name) == nodeOf(m) && p.transferred == l.view.termID }
		return nodeOf(m) == nodeOf(l.o.Self) || slices.ContainsFunc(l.view.peers, sent)
	})
}

// note remembers which owners are missing when a term begins to grant, and forgets the incarnations that no longer are.
func (l *losses) note(now Instant) {
	maps.DeleteFunc(l.partitionedNS, func(r core.Incarnation, _ int64) bool { return l.hasSent(r) })
	l.list = slices.DeleteFunc(l.list, func(old loss) bool { return now.since(old.atNS) > longestWindow })
	if l.tablesLost() {
		l.add(loss{l.view.term.CompleteOwners, l.missingOwners(), now.MonoNS})
	}
	if missing := l.missingSavedOwners(); len(missing) >= 2+int(fields.Flag(l.view.former.witnessed)) {
		l.add(loss{l.view.former.owners, missing, now.MonoNS})
	}
}

// add adds a loss unless it is known. Of two moments of the same loss it keeps the earlier one, since
// both are late enough.
func (l *losses) add(one loss) {
	if l.lifted(one.atNS) {
		return
	}
	for i := range l.list {
		if known := &l.list[i]; slices.Equal(known.owners, one.owners) && slices.Equal(known.lost, one.lost) {
			known.atNS = min(known.atNS, one.atNS)
			return
		}
	}
	l.list = append(l.list, one)
}

// lifted reports whether an operator has lifted what was lost at a moment. Messages have its age in whole seconds.
func (l *losses) lifted(atNS int64) bool { return l.liftedNS != 0 && atNS <= l.liftedNS+1e9 }

// LiftLosses frees the tokens that were written off because of losses that are older than age. An operator has decided
// that what was used unknown to anybody may be admitted again.
func (n *Node) LiftLosses(now Instant, age time.Duration) {
	l := n.losses
	l.liftedNS = now.MonoNS - int64(age)
	l.list = slices.DeleteFunc(l.list, func(one loss) bool { return l.lifted(one.atNS) })
	maps.DeleteFunc(l.partitionedNS, func(_ core.Incarnation, atNS int64) bool { return l.lifted(atNS) })
	for _, k := range n.tables.list {
		if k.Row(core.Unsent).Held() > 0 {
			k.Release(core.Unsent, 0)
			n.journal.tableChanged(k)
		}
		if k.Lost() > 0 {
			k.FreeLost(k.at(now))
			k.countedFreeIn = 0 // a later loss still applies
		}
	}
	n.tables.lost = [2]int{}
}

// Recheck asks the authority about all quotas that were used up, so that cached rejections end if tokens are free.
func (h *holder) Recheck() {
	for _, l := range h.leases.list {
		if l.exhausted {
			h.push(l, false)
		}
	}
}

// notePartitioned notes which incarnations are alive only to Redis.
func (l *losses) notePartitioned(now Instant) {
	for _, s := range l.view.redis.alive {
		if l.o.Alone || nodeOf(s.Incarnation) == nodeOf(l.o.Self) {
			continue
		}
		at := now.MonoNS - s.AgeMS*1e6
		switch heard, met := l.view.heard[s.Incarnation]; {
		case !met: // a new incarnation reports to Redis first
			l.view.noteAlive(s.Incarnation, at)
		case at-heard <= int64(partitionedAfter):
		case l.successor(s.Incarnation) != nil: // a predecessor beats until its successor has taken over
			l.view.noteAlive(s.Incarnation, at)
		default:
			l.partitionedNS[s.Incarnation] = max(l.partitionedNS[s.Incarnation], at)
		}
	}
	maps.DeleteFunc(l.partitionedNS, func(_ core.Incarnation, at int64) bool { return now.since(at) > longestWindow })
}

// successor returns the member at which an incarnation has spent until an upgrade or its fence, or nil. That member has
// all its rows that copies may lack. A node that has started anew is another member.
func (l *losses) successor(r core.Incarnation) *peer {
	heardNS, met := l.view.heard[r]
	for _, p := range l.view.peers {
		if met && nodeOf(p.name) == nodeOf(r) && p.joinedNS <= heardNS && l.view.heard[p.incarnation] > heardNS {
			return p
		}
	}
	return nil
}

// spokenFor reports whether an incarnation is this node's, or its member has got so far in this term.
func (l *losses) spokenFor(r core.Incarnation, reached func(*peer) uint64) bool {
	successor := l.successor(r)
	speaks := func(p *peer) bool { return (p.incarnation == r || p == successor) && reached(p) == l.view.termID }
	return r == l.view.incarnation || slices.ContainsFunc(l.view.peers, speaks)
}

// hasSent reports whether the owners of this term have got all rows of an incarnation.
func (l *losses) hasSent(r core.Incarnation) bool {
	return l.spokenFor(r, func(p *peer) uint64 { return p.transferred })
}

// wasPartitioned reports whether an incarnation was alive only to Redis within the last window, and the owners of this
// term may lack its rows.
func (l *losses) wasPartitioned(now Instant, window time.Duration) bool {
	for r, at := range l.partitionedNS {
		if now.since(at) < window && !l.hasSent(r) {
			return true
		}
	}
	return false
}

// partitionedEnded reports whether an incarnation that was alive only to Redis has fallen silent there, too, since a
// moment.
func (l *losses) partitionedEnded(sinceNS int64) bool {
	for r, at := range l.partitionedNS {
		silentNS := at + int64(QuorumFor)
		if sinceNS < silentNS && silentNS <= l.view.redis.aliveNS && !l.view.spends(r) {
			return true
		}
	}
	return false
}

// forgottenNS is the moment before which tokens of a key may have been used without anybody knowing; 0: no
// such use is inside the window.
func (l *losses) forgottenNS(now Instant, k Key, window time.Duration) (atNS int64) {
	if l.wasPartitioned(now, window) {
		return now.MonoNS
	}
	for _, one := range l.list {
		owner, replica := place(one.owners, k)
		gone := func(m Member) bool { return slices.Contains(one.lost, m) && l.missing(m) }
		raise(&atNS, one.atNS, now.since(one.atNS) < window && gone(owner) && gone(replica))
	}
	return atNS
}

// rows returns a row for each owner of each loss. Its Seq is the number of the loss, and Reclaimed says
// that the owner was lost. Rows with Seq 0 are incarnations that were alive only to Redis. Each row has zero
// uses, whose age is that of the loss in seconds.
func (l *losses) rows(now Instant) (rows []core.PortableRow) {
	row := func(seq int, r core.Incarnation, gone bool, atNS int64) {
		uses := []core.Uses{{Age: core.Stamp(max(0, now.since(atNS)/time.Second))}}
		rows = append(rows, core.PortableRow{Incarnation: r, Seq: uint64(seq), Reclaimed: gone, Uses: uses})
	}
	for i, one := range l.list {
		for _, m := range one.owners {
			row(i+1, m, slices.Contains(one.lost, m), one.atNS)
		}
	}
	newest := func(a, b core.Incarnation) int {
		return cmp.Or(cmp.Compare(l.partitionedNS[b], l.partitionedNS[a]), cmp.Compare(a, b))
	}
	for _, r := range slices.SortedFunc(maps.Keys(l.partitionedNS), newest) {
		// A node that has joined since cannot tell whose successor a member is.
		if !l.spokenFor(r, func(p *peer) uint64 { return p.presented }) {
			row(0, r, false, l.partitionedNS[r])
		}
	}
	return rows[:min(len(rows), maxNames)] // so they fit into a message
}

// learn adds the losses in the rows of another node.
func (l *losses) learn(now Instant, rows []core.PortableRow) {
	var one loss
	for i, r := range rows {
		if len(r.Uses) != 1 {
			continue
		}
		atNS := now.MonoNS - int64(r.Uses[0].Age)*1e9
		if r.Seq == 0 {
			if !l.lifted(atNS) {
				l.partitionedNS[r.Incarnation] = max(l.partitionedNS[r.Incarnation], atNS)
			}
			continue
		}
		one.owners = append(one.owners, r.Incarnation)
		one.atNS = atNS
		if r.Reclaimed {
			one.lost = append(one.lost, r.Incarnation)
		}
		if i+1 == len(rows) || rows[i+1].Seq != r.Seq {
			l.add(one)
			one = loss{}
		}
	}
}
