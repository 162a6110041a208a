package sim

import (
	"slices"
	"time"

	"sluice/limiter/lease"
)

// upgrade replaces the node's process, like limiter.Handover. Requests wait, and local tokens are given back
// within a time limit. The successor begins with the predecessor's state and with empty local buckets, after
// a moment, or seconds later on a busy machine.
func (n *node) upgrade() { n.upgradeAndDrain(0) }

// upgradeAndDrain is upgrade with a predecessor that goes on for a time.
func (n *node) upgradeAndDrain(drain time.Duration) {
	if !n.alive || n.paused || n.held || n.announced {
		return
	}
	w, before := n.w, n.node
	n.held = true
	n.node.Leave(n.clock())
	n.flush()
	returning := time.Duration(w.rnd.Int64N(int64(40 * time.Millisecond)))
	if w.Calm {
		returning = max(returning, 10*time.Millisecond) // long enough for the authority's replies
	}
	w.after(returning, func() {
		if n.node != before {
			return // it has died and was started again in the meantime
		}
		n.held = false
		if !n.alive || n.paused {
			n.node.Stay()
			return // the upgrade is given up
		}
		c := n.node.Counts()
		w.TakesSent += int64(c.Takes + c.Reports)
		for _, k := range w.keysOf(n) {
			w.refused(len(n.buckets[k].waiting))
		}
		n.save(true)
		n.nonce++
		n.name = lease.Member(uint64(n.id+1)<<32 | uint64(n.nonce))
		if drain > 0 {
			n.drainBeside(before, n.server, drain)
		}
		n.server = n.configured
		n.node = n.newNode()
		n.startLimiter()
		exported := false
		before.ExportState(n.clock(), func(part []byte) {
			exported = true
			if err := n.node.ImportState(part); err != nil {
				panic("BUG: " + err.Error())
			}
		})
		if !exported && !w.Disks {
			n.logCrash(0) // a process without a vote hands nothing over
		}
		n.logEnd()
		n.logStart(true)
		n.name = n.node.Member()
		n.againNS = 0
		n.load()
		gap := 20*time.Millisecond + time.Duration(w.rnd.ExpFloat64()*float64(150*time.Millisecond))
		if w.Calm {
			gap = min(gap, 500*time.Millisecond)
		} else if w.rnd.IntN(10) == 0 {
			gap += time.Duration(w.rnd.Int64N(int64(15 * time.Second)))
			w.logFault(loggedFault{nodes: 1}, gap)
		}
		n.paused = true
		after := n.node
		w.after(gap, func() {
			if n.node != after || !n.alive {
				return
			}
			n.paused = false
			n.node.SetMembers(n.clock(), nil) // the gossip has not found any members yet
			n.node.Tick(n.clock())
			n.flush()
		})
	})
}

// failUpgrade begins an upgrade whose successor fails after a time, like limiter.Handover.Resume. Until then, the node
// has no ticks and ignores messages, but still calls Redis. It then goes on, and begins a new segment of its journal.
func (n *node) failUpgrade(after time.Duration) {
	if !n.alive || n.paused || n.held || n.announced {
		return
	}
	w, process := n.w, n.node
	ended := func() bool { return !n.alive || n.node != process }
	n.held = true
	process.Leave(n.clock())
	n.flush()
	resume := func() {
		if ended() {
			return
		}
		n.predecessors = slices.DeleteFunc(n.predecessors, func(p *lease.Node) bool { return p == process })
		n.held, n.paused = false, false
		process.Stay()
		n.flush()
		n.checkpoint(time.Millisecond)
	}
	w.after(time.Duration(w.rnd.Int64N(int64(40*time.Millisecond))), func() {
		if ended() {
			return
		}
		process.ExportState(n.clock(), func([]byte) {})
		n.save(true)
		n.paused = true
		n.drainBeside(process, n.server, after)
		w.after(after, resume)
	})
}

// drainBeside lets a process go on beside its successor. It has no ticks and no gossip, but it still calls Redis: with
// beats until the successor runs, and with its last takes.
func (n *node) drainBeside(old *lease.Node, server *redis, d time.Duration) {
	n.predecessors = append(n.predecessors, old)
	endNS := n.w.now + int64(d)
	var turn func()
	turn = func() {
		if n.w.now >= endNS || !slices.Contains(n.predecessors, old) {
			n.predecessors = slices.DeleteFunc(n.predecessors, func(p *lease.Node) bool { return p == old })
			return
		}
		if !n.paused {
			old.Succeeded(n.clock())
		}
		if calls := old.Calls(n.clock(), 128); calls != nil {
			n.call(old, server, calls)
		}
		n.w.after(100*time.Millisecond, turn)
	}
	n.w.after(0, turn)
}
