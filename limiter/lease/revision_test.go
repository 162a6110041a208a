package lease

import (
	"slices"
	"testing"
	"time"
)

var revisionNow = Instant{MonoNS: int64(time.Hour)}

const redisTermID = 5 << 16

func memberNamed(node uint32) Member { return Member(node)<<32 | 1 }

// followerOfRedis returns node 1 of four members, in a term with the voters 1 to 3.
func followerOfRedis(revision uint64) *Node {
	n := NewNode(Options{Self: memberNamed(1), Nodes: 3, Redis: true, Nonce: func() uint32 { return 99 }})
	n.SetMembers(revisionNow, []Member{memberNamed(2), memberNamed(3), memberNamed(4)})
	n.receiveTerm(revisionNow, Term{ID: redisTermID, Revision: revision, Voters: []uint32{1, 2, 3}})
	n.mayVote = true
	n.Outbox()
	return n
}

// hear passes a ping or a pong of the same term to n.
func hear(n *Node, kind MessageKind, from uint32, status Status) {
	n.Receive(revisionNow, memberNamed(from), &Message{
		Kind: kind, TermID: redisTermID, SentNS: revisionNow.MonoNS, Incarnation: memberNamed(from), MayVote: true,
		RedisUp: true, Status: status,
	})
}

func sendsTerm(n *Node) bool {
	return slices.ContainsFunc(n.Outbox(), func(e Envelope) bool { return e.Kind == MsgTerm })
}

func TestOnlyNewerVotersApply(t *testing.T) {
	const own = 3 << 16
	for _, c := range []struct {
		name     string
		revision uint64
		applies  bool
	}{
		{"a greater revision", own + 1, true},
		{"a lower revision", own - 1, false},
		{"a revision that was left out", 0, false},
	} {
		n := followerOfRedis(own)
		term := &Term{ID: redisTermID, Revision: c.revision, Voters: []uint32{1, 2, 4}}
		n.Receive(revisionNow, memberNamed(2), &Message{Kind: MsgTerm, Term: term})
		if slices.Equal(n.Voters(), term.Voters) != c.applies || (n.revision() > own) != c.applies {
			t.Errorf("%s: voters %v of revision %x, want a change: %v", c.name, n.Voters(), n.revision(), c.applies)
		}
	}
}

func TestOnlyAPeerThatIsBehindGetsTheVotersAgain(t *testing.T) {
	const own = 3 << 16
	for revision, want := range map[uint64]bool{0: true, own - 1: true, own: false, own + 1: false} {
		n := followerOfRedis(own)
		hear(n, MsgPing, 2, Status{Revision: revision})
		if got := sendsTerm(n); got != want {
			t.Errorf("after a ping with the revision %x, it sends the term: %v, want %v", revision, got, want)
		}
	}
}

// Node 1 leads, and would drop node 3, which has left. Its change would get a revision above that of node 2.
func TestALeaderThatIsBehindChangesNoVoters(t *testing.T) {
	const own = 3 << 16
	for revision, want := range map[uint64][]uint32{own: {1, 2}, own + 1: {1, 2, 3}} {
		n := followerOfRedis(own)
		n.SetLeft([]uint32{3})
		hear(n, MsgPong, 2, Status{Revision: revision})
		n.Tick(revisionNow)
		if got := n.Voters(); !slices.Equal(got, want) {
			t.Errorf("beside a peer with revision %x: voters %v, want %v", revision, got, want)
		}
	}
}

func TestVotersWithoutARevisionGetOneOnlyWithAMajority(t *testing.T) {
	n := followerOfRedis(0)
	n.Tick(revisionNow)
	if n.revision() != 0 {
		t.Errorf("an isolated node has revision %x, want none", n.revision())
	}
	hear(n, MsgPong, 2, Status{})
	n.Tick(revisionNow)
	if n.revision() == 0 {
		t.Error("a node with a majority has no revision")
	}
}

func TestTheRevisionSurvivesAnUpgrade(t *testing.T) {
	for _, revision := range []uint64{0, 3<<16 | 1} {
		head := exported(followerOfRedis(revision))[0]
		successor := NewNode(Options{Self: 1<<32 | 8, Redis: true, Nonce: func() uint32 { return 99 }})
		if err := successor.ImportState(head); err != nil || successor.revision() != revision {
			t.Errorf("revision %x, %v, want %x", successor.revision(), err, revision)
		}
	}
}
