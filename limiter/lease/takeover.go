package lease

import (
	"slices"
	"time"
)

// takeover decides when this node, as an owner in a new term, begins to grant.
//
//	no majority ──▶ hold-down ──▶ waits until all nodes in touch have sent all that they know ──▶ grants
//
// The hold-down lasts HoldDown, or FenceDown when a node is away whose tokens nobody may know. It ends early when no
// node is missing.
type takeover struct {
	o        *Options
	view     *view
	transfer *transfer
	losses   *losses

	quorateNS      int64  // since when a majority follows the term; 0: it does not
	completeTermID uint64 // the term in which all nodes have sent all that they know
	// witnessedTermID is the same, if all of them have said that they use witnesses in it. A node keeps that promise
	// for the whole term, also through an upgrade.
	witnessedTermID uint64

	// The last result of opensNS, and of when it is.
	opens, asOfNS int64
	asOfTermID    uint64
	collecting    bool
}

// collects reports whether only rows were missing at the last call of grantsIn: a majority follows the term, and no
// node is away.
func (t *takeover) collects() bool { return t.collecting && t.asOfTermID == t.view.termID }

// grantsIn is the time until this node grants; not above 0: it does. It is computed once in 50 ms: what changes in
// between is far less than HoldDown − QuorumFor.
func (t *takeover) grantsIn(now Instant) time.Duration {
	begins := now.MonoNS >= t.opens && t.completeTermID != t.view.termID // the losses must be noted before any grant
	if begins || t.asOfTermID != t.view.termID || now.since(t.asOfNS) > 50*time.Millisecond {
		t.opens = t.opensNS(now)
		t.asOfTermID = t.view.termID
		t.asOfNS = now.MonoNS
	}
	return -now.since(t.opens)
}

func (t *takeover) opensNS(now Instant) int64 {
	notYet := now.MonoNS + int64(100*time.Millisecond)
	t.collecting = false
	if !t.view.quorate(now) {
		t.quorateNS = 0
		return notYet
	}
	if t.quorateNS == 0 {
		t.quorateNS = now.MonoNS
	}
	away, waits := t.absent(now)
	if !away && !waits {
		// Every node follows this term and has sent all that it knows. The hold-down is over, whoever joins now.
		t.quorateNS = min(t.quorateNS, now.MonoNS-int64(HoldDown))
	}
	opens := t.quorateNS + int64(HoldDown)
	// Nodes that are absent have fenced themselves by then. While a copy of each table is left, it says what
	// every node holds.
	holdersUnknown := len(t.view.term.CompleteOwners) == 0 && !(t.o.Available && t.view.former.coldStart)
	if away && (holdersUnknown || t.losses.tablesLost()) {
		opens = t.quorateNS + int64(FenceDown)
	}
	switch {
	case t.completeTermID == t.view.termID:
		// Once this node grants, it goes on: a node that comes back later has been fenced in the meantime, and
		// what it held is in the allocation tables.
	case waits:
		t.collecting = !away
		return max(opens, notYet)
	case opens <= now.MonoNS:
		t.completeTermID = t.view.termID
		raise(&t.witnessedTermID, t.view.termID, t.allUseWitnesses())
		t.losses.note(now)
		t.view.forgetFormerOwners()
	}
	if t.completeTermID == t.view.termID {
		t.view.releaseLeaving()
	}
	return opens
}

// progress says how far this node is with the present term.
func (t *takeover) progress() progress {
	complete := t.view.termID != 0 && t.completeTermID == t.view.termID
	presented := t.transfer.holder.presenting == 0
	return progress{
		presenting: !presented && t.transfer.advancing, presented: presented,
		transferred: t.transfer.done(), complete: complete,
	}
}

// absent reports whether a node is away that may hold tokens, and whether a node in touch, or this one, has not yet
// sent all that it knows.
func (t *takeover) absent(now Instant) (away, waits bool) {
	for _, p := range t.view.peers {
		switch {
		case p.released, p.termID == t.view.termID && p.transferred == t.view.termID:
		case p.inTouch(now):
			waits = true
		default:
			away = true
		}
	}
	for _, node := range t.view.remainingVoters(t.view.term.Voters) {
		if !t.view.isMember(node) && t.view.silence(now, node) < time.Minute {
			away = true
		}
	}
	away = away || t.losses.wasPartitioned(now, time.Minute) || len(t.losses.missingSavedOwners()) > 0
	waits = waits || !t.transfer.done()
	return away, waits
}

// allUseWitnesses reports whether all owners use witnesses in this term, and all other nodes that have sent rows.
func (t *takeover) allUseWitnesses() bool {
	for _, m := range t.view.term.Owners {
		if p := t.view.peer(m); m != t.o.Self && (p == nil || p.witnessed != t.view.termID) {
			return false
		}
	}
	usesNone := func(p *peer) bool { return p.transferred == t.view.termID && p.witnessed != t.view.termID }
	return t.view.term.Witnessed && !slices.ContainsFunc(t.view.peers, usesNone)
}
