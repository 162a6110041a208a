package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"

	"sluice/limiter/lease"
)

func (n *node) reaches(o *node) bool { return n.side == o.side && !n.cut && !o.cut && !n.oneWay[o.id] }

// probes reports whether the gossip of n gets a response from o: directly, or through a third node.
func (n *node) probes(o *node) bool {
	both := func(a, b *node) bool { return a.reaches(b) && b.reaches(a) }
	return both(n, o) || slices.ContainsFunc(n.w.nodes, func(via *node) bool {
		return via != n && via != o && via.alive && !via.paused && both(n, via) && both(via, o)
	})
}

func (n *node) inTouchWith(o *node) bool { return o.alive && !o.paused && n.probes(o) }

// flush sends the node's messages and calls.
func (n *node) flush() {
	w := n.w
	n.process.dispatch()
	outbox := n.node.Outbox()
	for i := range outbox {
		e := &outbox[i]
		if e.Reliable {
			w.checkSize(&e.Message)
		}
		if w.counts() {
			w.Messages++
		}
		if w.counts() && w.Day != nil {
			w.Datagrams += datagrams(&e.Message)
		}
		if e.Kind == lease.MsgInquiry {
			w.Inquiries += int64(len(e.Items))
		}
		if w.Calm && e.Kind >= lease.MsgTake && e.RollCall == nil {
			w.QuotaMessages++
			w.encoded = e.Append(w.encoded[:0])
			w.Bytes += int64(len(w.encoded)) + frameBytes
		}
		// The upper half of a name is the node's number, counted from 1.
		if o := w.nodes[e.To>>32-1]; o.name == e.To {
			copies := 1
			if !e.Reliable {
				if w.rnd.Float64() < w.Loss {
					copies = 0
				} else if w.rnd.IntN(50) == 0 {
					copies = 2
				}
			}
			if !n.reaches(o) || (w.LosesInquiries && e.Kind == lease.MsgInquiry) {
				copies = 0
			}
			n.noteMessage(e, copies == 0)
			for range copies {
				delay := w.Distance/2 + 100*time.Microsecond + time.Duration(w.rnd.ExpFloat64()*float64(300*time.Microsecond))
				delay += w.around(w.Busy + w.late)
				if !w.Calm && w.rnd.IntN(200) == 0 {
					delay += time.Duration(w.rnd.Int64N(int64(3 * time.Second))) // very late
				}
				from, name := n.name, o.name
				m := &e.Message
				w.after(delay, func() {
					o.work(len(m.Items), func() {
						if o.alive && !o.paused && o.name == name {
							o.node.Receive(o.clock(), from, m)
							o.flush()
						}
					})
				})
			}
		}
	}
	if calls := n.node.Calls(n.clock(), 128); calls != nil {
		n.call(n.node, n.server, calls)
	}
	if at := n.node.AgainNS(); at != 0 && at != n.againNS {
		n.againNS = at
		node := n.node
		w.after(time.Duration(max(0, at-n.clock().MonoNS)+1), func() {
			if n.alive && !n.paused && n.node == node {
				if n.clock().MonoNS < at {
					n.againNS = 0 // the node's clock is slow, so the timer must be set again
				}
				n.flush()
			}
		})
	}
}

// around returns a random delay with an average.
func (s *Simulation) around(average time.Duration) time.Duration {
	if average == 0 {
		return 0
	}
	return time.Duration(s.rnd.ExpFloat64() * float64(average))
}

// work calls done when the node has processed a message with so many items, and all that came before it.
func (n *node) work(items int, done func()) {
	w := n.w
	if w.Work == 0 {
		done()
		return
	}
	n.busyNS = max(n.busyNS, w.now) + int64(items)*int64(w.Work)
	w.Items += int64(items)
	w.Queued = max(w.Queued, (n.busyNS-w.now)/int64(w.Work))
	w.after(time.Duration(n.busyNS-w.now), done)
}

var errTimeout = errors.New("timeout")

// call sends a pipeline of one of the node's processes to Redis. Redis may execute it and its response may get lost.
func (n *node) call(node *lease.Node, server *redis, calls []lease.Call) {
	w := n.w
	sent := n.clock().MonoNS
	if w.counts() {
		w.Pipelines++
	}
	there := w.Distance/2 + 150*time.Microsecond + time.Duration(w.rnd.ExpFloat64()*float64(100*time.Microsecond))
	var results []lease.Result
	done, stalled := false, false
	finish := func(err error) {
		if !done && slices.Contains(n.predecessors, node) {
			done = true
			node.Done(n.clock(), sent, calls, results, err)
		}
		if done || !n.alive || n.node != node {
			return
		}
		if n.paused {
			return
		}
		done = true
		n.noteCalls(calls, results, err)
		n.node.Done(n.clock(), sent, calls, results, err)
		n.flush()
	}
	w.after(there, func() {
		if !server.up || n.noRedis {
			return
		}
		results = server.execute(calls)
		if w.rnd.Float64() < w.Loss/4+w.redisLate {
			return
		}
		w.after(there+w.around(w.late/8), func() { // some replies miss the timeout
			switch {
			case !server.up || n.noRedis:
			case n.stall > 0 && !done:
				stalled = true
				w.after(n.stall, func() {
					finish(nil)
					stalled = false
				})
				n.stall = 0
			default:
				finish(nil)
			}
		})
	})
	var timeout func()
	timeout = func() {
		if (n.paused || stalled) && n.alive && n.node == node {
			w.after(50*time.Millisecond, timeout)
			return
		}
		finish(errTimeout)
	}
	w.after(50*time.Millisecond+w.Distance, timeout)
}

// carriedBytes is what the cluster carries. The limiter adds four bytes to a message.
const carriedBytes = 1<<20 - 4

// checkSize ends the run at a message that would not arrive.
func (s *Simulation) checkSize(m *lease.Message) {
	b := m.Append(nil)
	if _, err := lease.Parse(b); err != nil || len(b) > carriedBytes {
		s.Err = fmt.Errorf("a message of %d bytes with %d items does not arrive", len(b), len(m.Items))
	}
}

// frameBytes is what package cluster and the gossip library add to a message: header, nonce and tag of the
// encryption, checksum and label.
const frameBytes = 70

// datagrams is the number of datagrams in which package cluster sends a message.
func datagrams(m *lease.Message) int64 {
	const payloadBytes, compressAbove = 1300, 512
	b := m.Append(nil)
	size := len(b)
	if size > compressAbove {
		//lint:ignore SA1019 the nodes compress with S2
		size = min(size, len(s2.Encode(nil, b)))
	}
	return int64((size + payloadBytes - 1) / payloadBytes)
}
