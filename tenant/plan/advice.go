package plan

import (
	"fmt"
	"slices"

	"sluice/internal/decimal"
	"sluice/tenant/store"
)

// Offers has a raise for each part of a limit that can reject requests. It is nil where no raise helps.
type Offers struct {
	Kind       Kind         `json:"kind"`
	Quota      *store.Limit `json:"quota,omitempty"`
	Burst      *store.Limit `json:"burst,omitempty"`
	Concurrent *store.Limit `json:"concurrent,omitempty"`
}

// Offers returns raises that double a part of l. So many steps of l are used, which may be more than it has now.
func (in Input) Offers(l *Limit, used int64) Offers {
	out := Offers{Kind: in.kindOfRaise(l)}
	steps := min(2*max(used, l.InSteps().Requests), MaxSteps)
	larger := Tidy(l.resized(decimal.Float(steps, l.Unit.Decimals)))
	larger.Per = Window(larger)
	if steps == 0 { // the limit is prepaid, so its tenant needs a credit
		return out
	}
	out.Quota = &larger
	if out.Kind == OfName {
		out.Quota = &store.Limit{Requests: larger.Requests, Budget: larger.Budget}
		return out
	}
	same := Tidy(l.resized(Size(l.Present)))
	same.Per = larger.Per
	if b := same.Burst; b != nil {
		out.Burst = new(same)
		out.Burst.Burst = &store.Burst{Rate: 2 * b.Rate, Size: 2 * b.Size}
	}
	if same.Concurrent > 0 {
		out.Concurrent = new(same)
		out.Concurrent.Concurrent *= 2
	}
	return out
}

// kindOfRaise returns how l is raised without ending the raise of another limit.
func (in Input) kindOfRaise(l *Limit) Kind {
	raised := in.raisedQuota()
	switch {
	case l.By == ByKey:
		return OfKey
	case l.OfTier == nil:
		return OfRoute
	case raised == l.Name || (raised == "" && l.Name == in.Tier.limits[0].Name):
		return OfQuota
	}
	return OfName
}

// Warnings returns what is surprising about the settings t of a tenant: a raise of its quota that is lower, limits
// that its callers now share, and limits that are hourly because they name no window, although they replace a limit
// with another one.
func Warnings(in Input, t *store.Tenant) (warnings []string) {
	after := in.For(t)
	for _, o := range overridesIn(t) {
		warnings = append(warnings, in.sharingWarnings(after, &o)...)
		hasWindow := o.Limit.Per != 0
		o.Limit.Per = Window(o.Limit)
		if o.Kind == OfQuota && o.IsRaise && in.Now.Before(o.Until) {
			l, _ := after.Target(&o) // every tier has a quota
			warnings = append(warnings, l.loweringWarnings(o.Limit)...)
		}
		if hasWindow || o.IsRaise || o.Kind == OfName {
			continue
		}
		if l, err := in.Target(&o); err == nil && Window(l.Usual) != o.Limit.Per {
			limit := "The limit of the tenant " + in.ID
			if o.Kind == OfRoute {
				limit += fmt.Sprintf(" on the route %+q", o.route())
			}
			warnings = append(warnings, fmt.Sprintf("%s has no per, so it is hourly. It replaces a limit per %v: "+
				"write per: %[2]v, or per: 1h if you mean that.", limit, l.Usual.Per))
		}
	}
	return warnings
}

// Notes says which of the tenant's overrides have no effect on its limits, which are the result of [Resolve], and why.
func (in Input) Notes(limits []Limit) (notes []string) {
	if in.Tenant == nil {
		return nil
	}
	limits = slices.Concat(limits, in.SideLimits())
	used := map[*Override]bool{}
	byName := map[string]*Limit{}
	for i := range slices.Backward(limits) {
		l := &limits[i]
		used[l.own], used[l.Raise] = true, true
		byName[l.Name] = l
	}
	for i := range in.Tenant.overrides {
		o := &in.Tenant.overrides[i]
		l := byName[o.Name]
		if o.Kind == OfQuota {
			l = &limits[in.Tier.quotaPer(Window(o.Limit))]
		}
		ended := o.IsRaise && !in.Now.Before(o.Until)
		onlyOverage := l != nil && Size(o.Limit) == 0
		if !used[o] && !ended && !onlyOverage {
			notes = append(notes, fmt.Sprintf("The tenant's %v has no effect, because %s.", o, in.whyUnused(o, l)))
		}
	}
	return notes
}

// whyUnused returns why an override has no effect. l is its limit, or nil.
func (in Input) whyUnused(o *Override, l *Limit) string {
	switch {
	case l == nil && o.Kind == OfName:
		return "the tier " + in.Tier.Name + " has no such limit"
	case l == nil && o.IsRaise:
		return "no route with that name has a limit"
	case l == nil:
		return "no route has that name"
	case !o.IsRaise && l.own != nil:
		return "its own quota of " + SizeText(l.Usual) + " replaces it"
	}
	return "the limit is " + SizeText(l.Present)
}
