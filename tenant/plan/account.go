package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/fields"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// correct adds up the corrections that are in the window of l.
func (in Input) correct(l *Limit) {
	for _, c := range in.Tenant.account.Corrections {
		isOfLimit := c.Limit == l.Name && c.Unit == l.Unit.Name && c.Amount != 0
		if isOfLimit && l.inForce(c.Until, in.Now) && c.Corrects(Window(l.Present), in.periodEnd(l)) {
			l.Corrected += Steps(c.Amount, l.Unit) - Steps(-c.Amount, l.Unit)
		}
	}
}

// reserve returns a reserve of l with an amount. It has the burst of l, which is not charged while the reserve is.
func (l *Limit) reserve(kind string, amount float64) Limit {
	size := l.Present
	size.Requests, size.Budget = 0, amount
	size.Concurrent = 0
	return Limit{
		Name: l.Name + "-" + kind, Unit: l.Unit, By: l.By, Usual: size, Present: size, Source: l.Source,
		Reserve: kind, Of: l.Name, Revision: l.Revision,
	}
}

func (l *Limit) overageLimit() Limit {
	out := l.reserve(usage.Overage, l.overage)
	out.Count = l.Count + "\x00" + usage.Overage
	out.BillingDay = l.BillingDay
	return out
}

// creditLimit returns a credit as a limit with the longest window. It expires before its first use comes back. Its
// count does not depend on the limit l that it continues.
func (l *Limit) creditLimit(credit *store.Credit, routes []string) Limit {
	out := l.reserve(usage.Credits, credit.Amount)
	out.Usual = store.Limit{Budget: credit.Amount, Per: conf.Period(MaxWindow), Burst: l.Present.Burst}
	out.Present = out.Usual
	out.Count = fmt.Sprintf("credit %q %d %d %s", credit.ID, credit.At.UnixMilli(), credit.Saved.Count, StepName(l.Unit))
	out.Credit = credit
	out.Routes = routes
	out.Corrected = Steps(credit.Saved.Before, l.Unit)
	return out
}

// addCredits gives l the credits that continue it. homes is nil for a limit that is not the tier's.
func (in Input) addCredits(l *Limit, homes []home) {
	for i := range in.Tenant.account.Credits {
		credit := &in.Tenant.account.Credits[i]
		at := home{limit: credit.Limit}
		if homes != nil {
			at = homes[i]
		}
		usable := credit.Amount > 0 && in.Now.Before(credit.Until)
		if at.limit == l.Name && credit.Unit == l.Unit.Name && usable && l.inForce(credit.Until, in.Now) {
			l.Reserves = append(l.Reserves, l.creditLimit(credit, at.routes))
		}
	}
}

// Credits returns a limit for each of the credits, also if it has expired. Its Of is empty if the tenant has no limit
// for it, and its Routes are those for which it pays.
func (in Input) Credits(credits []store.Credit) []Limit {
	limits := Resolve(in)
	list := make([]Limit, len(credits))
	for i := range credits {
		credit := &credits[i]
		at := in.homeOf(*credit, limits[:len(in.Tier.limits)])
		index := slices.IndexFunc(limits, func(l Limit) bool {
			return l.Name == at.limit && l.Unit.Name == credit.Unit && l.By == ByTenant
		})
		if index < 0 {
			absent := Limit{Name: credit.Limit, Unit: in.Catalog.unitOf(credit), By: ByTenant}
			list[i] = absent.creditLimit(credit, at.routes)
			list[i].Of = ""
			continue
		}
		if at.routes == nil {
			at.routes = limits[index].Routes
		}
		list[i] = limits[index].creditLimit(credit, at.routes)
	}
	return list
}

// unitOf returns how a credit was counted, for one that continues no limit of its tenant now.
func (c *Catalog) unitOf(credit *store.Credit) conf.Unit {
	if u := c.units[credit.Limit]; credit.Unit == u.Name {
		return u
	}
	for _, t := range c.tiers {
		for i := range t.limits {
			if u := t.limits[i].Unit; u.Name == credit.Unit {
				return u
			}
		}
	}
	return (&conf.Cost{From: conf.FromUsage, Unit: credit.Unit}).Counts()
}

// home is the limit that a credit continues.
type home struct {
	limit  string   // "": none
	routes []string // for which the credit pays; nil: all of that limit
}

// homesIn returns the home of each of the tenant's credits, given the limits of its tier.
func (in Input) homesIn(limits []Limit) (homes []home) {
	if in.Tenant == nil || in.Tenant.account == nil {
		return nil
	}
	for _, credit := range in.Tenant.account.Credits {
		homes = append(homes, in.homeOf(credit, limits))
	}
	return homes
}

func (in Input) homeOf(credit store.Credit, limits []Limit) home {
	if strings.HasPrefix(credit.Limit, RoutePrefix) {
		return home{limit: credit.Limit}
	}
	if credit.Routes == nil {
		credit.Routes = in.Catalog.routesOf(credit.Limit)
	}
	limit, onlyItsRoutes := Home(&credit, limits)
	if limit != "" && !onlyItsRoutes {
		return home{limit: limit}
	}
	return home{limit, credit.Routes}
}

// routesOf returns the routes of the tiers' limits with a name, for credits that do not have theirs; nil: all.
func (c *Catalog) routesOf(name string) (routes []string) {
	for _, t := range c.tiers {
		for i := range t.limits {
			l := &t.limits[i]
			if l.Name != name {
				continue
			}
			if len(l.Routes) == 0 {
				return nil
			}
			routes = append(routes, l.Routes...)
		}
	}
	slices.Sort(routes)
	return slices.Compact(routes)
}

// Home returns the name of the tier's limit that a credit continues, or "" if the tier has none in its unit. With
// onlyItsRoutes, the credit pays only for requests to its Routes.
//
// That is the limit for which it was granted, while the tier has one with that name. But the quota has the same name in
// all tiers, and is a monthly allowance in one and an hourly rate limit in the next. So a credit for it, and one whose
// limit is gone, continues the limit that the tenant would otherwise pay for or wait for the longest.
func Home(credit *store.Credit, limits []Limit) (name string, onlyItsRoutes bool) {
	isNamed := func(l Limit) bool { return l.Name == credit.Limit && l.Unit.Name == credit.Unit }
	if slices.ContainsFunc(limits, isNamed) && (credit.Limit != conf.QuotaName || credit.Pinned) {
		return credit.Limit, false
	}
	onlyItsRoutes = len(credit.Routes) > 0
	compare := func(a, b *Limit) int {
		isAlike := func(l *Limit) byte { return fields.Flag((len(l.Routes) > 0) == onlyItsRoutes) }
		return cmp.Or(
			cmp.Compare(isAlike(a), isAlike(b)),
			cmp.Compare(fields.Flag(a.overage > 0), fields.Flag(b.overage > 0)),
			cmp.Compare(a.OfTier.Per.Std(), b.OfTier.Per.Std()),
		)
	}
	var best *Limit
	for i := range limits {
		l := &limits[i]
		fits := l.Unit.Name == credit.Unit && overlap(l.Routes, credit.Routes)
		if fits && (best == nil || compare(l, best) > 0) {
			best, name = l, l.Name
		}
	}
	return name, onlyItsRoutes
}

// overlap reports whether two lists of routes have one in common. An empty list has all.
func overlap(a, b []string) bool {
	inB := func(route string) bool { return slices.Contains(b, route) }
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, inB)
}
