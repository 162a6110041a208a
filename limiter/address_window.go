package limiter

import "sluice/limiter/core"

// addressWindow is the part of a rule that says for how long a use counts. Buckets of addresses and reports have it in
// place of a rule.
type addressWindow struct {
	unitNS int64      // length of a tick; negative for a fixed window
	span   core.Stamp // ticks of a sliding window
}

// maxSpan is above the span of every rule: see core.Limit.
const maxSpan = 1 << 30

func (r *Rule) addressWindow() addressWindow {
	if r.fixed {
		return addressWindow{unitNS: -r.unitNS}
	}
	return addressWindow{r.unitNS, r.limit.Span}
}

func (w addressWindow) fixed() bool { return w.unitNS < 0 }

// valid reports whether a rule can have w.
func (w addressWindow) valid() bool {
	if w.fixed() {
		return w.span == 0 && -int64(MaxWindow) <= w.unitNS && w.unitNS <= -int64(MinWindow)
	}
	return w.unitNS > 0 && w.unitNS < int64(MinWindow) && w.span > 0 && w.span < maxSpan
}

// tick returns the present in the window's ticks, like Rule.at.
func (w addressWindow) tick(now Instant) core.Stamp {
	if w.fixed() {
		return core.Stamp(now.UnixNS / -w.unitNS)
	}
	return core.Stamp(now.MonoNS / w.unitNS)
}

// stamp returns this node's stamp for a use at a time of another node's clock, and whether the use counts now.
func (w addressWindow) stamp(atUnixNS int64, now Instant) (at core.Stamp, counts bool) {
	if w.fixed() {
		return w.tick(now) + 1, atUnixNS/w.unitNS == now.UnixNS/w.unitNS
	}
	ageNS := max(0, now.UnixNS-atUnixNS) // the other clock may be ahead
	age := core.CeilDiv(ageNS, w.unitNS)
	return w.tick(now) + 1 - core.Stamp(age), age <= int64(w.span)
}
