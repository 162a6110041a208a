package quota

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/tenant/store"
)

// UseMonthZones takes the zones of months from objects of the store. If all is true, there are no other objects.
func (n *Node) UseMonthZones(objects []store.Object, all bool) {
	at := slices.IndexFunc(objects, func(o store.Object) bool { return o.Kind == store.KindMonthZones })
	switch {
	case at >= 0:
		n.monthZones.Store(new(store.MonthZonesIn(objects[at].Body)))
	case all:
		n.monthZones.Store(nil)
	}
}

// compileRule compiles a limit for the limiter. A month without a time zone is that of invoices.
func (n *Node) compileRule(count string, l conf.Limit, revision uint64) (*limiter.Rule, error) {
	rule, err := limiter.CompileRevision(count, l, revision)
	if err != nil || l.TimeZone != "" {
		return rule, err
	}
	return rule.InZones(&n.monthZones), nil
}

// month returns the month that contains t, of a limit with this time zone and billing day. Both may be zero.
func (n *Node) month(zone string, day int, t time.Time) (begins, ends time.Time) {
	if zone != "" {
		return conf.MonthFrom(max(1, day), t, must.Get(conf.TimeZone(zone))) // it has been compiled
	}
	return cmp.Or(n.monthZones.Load(), new(conf.MonthZones)).Month(max(1, day), t)
}

// Period returns the tenant's billing period that contains t: the month of its first monthly limit. Without one, it is
// the month from its billing day in the zone of invoices.
func (p *Plan) Period(t time.Time, routes iter.Seq[*Route], invoices *time.Location) (begins, ends time.Time) {
	for _, b := range p.Buckets(routes) {
		if b.Per == conf.CalendarMonth {
			return p.limits.node.month(b.TimeZone, b.BillingDay, t)
		}
	}
	day := 1
	if p.own != nil && p.own.terms != nil {
		day = max(day, p.own.terms.billingDay)
	}
	return conf.MonthFrom(day, t, invoices)
}
