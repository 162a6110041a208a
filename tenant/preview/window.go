package preview

import (
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/tenant/plan"
)

// span is what a tenant has used in an hour or a day, in the steps of the limit. Its times are in Unix seconds.
type span struct {
	from, to int64
	used     float64
}

// window returns the start of the limit's window that has the second before a time.
type window func(to int64) (from int64)

// windowOf returns the window of a limit.
func windowOf(l *plan.Limit, zones conf.MonthZones) window {
	per := plan.Window(l.Present)
	switch {
	case per == conf.CalendarMonth:
		return func(to int64) int64 {
			begins, _ := plan.Month(zones, l.Present.TimeZone, l.BillingDay, time.Unix(to-1, 0))
			return begins.Unix()
		}
	case per.Calendar():
		zone := must.Get(conf.TimeZone(l.Present.TimeZone)) // it has been checked
		return func(to int64) int64 {
			begins, _ := per.Bounds(time.Unix(to-1, 0), zone)
			return begins.Unix()
		}
	}
	lengthSec := int64(per.Std().Seconds())
	if l.Present.Window == "fixed" {
		return func(to int64) int64 { return (to - 1) / lengthSec * lengthSec }
	}
	return func(to int64) int64 { return to - lengthSec }
}

// contains reports whether a span lies within one window.
func (w window) contains(s span) bool { return w(s.to) <= s.from }

// verdict is what the spans of one tenant prove.
type verdict struct {
	hits      []int64 // when windows were exceeded; these do not overlap, so each has a hit of its own
	peak      span    // the most that was used within one window
	undecided bool    // a span exceeds the size, but lies in more than one window
}

// judge compares spans, which are in the order of their starts, with the size of a limit.
func judge(spans []span, w window, size float64) (v verdict) {
	var sum span // of the spans from the index first on
	var first int
	var lastHit int64
	for i, s := range spans {
		sum.to = max(sum.to, s.to) // days can overlap after a change of the time zone
		sum.used += s.used
		from := w(sum.to)
		for first <= i && spans[first].from < from {
			sum.used -= spans[first].used
			first++
		}
		if first > i {
			v.undecided = v.undecided || s.used > size
			continue
		}
		sum.from = spans[first].from
		if sum.used > v.peak.used {
			v.peak = sum
		}
		if sum.used > size && sum.from >= lastHit {
			lastHit = sum.to
			v.hits = append(v.hits, lastHit)
		}
	}
	return v
}
