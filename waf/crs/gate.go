package crs

import (
	"net/http"
	"time"

	"sluice/internal/memory"
)

// Gate bounds how many expensive inspections run at once, so that requests that need the engine do not slow down
// the others. Rule sets share it.
type Gate struct {
	// Time is how long an inspection may take, including the wait for a slot. Zero means no limit.
	Time time.Duration
	// Enter takes a slot, or returns nil. It may wait until the deadline. Inspections call it concurrently. Without it,
	// they need no slot.
	Enter func(w Waiter, deadline time.Time) (leave func())
}

// Waiter tells a gate whom an inspection is for.
type Waiter struct {
	Account memory.Account // names the tenant or the address
	Request *http.Request  // its context ends when the client is gone; nil: no client waits
}

// ClosedGate has no slots. An inspection that needs the engine, or has a large body, is given up at once.
var ClosedGate = &Gate{Enter: func(Waiter, time.Time) func() { return nil }}

// heavyBody is the size in bytes from which a body needs a slot for the prefilter, too. For smaller ones, that
// takes a millisecond or two.
const heavyBody = 16 << 10

// deadline returns when an inspection that begins now must end; zero: never.
func (g *Gate) deadline() time.Time {
	if g == nil || g.Time == 0 {
		return time.Time{}
	}
	return time.Now().Add(g.Time)
}

// enter takes a slot if necessary, and reports whether the inspection may go on.
func (in *inspection) enter(w Waiter) bool {
	if in.gate != nil && in.gate.Enter != nil && in.freeSlot == nil && !in.timedOut {
		in.freeSlot = in.gate.Enter(w, in.deadline)
		in.timedOut = in.freeSlot == nil
	}
	return !in.isLate()
}

func (in *inspection) leave() {
	if in.freeSlot != nil {
		in.freeSlot()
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
