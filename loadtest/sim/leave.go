package sim

import (
	"time"

	"sluice/limiter/lease"
)

// leave stops a node in order: it gives back what it holds, and then tells the others that it leaves.
func (n *node) leave() {
	if !n.alive || n.paused || n.held {
		return
	}
	n.ready, n.leaving = false, true
	n.w.lastStopNS = n.w.now
	n.node.Depart(n.clock())
	n.flush()
	n.awaitFlush(n.name, n.w.now)
}

// drain begins a stop that requests in flight hold up. The node hands over its counts, announces that it leaves when
// the heirs have confirmed them, and goes on.
func (n *node) drain() {
	if !n.alive || n.paused || n.held {
		return
	}
	process := n.node
	n.ready, n.leaving = false, true
	process.Depart(n.clock())
	n.flush()
	ended := func() bool { return !n.alive || n.node != process }
	confirmed := func() bool { return !n.paused && process.Flushed(n.clock()) && !process.AwaitsHeirs(n.clock()) }
	n.w.when(func() bool { return ended() || confirmed() }, func() {
		if !ended() {
			n.announced = true
		}
	})
}

// How long limiter lets a leaving node wait for the authority, and for the nodes that stay.
const (
	flushWithin = time.Second
	heirsWithin = 7 * time.Second
)

// awaitFlush ends a leaving node as soon as the others know what it knew.
func (n *node) awaitFlush(name lease.Member, sinceNS int64) {
	n.w.after(20*time.Millisecond, func() {
		waited := time.Duration(n.w.now - sinceNS)
		switch {
		case n.name != name || !n.alive:
			return
		case n.paused, !n.node.Flushed(n.clock()) && waited < flushWithin,
			n.node.AwaitsHeirs(n.clock()) && waited < heirsWithin:
			n.awaitFlush(name, sinceNS)
			return
		}
		n.save(true)
		if n.sideSize() == 1 && !n.w.Disks && !n.w.Alone { // it reaches no heir, so its stop looks like a crash
			n.logCrash(0)
		}
		n.end()
		for _, o := range n.w.nodes {
			if o.alive && !o.paused && n.reaches(o) && !n.w.Alone {
				o.left[n.id] = true
				delete(o.seen, n.id)
			}
		}
	})
}

// end ends the node.
func (n *node) end() {
	n.alive = false
	n.endedNS = n.w.now
	n.predecessors = nil
	n.logEnd()
}

// readyMost is how long a node that has started waits for an authority that grants before it is ready anyway.
const readyMost = 15 * time.Second

// How a rolling update replaces a node.
const (
	SameNames int = iota // by a node with the same name, as in a StatefulSet
	NewNames             // by a node with another name, which starts when the old one has left
	NewFirst             // by a node with another name, which is ready before the old one leaves, as in a Deployment
)

// roll replaces the nodes from i on. Each replacement begins when the one before is ready.
func (s *Simulation) roll(i, how int) {
	if i == s.Nodes {
		return
	}
	old := s.nodes[i]
	next := old
	if how == NewFirst {
		next = s.join()
		s.when(func() bool { return next.ready }, func() {
			old.leave()
			s.when(func() bool { return !old.alive }, func() { s.roll(i+1, how) })
		})
		return
	}
	old.leave()
	s.when(func() bool { return !old.alive }, func() {
		if how == SameNames {
			next.boot()
		} else {
			next = s.join()
		}
		s.when(func() bool { return next.ready }, func() { s.roll(i+1, how) })
	})
}

// when calls do as soon as so returns true.
func (s *Simulation) when(so func() bool, do func()) {
	if so() {
		do()
		return
	}
	s.after(100*time.Millisecond, func() { s.when(so, do) })
}
