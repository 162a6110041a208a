package lease

import (
	"slices"
	"testing"
	"time"

	"sluice/limiter/core"
)

// After returns the instant that is d later.
func (i Instant) After(d time.Duration) Instant {
	return Instant{i.MonoNS + int64(d), i.UnixNS + int64(d)}
}

// loneNode returns a node that is alone and owns all allocation tables.
func loneNode(t *testing.T) (*Node, Instant) {
	now := Instant{MonoNS: int64(time.Hour), UnixNS: int64(time.Hour)}
	n := NewNode(Options{Self: 1<<32 | 7})
	n.SetMembers(now, []Member{1<<32 | 7})
	for range 1000 {
		now = now.After(20 * time.Millisecond)
		n.Tick(now)
	}
	if !n.Ready(now) {
		t.Fatal("the node keeps no allocation tables")
	}
	return n, now
}

// The owner of a key may stand still in the middle of Ask, while requests use tokens. These uses count from
// that moment, not from the beginning of Ask.
func TestUsesDuringATurnAreNotCountedEarlier(t *testing.T) {
	n, now := loneNode(t)
	k, p := Key{1, 2}, &fakeBucket{limit: Limit{Tokens: 100, Window: 10 * time.Second}, lack: 10}
	n.Ask(now, k, p)
	n.Dispatch(now)
	if p.tokens < 10 {
		t.Fatalf("%d tokens", p.tokens)
	}
	p.tokens, p.used, p.stall = p.tokens-5, 5, 2*time.Second
	n.Ask(now, k, p)
	n.Dispatch(now)
	p.stall = 0
	last := now.After(12*time.Second - time.Millisecond)
	if used := n.Describe(last, k).Used; used != 5 {
		t.Errorf("%d of 5 uses are in the window %v after them", used, 10*time.Second-time.Millisecond)
	}
	if used := n.Describe(last.After(5*time.Millisecond), k).Used; used != 0 {
		t.Errorf("%d uses are older than the window", used)
	}
}

// A node holds a standing lease, or what it has used lately within a small part of the limit. When requests end, only
// the standing lease stays, and that for a window.
func TestWhatANodeHoldsFollowsWhatItSpends(t *testing.T) {
	for _, c := range []struct {
		limit          Limit
		standing, most int64
	}{
		{Limit{Tokens: 200, Window: 10 * time.Minute}, 0, 0},
		{Limit{Tokens: 1000, Window: 10 * time.Minute}, 30, 30},
		{Limit{Tokens: 10_000, Window: 10 * time.Minute}, 124, 124},
		{Limit{Tokens: 10_000, Window: time.Second}, 124, 500},
		{Limit{Tokens: 1_000_000, Window: 10 * time.Minute}, 10_024, 10_024},
	} {
		n, now := loneNode(t)
		k, p := Key{1, 2}, &fakeBucket{limit: c.limit}
		var spare []int64 // beside the token of the request that waits
		for range 12 {
			p.used, p.tokens = p.tokens, 0
			p.lack = 1
			n.Ask(now, k, p)
			n.Dispatch(now)
			spare = append(spare, p.tokens-1)
		}
		if spare[0] != c.standing || !slices.IsSorted(spare) || slices.Max(spare) != c.most {
			t.Errorf("%+v: leases of %v, want them to grow from %d to %d", c.limit, spare, c.standing, c.most)
		}
		p.lack, p.used = core.ReportOnly, 1
		p.tokens--
		heldAfter := func(d time.Duration) int64 {
			for end := now.After(d); now.MonoNS < end.MonoNS; {
				now = now.After(time.Second)
				n.Tick(now)
				n.Dispatch(now)
			}
			if held := n.Describe(now, k).Held; held != p.tokens {
				t.Errorf("%+v: %d local tokens, and %d held", c.limit, p.tokens, held)
			}
			return p.tokens
		}
		if held := heldAfter(2 * time.Minute); held != c.standing {
			t.Errorf("%+v: %d tokens two minutes after the last use, want %d", c.limit, held, c.standing)
		}
		if held := heldAfter(9 * time.Minute); held != 0 {
			t.Errorf("%+v: %d tokens a window after the last use", c.limit, held)
		}
	}
}

// Operators see how many tokens a node gets, and how many of them it returns unused.
func TestGrantedAndReturnedTokensAreCounted(t *testing.T) {
	n, now := loneNode(t)
	p := &fakeBucket{limit: Limit{Tokens: 100, Window: 10 * time.Second}, lack: 10}
	n.Ask(now, Key{1, 2}, p)
	n.Dispatch(now)
	granted := p.tokens
	if c := n.Counts(); granted < 10 || c.Granted != granted || c.GivenBack != 0 {
		t.Fatalf("%d tokens were granted: %+v", granted, c)
	}
	p.lack, p.tokens, p.used = core.ReportOnly, granted-3, 3
	n.Leave(now)
	if c := n.Counts(); c.Granted != granted || c.GivenBack != granted-3 {
		t.Errorf("%d tokens were granted and 3 used: %+v", granted, c)
	}
}

// The tokens of a node's own share come from no authority.
func TestTheOwnShareCountsAsNeitherGrantedNorReturned(t *testing.T) {
	now := Instant{MonoNS: int64(time.Hour)}
	n := NewNode(Options{Self: 1<<32 | 1, Available: true})
	p := &fakeBucket{limit: Limit{Tokens: 100, Window: time.Minute}, lack: 1}
	n.Ask(now, Key{1, 2}, p)
	if p.tokens != 1 {
		t.Fatalf("%d tokens, want the one that a request waits for", p.tokens)
	}
	n.Leave(now)
	if c := n.Counts(); p.tokens != 0 || c.Granted != 0 || c.GivenBack != 0 {
		t.Errorf("%d local tokens are left: %+v", p.tokens, c)
	}
}

// fakeBurst is a node's part of a burst limit.
type fakeBurst struct{ fakeBucket }

func (*fakeBurst) Reusable() bool { return true }

// Other nodes may recall tokens while the authority is too slow for this one.
func TestWhatGoesBackOfTheOwnShareCanBeTakenAgain(t *testing.T) {
	now, k := Instant{MonoNS: int64(time.Hour)}, Key{1, 2}
	for reason, giveBack := range map[string]func(*Node){
		"a recall":         func(n *Node) { n.recalled(now, []Item{{Key: k}}, true) },
		"a recall of half": func(n *Node) { n.recalled(now, []Item{{Key: k}}, false) },
		"a failed upgrade": func(n *Node) { n.Leave(now); n.Stay() },
	} {
		n := NewNode(Options{Self: 1<<32 | 1, Nodes: 3, Available: true})
		b := &fakeBurst{fakeBucket{limit: Limit{Tokens: 100, Window: 2 * time.Second}, lack: 1}}
		n.Ask(now, k, b)
		b.tokens -= 3
		b.used = 3
		giveBack(n)
		kept := b.tokens
		n.Ask(now, k, b)
		if kept >= 30 || b.tokens != 30 {
			t.Errorf("after %s, the node has %d and then %d tokens, want the 30 that are unused of 33", reason, kept, b.tokens)
		}
	}
}

func TestANodeThatHasOnlyRedisKeepsToASixthUntilRedisResponds(t *testing.T) {
	now, k := Instant{MonoNS: int64(time.Hour)}, Key{1, 2}
	n := NewNode(Options{Self: 1<<32 | 1, Redis: true, Alone: true, Available: true})
	b := &fakeBucket{limit: Limit{Tokens: 600, Window: 30 * 24 * time.Hour}, lack: 1}
	served := int64(0)
	for range 1000 {
		now = now.After(100 * time.Millisecond)
		n.Tick(now)
		n.Ask(now, k, b)
		served += b.tokens
		b.used += b.tokens
		b.tokens = 0
	}
	if served != 100 {
		t.Errorf("the node has served %d of 600, want 100", served)
	}
}

// A node that wakes up after its fence may find a grant in its inbox. It must not spend it.
func TestAGrantReceivedAfterTheFenceIsNotSpent(t *testing.T) {
	now := Instant{MonoNS: int64(time.Hour)}
	n := NewNode(Options{Self: 1<<32 | 1})
	n.SetMembers(now, []Member{1<<32 | 1, 2<<32 | 1})
	n.receiveTerm(now, Term{ID: 1 << 16, By: ByOwners, Voters: []uint32{1, 2}, Owners: []Member{2<<32 | 1}})
	n.contact(now, now.MonoNS)
	k, p := Key{1, 2}, &fakeBucket{limit: Limit{Tokens: 100, Window: time.Minute}, lack: 1}
	n.Ask(now, k, p)
	n.push(n.leases.get(k), true)
	n.Dispatch(now)
	n.Receive(now.After(FenceAfter), 2<<32|1, &Message{Kind: MsgGrant, TermID: 1 << 16, Items: []Item{{
		Key: k, Reply: core.Reply{To: n.incarnation, TermID: 1 << 16, Seq: 1, Granted: 50},
	}}})
	if held := n.leases.get(k).account.Row().Held(); p.tokens != 0 || held != 0 {
		t.Errorf("%d local tokens, and %d held", p.tokens, held)
	}
}

// A request that has waited in vain for new owners to begin says nothing about one that comes when they have.
func TestARequestIsNotRefusedForAnEarlierOneThatWaitedInVain(t *testing.T) {
	n, now := loneNode(t)
	const other = 2<<32 | 1 // it is silent, so the owner waits for it
	n.SetMembers(now, []Member{n.Member(), other})
	term := n.term
	term.ID, term.CompleteOwners = term.ID+1<<16, term.Owners
	n.receiveTerm(now, term)
	brief := Limit{Tokens: 100, Window: 30 * time.Second} // its requests are not postponed
	k, p := Key{1, 2}, &fakeBucket{limit: brief, lack: 1}
	n.Ask(now, k, p)
	for range 250 {
		n.Dispatch(now)
		now = now.After(20 * time.Millisecond)
		n.Tick(now)
	}
	if !n.Ready(now) || !slices.Equal(p.outcomes, []Outcome{Unavailable}) {
		t.Fatalf("ready %v, answers %v; want an owner that has begun too late for the request", n.Ready(now), p.outcomes)
	}
	n.Ask(now, k, p)
	n.Dispatch(now)
	if !slices.Equal(p.outcomes[1:], []Outcome{Served}) {
		t.Errorf("the next request got the answers %v, want only %v", p.outcomes[1:], Served)
	}
}

// The use of a small quota is at its authority a moment later, so that a crash does not lose it.
func TestTheUseOfASmallQuotaIsReportedSoon(t *testing.T) {
	n, now := loneNode(t)
	k, p := Key{1, 2}, &fakeBucket{limit: Limit{Tokens: 200, Window: time.Hour}, lack: 1}
	n.Ask(now, k, p)
	n.Dispatch(now)
	p.lack = core.ReportOnly
	p.tokens, p.used = 0, 1
	now = now.After(20 * time.Millisecond)
	n.Used(now, k)
	n.Tick(now)
	n.Dispatch(now)
	if used := n.Describe(now, k).Used; used != 1 {
		t.Errorf("the authority knows of %d uses, want 1", used)
	}
}

// lowering is a bucket whose limit falls just after a take has been made.
type lowering struct {
	*fakeBucket
	to Limit
}

func (b lowering) Tokens() int64 {
	b.limit = b.to
	return b.tokens
}

func TestAGrantUnderAHigherLimitIsNotSpent(t *testing.T) {
	n, now := loneNode(t)
	b := lowering{&fakeBucket{limit: Limit{Tokens: 10_000, Window: time.Hour}, lack: 1}, Limit{Tokens: 50, Window: time.Hour}}
	n.Ask(now, Key{1, 2}, b)
	n.Dispatch(now)
	if b.tokens > b.to.Tokens {
		t.Errorf("the bucket has %d tokens of a limit of %d", b.tokens, b.to.Tokens)
	}
	n.Dispatch(now)
	if b.tokens != 1 {
		t.Errorf("the bucket has %d tokens after the next take, want 1 for its request", b.tokens)
	}
}
