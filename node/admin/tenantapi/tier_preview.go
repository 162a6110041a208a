package tenantapi

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/tenant/plan"
	"sluice/tenant/preview"
	"sluice/tenant/store"
)

// previewTier responds with the tenants that one limit of the tier in the body would have hit.
func (g *Group) previewTier(c *api.Call) error {
	c.DryRun = true // it changes nothing, so it does not belong in the audit log
	q, err := g.previewQuery(c)
	if err != nil {
		return err
	}
	result, err := g.runPreview(c.R.Context(), q)
	switch {
	case c.R.Context().Err() != nil:
		return nil // the caller has gone, as the admin UI does when the operator goes on typing
	case errors.Is(err, store.ErrDown):
		return api.Unavailable("Usage cannot be read: " + store.Reason(err) + ".")
	}
	return c.Result(result, err)
}

func (g *Group) previewQuery(c *api.Call) (*preview.Query, error) {
	now := time.Now()
	name, err := c.ObjectName(store.KindTier)
	if err != nil {
		return nil, err
	}
	top, err := c.PreviewTop(preview.DefaultTop)
	if err != nil {
		return nil, err
	}
	var body Tier
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	if err := g.checkTier(c, name, &body.Tier); err != nil {
		return nil, err
	}
	all, err := g.catalogNow(c)
	if err != nil {
		return nil, err
	}
	doc := g.InForce()
	var enforced *plan.Tier
	if doc.Limits.Mode != conf.ModeShadow {
		enforced = all.catalog.Tiers()[name]
	}
	tier := all.catalog.NewTier(doc, name, body.Conf(), 0)
	names := tier.Names()
	limit := cmp.Or(c.Query("limit_name"), names[0])
	if !slices.Contains(names, limit) {
		return nil, api.BadParameter("limit_name", "is not in the tier; "+conf.DidYouMean(limit, "limits", names))
	}
	return &preview.Query{
		Tier: tier, Limit: limit, Enforced: enforced, Routes: doc.Routes, Now: now, Deadline: now.Add(preview.ReadTime),
		PlanOf: func(tenant string) plan.Input { return g.Plan(tenant, "") }, Top: top,
	}, nil
}

// runPreview responds to a query, with the deletions and the names of tenants if there is a database of policies.
func (g *Group) runPreview(ctx context.Context, q *preview.Query) (result *preview.Result, err error) {
	if !g.Store.Configured() {
		return preview.Run(ctx, q, g.Usage)
	}
	q.Deletions, err = g.Store.DeletionsSince(ctx, q.Now.Add(-preview.MaxLookBack))
	if err != nil {
		return nil, err
	}
	result, err = preview.Run(ctx, q, g.Usage)
	if err != nil {
		return nil, err
	}
	return result, errors.Join(g.addNames(ctx, result.Items), g.addNames(ctx, result.Spared))
}

func (g *Group) addNames(ctx context.Context, list []preview.Hit) error {
	ids := make([]string, len(list))
	for i, hit := range list {
		ids[i] = hit.Tenant
	}
	customers, err := g.Store.Customers(ctx, ids)
	if err != nil {
		return err
	}
	for i, id := range ids {
		list[i].Name = cmp.Or(customers[id].At(time.Now()).Name, g.Facts(id, "").TokenName)
	}
	return nil
}
