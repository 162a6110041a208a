package sim

import (
	"time"

	"sluice/limiter/lease"
)

// arrive sends one request, and schedules the next one.
func (s *Simulation) arrive() {
	if s.over {
		return
	}
	s.after(time.Duration(s.rnd.ExpFloat64()/s.Rate*1e9), s.arrive)
	if s.Hot > 0 && s.rnd.IntN(2) == 0 {
		s.send(s.rnd.IntN(s.Hot))
		return
	}
	s.send(s.rnd.IntN(s.Keys))
}

// steady sends one request for a key, and schedules the next one.
func (s *Simulation) steady(k int, every time.Duration) {
	s.after(every, func() { s.steady(k, every) })
	s.send(k)
}

// counts reports whether Grace is over.
func (s *Simulation) counts() bool { return s.now-int64(time.Hour) >= int64(s.Grace) }

// refused records n refusals.
func (s *Simulation) refused(n int) {
	if s.counts() {
		s.Refused += int64(n)
	} else {
		s.RefusedInGrace += int64(n)
	}
}

// burst sends many requests for every key, and schedules the next burst a little more than a window later.
func (s *Simulation) burst() {
	if s.over {
		return
	}
	s.after(s.Window+s.Options.Pause+50*time.Millisecond, s.burst)
	for k := range s.Keys {
		for range int(s.Burst * float64(s.Limit)) {
			s.after(time.Duration(s.rnd.Int64N(int64(100*time.Millisecond))), func() { s.send(k) })
		}
	}
}

// spread chooses the node for a request.
func (s *Simulation) spread() int {
	switch s.Spread {
	case Zipf:
		i := 0
		for i < len(s.nodes)-1 && s.rnd.IntN(2) == 0 {
			i++
		}
		return i
	case Moving:
		return int(s.now/int64(s.Window/4)) % len(s.nodes)
	}
	if s.ReadyOnly {
		var there []int
		for i, n := range s.nodes {
			if n.alive && !n.paused && n.ready {
				there = append(there, i)
			}
		}
		if len(there) == 0 {
			return 0
		}
		return there[s.rnd.IntN(len(there))]
	}
	return s.rnd.IntN(len(s.nodes))
}

// send sends one request for a key.
func (s *Simulation) send(k int) { s.sendTo(s.nodes[s.spread()], k) }

// sendTo sends one request for a key to a node. It returns nil if the node does not take it now.
func (s *Simulation) sendTo(n *node, k int) *request {
	if n.held && n.alive && !n.paused {
		s.after(10*time.Millisecond, func() { s.send(k) })
		return nil
	}
	if !n.alive || n.paused {
		return nil
	}
	if s.counts() {
		s.Requests++
	}
	limit := lease.Limit{Tokens: s.limit(k), Window: s.Window}
	if s.Calendar {
		k, limit.Window = n.periodKey(k), s.Window+periodSlack
	}
	s.expect(k)
	q := &request{cost: 1}
	n.bucket(k, limit).request(q)
	n.flush()
	return q
}

// periodSlack is how much longer than its period a token stays used; limiter has an hour. Nodes whose clocks are slow
// still count in the last period, and so does a request that waits beyond its end, even through a pause of its node.
const periodSlack = time.Minute

// periodKey is the key of k in the present period, by the node's wall clock. The nodes' clocks differ a
// little.
func (n *node) periodKey(k int) int {
	wall := n.w.now - int64(time.Hour) + int64(n.id)*int64(100*time.Millisecond) + n.stepNS
	return k + n.w.Keys*int(wall/int64(n.w.Window))
}

// expect counts what an exact log would admit.
func (s *Simulation) expect(k int) {
	list := s.exact[k]
	for !s.Calendar && s.firstX[k] < len(list) && list[s.firstX[k]] <= s.now-int64(s.Window) {
		s.firstX[k]++
	}
	if int64(len(list)-s.firstX[k]) < s.limit(k) {
		s.exact[k] = append(list, s.now)
		s.Exact++
	}
}
