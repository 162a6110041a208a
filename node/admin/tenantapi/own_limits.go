package tenantapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// planOf returns the input from which package plan resolves the limits of a tenant of a tier. It has the tiers of the
// database, which the nodes may not have read yet.
func (g *Group) planOf(c *api.Call, id, tier string) (plan.Input, error) {
	all, err := g.catalogNow(c)
	if err != nil {
		return plan.Input{}, err
	}
	in := plan.Input{Catalog: all.catalog, ID: id, Tier: all.catalog.Tier(tier), Routes: all.routes(), Now: time.Now()}
	return in, nil
}

// planWith is planOf for the tier that an operator has set, or for that of the tenant's credentials if that is "".
func (g *Group) planWith(c *api.Call, id, setTier string) (plan.Input, error) {
	if setTier == "" {
		setTier = g.TierOf(c, id)
	}
	return g.planOf(c, id, setTier)
}

// prepareLimits runs before a merge patch is applied to a tenant. It copies the inherited limits that the patch touches
// into t, so that the members which the patch omits keep their effective values. It may also change patch.
func (g *Group) prepareLimits(c *api.Call, id string, t *store.Tenant, patch map[string]any) error {
	quota, _ := patch["limit"].(map[string]any)
	routes, _ := patch["routes"].(map[string]any)
	amounts, _ := patch["limits"].(map[string]any)
	if len(quota)+len(routes)+len(amounts) == 0 {
		return nil
	}
	tier := t.Tier
	if named, isNamed := patch["tier"]; isNamed {
		tier, _ = named.(string)
	}
	in, err := g.planWith(c, id, tier)
	if err != nil {
		return err
	}
	set := func(o plan.Override, change map[string]any) {
		text, _ := change["per"].(string)
		o.Limit.Per, _ = conf.ParsePeriod(text) // the schema reports a wrong one
		var warnings []string
		// A route without a limit has none to copy.
		*t, warnings, _ = plan.Set(in, *t, o, func(l *store.Limit) { keepOneSize(l, change) })
		c.Warn(warnings...)
	}
	if len(quota) > 0 {
		set(plan.Override{Kind: plan.OfQuota}, quota)
	}
	for name, change := range routes {
		if change, ok := change.(map[string]any); ok {
			set(plan.Override{Kind: plan.OfRoute, Name: plan.RoutePrefix + name}, change)
		}
	}
	changesSize := len(quota) > 0
	for _, l := range in.TierLimits() {
		changesSize = changesSize || amounts[l.Name] != nil
	}
	if changesSize {
		c.Warn(in.For(t).UserLimitWarnings()...)
	}
	ownQuota := t.Limit
	if _, named := patch["limit"]; named {
		ownQuota = nil
	}
	return amountsWithoutEffect(in, amounts, ownQuota).Err()
}

// keepOneSize makes a limit have only the requests or the budget that a merge patch gives it.
func keepOneSize(l *store.Limit, change map[string]any) {
	if _, named := change["requests"]; named {
		l.Budget = 0
	} else if change["budget"] != nil {
		change["requests"] = nil
	}
	// Warnings name the new size before the patch is merged. The schema reports a wrong one.
	var given store.Limit
	err := json.Unmarshal(must.JSON(change), &given)
	if err == nil && plan.Size(given) > 0 {
		l.Requests, l.Budget = given.Requests, given.Budget
	}
}

// amountsWithoutEffect returns a fault for each named limit in a patch that would have no effect, because the tier has
// no such limit, or because the tenant's own quota overrides it.
func amountsWithoutEffect(in plan.Input, patch map[string]any, ownQuota *store.Limit) (faults api.Faults) {
	in = in.For(&store.Tenant{Limit: ownQuota})
	for _, name := range slices.Sorted(maps.Keys(patch)) {
		change, _ := patch[name].(map[string]any)
		switch l, err := in.Target(&plan.Override{Kind: plan.OfName, Name: name}); {
		case change == nil:
		case err != nil:
			faults.Member(api.Pointer("limits", name), noSuchLimit(in.Tier, name))
		case l.TrialOf != "":
			faults.Member(api.Pointer("limits", name), onlyATrial(&l))
		case l.Source == plan.FromTenant && change["requests"] != nil:
			faults.Member(api.Pointer("limits", name),
				"The tenant's own quota replaces this limit. Change or remove that quota.")
		}
	}
	return faults
}

func onlyATrial(l *plan.Limit) string {
	return fmt.Sprintf("This is a trial for the limit %s, and a size of its own would end with it. "+
		"Use sluice tenant set --limit %[1]s, and the trial follows.", l.TrialOf)
}

func noSuchLimit(tier *plan.Tier, name string) string {
	instead := conf.DidYouMean(name, "limits", tier.Names())
	return fmt.Sprintf("The tenant's tier, %s, has no limit %q; %s.", tier.Name, name, instead)
}

// warnOfLimits warns of limits in the settings of a tenant that do not have the effect that they seem to have. They are
// stored unchanged, so that the stored tenant still equals the file from which it was applied.
func (g *Group) warnOfLimits(c *api.Call, id string, t *store.Tenant) error {
	if t.Limit == nil && t.Raise == nil && len(t.Routes)+len(t.RouteRaises) == 0 {
		return nil
	}
	in, err := g.planOf(c, id, cmp.Or(t.Tier, g.Facts(id, "").TokenTier))
	if err == nil {
		c.Warn(plan.Warnings(in, t)...)
	}
	return err
}
