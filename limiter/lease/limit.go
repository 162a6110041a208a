package lease

import (
	"slices"
	"time"
	"unique"

	"sluice/limiter/core"
)

// Key names a bucket by 128 evenly distributed bits.
type Key [2]uint64

// Instant is a reading of two clocks: one that is never stepped and goes on while the machine is suspended,
// and the wall clock.
type Instant struct {
	MonoNS int64
	UnixNS int64
}

// since is the time since a moment on the clock of MonoNS.
func (i Instant) since(monoNS int64) time.Duration { return time.Duration(i.MonoNS - monoNS) }

// Limit is a bucket's limit, in the form that nodes exchange.
type Limit struct {
	Tokens  int64
	Window  time.Duration
	Fixed   bool   // the count starts anew at wall-clock multiples of Window
	Version uint64 // when the limit was set, in Unix milliseconds: see yieldsTo
	Spent   int64  // see core.Take.Spent; messages have it there
}

// newestFor is how long a limit overrules those that were set before it. A day later, nodes no longer mark a tenant's
// limits with the time of an operator's change.
const newestFor = 31 * 24 * time.Hour

// yieldsTo reports whether a table with the limit l takes that of a node. With equal versions, each node uses its own.
func (l Limit) yieldsTo(other Limit, now Instant) bool {
	return other.Version >= l.Version || now.UnixNS/1e6-int64(l.Version) >= newestFor.Milliseconds()
}

// longestWindow is the longest window that a message may have.
const longestWindow = 400 * 24 * time.Hour

// limitHandle stores a limit. Most keys have one of a few limits, so each different limit is in memory once.
type limitHandle struct{ handle unique.Handle[Limit] }

func (l *limitHandle) setLimit(limit Limit) { l.handle = unique.Make(limit) }

// limit returns the limit; before the first setLimit, the zero Limit.
func (l *limitHandle) limit() Limit {
	if l.handle == (unique.Handle[Limit]{}) {
		return Limit{}
	}
	return l.handle.Value()
}

// at returns the present and the limit in the form of package core.
func (l *limitHandle) at(now Instant) (core.Stamp, core.Limit) {
	limit := l.limit()
	return limit.Stamp(now), limit.core(now)
}

// Tick is the length of a tick of the limit's stamps. It is short enough that a client whose burst comes back
// after exactly one window loses almost nothing, and long enough that every window is below 2³⁰ ticks.
func (l Limit) Tick() time.Duration {
	switch {
	case l.Window < 100*time.Second:
		return time.Millisecond
	case l.Window <= 100*24*time.Hour:
		return 10 * time.Millisecond
	default:
		return 100 * time.Millisecond
	}
}

// Stamp is the present in the limit's ticks.
func (l Limit) Stamp(now Instant) core.Stamp { return core.Stamp(now.MonoNS / int64(l.Tick())) }

// core is the limit at now in the form of package core.
func (l Limit) core(now Instant) core.Limit {
	tick := int64(l.Tick())
	c := core.Limit{
		Tokens: l.Tokens,
		Span:   core.Stamp((int64(l.Window) + tick - 1) / tick),
		Recent: core.Stamp(int64(time.Minute) / tick),
	}
	if l.Fixed {
		beganNS := now.MonoNS - now.UnixNS%int64(l.Window) // below 0 on a machine that has just started
		present := now.MonoNS / tick
		first := -core.CeilDiv(-beganNS, tick)
		c.Span = core.Stamp(present - first)
		c.Ends = core.Stamp(max(1, core.CeilDiv(beganNS+int64(l.Window), tick)-present))
	}
	return c
}

// duration is n ticks.
func (l Limit) duration(n core.Stamp) time.Duration { return time.Duration(n) * l.Tick() }

// rescale converts a log from the ticks of l to those of another limit.
func (l Limit) rescale(now Instant, to Limit, log interface {
	Rescale(now, then core.Stamp, from, to int64)
}) {
	log.Rescale(l.Stamp(now), to.Stamp(now), int64(l.Tick()), int64(to.Tick()))
}

// usesFor converts the ages of uses from the ticks of l to those of another limit. No use becomes older. The ticks of a
// take and of its table differ while the nodes have different windows.
func (l Limit) usesFor(to Limit, uses []core.Uses) []core.Uses {
	if l.Tick() == to.Tick() {
		return uses
	}
	uses = slices.Clone(uses)
	for i := range uses {
		uses[i].Age = core.Stamp(min(l.duration(uses[i].Age)/to.Tick(), 1<<30))
	}
	return uses
}

// replyFor converts the times of a reply from the ticks of l to those of another limit. No time becomes 0.
func (l Limit) replyFor(to Limit, r core.Reply) core.Reply {
	convert := func(n core.Stamp) core.Stamp {
		return core.Stamp(min(core.CeilDiv(int64(l.duration(n)), int64(to.Tick())), 1<<30))
	}
	if l.Tick() != to.Tick() {
		r.Wait, r.Reset = convert(r.Wait), convert(r.Reset)
	}
	return r
}
