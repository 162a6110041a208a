package tenantapi

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"sluice/internal/clock"
	"sluice/node/admin/api"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// maxRaise is how long a raise can last. For a longer time, set the limit itself.
const maxRaise = 90 * 24 * time.Hour

// RaiseBody is the body of a call that raises a limit.
type RaiseBody struct {
	Limit                    store.Limit
	Name, Route, For, Reason string
	Until                    *time.Time
}

// KeyRaise returns an API key with the raise of its limit that the body asks for.
func (g *Group) KeyRaise(c *api.Call, b *RaiseBody, k store.Key) (store.Key, error) {
	raise, check := g.raiseIn(b)
	raise.Kind = plan.OfKey
	present := plan.Input{Catalog: new(plan.Catalog), Now: time.Now()}.KeyLimit(new(plan.NewKey(&k, 0)))
	raised, warnings, err := plan.RaiseKey(k, raise, func(of *plan.Limit, l store.Limit) error {
		return cmp.Or(check(of, l), checkGivesMore(c, store.KindKey, &present, raise, l))
	})
	c.Warn(warnings...)
	if err == nil && k.Raise != nil {
		warnOfReplacedRaise(c, *k.Raise)
	}
	return raised, err
}

// checkGivesMore returns an error if the call has [api.PreferEffective], and its raise to a size does not raise l. kind is
// that of the object in the call's path.
func checkGivesMore(c *api.Call, kind string, l *plan.Limit, raise plan.Override, size store.Limit) error {
	raise.Limit = size
	part := l.Shortfall(raise)
	if part == "" || !c.Prefers(api.PreferEffective) {
		return nil
	}
	// A caller who has not seen the present limit must learn that first. It may come from the caller's first attempt.
	if match, _ := c.IfMatchOrAny(); match != api.AnyRevision { // the handler has reported an error
		if err := c.CheckRevision(kind, c.Path("id"), match); err != nil {
			return err
		}
	}
	if part != plan.SizePart {
		return api.BadMember("#/limit/"+string(part), "Must not be lower than it is now.")
	}
	at := "#/limit/requests"
	if size.Budget != 0 {
		at = "#/limit/budget"
	}
	if plan.Window(size) < plan.Window(l.Present) && plan.Size(size) < plan.Size(l.Present) {
		return api.BadMember(at, "Must not be below the present "+plan.SizeText(l.Present)+
			", even in a shorter window, or it could reject a burst that passes now.")
	}
	return api.BadMember(at,
		"Must allow more than the present "+plan.SizeText(l.Present)+". It is the new limit, not an addition.")
}

// warnOfReplacedRaise says which raise a new one has replaced. A form has shown that before.
func warnOfReplacedRaise(c *api.Call, was store.Raise) {
	if was.Until.After(time.Now()) && !c.Prefers(api.PreferEffective) {
		c.Warn(fmt.Sprintf("This replaces the raise to %s until %s, with the reason %+q.",
			plan.SizeText(was.Limit), was.Until.UTC().Format("2006-01-02 15:04 MST"), was.Reason))
	}
}

// storedRaise returns the tenant's raise in whose place a new one is stored, or the zero value.
func storedRaise(t *store.Tenant, b *RaiseBody) store.Raise {
	switch {
	case b.Name != "":
		return t.LimitRaises[b.Name]
	case b.Route != "":
		return t.RouteRaises[b.Route]
	}
	return *cmp.Or(t.Raise, new(store.Raise))
}

// raiseIn returns the raise in a body, and the function with which package plan checks it.
func (g *Group) raiseIn(b *RaiseBody) (plan.Override, func(*plan.Limit, store.Limit) error) {
	until, faults := api.ParseEnd(b.For, b.Until, maxRaise)
	raise := plan.Override{Kind: plan.OfQuota, Limit: b.Limit, Until: until, Reason: b.Reason}
	if b.Name != "" {
		raise.Kind, raise.Name = plan.OfName, b.Name
	} else if b.Route != "" {
		raise.Kind, raise.Name = plan.OfRoute, plan.RoutePrefix+b.Route
	}
	return raise, func(of *plan.Limit, l store.Limit) error {
		switch {
		case b.Name != "" && of.OfTier != nil:
			checkNamedRaise(&faults, of, b.Limit)
		case b.Route != "":
			g.checkRouteLimit(&faults, "#/limit", b.Route, l)
		case l.Budget != 0:
			faults.Member("#/limit/budget", "The quota counts requests. To raise a budget, name its limit or route.")
		default:
			faults.CheckLimit(g.CheckLimit, "#/limit", &l)
		}
		return faults.Err()
	}
}

// checkNamedRaise adds what is wrong with the size to which a limit of a tier is raised by its name.
func checkNamedRaise(faults *api.Faults, of *plan.Limit, size store.Limit) {
	switch {
	case of.TrialOf != "":
		faults.Member("#/name", onlyATrial(of))
	case size != store.Limit{Requests: size.Requests, Budget: size.Budget}:
		faults.Member("#/limit", "For a named limit, give only requests or a budget. The tier sets the rest.")
	case of.HasBudget() && size.Budget == 0:
		faults.Member("#/limit/requests", "This limit counts "+of.Unit.Name+", so give a budget.")
	case !of.HasBudget() && size.Budget != 0:
		faults.Member("#/limit/budget", "This limit counts requests, so give requests.")
	}
}

func (g *Group) raiseTenant(c *api.Call, id string, body RaiseBody) error {
	return g.updateTenant(c, id, func(t *store.Tenant) error {
		if body.Name != "" && body.Route != "" {
			return api.BadMember("#/name", "Give either the name of a limit or a route.")
		}
		in, err := g.planWith(c, id, t.Tier)
		if err != nil {
			return err
		}
		raise, check := g.raiseIn(&body)
		raised, warnings, err := plan.Raise(in, *t, raise, func(of *plan.Limit, l store.Limit) error {
			return cmp.Or(check(of, l), checkGivesMore(c, store.KindTenant, of, raise, l))
		})
		if errors.Is(err, plan.ErrNoLimit) {
			return g.nothingToRaise(in.Tier, &body)
		}
		c.Warn(warnings...)
		if err == nil {
			warnOfReplacedRaise(c, storedRaise(t, &body))
		}
		*t = raised
		return err
	})
}

// nothingToRaise returns the error for a body that names no limit of a tenant of the tier.
func (g *Group) nothingToRaise(tier *plan.Tier, body *RaiseBody) error {
	if body.Name != "" {
		return api.BadMember("#/name", noSuchLimit(tier, body.Name))
	}
	var faults api.Faults
	faults.CheckRoute(g.RouteNames, "#/route", body.Route, false)
	const unlimited = "This route has no limit of its own; raise the tenant's quota instead."
	return cmp.Or[error](faults.Err(), api.BadMember("#/route", unlimited))
}

// keepEndedRaises copies the route raises that an update removes from the stored tenant into t, as expired raises.
// Their expiry tells the nodes when the route's usual limit took effect again.
func keepEndedRaises(t *store.Tenant, stored store.Object) {
	was, _ := store.Parse[store.Tenant](stored) // it has been read before, or there is none
	now := time.Now().UTC().Truncate(time.Second)
	for name, r := range was.RouteRaises {
		if _, stays := t.RouteRaises[name]; stays || now.Sub(r.Until) > plan.RecentChange {
			continue
		}
		r.Until = clock.Earliest(r.Until, now)
		t.SetRouteRaise(name, r)
	}
}
