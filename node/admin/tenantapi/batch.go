package tenantapi

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"time"

	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// MaxTenantChanges is how many tenants one call can change. The transaction must end within the store's time-out, also
// with a database in another zone.
const MaxTenantChanges = 200

// TenantChange is one item of POST /api/v1/tenants:change.
type TenantChange struct {
	ID       string        `json:"id"`
	Revision int64         `json:"revision,omitempty"` // that the caller has seen; 0: the tenant has no settings yet
	Tenant   *store.Tenant `json:"tenant,omitempty"`
	Delete   bool          `json:"delete,omitempty"`
}

// changeTenants sets and deletes tenants in one transaction. One call for each would wait for the disk each time.
func (g *Group) changeTenants(c *api.Call) error {
	var body struct{ Items []TenantChange }
	c.SetSubject(store.KindTenant, "")
	if err := c.Decode(&body); err != nil {
		return err
	}
	var faults api.Faults
	changes := make([]store.TenantChange, len(body.Items))
	var ids []string
	for _, item := range body.Items {
		ids = append(ids, item.ID)
	}
	owners := map[string]string{} // maps each OAuth client to its tenant
	for i, item := range body.Items {
		at := "#/items/" + strconv.Itoa(i)
		changes[i] = store.TenantChange{ID: item.ID, Match: cmp.Or(item.Revision, store.NoRevision)}
		switch t := item.Tenant; {
		case item.Delete && c.By.Role < api.RoleAdmin:
			return api.Forbidden(c.By, api.RoleAdmin)
		case item.Delete == (t != nil), item.Delete && item.Revision == 0:
			faults.Member(at, "Give either tenant, or delete and revision.")
		case !auth.ValidTenant(item.ID):
			faults.Member(at+"/id", "This is not a valid tenant id.")
		case t != nil:
			wrong, err := g.tenantFaults(c, t)
			if err != nil {
				return err
			}
			taken, err := g.clientFaults(c, t.Clients, ids...)
			if err != nil {
				return err
			}
			for _, client := range t.Clients {
				if other, twice := owners[client]; twice {
					taken.Member("#/clients", "The tenant "+other+" has the client "+client+", too.")
				}
				owners[client] = item.ID
			}
			for _, f := range append(wrong, taken...) {
				faults.Member(at+"/tenant"+f.Pointer[1:], f.Detail)
			}
			if err := g.warnOfLimits(c, item.ID, t); err != nil {
				return err
			}
			changes[i].Body = must.JSON(store.Body(*t))
		}
	}
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	if !c.DryRun {
		return g.writeChanges(c, changes)
	}
	for _, change := range changes {
		if err := c.CheckRevision(store.KindTenant, change.ID, change.Match); err != nil {
			return err
		}
	}
	if _, err := g.checkDeletions(c, changes); err != nil {
		return err
	}
	return c.NoContent()
}

// writeChanges makes changes in one transaction with the call's entries in the audit log, and responds.
func (g *Group) writeChanges(c *api.Call, changes []store.TenantChange) error {
	served, err := g.checkDeletions(c, changes)
	if err != nil {
		return err
	}
	changed, err := g.Store.ChangeTenants(c.R.Context(), c.EntryAt(time.Now(), http.StatusNoContent), changes)
	if err != nil {
		var at store.Object
		if len(changed) > 0 {
			at = changed[0]
		}
		return api.StoreError(store.KindTenant, at, at.ID, err)
	}
	c.Audited = true
	if len(served) > 0 {
		c.Warn("Tokens outlive a deletion, so those of " + api.Listed(served) + " are still accepted, with the limits " +
			"of their tier. A suspension rejects them.")
	}
	warnOfSuspensions(c, changes, changed)
	g.warnOfExceptions(c, changes)
	return c.NoContent()
}

// warnOfSuspensions names the deleted tenants that stay suspended.
func warnOfSuspensions(c *api.Call, changes []store.TenantChange, changed []store.Object) {
	var suspended []string
	for _, o := range changed {
		isDeletion := func(change store.TenantChange) bool { return change.ID == o.ID && change.Body == nil }
		if o.Kind == store.KindTenant && o.Body != nil && slices.ContainsFunc(changes, isDeletion) {
			suspended = append(suspended, o.ID)
		}
	}
	if len(suspended) > 0 {
		c.Warn("Tokens outlive a deletion, so the suspension of " + api.Listed(suspended) +
			" holds until you resume it.")
	}
}

// warnOfExceptions names the security rules and allowances of deleted tenants. They are objects of their own, which may
// need a higher role to delete, and a new customer with the same id would get them.
func (g *Group) warnOfExceptions(c *api.Call, changes []store.TenantChange) {
	deleted := map[string]bool{}
	for _, change := range changes {
		if change.Body == nil {
			deleted[change.ID] = true
		}
	}
	if len(deleted) == 0 {
		return
	}
	var targets []string
	isDeleted := func(part bans.Target) bool { return part.Kind == bans.Tenant && deleted[part.Value] }
	for _, e := range g.Bans.Entries(bans.Allowed) {
		if slices.ContainsFunc(e.Parts(), isDeleted) {
			targets = append(targets, api.ASCIIOnly(e.Target.String()))
		}
	}
	if len(targets) > 0 {
		c.Warn("These ban exceptions stay, also for a new tenant with the same id: " + api.Listed(targets) + ".")
	}
	switch rules, err := g.securityRulesOf(c, deleted); {
	case err != nil:
		c.Warn("A deleted tenant's security rules stay. They cannot be listed at the moment.")
	case len(rules) > 0:
		c.Warn("These security rules stay, also for a new tenant with the same id: " + api.Listed(rules) + ".")
	}
}

// securityRulesOf returns the names of the security rules for some tenants.
func (g *Group) securityRulesOf(c *api.Call, tenants map[string]bool) (names []string, err error) {
	all, err := g.Store.List(c.R.Context(), store.Query{Kind: store.KindSecurityRule, Limit: api.MaxSecurityRules})
	if err != nil {
		return nil, err
	}
	for _, o := range all {
		rule, err := store.Parse[store.SecurityRule](o)
		if err != nil {
			return nil, err
		}
		if tenants[rule.Tenant] {
			names = append(names, api.ASCIIOnly(o.ID))
		}
	}
	return names, nil
}
