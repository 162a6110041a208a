package account

import (
	"cmp"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/fields"
	"sluice/tenant/store"
)

// Limit is one of the limits of a tenant's tier.
type Limit struct {
	Name, Unit string
	Routes     []string // nil: all
	Window     time.Duration
	HasOverage bool
}

// Home returns the index of the limit that a credit for a tier's limit continues, or -1 if the tier has none in its
// unit. With onlyItsRoutes, the credit pays only for requests to its Routes.
//
// That is the limit for which it was granted, while the tier has one with that name. But the quota has the same name in
// all tiers, and is a monthly allowance in one and an hourly rate limit in the next. So a credit for it, and one whose
// limit is gone, continues the limit that the tenant would otherwise pay for or wait for the longest.
func Home(credit *store.Credit, limits []Limit) (index int, onlyItsRoutes bool) {
	named := slices.IndexFunc(limits, func(l Limit) bool { return l.Name == credit.Limit && l.Unit == credit.Unit })
	if named >= 0 && (credit.Limit != conf.QuotaName || credit.Pinned) {
		return named, false
	}
	onlyItsRoutes = len(credit.Routes) > 0
	compare := func(a, b *Limit) int {
		isAlike := func(l *Limit) byte { return fields.Flag((len(l.Routes) > 0) == onlyItsRoutes) }
		return cmp.Or(
			cmp.Compare(isAlike(a), isAlike(b)),
			cmp.Compare(fields.Flag(a.HasOverage), fields.Flag(b.HasOverage)),
			cmp.Compare(a.Window, b.Window),
		)
	}
	index = -1
	for i := range limits {
		l := &limits[i]
		fits := l.Unit == credit.Unit && overlap(l.Routes, credit.Routes)
		if fits && (index < 0 || compare(l, &limits[index]) > 0) {
			index = i
		}
	}
	return index, onlyItsRoutes
}

// overlap reports whether two lists of routes have one in common. An empty list has all.
func overlap(a, b []string) bool {
	inB := func(route string) bool { return slices.Contains(b, route) }
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, inB)
}
