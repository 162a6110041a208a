package cluster

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit"
)

// busyMachine is how long these tests keep a goroutine from its work, as a loaded machine does.
const busyMachine = 30 * time.Millisecond

// upgrading is a node that will hand over, and its peer.
type upgrading struct {
	gw, peer *Node
	received atomic.Int64 // by any generation of gw
	replies  atomic.Int64 // that the peer has received
	logged   sync.Map     // the messages in the log of gw
}

var row = []byte("a row of the test")

// delayedDelegate calls delay before it passes a row on.
type delayedDelegate struct {
	memberlist.Delegate
	delay func()
}

func (d delayedDelegate) NotifyMsg(b []byte) {
	if bytes.HasSuffix(b, row) {
		d.delay()
	}
	d.Delegate.NotifyMsg(b)
}

// startUpgrading starts both nodes. gw calls delay in the library's goroutine for each row.
func startUpgrading(t *testing.T, delay func()) *upgrading {
	u := &upgrading{peer: onLoopback(t, Options{Name: "peer"})}
	u.gw = onLoopback(t, Options{
		Name: "gw", Config: conf.Cluster{Join: []string{u.peer.Addr().String()}},
		Profile: func(c *memberlist.Config) { c.Delegate = delayedDelegate{c.Delegate, delay} },
		Logger:  logTo(func(l logLine) { u.logged.Store(l.Msg, true) }),
	})
	u.peer.Topic("rows")
	u.gw.Topic("rows").Subscribe(u.receive)
	u.peer.Topic("requests").Subscribe(func(NodeID, []byte) { u.replies.Add(1) })
	requests := u.gw.Topic("requests")
	requests.Subscribe(func(from NodeID, payload []byte) {
		u.receive(from, payload)
		time.Sleep(busyMachine)
		if err := requests.SendReliable(from, nil); err != nil {
			t.Errorf("the reply was not sent: %v", err)
		}
	})
	run(t, u.peer)
	<-u.peer.Running()
	run(t, u.gw)
	together(t, u.peer, u.gw)
	return u
}

func (u *upgrading) receive(NodeID, []byte) { u.received.Add(1) }

// awaitRead returns when the library of gw has queued all that the peer has sent. A ping passes that queue.
func (u *upgrading) awaitRead(t *testing.T) {
	testkit.Eventually(t, testkit.Timeout, func() error {
		_, err := u.peer.list.Load().Ping("gw", net.UDPAddrFromAddrPort(u.gw.Addr()))
		return err
	})
}

// handOverPatiently hands over with timeouts that no machine reaches.
func (u *upgrading) handOverPatiently() {
	u.gw.drain.packetsTimeout = testkit.Timeout
	u.gw.drain.exchangesTimeout = testkit.Timeout
	must.Get(u.gw.Handover())
}

func TestAHandoverWaitsForEachPacketThatWasRead(t *testing.T) {
	const sent = 4
	queued := make(chan struct{})
	u := startUpgrading(t, func() {
		<-queued
		time.Sleep(busyMachine)
	})
	for range sent {
		must.Do(u.peer.Topic("rows").Send(u.gw.ID(), row))
	}
	u.awaitRead(t)
	close(queued)
	u.handOverPatiently()
	if got := u.received.Load(); got != sent {
		t.Errorf("%d of %d messages have arrived", got, sent)
	}
	if dropped := u.gw.Stats().Dropped; dropped["overflow"]+dropped["malformed"] > 0 {
		t.Errorf("markers count as dropped messages: %v", dropped)
	}
}

func TestAHandoverWaitsForAStreamAndItsReply(t *testing.T) {
	accepted := make(chan struct{})
	u := startUpgrading(t, func() {
		close(accepted)
		time.Sleep(busyMachine)
	})
	must.Do(u.peer.Topic("requests").SendReliable(u.gw.ID(), row))
	<-accepted
	u.handOverPatiently()
	if u.received.Load() != 1 || t.Failed() {
		t.Fatal("the request or its reply is lost")
	}
	testkit.Await(t, "the reply arrives", func() bool { return u.replies.Load() == 1 })
}

// Two goroutines of a sender take their sequence numbers in one order, and may send in the other.
func TestASuccessorAcceptsAnOvertakenFrameOnce(t *testing.T) {
	for name, flags := range map[string]byte{"datagram": 0, "stream": flagStream, "broadcast": flagBroadcast} {
		t.Run(name, func(t *testing.T) {
			u := startUpgrading(t, func() {})
			numbered := func(seq uint64) []byte {
				f := frame{kind: kindMessage, flags: flags, topic: topicID("rows"), from: u.peer.ID(), seq: seq}
				f.sent = time.Now().UnixMilli()
				if flags != flagBroadcast {
					f.to = u.gw.ID()
				}
				return f.append(nil)
			}
			early, late := numbered(1001), numbered(1000)
			u.gw.receive(early)
			next := onLoopback(t, Options{Name: "gw", Handover: must.Get(u.gw.Handover())})
			defer next.Close()
			next.Topic("rows")
			if reason := next.accept(late); reason != notDropped {
				t.Errorf("the overtaken frame is dropped as %s", dropNames[reason])
			}
			if next.accept(early) == notDropped || next.accept(late) == notDropped {
				t.Error("a frame is accepted twice")
			}
		})
	}
}

func TestAHandoverEndsDuringAFlood(t *testing.T) {
	full := make(chan struct{})
	u := startUpgrading(t, func() { <-full })
	var flood sync.WaitGroup
	t.Cleanup(flood.Wait)
	flood.Go(func() {
		for t.Context().Err() == nil {
			u.peer.Topic("rows").Send(u.gw.ID(), row)
		}
	})
	testkit.Await(t, "the queue is full", func() bool { return u.gw.Stats().Dropped["overflow"] > 0 })
	close(full)
	began := time.Now()
	u.handOverPatiently()
	t.Logf("the handover took %v", time.Since(began))
	if _, warned := u.logged.Load(packetsLost); warned {
		t.Error("the handover has ended only by its timeout")
	}
}

func TestAHandoverGivesUpAndSaysSo(t *testing.T) {
	var stuck atomic.Int64
	u := startUpgrading(t, func() {
		stuck.Add(1)
		<-t.Context().Done()
	})
	must.Do(u.peer.Topic("rows").Send(u.gw.ID(), row))
	must.Do(u.peer.Topic("rows").SendReliable(u.gw.ID(), row))
	testkit.Await(t, "a packet and a stream are stuck", func() bool { return stuck.Load() == 2 })
	u.gw.drain.packetsTimeout = busyMachine
	must.Get(u.gw.Handover())
	for _, message := range []string{packetsLost, exchangesCut} {
		if _, logged := u.logged.Load(message); !logged {
			t.Errorf("the log lacks %q", message)
		}
	}
}

func TestTheHandoverOfAReleaseIsReadAndWrittenExactly(t *testing.T) {
	const zeros = "\x00\x00\x00\x00\x00\x00\x00"
	const head = "\x02\x02gw" + "\x05\x00\x00\x00" + "\x02\x00\x00\x00" + "\x09" + zeros + "\x02ab" + "\x01\x03key" +
		"\x01\x00" + "\x07" + zeros + "\x01" + zeros + "\x04peer" + "\x0e127.0.0.1:7946" +
		"\x64" + zeros + "\x00" + zeros + "\x00" + zeros
	var bits [3 * 65 * 8]byte
	bits[100/8] = 1<<(99%8) | 1<<(100%8)
	released := head + "\x07" + zeros + string(bits[:])
	h := must.Get(parseHandover([]byte(released)))
	if ours := h.encode(); string(ours) != released {
		t.Errorf("a release cannot read %q", ours)
	}
	w := h.peers[7].windows[byDatagram]
	if w.accept(99) || w.accept(100) || !w.accept(98) || !w.accept(101) {
		t.Error("the window does not have exactly 99 and 100")
	}
}
