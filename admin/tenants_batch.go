package admin

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"sluice/auth"
	"sluice/store"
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
	var faults []Fault
	changes := make([]store.TenantChange, len(body.Items))
	for i, item := range body.Items {
		at := "#/items/" + strconv.Itoa(i)
		changes[i] = store.TenantChange{ID: item.ID, Match: cmp.Or(item.Revision, store.NoRevision)}
		switch t := item.Tenant; {
		case item.Delete && c.by.Role < RoleAdmin:
			return forbidden(c.by, RoleAdmin)
		case item.Delete == (t != nil), item.Delete && item.Revision == 0:
			faults = append(faults, Fault{Pointer: at, Detail: "Give either tenant, or delete and revision."})
		case !auth.ValidTenant(item.ID):
			faults = append(faults, Fault{Pointer: at + "/id", Detail: "No credential can name such a tenant."})
		case t != nil:
			wrong, err := c.tenantFaults(t)
			if err != nil {
				return err
			}
			for _, f := range wrong {
				faults = append(faults, Fault{Pointer: at + "/tenant" + f.Pointer[1:], Detail: f.Detail})
			}
			t.ID, t.Revision, t.UpdatedAt, t.UpdatedBy = "", 0, time.Time{}, "" // not part of the object's body
			if changes[i].Body, err = json.Marshal(t); err != nil {
				return err
			}
		}
	}
	if len(faults) > 0 {
		return invalid(faults...)
	}
	if c.dry {
		return c.noContent()
	}
	changed, err := s.deps.Policies.ChangeTenants(c.r.Context(), c.storedEntry(http.StatusNoContent), changes)
	if err != nil {
		var at store.Object
		if len(changed) > 0 {
			at = changed[0]
		}
		return storeError(store.KindTenant, at, at.ID, err)
	}
	c.audited = true
	return c.noContent()
}
