package conf

import (
	"slices"
	"time"
)

// MonthZones are the time zones in which the months of limits without one of their own have begun, oldest first: those
// that usage.time_zone has had. Without any, months begin in UTC.
type MonthZones []MonthZone

// MonthZone is a time zone that applies from the end of the month in which it was set. So no month begins twice or is
// left out. The first month after that is some hours longer or shorter.
type MonthZone struct {
	Name  string    `json:"zone"`
	Since time.Time `json:"since,omitzero"` // when it was set; it means nothing for the first
}

// Month returns the month that contains t, if months begin on a day from 1 to 31.
func (z MonthZones) Month(day int, t time.Time) (begins, ends time.Time) {
	if len(z) == 0 {
		return MonthFrom(day, t, time.UTC)
	}
	earlier, last := z[:len(z)-1], z[len(z)-1]
	zone, err := TimeZone(last.Name)
	switch {
	case err != nil: // a later version knows more zones
		return earlier.Month(day, t)
	case len(earlier) == 0:
		return MonthFrom(day, t, zone)
	case t.Before(last.Since):
		return earlier.Month(day, t)
	}
	begins, moves := earlier.Month(day, last.Since)
	if t.Before(moves) {
		return begins, moves
	}
	_, ends = MonthFrom(day, moves.AddDate(0, 0, 14), zone)
	if t.Before(ends) {
		return moves, ends
	}
	return MonthFrom(day, t, zone)
}

// Last returns the name of the newest zone.
func (z MonthZones) Last() string {
	if len(z) == 0 {
		return time.UTC.String()
	}
	return z[len(z)-1].Name
}

// With returns the zones after another one has been set.
func (z MonthZones) With(name string, now time.Time) MonthZones {
	const needed = 130 * 24 * time.Hour // after that, a change no longer shapes this month or the last one
	if len(z) == 0 {
		z = MonthZones{{Name: z.Last()}}
	}
	for len(z) > 1 && now.Sub(z[1].Since) > needed {
		z = z[1:]
	}
	return append(slices.Clone(z), MonthZone{Name: name, Since: now})
}
