package core

// Stamp is a point in time in ticks, whose length the caller chooses and keeps. Stamps wrap and are compared
// by their difference, so they must be within 2³¹ ticks of each other.
type Stamp uint32

// Before reports whether s is earlier than t.
func (s Stamp) Before(t Stamp) bool { return int32(s-t) < 0 }

// Limit is a hard bound: at most Tokens uses in any trailing Span of ticks.
type Limit struct {
	Tokens int64 // L, 1 to 2³¹−1
	Span   Stamp // W in ticks, below 2³⁰

	// Ends is above 0 for a fixed window: the ticks until it ends. Span is then the ticks since it began.
	Ends Stamp
	// Recent is for how many ticks after its last message an incarnation counts as one that shares the key.
	// Default: 600.
	Recent Stamp
}

// Wait is the ticks until a run stamped at leaves the window.
func (l Limit) Wait(now, at Stamp) Stamp {
	if l.Ends > 0 {
		return l.Ends
	}
	return at + l.Span - now
}

func (l Limit) recent() Stamp {
	if l.Recent == 0 {
		return 600
	}
	return l.Recent
}
