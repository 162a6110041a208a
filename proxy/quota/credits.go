package quota

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/proxy/wire/header"
	"sluice/telemetry/usage"
	"sluice/tenant/account"
	"sluice/tenant/store"
)

// homeOf returns the name of the limit that a credit continues in the plan, or "". With routes, it pays only for those.
func (p *Plan) homeOf(credit store.Credit) (limit string, routes []string) {
	if strings.HasPrefix(credit.Limit, routeLimitPrefix) {
		return credit.Limit, nil
	}
	if p.tier == nil {
		return "", nil
	}
	if credit.Routes == nil {
		credit.Routes = p.limits.routesOf(credit.Limit)
	}
	limits := make([]account.Limit, len(p.tier.limits))
	for i, l := range p.tier.limits {
		overage := float64(l.ofTier.Overage)
		if p.own != nil && p.own.terms != nil {
			overage = *cmp.Or(p.own.terms.amounts[l.name].Overage, &overage)
		}
		limits[i] = account.Limit{
			Name: l.name, Unit: l.unit.Name, Routes: l.ofTier.Routes, Window: l.period.Std(), HasOverage: overage > 0,
		}
	}
	at, onlyItsRoutes := account.Home(&credit, limits)
	switch {
	case at < 0:
		return "", credit.Routes
	case onlyItsRoutes:
		return limits[at].Name, credit.Routes
	}
	return limits[at].Name, nil
}

// routesOf returns the routes of the tiers' limits with a name, for credits that do not have theirs; nil: all.
func (l *Limits) routesOf(name string) (routes []string) {
	for _, t := range l.tiers {
		for _, p := range t.limits {
			if p.name != name {
				continue
			}
			if len(p.ofTier.Routes) == 0 {
				return nil
			}
			routes = append(routes, p.ofTier.Routes...)
		}
	}
	slices.Sort(routes)
	return slices.Compact(routes)
}

// addCredits puts the credits that continue the limit l between it and its overage.
func (x *derivation) addCredits(l *rateLimit) {
	for _, credit := range slices.Backward(x.account.Credits) {
		if credit.Unit != x.source.unit.Name || credit.Amount == 0 {
			continue
		}
		home, routes := x.plan.homeOf(credit)
		if home != x.source.name || !x.inForce(credit.Until) {
			continue
		}
		part := x.compileCredit(&credit)
		part.reserve.routes = routes
		part.next, l.next = l.next, part
	}
}

// compileCredit compiles a credit as a limit with the longest window. It expires before its first use comes back. Its
// count does not depend on the limit that it continues, and must stay as earlier versions name it.
func (x *derivation) compileCredit(credit *store.Credit) *rateLimit {
	s := x.source
	s.count = fmt.Sprintf("credit %q %d %d %s", credit.ID, credit.At.UnixMilli(), credit.Saved.Count, stepName(s.unit))
	s.limit = conf.Limit{
		Requests: countable(credit.Amount, s.unit), Per: conf.Period(limiter.MaxWindow), Burst: s.limit.Burst,
	}
	p := must.Get(x.compileReserve(s, usage.Credits))
	p.reserve.credit = credit
	if credit.Saved.Before > 0 {
		x.correct(p, countable(credit.Saved.Before, s.unit))
	}
	if credit.Saved.Since > 0 {
		p.rule = p.rule.WithSpent(countable(credit.Saved.Since, s.unit))
	}
	spent := credit.Saved.Before + credit.Saved.Since
	p.reserve.spent = spent > 0 && countable(spent, s.unit) >= s.limit.Requests
	p.policyField = strings.Replace(p.policyField, ";w="+itoa(header.Seconds(limiter.MaxWindow)), "", 1)
	return p
}

// CreditBuckets returns a bucket for each of the credits, also if it has expired. Of is empty if the plan has no limit
// for it, and Routes has those for which it pays.
func (p *Plan) CreditBuckets(credits []store.Credit, routes iter.Seq[*Route]) []Bucket {
	limits := p.Buckets(routes)
	list := make([]Bucket, len(credits))
	for i := range credits {
		credit := &credits[i]
		home, only := p.homeOf(*credit)
		at := slices.IndexFunc(limits, func(b Bucket) bool { return b.Name == home && b.Unit.Name == credit.Unit })
		of := Bucket{Unit: p.limits.unitOf(credit)}
		if at >= 0 {
			of = limits[at]
		}
		x := p.newDerivation(limitSource{name: cmp.Or(of.Name, credit.Limit), unit: of.Unit})
		list[i] = p.newBucket(x.compileCredit(credit), p.tenant)
		list[i].Of = of.Name
		list[i].Routes = of.Routes
		if only != nil {
			list[i].Routes = only
		}
	}
	return list
}

// unitOf returns how a credit was counted, for one that continues no limit of its tenant now.
func (l *Limits) unitOf(credit *store.Credit) conf.Unit {
	if u := l.units[credit.Limit]; credit.Unit == u.Name {
		return u
	}
	for _, t := range l.tiers {
		for _, p := range t.limits {
			if p.unit.Name == credit.Unit {
				return p.unit
			}
		}
	}
	return (&conf.Cost{From: conf.FromUsage, Unit: credit.Unit}).Counts()
}
