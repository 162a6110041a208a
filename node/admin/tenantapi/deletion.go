package tenantapi

import (
	"slices"

	"sluice/node/admin/api"
	"sluice/tenant/store"
)

// checkDeletions rejects the deletion of tenants that would still be served afterwards, without their own limits. If
// the call has the parameter force, it returns these tenants instead.
func (g *Group) checkDeletions(c *api.Call, changes []store.TenantChange) (served []string, _ error) {
	ids, err := g.unsuspendedDeletions(c, changes)
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	ctx := c.R.Context()
	served = g.SentJWT(ctx, ids)
	sent := "a JWT or another token"

	// A node forgets its tenants when it restarts. Usage lasts, but only tells API keys from other credentials.
	doc := g.InForce()
	acceptsJWTs := len(doc.Auth.Issuers)+len(doc.Auth.Logins)+len(doc.Authorizers) > 0
	if acceptsJWTs && g.ServedWithoutKey != nil {
		for _, id := range ids {
			if !slices.Contains(served, id) && g.ServedWithoutKey(ctx, id) {
				served = append(served, id)
				sent = "a JWT, or other requests without an API key,"
			}
		}
	}
	if len(served) == 0 || api.IsTrue(c.Query("force")) {
		return served, nil
	}
	return nil, api.Conflict(api.Listed(served) + " sent " + sent + " within the last day. A deletion revokes only " +
		"API keys, so its JWTs would still be accepted, without the tenant's own limits. If the customer leaves, " +
		"suspend the tenant first (sluice tenant suspend), which outlasts the deletion. If it stays, " +
		"add --force (in the API, force=true).")
}

// unsuspendedDeletions returns the tenants that changes delete, and that are not suspended. It leaves out those with
// another revision than the expected one, for which the store has the better error.
func (g *Group) unsuspendedDeletions(c *api.Call, changes []store.TenantChange) (ids []string, _ error) {
	for _, change := range changes {
		if change.Body == nil {
			ids = append(ids, change.ID)
		}
	}
	settings, err := g.Store.GetAll(c.R.Context(), store.KindTenant, ids)
	if err != nil {
		return nil, api.StoreError(store.KindTenant, store.Object{}, "", err)
	}
	ids = nil
	for _, change := range changes {
		o := settings[change.ID]
		isStale := change.Match > 0 && change.Match != o.Revision
		if change.Body == nil && !isStale && !o.IsSuspendedTenant() {
			ids = append(ids, change.ID)
		}
	}
	return ids, nil
}
