package admin

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"sluice/internal/must"
	"sluice/tenant/auth"
	"sluice/tenant/store"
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
func (s *Server) changeTenants(c *call) error {
	var body struct{ Items []TenantChange }
	c.setSubject(store.KindTenant, "")
	if err := c.decode(&body); err != nil {
		return err
	}
	var faults faultList
	changes := make([]store.TenantChange, len(body.Items))
	var ids []string
	for _, item := range body.Items {
		ids = append(ids, item.ID)
	}
	owners := map[string]string{} // the tenant of each client
	for i, item := range body.Items {
		at := "#/items/" + strconv.Itoa(i)
		changes[i] = store.TenantChange{ID: item.ID, Match: cmp.Or(item.Revision, store.NoRevision)}
		switch t := item.Tenant; {
		case item.Delete && c.by.Role < RoleAdmin:
			return forbidden(c.by, RoleAdmin)
		case item.Delete == (t != nil), item.Delete && item.Revision == 0:
			faults.member(at, "Give either tenant, or delete and revision.")
		case !auth.ValidTenant(item.ID):
			faults.member(at+"/id", "No credential can name such a tenant.")
		case t != nil:
			wrong, err := c.tenantFaults(t)
			if err != nil {
				return err
			}
			taken, err := c.clientFaults(t.Clients, ids...)
			if err != nil {
				return err
			}
			for _, client := range t.Clients {
				if other, twice := owners[client]; twice {
					taken.member("#/clients", "The tenant "+other+" has the client "+client+", too.")
				}
				owners[client] = item.ID
			}
			for _, f := range append(wrong, taken...) {
				faults.member(at+"/tenant"+f.Pointer[1:], f.Detail)
			}
			if err := c.warnOfHourlyLimits(item.ID, t); err != nil {
				return err
			}
			if err := c.warnOfLowRaise(item.ID, t); err != nil {
				return err
			}
			changes[i].Body = must.JSON(store.Body(*t))
		}
	}
	if len(faults) > 0 {
		return invalid(faults...)
	}
	if !c.dry {
		return c.changeTenants(changes)
	}
	for _, change := range changes {
		if err := c.checkRevision(store.KindTenant, change.ID, change.Match); err != nil {
			return err
		}
	}
	return c.noContent()
}

// changeTenants makes changes in one transaction with the call's entries in the audit log, and responds.
func (c *call) changeTenants(changes []store.TenantChange) error {
	changed, err := c.s.deps.Store.ChangeTenants(c.r.Context(), c.entryAt(time.Now(), http.StatusNoContent), changes)
	if err != nil {
		var at store.Object
		if len(changed) > 0 {
			at = changed[0]
		}
		return storeError(store.KindTenant, at, at.ID, err)
	}
	c.audited = true
	c.warnOfSuspensions(changes, changed)
	c.warnOfExceptions(changes)
	return c.noContent()
}
