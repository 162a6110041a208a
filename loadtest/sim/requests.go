package sim

import (
	"fmt"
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

// sendTo sends one request for a key to a node.
func (s *Simulation) sendTo(n *node, k int) {
	if n.held && n.alive && !n.paused {
		s.after(10*time.Millisecond, func() { s.send(k) })
		return
	}
	if !n.alive || n.paused {
		return
	}
	if s.counts() {
		s.Requests++
	}
	limit := lease.Limit{Tokens: s.limit(k), Window: s.Window}
	if s.Calendar {
		k, limit.Window = n.periodKey(k), s.Window+periodSlack
	}
	s.expect(k)
	p := n.buckets[k]
	if p == nil {
		p = &bucket{n: n, key: k, limit: limit}
		n.buckets[k] = p
	}
	p.request(request{cost: 1})
	n.flush()
}

// periodSlack is how much longer than its period a token stays used; limiter has an hour. Nodes whose clocks are slow
// still count in the last period, and so does a request that waits beyond its end.
const periodSlack = 10 * time.Second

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

// admitted records an admission and checks the limit.
func (s *Simulation) admitted(k int) {
	s.Admitted++
	s.admits[k] = append(s.admits[k], s.now)
	list := s.admits[k]
	// The authority's clock measures the window.
	for !s.Calendar && list[s.first[k]] <= s.now-int64(float64(s.Window)*(1-s.Drift)) {
		s.first[k]++
	}
	most := s.limit(k)
	if s.Available && s.faultInWindow() {
		most *= 2
		for _, at := range s.restartedNS {
			if at > s.now-int64(s.Window) {
				most += s.limit(k) / int64(s.Nodes)
			}
		}
		s.mostLeft = max(s.mostLeft, s.countNodes(func(n *node) bool { return n.leaving }))
		if int64(len(list)-s.first[k]) > most && s.hasTwoAuthorities() {
			s.splitNS = s.now
		}
		if s.splitNS > 0 && s.splitNS > s.now-int64(s.Window) {
			most = max(most, min(most+s.sharesInWindow(k), 3*s.limit(k)))
		}
	}
	s.Peak = max(s.Peak, int64(len(list)-s.first[k]))
	if over := int64(len(list)-s.first[k]) - most; over > 0 {
		s.Worst = max(s.Worst, over)
		s.Err = fmt.Errorf("seed %d, %v: key %d has %d admissions in a window of %v, the limit is %d",
			s.Seed, time.Duration(s.now-int64(time.Hour)), k, int64(len(list)-s.first[k]), s.Window, s.limit(k))
	}
}

// hasTwoAuthorities reports whether nodes that cannot reach each other get tokens in different terms, as the halves of
// an even split do. Nodes that had left may have come back since the split began.
func (s *Simulation) hasTwoAuthorities() bool {
	served := func(n *node) bool {
		entitled := 2*n.sideSize() >= len(s.nodes)-s.mostLeft
		return entitled && n.alive && !n.paused && n.node.Ready(n.clock())
	}
	for _, a := range s.nodes {
		for _, b := range s.nodes {
			if a.node.TermID() != b.node.TermID() && !a.probes(b) && served(a) && served(b) {
				return true
			}
		}
	}
	return false
}

// sideSize is the number of running nodes on n's side of a split.
func (n *node) sideSize() int {
	return n.w.countNodes(func(o *node) bool { return o == n || (o.alive && n.probes(o)) })
}

func (s *Simulation) countNodes(counts func(*node) bool) (count int) {
	for _, n := range s.nodes {
		if counts(n) {
			count++
		}
	}
	return count
}

// sharesInWindow is the most that nodes can have spent of their own shares of a key in the trailing window.
func (s *Simulation) sharesInWindow(k int) (spent int64) {
	for _, n := range s.nodes {
		if n.lentNS > s.now-int64(s.Window) {
			spent += min(n.lent, s.limit(k)/int64(s.Nodes))
		}
	}
	return spent
}
