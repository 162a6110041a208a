package consumption

import (
	"context"
	"errors"
	"time"

	"sluice/internal/clock"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// restamp moves cells that a wrong clock has stamped to the time that the other clocks show, and returns that time.
// The cells are those of the last seconds.
func (m *Meter) restamp(cells []usage.Cell, own time.Time) time.Time {
	t := m.o.Clock.At(own)
	if !t.Confirmed {
		return own
	}
	now := t.Now.Unix()
	for i := range cells {
		c := &cells[i]
		aheadOfAll := c.Last() > now+int64(clock.Tolerance.Seconds())
		if t.Outvoted || aheadOfAll {
			c.Start = now - now%usage.Quarter
			c.LastSec = uint16(now - c.Start)
		}
	}
	return t.Now
}

// noticeClockSetBack undoes the effects of a clock that was ahead, before the first write and after the clock was set
// back. The caller holds m.writing.
func (m *Meter) noticeClockSetBack(ctx context.Context, own time.Time) error {
	if m.wroteAt == 0 || own.Unix() < m.wroteAt-int64(closeDelay.Seconds()) {
		m.writesFrom.Store(0)
		if err := m.reopen(ctx, own); err != nil {
			return err
		}
	}
	m.wroteAt = own.Unix()
	return nil
}

// reopen opens the hours again that were closed before their end.
func (m *Meter) reopen(ctx context.Context, own time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	now := m.o.Clock.At(own).Latest.Unix()
	return m.store.ReopenUsage(ctx, now, usage.HourStart(now, m.zone()))
}

// retention has the times before which usage may be deleted, in Unix seconds.
type retention struct{ hours, days, exports int64 }

// retention returns the times before which usage may be deleted now. A deletion that waits for its second look makes
// the node degraded.
func (m *Meter) retention(ctx context.Context, now time.Time) (retention, error) {
	var held, failed error
	before := func(what store.Retained, due time.Time) int64 {
		allowed, err := m.store.MayDelete(ctx, what, due, now)
		if _, isHeld := errors.AsType[*store.HeldError](err); isHeld {
			held = err
		} else if err != nil {
			failed = err
		}
		return allowed.Unix()
	}
	dayStart := func(age time.Duration) time.Time {
		return time.Unix(usage.DayStart(now.Add(-age).Unix(), m.zone()), 0)
	}
	keep := &m.o.Config().Usage
	r := retention{
		hours: before(store.UsageByHour, dayStart(keep.KeepHours.Std())),
		days:  before(store.UsageByDay, dayStart(keep.KeepDays.Std())),
	}
	r.exports = before(store.UsageExports, now.Add(-keepExports))
	if held == nil { // exports that are in use have old rows, too
		r.exports = max(r.exports, now.Add(-keepExports).Unix())
	}
	if failed != nil {
		return retention{}, failed
	}
	m.o.Health.Degrade("retention of usage", held)
	return r, nil
}
