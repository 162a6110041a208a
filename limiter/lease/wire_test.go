package lease

import (
	"bytes"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/limiter/core"
)

func messages() []Message {
	take := core.Take{From: 7<<32 | 1, TermID: 3 << 16, Seq: 9, Row: core.Row{Granted: 100, Used: 40, Returned: 5}, Uses: []core.Uses{{Age: 300, N: 4}, {Age: 0, N: 1}}, Complete: true, Want: core.ReportOnly}
	reply := core.Reply{To: 7<<32 | 1, TermID: 3 << 16, Seq: 9, Verdict: core.Closed, Granted: 120, Pool: 3, Holders: []core.Incarnation{1 << 32, 2 << 32}, Wait: 5, Reset: 100}
	limit := Limit{Tokens: 1000, Window: time.Hour, Fixed: true, Version: 4}
	snap := []core.PortableRow{{Incarnation: 1 << 32, Row: core.Row{Granted: 3, Used: 1}, Seq: 2, Reclaimed: true, Uses: []core.Uses{{Age: 1, N: 2}}}}
	k := Key{1, 1 << 63}
	bounded := take
	bounded.Want, bounded.Most = 1, 50
	withHeld := reply
	withHeld.Held = 90
	writtenOff := reply
	writtenOff.WrittenOff = 30
	ofCredit, boundedOfCredit := take, bounded
	ofCredit.Spent, boundedOfCredit.Spent = 600, 600
	return []Message{
		{Kind: MsgPing},
		{Kind: MsgPong, Status: Status{Leaving: true, Complete: true, Presenting: true, Redis: 1 << 63}},
		{Kind: MsgPing, Status: Status{Revision: 3<<16 | 7}},
		{Kind: MsgTerm, Term: &Term{ID: 9, Voters: []uint32{1}}},
		{Kind: MsgTerm, Term: &Term{ID: 9, Revision: 3<<16 | 7, Voters: []uint32{1}}},
		{Kind: MsgInquiry, Items: []Item{{Key: k, Limit: limit}}},
		{Kind: MsgKnown, Items: []Item{{Key: k, Limit: limit, Rows: []core.PortableRow{{Incarnation: 5, Seq: core.RestartGap}}}}},
		{Kind: MsgGrant, Items: []Item{{Key: k, Reply: writtenOff}}},
		{Kind: MsgTake, Items: []Item{{Key: k, Limit: limit, Take: ofCredit}, {Key: k, Limit: limit, Take: boundedOfCredit}}},
		{Kind: MsgRecall, All: true, Items: []Item{{Key: k}}},
		{Kind: MsgGrant, Items: []Item{{Key: k, Reply: withHeld}}},
		{Kind: MsgTallies, Tallies: []TallyUpdate{
			{Tag: tagMask, Unreported: 7},
			{Tag: 1, FromAuthority: true, Reported: 800, Age: time.Second, Reset: time.Hour},
		}},
		{Kind: MsgPing, TermID: 5, SentNS: -3, Incarnation: 1 << 40, RedisUp: true},
		{Kind: MsgPing, Witnessed: true},
		{Kind: MsgRollCall, TermID: 5, RollCall: &RollCall{Roster: 1 << 63, SentNS: 9e15, HeardNS: 8e15, EchoNS: 7}},
		{Kind: MsgRollReply, RollCall: &RollCall{Roster: 1, SentNS: 9e15}},
		{Kind: MsgTerm, Term: &Term{ID: 9, By: ByOwners, Witnessed: true, CompleteWitnessed: true}},
		{Kind: MsgTake, Items: []Item{{Key: k, Limit: limit, Take: bounded}}},
		{Kind: MsgRelay, Relay: &Relay{From: 1 << 32, To: 2 << 32, Message: Message{Kind: MsgRecall, Items: []Item{{Key: k}}}}},
		{Kind: MsgPong, MayVote: true, Transferred: true},
		{Kind: MsgTerm, Term: &Term{ID: 9, By: ByOwners, Voters: []uint32{1, 2}, PreviousVoters: []uint32{3}, Owners: []Member{1 << 32}, CompleteOwners: []Member{2 << 32, 3 << 32}}},
		{Kind: MsgTake, TermID: 1, Items: []Item{{Key: k, Limit: limit, Take: take}, {Key: k, Limit: limit, Take: take}}},
		{Kind: MsgGrant, Items: []Item{{Key: k, Reply: reply}}},
		{Kind: MsgCopy, Items: []Item{{Key: k, Limit: limit, Take: take, Reply: reply}}},
		{Kind: MsgCopied, Items: []Item{{Key: k, Reply: core.Reply{To: 3, Seq: 4}}}},
		{Kind: MsgRecall, Items: []Item{{Key: k}}},
		{Kind: MsgMerged, Items: []Item{{Key: k}}},
		{Kind: MsgRows, Items: []Item{{Key: k, Limit: limit, Rows: snap}}},
	}
}

func TestMessagesComeBackAsTheyWere(t *testing.T) {
	for _, m := range messages() {
		b := m.Append(nil)
		got, err := Parse(b)
		if diff := cmp.Diff(m, got); err != nil || diff != "" {
			t.Errorf("kind %d: %v %s", m.Kind, err, diff)
		}
		for i := range b {
			withoutStatus := (m.Kind == MsgPing || m.Kind == MsgPong) && i == len(b)-len(appendStatus(nil, m.Status))
			if _, err := Parse(b[:i]); err == nil && !withoutStatus {
				t.Errorf("kind %d: %d of %d bytes are a message", m.Kind, i, len(b))
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, m := range messages() {
		f.Add(m.Append(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := Parse(b)
		if err != nil {
			return
		}
		again, err := Parse(m.Append(nil))
		if err != nil || !bytes.Equal(m.Append(nil), again.Append(nil)) {
			t.Errorf("%+v\n%+v\n%v", m, again, err)
		}
	})
}

// Only the owner of a key grants its tokens.
func TestGrantsOfOthersAreRefused(t *testing.T) {
	now := Instant{MonoNS: int64(time.Hour)}
	n := NewNode(Options{Self: 1<<32 | 1})
	n.SetMembers(now, []Member{1<<32 | 1, 2<<32 | 1, 3<<32 | 1})
	n.receiveTerm(now, Term{ID: 1 << 16, By: ByOwners, Voters: []uint32{1, 2, 3}, Owners: []Member{2<<32 | 1}})
	n.contact(now, now.MonoNS)
	p := &fakeBucket{limit: Limit{Tokens: 100, Window: time.Minute}, lack: 1}
	n.Ask(now, Key{1, 2}, p)
	h := n.leases.get(Key{1, 2})
	n.push(h, true)
	n.Dispatch(now)
	if !h.inFlight {
		t.Fatal("nothing was asked")
	}
	grant := func(termID uint64) *Message {
		return &Message{Kind: MsgGrant, TermID: termID, Items: []Item{{Key: h.key, Reply: core.Reply{To: n.incarnation, TermID: termID, Seq: 1, Granted: 50}}}}
	}
	n.Receive(now, 3<<32|1, grant(1<<16))
	n.Receive(now, 4<<32|1, grant(1<<16))
	n.Receive(now, 2<<32|1, grant(1<<16-1))
	n.Receive(now, 2<<32|1, grant(1<<16+1))
	if p.tokens != 0 {
		t.Fatalf("%d tokens from a node that may not grant them", p.tokens)
	}
	n.Receive(now, 2<<32|1, grant(1<<16))
	if p.tokens != 50 {
		t.Fatalf("%d tokens from the owner, want 50", p.tokens)
	}
}

type fakeBucket struct {
	limit              Limit
	lack, tokens, used int64
	stall              time.Duration // by which TakeUses is late
	idle               time.Duration
	outcomes           []Outcome
}

func (b *fakeBucket) Limit() Limit { return b.limit }
func (b *fakeBucket) TakeUses(now Instant, use func(core.Stamp, int64)) Instant {
	now = now.After(b.stall)
	if b.used > 0 {
		use(b.limit.Stamp(now)+1, b.used)
		b.used = 0
	}
	return now
}
func (b *fakeBucket) Wanted() int64          { return b.lack }
func (b *fakeBucket) Tokens() int64          { return b.tokens }
func (b *fakeBucket) Withdraw(n int64) int64 { k := min(n, b.tokens); b.tokens -= k; return k }
func (b *fakeBucket) Deliver(_ Instant, a Response) {
	b.tokens, b.outcomes = b.tokens+a.Granted, append(b.outcomes, a.Outcome)
}
func (b *fakeBucket) SetFree(int64, time.Duration)          {}
func (b *fakeBucket) Rechecks() bool                        { return false }
func (b *fakeBucket) Reusable() bool                        { return false }
func (b *fakeBucket) IdleFor(Instant) (quiet time.Duration) { return b.idle }
func (b *fakeBucket) Release() bool                         { b.tokens = 0; return true }
