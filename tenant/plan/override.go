package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/tenant/store"
)

// Kind says how an override finds its limit, and how much of it the override replaces.
type Kind string

// Kinds of overrides.
const (
	OfQuota Kind = "quota" // the tier's limit with the same window, or else its first one
	OfName  Kind = "name"  // only the size and the overage of the tier's limit with a name
	OfRoute Kind = "route" // the limit of a route
	OfKey   Kind = "key"   // the limit of an API key
)

// Override is a limit that an operator has set for one tenant or API key, in place of another.
type Override struct {
	Kind    Kind
	Name    string // of the limit; "" for OfQuota
	Limit   store.Limit
	Overage *float64 // nil: as in the tier

	IsRaise bool // it ends by itself, and applies only if it is not lower
	Until   time.Time
	Reason  string
}

func raiseOf(kind Kind, name string, r store.Raise) Override {
	return Override{Kind: kind, Name: name, Limit: r.Limit, IsRaise: true, Until: r.Until, Reason: r.Reason}
}

// overridesIn returns the overrides in a tenant's settings. They are sorted by name, and then raises come last.
func overridesIn(t *store.Tenant) (list []Override) {
	if t.Limit != nil {
		list = append(list, Override{Kind: OfQuota, Limit: *t.Limit})
	}
	for name, own := range t.Limits {
		size := store.Limit{Requests: own.Requests, Budget: own.Budget}
		list = append(list, Override{Kind: OfName, Name: name, Limit: size, Overage: own.Overage})
	}
	for route, l := range t.Routes {
		list = append(list, Override{Kind: OfRoute, Name: RoutePrefix + route, Limit: l})
	}
	if t.Raise != nil {
		list = append(list, raiseOf(OfQuota, "", *t.Raise))
	}
	for name, r := range t.LimitRaises {
		list = append(list, raiseOf(OfName, name, r))
	}
	for route, r := range t.RouteRaises {
		list = append(list, raiseOf(OfRoute, RoutePrefix+route, r))
	}
	slices.SortStableFunc(list, func(a, b Override) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// with returns settings that have the override o, in the member where [overridesIn] finds it.
func with(t store.Tenant, o Override) store.Tenant {
	raise := store.Raise{Limit: o.Limit, Until: o.Until, Reason: o.Reason}
	switch {
	case o.Kind == OfQuota && o.IsRaise:
		t.Raise = &raise
	case o.Kind == OfQuota:
		t.Limit = &o.Limit
	case o.Kind == OfRoute && o.IsRaise:
		t.RouteRaises = withEntry(t.RouteRaises, o.route(), raise)
	case o.Kind == OfRoute:
		t.Routes = withEntry(t.Routes, o.route(), o.Limit)
	case o.IsRaise:
		t.LimitRaises = withEntry(t.LimitRaises, o.Name, raise)
	default:
		own := store.Amounts{Requests: o.Limit.Requests, Budget: o.Limit.Budget, Overage: o.Overage}
		t.Limits = withEntry(t.Limits, o.Name, own)
	}
	return t
}

func withEntry[V any](m map[string]V, key string, value V) map[string]V {
	out := make(map[string]V, len(m)+1)
	maps.Copy(out, m)
	out[key] = value
	return out
}

func (o *Override) route() string { return strings.TrimPrefix(o.Name, RoutePrefix) }

// String names the override in a sentence.
func (o *Override) String() string {
	what := "own size"
	if o.IsRaise {
		what = "raise"
	}
	switch o.Kind {
	case OfName:
		return what + " of the limit " + o.Name
	case OfRoute:
		return what + " on the route " + o.route()
	case OfKey:
		return what + " of the key's limit"
	}
	return what + " of the quota"
}

// apply changes l by an override of it. The usual sizes must come before the raises.
func (l *Limit) apply(o *Override) {
	next := o.Limit
	switch o.Kind {
	case OfQuota:
		next.Budget = 0
		next.Concurrent = cmp.Or(next.Concurrent, l.OfTier.Concurrent) // that bound protects the other tenants
	case OfName:
		if o.Overage != nil {
			l.overage = max(0, *o.Overage)
		}
		otherWindow := o.Limit.Per != 0 && o.Limit.Per != Window(l.Present) // the name may have one in another tier
		if otherWindow || l.sizeIn(o) <= 0 {
			return
		}
		next = l.resized(l.sizeIn(o))
	}
	switch {
	case !o.IsRaise:
		l.Usual = next
		l.Present = next
		l.Source = FromTenant
		l.own = o
	case !admitsLess(next, l.Present):
		l.Present = next
		l.Raise = o
	}
}

// sizeIn returns the size that an override of the kind OfName gives l, or 0.
func (l *Limit) sizeIn(o *Override) float64 {
	switch {
	case o.IsRaise:
		return Size(o.Limit)
	case l.HasBudget():
		return o.Limit.Budget
	}
	return float64(o.Limit.Requests)
}

// HasBudget reports whether the size of l is written as a budget, and not as requests.
func (l *Limit) HasBudget() bool {
	if l.OfTier != nil {
		return l.OfTier.Unit != ""
	}
	return l.Unit.Name != "" && strings.HasPrefix(l.Name, RoutePrefix)
}

// resized returns the present limit with another size.
func (l *Limit) resized(size float64) store.Limit {
	out := l.Present
	out.Requests, out.Budget = Steps(size, l.Unit), 0
	if l.HasBudget() {
		out.Requests, out.Budget = 0, size
	}
	return out
}
