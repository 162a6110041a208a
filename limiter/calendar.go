package limiter

import (
	"sync/atomic"
	"time"

	"sluice/conf"
)

// A quota by the calendar begins anew at midnight, on Monday or on the 1st. No count has to be reset for
// that: each day, week or month has buckets of its own, because its date is hashed into their keys. So
// memory, disk, other nodes and Redis need no calendar. To them it is a sliding window that is longer than
// the period. No bucket admits more than the limit, whatever the clocks of the nodes show: a node whose clock
// is fast begins the next period early.
//
// What is used survives a new limit, but not a new period: a tenant that changes from 1,000 a day to 20,000 a
// month begins with the whole 20,000. A burst also begins anew with the period.

// calendar makes the rule of each period from the compiled one.
type calendar struct {
	period  conf.Period
	zone    *time.Location
	zones   *atomic.Pointer[conf.MonthZones] // in place of zone; nil: none
	day     int                              // on which a month begins; 0: the 1st
	present atomic.Pointer[Rule]             // the rule of the period that was used last
}

// periodSlack is how much longer than its period a bucket is kept. Nodes whose clocks are slow by less still
// count in it.
const periodSlack = time.Hour

// FromDay returns a rule whose months begin on a day from 1 to 31, or r if it does not count by the month. Months that
// begin on different dates have different buckets.
func (r *Rule) FromDay(day int) *Rule {
	if r.calendar == nil || r.calendar.period != conf.CalendarMonth {
		return r
	}
	own := *r
	own.calendar = &calendar{period: conf.CalendarMonth, zone: r.calendar.zone, zones: r.calendar.zones, day: day}
	return &own
}

// InZones returns a rule whose months begin in the zones that the pointer has at the time, or r if it does not count by
// the month.
func (r *Rule) InZones(zones *atomic.Pointer[conf.MonthZones]) *Rule {
	if r.calendar == nil || r.calendar.period != conf.CalendarMonth {
		return r
	}
	own := *r
	own.calendar = &calendar{period: conf.CalendarMonth, zone: r.calendar.zone, zones: zones, day: r.calendar.day}
	return &own
}

// presentZones returns the zones of InZones, or nil.
func (c *calendar) presentZones() *conf.MonthZones {
	if c.zones == nil {
		return nil
	}
	return c.zones.Load()
}

// CountsUntil returns when a use at the given time stops counting. r is a result of [Rule.In].
func (r *Rule) CountsUntil(at time.Time) time.Time {
	switch {
	case r.endsNS != 0:
		return time.Unix(0, r.endsNS)
	case r.fixed:
		return at.Add(r.window - time.Duration(at.UnixNano()%int64(r.window)))
	}
	return at.Add(r.window)
}

// Slides reports whether uses leave the window one by one, and not all at the end of a period.
func (r *Rule) Slides() bool { return r.endsNS == 0 && !r.fixed }

// In returns the rule that counts a request at now: r itself, or the rule of the day, week or month. Use the
// result to make keys and charges.
func (r *Rule) In(now Instant) *Rule {
	if r.calendar == nil {
		return r
	}
	p := r.calendar.present.Load()
	if p != nil && p.beginsNS <= now.UnixNS && now.UnixNS < p.endsNS && p.zones == r.calendar.presentZones() {
		return p
	}
	return r.nextPeriod(now)
}

// nextPeriod makes the rule of the period that contains now.
func (r *Rule) nextPeriod(now Instant) *Rule {
	c := r.calendar
	was := c.present.Load()
	begins, ends := c.period.Bounds(time.Unix(0, now.UnixNS), c.zone)
	if c.day > 0 {
		begins, ends = conf.MonthFrom(c.day, time.Unix(0, now.UnixNS), c.zone)
	}
	p := *r
	p.zones = c.presentZones()
	if p.zones != nil {
		begins, ends = p.zones.Month(max(1, c.day), time.Unix(0, now.UnixNS))
	}
	p.calendar = nil
	p.beginsNS = begins.UnixNano()
	p.endsNS = ends.UnixNano()
	p.digest = digest(r.id + "\x00" + c.period.String() + begins.Format(time.DateOnly))
	p.window = ends.Sub(begins) + periodSlack
	p.finish()
	if !c.present.CompareAndSwap(was, &p) { // other goroutines do the same, and all should use the same rule
		if now := c.present.Load(); now.beginsNS == p.beginsNS {
			return now
		}
	}
	return &p
}

// periodOver reports whether no node counts in the rule's period any more.
func (r *Rule) periodOver(now Instant) bool {
	return r.endsNS != 0 && now.UnixNS-r.endsNS > int64(periodSlack)
}
