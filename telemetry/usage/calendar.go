package usage

import "time"

// Lengths of periods, in seconds.
const (
	Quarter = 15 * 60
	Hour    = 60 * 60
)

// HourStart returns when the hour with the time t begins in a zone. In India, that is half past in UTC.
func HourStart(t int64, zone *time.Location) int64 {
	local := time.Unix(t, 0).In(zone)
	return sinceChange(local, t-int64(local.Minute()*60+local.Second()))
}

// sinceChange returns start, or the last change of the clocks before local if that is later. Lord Howe Island
// changes them by half an hour.
func sinceChange(local time.Time, start int64) int64 {
	if changed, _ := local.ZoneBounds(); !changed.IsZero() && changed.Unix() > start {
		_, before := time.Unix(start, 0).In(local.Location()).Zone()
		if _, now := local.Zone(); now != before {
			return changed.Unix()
		}
	}
	return start
}

// hourEnd returns when the hour with the time t ends.
func hourEnd(t int64, zone *time.Location) int64 {
	start := HourStart(t, zone)
	end := start + Quarter
	for HourStart(end, zone) == start {
		end += Quarter
	}
	return end
}

// DayStart returns when the day with the time t begins in a zone.
func DayStart(t int64, zone *time.Location) int64 {
	return dateStart(time.Unix(t, 0).In(zone).Date, zone)
}

// dateStart returns the first instant of a date. Where clocks change at midnight, a day may begin at 01:00, or have
// two midnights.
func dateStart(date func() (int, time.Month, int), zone *time.Location) int64 {
	year, month, day := date()
	midnight := time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Unix()
	t := time.Date(year, month, day, 0, 0, 0, 0, zone).Unix() - 2*Hour
	for ; ; t += Quarter {
		if _, offset := time.Unix(t, 0).In(zone).Zone(); t+int64(offset) >= midnight {
			return t
		}
	}
}
