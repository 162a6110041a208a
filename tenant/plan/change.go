package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/tenant/store"
)

// ErrNoLimit says that the tenant has no limit with the name that a change has.
var ErrNoLimit = errors.New("there is no such limit")

// For returns the input for a tenant with the settings t, apart from its account.
func (in Input) For(t *store.Tenant) Input {
	in.Tenant = &Tenant{BillingDay: t.BillingDay, overrides: overridesIn(t)}
	return in
}

// Target returns the limit that an override applies to. One of the quota that names no window is for the limit that the
// tenant's own quota has replaced, or else for the first.
func (in Input) Target(o *Override) (Limit, error) {
	if o.Kind == OfRoute {
		for _, r := range in.Routes {
			if r.Name != o.Name || in.isOfOthers(r) {
				continue
			}
			if l, limited := in.RouteLimit(r); limited {
				return l, nil
			}
		}
		return Limit{}, ErrNoLimit
	}
	limits := in.TierLimits()
	at := slices.Index(in.Tier.Names(), o.Name)
	if o.Kind == OfQuota {
		at = slices.IndexFunc(limits, func(l Limit) bool { return l.own != nil && l.own.Kind == OfQuota })
		if at < 0 || o.Limit.Per != 0 {
			at = in.Tier.quotaPer(o.Limit.Per)
		}
	}
	if at < 0 {
		return Limit{}, ErrNoLimit
	}
	return append(limits, in.SideLimits()...)[at], nil
}

// Set returns the settings t with an override of the quota or of a route's limit, and warnings. The override begins as
// the tenant's usual limit, so that a change of the size keeps the window and the burst. edit changes it. Only Kind, Name
// and the window of o matter.
func Set(in Input, t store.Tenant, o Override, edit func(*store.Limit)) (_ store.Tenant, warnings []string, _ error) {
	in = in.For(&t)
	per := o.Limit.Per
	l, err := in.Target(&o)
	switch {
	case err != nil:
		return t, nil, err
	case o.Kind == OfQuota && t.Limit != nil:
		o.Limit = *t.Limit
	case o.Kind == OfQuota:
		warnings = in.unnamedLimitWarnings(per)
		o.Limit = Tidy(l.Usual)
		o.Limit.Concurrent = 0 // that of the tier applies without being copied
	case l.own != nil:
		o.Limit = l.Usual
	default:
		o.Limit = Tidy(l.Usual)
	}
	if per != 0 {
		o.Limit = inWindow(o.Limit, per)
	}
	edit(&o.Limit)
	t = with(t, o)
	return t, append(warnings, in.sharingWarnings(in.For(&t), &o)...), nil
}

// inWindow returns a limit with another window, and without the settings that would contradict it.
func inWindow(l store.Limit, per conf.Period) store.Limit {
	if !per.Calendar() {
		l = Tidy(l)
		l.TimeZone = ""
	}
	l.Per = per
	return Tidy(l)
}

// Tidy returns a limit without the type of its window, if that is the default.
func Tidy(l store.Limit) store.Limit {
	if l.Window == "sliding" || l.Per.Calendar() {
		l.Window = ""
	}
	return l
}

// Raise returns the settings t with a raise, and warnings. check gets the limit that is raised, and the new size with
// what it omits filled in. Its error is returned.
func Raise(
	in Input, t store.Tenant, o Override, check func(*Limit, store.Limit) error,
) (_ store.Tenant, warnings []string, _ error) {
	in = in.For(&t)
	l, err := in.Target(&o)
	if err != nil {
		return t, nil, err
	}
	if o.Kind == OfQuota && t.Limit == nil {
		warnings = in.unnamedLimitWarnings(o.Limit.Per)
	}
	if o.Kind == OfQuota {
		warnings = append(warnings, in.replacedRaiseWarnings(&l)...)
	}
	if l.OfTier != nil && !l.OfTier.IsSide() {
		warnings = append(warnings, in.UserLimitWarnings()...)
	}
	o.IsRaise = true
	lowered, err := l.complete(&o, check)
	t = with(t, o)
	return t, slices.Concat(warnings, lowered, in.sharingWarnings(in.For(&t), &o)), err
}

// RaiseKey is [Raise] for an API key with a limit.
func RaiseKey(k store.Key, o Override, check func(*Limit, store.Limit) error) (_ store.Key, warnings []string, _ error) {
	l := Limit{Name: KeyName, Usual: *k.Limit}
	warnings, err := l.complete(&o, check)
	k.Raise = &store.Raise{Limit: o.Limit, Until: o.Until, Reason: o.Reason}
	return k, warnings, err
}

// complete fills in what a raise of l omits. Otherwise a raise from 100 a minute to 200 would become 200 an hour. A raise
// that is lower gets the usual size and a warning. That is no error, because scripts raise without knowing the tier.
func (l *Limit) complete(o *Override, check func(*Limit, store.Limit) error) (warnings []string, _ error) {
	usual := l.Usual
	switch o.Kind {
	case OfName:
		usual = store.Limit{Requests: usual.Requests, Budget: usual.Budget, Per: Window(usual)}
	case OfQuota: // its burst and concurrency are only those that it names
		usual = Tidy(usual)
		usual.Burst, usual.Concurrent = nil, 0
	}
	next := &o.Limit
	if next.Per == 0 || next.Per == usual.Per {
		next.Per = usual.Per
		next.TimeZone = cmp.Or(next.TimeZone, usual.TimeZone)
		next.Window = cmp.Or(next.Window, usual.Window)
	}
	next.Burst = cmp.Or(next.Burst, usual.Burst)
	next.Concurrent = cmp.Or(next.Concurrent, usual.Concurrent)
	if err := check(l, *next); err != nil {
		return nil, err
	}
	warnings = l.loweringWarnings(*next)
	if warnings != nil {
		usual.Burst, usual.Concurrent = next.Burst, next.Concurrent
		*next = Tidy(usual)
	}
	return warnings, nil
}

// loweringWarnings returns a warning if a raise of l is lower than its usual size.
func (l *Limit) loweringWarnings(raise store.Limit) []string {
	if !admitsLess(raise, l.Usual) {
		return nil
	}
	return []string{fmt.Sprintf("A raise never lowers a limit: it stays at %s, and does not become %s.",
		SizeText(l.Usual), SizeText(raise))}
}

// sharingWarnings warns if the override o makes a tenant's callers share a limit that each of them had alone, because
// even a higher number can then admit less. after is the input with the override.
func (in Input) sharingWarnings(after Input, o *Override) []string {
	was, _ := in.Target(o) // a limit that does not exist counts nobody
	is, _ := after.Target(o)
	each := map[string]string{BySubject: "user", "address": "address"}[was.By]
	if each == "" || is.By != ByTenant {
		return nil
	}
	return []string{fmt.Sprintf("On the route %+q, all callers of the tenant %s now share %s, in place of %s for each %s.",
		o.route(), in.ID, SizeText(is.Present), SizeText(was.Present), each)}
}

// SizeText returns the size of a limit with its window, such as 10 per 1h.
func SizeText(l store.Limit) string { return fmt.Sprintf("%v per %v", conf.Amount(Size(l)), Window(l)) }

// unnamedLimitWarnings warns that a change without the name or the window of a limit is only for the first of several.
func (in Input) unnamedLimitWarnings(per conf.Period) []string {
	names, first := in.Tier.Names(), &in.Tier.limits[0]
	if per != 0 || len(in.Tier.limits) == 1 {
		return nil
	}
	return []string{fmt.Sprintf("This changes only the limit %s, of %s. For another one, give its name (--limit): %s.",
		first.Name, SizeText(first.Usual), strings.Join(names[1:], ", "))}
}

// replacedRaiseWarnings warns that a raise of the quota l ends that of another limit, since a tenant has only one.
func (in Input) replacedRaiseWarnings(l *Limit) []string {
	raised := in.raisedQuota()
	if raised == "" || raised == l.Name {
		return nil
	}
	return []string{fmt.Sprintf("This ends the raise of the limit %s. To raise both, give their names (--limit).", raised)}
}

// raisedQuota returns the name of the limit for which the tenant has a raise of the kind OfQuota, or "".
func (in Input) raisedQuota() string {
	for _, o := range in.Tenant.overridesOf("") {
		if o.IsRaise && in.Now.Before(o.Until) {
			return in.Tier.limits[in.Tier.quotaPer(Window(o.Limit))].Name
		}
	}
	return ""
}
