package sim

import "time"

// event is something that happens at a moment. Those of one moment happen in the order of their seq.
type event struct {
	at, seq int64
	run     func()
}

func (e event) before(other event) bool {
	return e.at < other.at || (e.at == other.at && e.seq < other.seq)
}

// events is a binary heap. With container/heap, each event would be allocated twice.
type events []event

func (e *events) push(x event) {
	*e = append(*e, x)
	heap := *e
	i := len(heap) - 1
	for i > 0 && x.before(heap[(i-1)/2]) {
		heap[i] = heap[(i-1)/2]
		i = (i - 1) / 2
	}
	heap[i] = x
}

func (e *events) pop() event {
	heap := *e
	last := len(heap) - 1
	first := heap[0]
	i := 0
	for child := 1; child < last; child = 2*i + 1 {
		if child+1 < last && heap[child+1].before(heap[child]) {
			child++
		}
		if heap[last].before(heap[child]) {
			break
		}
		heap[i] = heap[child]
		i = child
	}
	heap[i] = heap[last]
	*e = heap[:last]
	return first
}

func (s *Simulation) after(d time.Duration, run func()) {
	s.seq++
	s.events.push(event{s.now + int64(d), s.seq, run})
}

// step runs the next event, unless it is after endNS. It reports whether it did.
func (s *Simulation) step(endNS int64) bool {
	if len(s.events) == 0 || s.events[0].at > endNS {
		return false
	}
	e := s.events.pop()
	s.now = e.at
	e.run()
	return true
}

// wait lets time pass.
func (s *Simulation) wait(d time.Duration) {
	end := s.now + int64(d)
	for s.step(end) {
	}
	s.now = end
}
