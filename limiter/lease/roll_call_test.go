package lease

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter/core"
)

// pingNet has the views of a cluster without leases, on a network that delays and loses messages. It knows the true
// time, and checks against it what each node believes of each other one.
type pingNet struct {
	t     *testing.T
	rnd   *rand.Rand
	nowNS int64
	nodes []*pingNode
	queue map[int64][]func() // by the step at which they arrive

	loss, late float64 // shares of the messages
	delay      time.Duration
	cut        map[[2]int]bool
	sent       map[MessageKind]int
}

type pingNode struct {
	*view
	offsetNS int64
	own      progress
	stopped  bool

	// The truth: when it last ran in each term, and as each incarnation.
	followedNS map[uint64]int64
	aliveNS    map[core.Incarnation]int64
}

const pingStep = 20 * time.Millisecond

func newPingNet(t *testing.T, seed uint64, size int) *pingNet {
	w := &pingNet{
		t: t, rnd: rand.New(rand.NewPCG(seed, 1)), nowNS: int64(time.Hour), queue: map[int64][]func(){},
		cut: map[[2]int]bool{}, sent: map[MessageKind]int{},
	}
	var members []Member
	for i := range size {
		members = append(members, Member(i+1)<<32|1)
	}
	for _, name := range members {
		n := &pingNode{
			view: NewNode(Options{Self: name, Nonce: w.rnd.Uint32}).view, offsetNS: w.rnd.Int64N(int64(time.Hour)),
			followedNS: map[uint64]int64{}, aliveNS: map[core.Incarnation]int64{},
		}
		n.termID, n.mayVote = 1, true
		n.SetMembers(w.clock(n), members)
		w.nodes = append(w.nodes, n)
	}
	w.run(3 * time.Second)
	return w
}

func (w *pingNet) clock(n *pingNode) Instant { return Instant{MonoNS: w.nowNS + n.offsetNS} }

// run lets time pass. The counts of messages begin anew.
func (w *pingNet) run(d time.Duration) {
	clear(w.sent)
	for range d / pingStep {
		w.nowNS += int64(pingStep)
		for i, n := range w.nodes {
			if !n.stopped {
				n.followedNS[n.termID] = w.nowNS
				n.aliveNS[n.incarnation] = w.nowNS
				n.ping(w.clock(n), n.own)
				w.flush(i)
			}
		}
		for i := 0; i < len(w.queue[w.nowNS]); i++ {
			w.queue[w.nowNS][i]()
		}
		delete(w.queue, w.nowNS)
		w.checkEchoes()
	}
}

func (w *pingNet) flush(from int) {
	for _, e := range w.nodes[from].Outbox() {
		to := int(nodeOf(e.To)) - 1
		w.sent[e.Kind]++
		if w.cut[[2]int{from, to}] || w.rnd.Float64() < w.loss {
			continue
		}
		m, err := Parse(e.Append(nil))
		if err != nil {
			w.t.Fatal(err)
		}
		delay := w.delay
		if w.rnd.Float64() < w.late {
			delay += time.Duration(w.rnd.IntN(100)) * pingStep
		}
		at := w.nowNS + int64(delay)
		w.queue[at] = append(w.queue[at], func() {
			if !w.nodes[to].stopped {
				w.nodes[to].receive(w.clock(w.nodes[to]), w.nodes[from].o.Self, 0, &m)
				w.flush(to)
			}
		})
	}
}

func (n *pingNode) receive(now Instant, from, via Member, m *Message) {
	switch {
	case m.Kind == MsgPing || m.Kind == MsgPong:
		n.receivePing(now, n.peer(from), via, m, n.own)
	case m.RollCall != nil:
		n.receiveRollCall(now, n.peer(from), m, n.own)
	case m.Kind == MsgRelay && m.Relay.To == n.o.Self:
		n.receive(now, m.Relay.From, from, &m.Relay.Message)
	case m.Kind == MsgRelay:
		n.passOn(from, m)
	}
}

// checkEchoes checks what the invariants need of an echo: the peer has followed the term since, and counts the silence
// of the incarnation that spent then from no earlier moment.
func (w *pingNet) checkEchoes() {
	for i, n := range w.nodes {
		for _, p := range n.peers {
			if p.echoNS <= 0 {
				continue
			}
			other, echoNS := w.nodes[nodeOf(p.name)-1], p.echoNS-n.offsetNS
			if other.followedNS[n.termID] < echoNS {
				w.t.Fatalf("node %d has an echo of %x from after that one followed term %d", i, p.name, n.termID)
			}
			heard := false
			for r, aliveNS := range n.aliveNS {
				heard = heard || (aliveNS >= echoNS && other.heard[r]-other.offsetNS >= echoNS)
			}
			if !heard {
				w.t.Fatalf("node %d has an echo of %x from after that one heard of it", i, p.name)
			}
		}
	}
}

// runInTouch is run, and checks that the nodes which run stay in touch, and hear of each other in time.
func (w *pingNet) runInTouch(d time.Duration) {
	w.t.Helper()
	for range d / pingStep {
		w.run(pingStep)
		for i, n := range w.nodes {
			for _, p := range n.peers {
				if n.stopped || w.nodes[nodeOf(p.name)-1].stopped {
					continue
				}
				now := w.clock(n)
				echo, heard := now.since(p.echoNS), now.since(n.heard[p.incarnation])
				if echo >= QuorumFor || heard >= partitionedAfter {
					w.t.Fatalf("node %d: the echo of %x is %v old, its sign of life %v", i, p.name, echo, heard)
				}
			}
		}
	}
}

func TestEchoesAreTrueWhateverHappens(t *testing.T) {
	long.Test(t)
	answers := 0
	for seed := range uint64(30) {
		w := newPingNet(t, seed, rollCallFrom)
		w.delay = time.Duration(w.rnd.IntN(6)) * pingStep
		w.loss = []float64{0, 0.01, 0.1}[w.rnd.IntN(3)]
		w.late = []float64{0, 0.02}[w.rnd.IntN(2)]
		for range 6 {
			i, other := w.rnd.IntN(2)*w.rnd.IntN(rollCallFrom), w.rnd.IntN(2)*w.rnd.IntN(rollCallFrom) // often the hub
			n := w.nodes[i]
			switch w.rnd.IntN(5) {
			case 0:
				n.stopped = true
			case 1:
				w.cut[[2]int{i, other}] = true
			case 2:
				n.nextIncarnation()
			case 3:
				n.enter(n.termID + 1)
			case 4:
				for to := range w.nodes {
					w.cut[[2]int{i, to}] = true
				}
			}
			w.run(time.Duration(w.rnd.IntN(150)) * pingStep)

			clear(w.cut)
			n.stopped = false
			for _, follower := range w.nodes {
				follower.enter(n.termID)
			}
			w.run(3 * time.Second)
			answers += w.sent[MsgRollReply]
		}
	}
	if answers == 0 {
		t.Error("no roll was called")
	}
}

func (n *pingNode) enter(termID uint64) {
	if termID != n.termID {
		n.termID = termID
		n.adopt(Term{ID: termID})
	}
}

func TestIdleMessagesOfANodeDoNotGrowWithTheCluster(t *testing.T) {
	long.Test(t)
	for _, rtt := range []time.Duration{0, 80 * time.Millisecond} {
		for _, size := range []int{rollCallFrom, 50} {
			w := newPingNet(t, 1, size)
			w.delay = rtt / 2
			w.run(5 * time.Second)
			// A second has four calls and answers for each node, two pings and two pongs.
			want := 5 * 12 * size
			if got := w.sent[MsgPing] + w.sent[MsgPong] + w.sent[MsgRollCall] + w.sent[MsgRollReply]; got > want {
				t.Errorf("%d nodes, round trips of %v: %v in 5 s, want at most %d messages", size, rtt, w.sent, want)
			}
			w.runInTouch(2 * time.Second)
		}
	}
}

func TestAllPingAllInSmallClusters(t *testing.T) {
	const size = rollCallFrom - 1
	w := newPingNet(t, 1, size)
	w.run(20 * time.Second)
	w.run(5 * time.Second)
	pings := 10 * size * (size - 1)
	if got, want := fmt.Sprint(w.sent), fmt.Sprint(map[MessageKind]int{MsgPing: pings, MsgPong: pings}); got != want {
		t.Errorf("%d nodes have sent %s in 5 s, want %s", size, got, want)
	}
}

func TestTheOthersStayInTouchWhenTheHubOrAMemberStops(t *testing.T) {
	for _, rtt := range []time.Duration{0, 80 * time.Millisecond, 320 * time.Millisecond} {
		for _, stops := range []int{0, 5} {
			w := newPingNet(t, 1, 10)
			w.delay = rtt / 2
			w.runInTouch(5 * time.Second)
			silent := w.nodes[stops]
			silent.stopped = true
			w.runInTouch(QuorumFor + rtt)
			for i, n := range w.nodes {
				if n != silent && w.clock(n).since(n.heard[silent.incarnation]) < QuorumFor {
					t.Errorf("round trips of %v: node %d has heard of node %d after it stopped", rtt, i, stops)
				}
			}
		}
	}
}

func TestABrokenLinkBetweenMembersGetsARelay(t *testing.T) {
	const size = 20
	for used, within := range map[bool]time.Duration{true: 2 * time.Second, false: size*pingEvery + 2*time.Second} {
		w := newPingNet(t, 1, size)
		w.cut[[2]int{3, 17}] = true
		from, to := w.nodes[3], w.nodes[17].o.Self
		if used {
			from.send(to, Message{Kind: MsgRecall})
		}
		w.run(within)
		if from.peer(to).via == 0 {
			t.Errorf("link in use: %v: no relay after %v", used, within)
		}
		w.runInTouch(5 * time.Second)
	}
}
