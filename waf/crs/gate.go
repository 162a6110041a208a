package crs

import "time"

// Gate bounds how many expensive inspections run at once, so that requests that need the engine do not slow down
// the others. It is safe for concurrent use, and rule sets share it.
type Gate struct {
	slots       chan struct{}
	time        time.Duration
	nonBlocking bool // do not wait for a slot

	turn   chan struct{} // held by the one yielding inspection that waits for a slot
	yields bool
}

// NewGate returns a gate with slots for that many inspections. After the time within, including the wait for a
// slot, an inspection is given up. Zero means no limit for either.
func NewGate(slots int, within time.Duration) *Gate {
	g := &Gate{time: within, turn: make(chan struct{}, 1)}
	if slots > 0 {
		g.slots = make(chan struct{}, slots)
	}
	return g
}

// NonBlocking returns a gate with the same slots that does not wait. Without a free slot, the inspection is given
// up.
func (g *Gate) NonBlocking() *Gate { return &Gate{slots: g.slots, time: g.time, nonBlocking: true} }

// Yielding returns a gate with the same slots, for inspections that no client waits for. They wait for a slot one at a
// time, so that at most one of them is ahead of a client's.
func (g *Gate) Yielding() *Gate {
	return &Gate{slots: g.slots, time: g.time, turn: g.turn, yields: true}
}

// ClosedGate has no slots. An inspection that needs the engine, or has a large body, is given up at once.
var ClosedGate = &Gate{slots: make(chan struct{}), nonBlocking: true}

// heavyBody is the size in bytes from which a body needs a slot for the prefilter, too. For smaller ones, that
// takes a millisecond or two.
const heavyBody = 16 << 10

// deadline returns when an inspection that begins now must end; zero: never.
func (g *Gate) deadline() time.Time {
	if g == nil || g.time == 0 {
		return time.Time{}
	}
	return time.Now().Add(g.time)
}

// enter takes a slot. It waits for one until the deadline, or until the client is gone, and then returns false.
func (g *Gate) enter(deadline time.Time, w Waiter) bool {
	if g == nil || g.slots == nil {
		return true
	}
	select {
	case g.slots <- struct{}{}:
		return true
	default:
	}
	if g.nonBlocking {
		return false
	}
	var late <-chan time.Time
	if !deadline.IsZero() {
		late = time.After(time.Until(deadline))
	}
	if g.yields {
		select {
		case g.turn <- struct{}{}:
			defer func() { <-g.turn }()
		case <-late:
			return false
		}
	}
	var gone <-chan struct{}
	if w != nil {
		gone = w.Context().Done()
	}
	select {
	case g.slots <- struct{}{}:
		return true
	case <-late:
	case <-gone:
	}
	return false
}

// enter takes a slot if necessary, and reports whether the inspection may go on.
func (in *inspection) enter(w Waiter) bool {
	if !in.hasSlot && !in.timedOut {
		in.hasSlot = in.gate.enter(in.deadline, w)
		in.timedOut = !in.hasSlot
	}
	return !in.isLate()
}

func (in *inspection) leave() {
	if in.hasSlot && in.gate != nil && in.gate.slots != nil {
		<-in.gate.slots
	}
}

// isLate reports whether the inspection is given up, and gives it up after the deadline.
func (in *inspection) isLate() bool {
	if !in.timedOut && !in.deadline.IsZero() {
		in.timedOut = time.Now().After(in.deadline)
	}
	return in.timedOut
}

// givenUp is the verdict when there was no slot or no time.
var givenUp = Verdict{Refused: true, Overload: true}
