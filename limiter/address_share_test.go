package limiter

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/limiter/core"
)

// sharingNode is a limiter whose clock and messages are in the hands of the test.
type sharingNode struct {
	*testLimiter
	now   Instant
	peers int
	sent  [][]byte
}

func newSharingNode(t testing.TB, maxAddresses int) *sharingNode {
	n := &sharingNode{now: start, peers: 2}
	clock := func() Instant { return n.now }
	n.testLimiter = newTestLimiter(t, Options{AddressPeers: n, MaxAddresses: maxAddresses, Clock: clock})
	n.ShareAddresses(true)
	return n
}

func (n *sharingNode) Count() int { return n.peers }

func (n *sharingNode) Send(message []byte) bool {
	n.sent = append(n.sent, slices.Clone(message))
	return true
}

// tell sends one round to other nodes.
func (n *sharingNode) tell(others ...*sharingNode) {
	n.sent = nil
	n.sendRound(new(roundBuffers))
	for _, other := range others {
		for _, message := range n.sent {
			other.ReceiveAddresses(message)
		}
	}
}

func (n *sharingNode) chargeOf(r *Rule, client int, cost int64) Charge {
	address := netip.AddrFrom4([4]byte{10, byte(client >> 16), byte(client >> 8), byte(client)})
	return Charge{Rule: r, Key: n.KeyAddr(r, address), Cost: cost}
}

func (n *sharingNode) admits(r *Rule, client int, cost int64) bool {
	n.Decide(n.now, []Charge{n.chargeOf(r, client, cost)}, &n.d)
	return n.d.Admitted
}

func (n *sharingNode) wantRemaining(r *Rule, client int, want int64) {
	n.Helper()
	if got := n.decide(n.now, n.chargeOf(r, client, 0)).Remaining; got != want {
		n.Errorf("client %d has %d remaining, want %d", client, got, want)
	}
}

func (n *sharingNode) wantDropped(want map[string]int64) {
	n.Helper()
	got := n.DroppedAddressCounts()
	maps.DeleteFunc(got, func(_ string, count int64) bool { return count == 0 })
	if !maps.Equal(got, want) {
		n.Errorf("dropped %v, want %v", got, want)
	}
}

func TestAnAddressThatReturnsAfterWeeksHasItsWholeLimit(t *testing.T) {
	r := compile(t, "login", per(5, time.Minute))
	for days := 1; days <= 120; days++ {
		a, b := newSharingNode(t, 100), newSharingNode(t, 100)
		a.admits(r, 1, 5)
		a.tell(b)
		later := start.after(time.Duration(days) * 24 * time.Hour)
		a.now, b.now = later, later
		if !a.admits(r, 1, 2) {
			t.Fatalf("the address is rejected after %d days", days)
		}
		a.tell(b)
		b.wantRemaining(r, 1, 3)
	}
}

func TestOnlyFinalUsesOfAddressesAreShared(t *testing.T) {
	a, b := newSharingNode(t, 0), newSharingNode(t, 0)
	r := compile(t, "wide", conf.Limit{Requests: 10, Burst: &conf.Burst{Rate: 1, Size: 3}})
	a.admits(r, 1, 3)
	a.admits(r, 1, 1) // the burst rejects it
	a.decide(start, a.chargeOf(r, 2, 1), a.chargeOf(compile(t, "narrow", perHour(1)), 2, 2))
	held := a.chargeOf(r, 3, 1)
	held.Hold = NewHold(0, false)
	a.decide(start, held)
	a.decide(start, Charge{Rule: r, Key: a.KeyString(r, "acme"), Cost: 1})
	a.tell(b)
	b.tell(a)

	a.wantRemaining(r, 1, 7)
	b.wantRemaining(r, 1, 7)
	b.wantRemaining(r, 2, 10)
	b.wantRemaining(r, 3, 10)
	if !b.admits(r, 1, 3) {
		t.Error("the other node's requests have used this node's burst")
	}
	b.wantRemaining(r, 1, 4)
	b.wantDropped(nil)
}

func TestValuesAreSharedOnlyAsHashes(t *testing.T) {
	a, b := newSharingNode(t, 0), newSharingNode(t, 0)
	r := compile(t, "session", perHour(1))
	a.decide(start, Charge{Rule: r, Key: a.KeyValue(r, "acme", "hunter2"), Cost: 1})
	a.tell(b)
	if b.decide(start, Charge{Rule: r, Key: b.KeyValue(r, "acme", "hunter2"), Cost: 1}).Admitted {
		t.Error("the value got its limit twice")
	}
	if bytes.Contains(a.sent[0], []byte("hunter2")) {
		t.Errorf("the message has the value: %q", a.sent[0])
	}
}

func TestDroppedReportsAreCountedByReason(t *testing.T) {
	a, b := newSharingNode(t, 0), newSharingNode(t, 0)
	minute, shorter := compile(t, "r", per(100, time.Minute)), compile(t, "r", per(100, time.Second))
	b.admits(minute, 1, 1)
	a.admits(shorter, 1, 2)
	a.tell(b)
	b.wantRemaining(minute, 1, 99)

	a.admits(shorter, 2, 3)
	b.now = start.after(2 * time.Second)
	a.tell(b)

	b.ShareAddresses(false)
	a.admits(minute, 1, 4)
	a.tell(b)
	b.wantRemaining(minute, 1, 99)
	b.admits(minute, 3, 1)
	b.tell(a)
	a.wantRemaining(minute, 3, 100)

	b.ReceiveAddresses(nil)
	b.wantDropped(map[string]int64{"other_window": 2, "late": 3, "off": 4, "garbled": 1})
}

func TestANewWindowDoesNotReviveExpiredUsesOfAnAddress(t *testing.T) {
	n := newSharingNode(t, 0)
	n.admits(compile(t, "r", per(5, time.Minute)), 1, 5)
	n.now = start.after(2 * time.Hour)
	n.wantRemaining(compile(t, "r", perHour(5)), 1, 5)
}

func TestAHoldIsFoundBehindAnInsertedReport(t *testing.T) {
	log := core.LoadLog([]core.Run{{At: 11, N: 1}, {At: 12, N: 51}})
	removeHold(&log, 10, 50)
	if log.Used() != 2 {
		t.Errorf("the log has %v, want two uses", log.Runs())
	}
}

func TestReceivedCountsEvictNoLocalOnes(t *testing.T) {
	a, b := newSharingNode(t, 0), newSharingNode(t, addressWays)
	r := compile(t, "r", perHour(5))
	for client := range addressWays {
		b.admits(r, client, 2)
	}
	const others = 2 * maxReceived
	for i := range others {
		a.admits(r, 100+i, 1)
		if i%outboxWays == outboxWays-1 {
			a.tell(b)
		}
	}
	for client := range addressWays {
		b.wantRemaining(r, client, 3)
	}
	b.wantRemaining(r, 100+others-1, 4)
	b.wantDropped(map[string]int64{"evicted": others - b.addresses.received.Load().held.Load()})
}

// In each of 300 rounds, one client sends a request to the next node, and new addresses flood all nodes.
func TestAFloodOfAMillionAddressesSendsBoundedMessages(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	r := compile(t, "r", perHour(100))
	for _, size := range long.Size([]int{3}, []int{3, 10}) {
		var nodes []*sharingNode
		for range size {
			n := newSharingNode(t, 1<<16)
			n.peers = size - 1
			nodes = append(nodes, n)
		}
		var admitted, flood, accounted int
		for round := range 300 {
			for range 3334 {
				flood++
				if !nodes[flood%size].admits(r, flood, 1) {
					t.Fatalf("the first request of address %d was rejected", flood)
				}
			}
			if nodes[round%size].admits(r, 0, 1) {
				admitted++
			}
			for i, n := range nodes {
				n.tell(slices.Concat(nodes[:i], nodes[i+1:])...)
				if len(n.sent) > 8 || len(n.sent)*n.peers > 64 {
					t.Fatalf("a round has %d messages for each of %d peers", len(n.sent), n.peers)
				}
				for _, message := range n.sent {
					reports, _ := decodeReports(nil, message)
					accounted += int(sumTokens(reports))
				}
			}
		}
		for _, n := range nodes {
			accounted += int(n.DroppedAddressCounts()["full"])
		}
		if accounted != flood+admitted {
			t.Errorf("%d requests were sent or counted as dropped, want %d", accounted, flood+admitted)
		}
		t.Logf("%d nodes admit %d of 100", size, admitted)
		if admitted < 100 || admitted > 120 {
			t.Error("want 100 to 120")
		}
	}
}

// sendTimes are peers that cannot be reached, and note when they get a message.
type sendTimes chan time.Time

func (s sendTimes) Count() int { return 1 }

func (s sendTimes) Send([]byte) bool {
	s <- time.Now()
	return false
}

func TestTheFirstReportLeavesAtOnceAndTheNextAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := make(sendTimes, 1)
		n := &sharingNode{testLimiter: newTestLimiter(t, Options{AddressPeers: sent}), now: start}
		n.ShareAddresses(true)
		go n.Run(t.Context())
		began := time.Now()
		for _, want := range []time.Duration{0, 100 * time.Millisecond} {
			n.admits(compile(t, "r", perHour(5)), 1, 1)
			if got := (<-sent).Sub(began); got != want {
				t.Errorf("sent after %v, want %v", got, want)
			}
		}
		synctest.Wait()
		n.wantDropped(map[string]int64{"unsent": 2})
	})
}

func TestSharingAddressesDoesNotAllocate(t *testing.T) {
	race.Skip(t)
	a, b := newSharingNode(t, 0), newSharingNode(t, 0)
	r := compile(t, "r", perHour(1_000_000))
	a.admits(r, 1, 1)
	a.tell(b)
	allocations := testing.AllocsPerRun(100, func() {
		a.admits(r, 1, 1)
		b.ReceiveAddresses(a.sent[0])
	})
	if allocations != 0 {
		t.Errorf("%v allocations, want 0", allocations)
	}
}

func BenchmarkShareAddresses(b *testing.B) {
	for _, mode := range []string{"off", "on"} {
		b.Run(mode, func(b *testing.B) {
			n := newSharingNode(b, 0)
			n.ShareAddresses(mode == "on")
			r := compile(b, "r", perHour(MaxRequests))
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				n.admits(r, i%200, 1)
			}
		})
	}
}

func TestAddressMessagesSurviveEncodingAndDamage(t *testing.T) {
	n := newSharingNode(t, 0)
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 300, Share: 0.2}) {
		random := rand.New(rand.NewPCG(seed, 0))
		reports := make([]addressReport, 1+random.IntN(60))
		for i := range reports {
			limit := per(1, max(MinWindow, MaxWindow>>random.IntN(27)))
			limit.Window = []string{"sliding", "fixed"}[random.IntN(2)]
			reports[i] = addressReport{
				key: Key{random.Uint64(), random.Uint64() | 1}, window: compile(t, "r", limit).addressWindow(),
				atUnixNS: start.UnixNS - random.Int64N(1<<random.IntN(60)), tokens: MaxRequests >> random.IntN(31),
			}
		}
		message, count := encodeReports(nil, reports)
		got, ok := decodeReports(nil, message)
		if !ok || count == 0 || len(message) > 1000 || !slices.Equal(got, reports[:count]) {
			t.Fatalf("%d bytes give %v, %t; want %v", len(message), got, ok, reports[:count])
		}
		got, ok = decodeReports(nil, message[:random.IntN(len(message))])
		if ok && !slices.Equal(got, reports[:len(got)]) {
			t.Fatalf("a truncated message gives %v, which is no prefix of %v", got, reports)
		}
		for range 20 {
			damaged := slices.Clone(message)
			for range 1 + random.IntN(3) {
				damaged[random.IntN(len(damaged))] = []byte{0, 0xff, byte(random.Uint32())}[random.IntN(3)]
			}
			n.ReceiveAddresses(damaged) // it must not panic
		}
	}
	if held := n.Stats().Addresses; held != 0 {
		t.Errorf("messages have added %d local addresses", held)
	}
}
