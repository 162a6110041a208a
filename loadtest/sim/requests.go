package sim

import (
	"fmt"
	"time"

	"sluice/limiter/lease"
)

// arrive sends one request, and schedules the next one.
func (w *Simulation) arrive() {
	w.after(time.Duration(w.rnd.ExpFloat64()/w.Rate*1e9), w.arrive)
	if w.Hot > 0 && w.rnd.IntN(2) == 0 {
		w.send(w.rnd.IntN(w.Hot))
		return
	}
	w.send(w.rnd.IntN(w.Keys))
}

// steady sends one request for a key, and schedules the next one.
func (w *Simulation) steady(k int, every time.Duration) {
	w.after(every, func() { w.steady(k, every) })
	w.send(k)
}

// counts reports whether Grace is over.
func (w *Simulation) counts() bool { return w.now-int64(time.Hour) >= int64(w.Grace) }

// refused records n refusals.
func (w *Simulation) refused(n int) {
	if w.counts() {
		w.Refused += int64(n)
	}
}

// burst sends many requests for every key, and schedules the next burst a little more than a window later.
func (w *Simulation) burst() {
	w.after(w.Window+w.Options.Pause+50*time.Millisecond, w.burst)
	for k := range w.Keys {
		for range int(w.Burst * float64(w.Limit)) {
			w.after(time.Duration(w.rnd.Int64N(int64(100*time.Millisecond))), func() { w.send(k) })
		}
	}
}

// spread chooses the node for a request.
func (w *Simulation) spread() int {
	switch w.Spread {
	case Zipf:
		i := 0
		for i < len(w.nodes)-1 && w.rnd.IntN(2) == 0 {
			i++
		}
		return i
	case Moving:
		return int(w.now/int64(w.Window/4)) % len(w.nodes)
	}
	if w.ReadyOnly {
		var there []int
		for i, n := range w.nodes {
			if n.alive && !n.paused && n.ready {
				there = append(there, i)
			}
		}
		if len(there) == 0 {
			return 0
		}
		return there[w.rnd.IntN(len(there))]
	}
	return w.rnd.IntN(len(w.nodes))
}

// send sends one request for a key.
func (w *Simulation) send(k int) {
	n := w.nodes[w.spread()]
	if n.held && n.alive && !n.paused {
		w.after(10*time.Millisecond, func() { w.send(k) })
		return
	}
	if !n.alive || n.paused {
		return
	}
	if w.counts() {
		w.Requests++
	}
	limit := lease.Limit{Tokens: w.Limit, Window: w.Window}
	if w.Calendar {
		// Nodes whose clocks are slow still count in the last period.
		k, limit.Window = n.periodKey(k), w.Window+time.Second
	}
	w.expect(k)
	p := n.buckets[k]
	if p == nil {
		p = &bucket{n: n, key: k, limit: limit}
		n.buckets[k] = p
	}
	p.request()
	n.flush()
}

// periodKey is the key of k in the present period, by the node's wall clock. The nodes' clocks differ a
// little.
func (n *node) periodKey(k int) int {
	wall := n.w.now - int64(time.Hour) + int64(n.id)*int64(100*time.Millisecond) + n.stepNS
	return k + n.w.Keys*int(wall/int64(n.w.Window))
}

// expect counts what an exact log would admit.
func (w *Simulation) expect(k int) {
	list := w.exact[k]
	for !w.Calendar && w.firstX[k] < len(list) && list[w.firstX[k]] <= w.now-int64(w.Window) {
		w.firstX[k]++
	}
	if int64(len(list)-w.firstX[k]) < w.Limit {
		w.exact[k] = append(list, w.now)
		w.Exact++
	}
}

// admitted records an admission and checks the limit.
func (w *Simulation) admitted(k int) {
	w.Admitted++
	w.admits[k] = append(w.admits[k], w.now)
	list := w.admits[k]
	// The authority's clock measures the window.
	for !w.Calendar && list[w.first[k]] <= w.now-int64(float64(w.Window)*(1-w.Drift)) {
		w.first[k]++
	}
	most := w.Limit
	if w.Available {
		most *= 2
		for _, at := range w.restartedNS {
			if at > w.now-int64(w.Window) {
				most += w.Limit / int64(w.Nodes)
			}
		}
	}
	w.Peak = max(w.Peak, int64(len(list)-w.first[k]))
	if over := int64(len(list)-w.first[k]) - most; over > 0 {
		w.Worst = max(w.Worst, over)
		w.Err = fmt.Errorf("seed %d, %v: key %d has %d admissions in a window of %v, the limit is %d",
			w.Seed, time.Duration(w.now-int64(time.Hour)), k, int64(len(list)-w.first[k]), w.Window, w.Limit)
	}
}
