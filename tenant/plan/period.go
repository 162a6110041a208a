package plan

import (
	"time"

	"sluice/conf"
	"sluice/internal/must"
)

// Month returns the month that contains t, for a limit with this time zone and billing day. Both may be zero.
func Month(zones conf.MonthZones, zone string, day int, t time.Time) (begins, ends time.Time) {
	if zone != "" {
		return conf.MonthFrom(max(1, day), t, must.Get(conf.TimeZone(zone))) // it has been checked
	}
	return zones.Month(max(1, day), t)
}

// periodEnd returns the end of the present day, week or month of l. It is zero for other windows.
func (in Input) periodEnd(l *Limit) (ends time.Time) {
	switch per := l.Present.Per; {
	case per == conf.CalendarMonth:
		_, ends = Month(in.Zones, l.Present.TimeZone, l.BillingDay, in.Now)
	case per.Calendar():
		_, ends = per.Bounds(in.Now, must.Get(conf.TimeZone(l.Present.TimeZone))) // it has been checked
	}
	return ends
}

// Period returns the tenant's billing period that contains t: the month of its first monthly limit. Without one, it is
// the month from its billing day in the zone of invoices.
func (in Input) Period(t time.Time, invoices *time.Location) (begins, ends time.Time) {
	for _, l := range Resolve(in) {
		if l.By == ByTenant && l.Present.Per == conf.CalendarMonth {
			return Month(in.Zones, l.Present.TimeZone, l.BillingDay, t)
		}
	}
	day := 1
	if in.Tenant != nil {
		day = max(day, in.Tenant.BillingDay)
	}
	return conf.MonthFrom(day, t, invoices)
}
