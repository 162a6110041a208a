package tenantapi

import (
	"net/http"
	"reflect"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/node/admin/api"
	"sluice/node/admin/usageapi"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// Effect is a limit as it would be after a change of its tenant.
type Effect struct {
	Name        string      `json:"name"`
	By          string      `json:"by,omitempty"` // only of a limit for each user
	Unit        string      `json:"unit,omitempty"`
	Present     store.Limit `json:"present"`
	Usual       store.Limit `json:"usual"`
	RaisedUntil time.Time   `json:"raised_until,omitzero"`
	Used        *float64    `json:"used,omitempty"` // nil: no count of the tenant has that window
	Rejects     bool        `json:"rejects,omitempty"`
}

// respondWithEffects responds to a dry run with the settings t, and with the limits that they would change.
func (g *Group) respondWithEffects(c *api.Call, t *store.Tenant) error {
	stored, err := api.Load[store.Tenant](c, store.KindTenant, t.ID)
	if err != nil && !api.HasStatus(err, http.StatusNotFound) {
		return err
	}
	before, tier, err := g.enforcedWith(c, t.ID, &stored)
	if err != nil {
		return err
	}
	after, _, err := g.enforcedWith(c, t.ID, t)
	if err != nil {
		return err
	}
	counts := g.Limits(c.R.Context(), t.ID, tier)
	var effects []Effect
	for _, l := range after {
		isSame := func(was plan.Limit) bool { return was.Name == l.Name && reflect.DeepEqual(termsOf(&was), termsOf(&l)) }
		isListed := func(e Effect) bool { return e.Name == l.Name } // routes may share a name
		if !slices.ContainsFunc(before, isSame) && !slices.ContainsFunc(effects, isListed) {
			effects = append(effects, g.effectOf(t.ID, &l, counts))
		}
	}
	return c.OK(struct {
		*store.Tenant
		Effects []Effect `json:"effects,omitempty"`
	}{t, effects})
}

// enforcedWith returns the limits that are enforced on a tenant with the settings t, with their credits, and its tier.
func (g *Group) enforcedWith(c *api.Call, id string, t *store.Tenant) (_ []plan.Limit, tier string, _ error) {
	in, err := g.planWith(c, id, t.Tier)
	if err != nil {
		return nil, "", err
	}
	account, err := c.Get(store.KindAccount, id)
	if err != nil && !api.HasStatus(err, http.StatusNotFound) {
		return nil, "", err
	}
	tenant, err := plan.NewTenant(t, 0, account, store.Object{}, in.Now)
	if err != nil {
		return nil, "", err
	}
	in.Tenant = &tenant
	return append(plan.Resolve(in), in.UserLimits()...), in.Tier.Name, nil
}

// termsOf returns the values of a limit in which an operator sees a change.
func termsOf(l *plan.Limit) []any {
	terms := []any{l.By, usageapi.Shown(l.Present), usageapi.Shown(l.Usual)}
	if l.Raise != nil {
		terms = append(terms, l.Raise.Until.Unix())
	}
	for _, r := range l.Reserves {
		terms = append(terms, plan.Size(r.Present))
	}
	return terms
}

func (g *Group) effectOf(tenant string, l *plan.Limit, counts []usageapi.Usage) Effect {
	e := Effect{Name: l.Name, Unit: l.Unit.Name, Present: usageapi.Shown(l.Present), Usual: usageapi.Shown(l.Usual)}
	if l.IsPerUser() {
		e.By = l.By
	}
	if l.Raise != nil {
		e.RaisedUntil = l.Raise.Until
	}
	if used, known := usedOf(l, counts); known {
		e.Used = new(decimal.Float(used, l.Unit.Decimals))
	}
	hasRoom := func(l plan.Limit) bool {
		used, _ := usedOf(&l, counts)
		return used < l.InSteps().Requests
	}
	isBypassed := slices.ContainsFunc(g.Bypasses.List(), func(b Bypass) bool {
		return (b.Tenant == "" || b.Tenant == tenant) && (b.Route == "" || plan.RoutePrefix+b.Route == l.Name)
	})
	isEnforced := g.InForce().Limits.Mode != conf.ModeShadow && !isBypassed
	e.Rejects = isEnforced && !hasRoom(*l) && !slices.ContainsFunc(l.Reserves, hasRoom)
	return e
}

// usedOf returns the steps in the count that l would continue.
func usedOf(l *plan.Limit, counts []usageapi.Usage) (used int64, known bool) {
	for _, u := range counts {
		if u.Plan.Count == l.Count && u.Period == plan.Window(l.Present) && l.By == plan.ByTenant {
			return u.Used, true
		}
	}
	return 0, false
}
