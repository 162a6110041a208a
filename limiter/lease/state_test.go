package lease

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"sluice/limiter/core"
)

// owningNode returns a node that has been an owner of allocation tables for some time.
func owningNode() *Node {
	n := NewNode(Options{Self: 1<<32 | 7, Nodes: 3, Nonce: func() uint32 { return 99 }})
	now := Instant{MonoNS: int64(time.Hour), UnixNS: int64(time.Hour)}
	n.SetMembers(now, []Member{1<<32 | 7, 2<<32 | 1, 3<<32 | 1})
	n.term = Term{ID: 5 << 16, By: ByOwners, Voters: []uint32{1, 2, 3}, Owners: []Member{1<<32 | 7, 2<<32 | 1, 3<<32 | 1}}
	n.termID, n.takeover.completeTermID, n.mayVote, n.reached = 5<<16, 5<<16, true, true
	n.takeover.quorateNS, n.termNS, n.startNS, n.contactNS = now.MonoNS-int64(HoldDown), now.MonoNS-2, now.MonoNS-3, now.MonoNS-4
	for _, p := range n.peers {
		p.incarnation, p.termID, p.transferred, p.mayVote = p.name, n.termID, n.termID, true
		p.echoNS, p.anyNS, p.heardNS = now.MonoNS-5, now.MonoNS-6, now.MonoNS-7
		n.heard[p.name] = now.MonoNS - 7
	}
	limit := Limit{Tokens: 100, Window: time.Minute, Version: 3}
	for i := range uint64(50) {
		b := n.tables.of(now, Key{i, i * i}, limit)
		for seq := range uint64(4) {
			b.Serve(limit.Stamp(now), limit.core(now), core.Take{
				From: 2<<32 | 1, TermID: n.termID, Seq: seq + 1, Want: 3, Row: core.Row{Granted: 3 * int64(seq), Used: 2 * int64(seq)},
				Uses: []core.Uses{{Age: 10, N: 2}},
			}, core.MaxRuns)
		}
	}
	n.tables.transferredTo = len(n.tables.list)
	return n
}

func exported(n *Node) (parts [][]byte) {
	n.ExportState(Instant{MonoNS: int64(time.Hour)}, func(p []byte) { parts = append(parts, p) })
	return parts
}

// A successor exports the same state as it has imported.
func TestExportedStateIsComplete(t *testing.T) {
	first := exported(owningNode())
	successor := NewNode(Options{Self: 1<<32 | 8, Nodes: 3, Nonce: func() uint32 { return 99 }})
	for _, p := range first {
		if err := successor.ImportState(p); err != nil {
			t.Fatal(err)
		}
	}
	if successor.Member() != 1<<32|7 || successor.incarnation != 1<<32|99 || successor.Tables() != 50 || len(first) != 2 {
		t.Errorf("member %x, incarnation %x, %d allocation tables, %d parts", successor.Member(), successor.incarnation, successor.Tables(), len(first))
	}
	now := Instant{MonoNS: int64(time.Hour), UnixNS: int64(time.Hour)}
	if !successor.quorate(now) || successor.takeover.grantsIn(now) > 0 {
		t.Error("the successor does not grant yet")
	}
	second := exported(successor)
	// Maps and rows have no order, so only the lengths can be compared.
	if len(second) != len(first) || len(second[0]) != len(first[0]) || len(second[1]) != len(first[1]) {
		t.Errorf("%d and %d bytes, then %d and %d", len(first[0]), len(first[1]), len(second[0]), len(second[1]))
	}
	if !bytes.Equal(first[1], second[1]) { // each table has one row
		t.Error("the allocation tables differ")
	}
}

// A successor decides before the gossip has found any members, itself included. What it could grant before
// the upgrade, it can still grant.
func TestASuccessorGrantsBeforeItHasMetAnybody(t *testing.T) {
	successor := NewNode(Options{Self: 1<<32 | 8, Nodes: 3, Nonce: func() uint32 { return 99 }})
	for _, p := range exported(owningNode()) {
		if err := successor.ImportState(p); err != nil {
			t.Fatal(err)
		}
	}
	now := Instant{MonoNS: int64(time.Hour), UnixNS: int64(time.Hour)}
	successor.SetMembers(now, nil)
	successor.Tick(now)
	if !successor.Ready(now) {
		t.Error("the successor grants nothing")
	}
}

// The state of another version gives ErrMessage, and broken state another error.
func TestStateThatCannotBeReadIsRefused(t *testing.T) {
	parts := exported(owningNode())
	newSuccessor := func() *Node { return NewNode(Options{Self: 1<<32 | 8, Nonce: func() uint32 { return 99 }}) }
	for _, p := range [][]byte{nil, {9}, {stateVersion}, {stateVersion, 'x'}, {stateWitnessed + 1, stateHead}} {
		if err := newSuccessor().ImportState(p); err != ErrMessage {
			t.Errorf("%v: %v, want %v", p, err, ErrMessage)
		}
	}
	for _, p := range parts {
		for cut := 2; cut < len(p); cut += 1 + len(p)/300 {
			h := newSuccessor()
			if err := h.ImportState(p[:cut]); err != nil && err != errState {
				t.Errorf("%d of %d bytes: %v", cut, len(p), err)
			}
		}
	}
	h := newSuccessor()
	if h.ImportState(parts[1]) != nil || h.ImportState(parts[1]) == nil {
		t.Error("the same allocation tables were taken twice")
	}
	stranger := NewNode(Options{Self: 2<<32 | 8, Nonce: func() uint32 { return 99 }})
	if stranger.ImportState(parts[0]) == nil {
		t.Error("a node with another name accepted the state")
	}
}

func FuzzImportState(f *testing.F) {
	for _, p := range exported(owningNode()) {
		f.Add(p)
	}
	f.Fuzz(func(t *testing.T, part []byte) {
		n := NewNode(Options{Self: 1<<32 | 8, Nodes: 3, Redis: true, Nonce: func() uint32 { return 99 }})
		if n.ImportState(part) != nil {
			return
		}
		// A node must be able to go on with whatever it has accepted.
		now := Instant{MonoNS: int64(2 * time.Hour), UnixNS: int64(2 * time.Hour)}
		n.SetMembers(now, []Member{n.Member()})
		n.Tick(now)
		n.Dispatch(now)
		n.Outbox()
		exported(n)
	})
}

// A predecessor sends no pings. If it went on reporting to Redis, the other nodes would take it for cut off. But until
// its successor runs, Redis may need its vote.
func TestAPredecessorSendsBeatsUntilItIsSucceeded(t *testing.T) {
	n := owningNode()
	n.o.Redis, n.term.By = true, ByRedis
	now := Instant{MonoNS: int64(time.Hour)}
	exported(n)
	calls := n.Calls(now, 128)
	if len(calls) == 0 || calls[len(calls)-1].Kind != CallBeat {
		t.Fatalf("during the handover, it calls %+v", calls)
	}
	n.Done(now, now.MonoNS, calls, slices.Repeat([]Result{{TermID: n.termID}}, len(calls)), nil)
	n.Succeeded(now)
	now.MonoNS += int64(time.Second)
	if calls := n.Calls(now, 128); calls != nil {
		t.Errorf("afterwards, it calls %+v", calls)
	}
}
