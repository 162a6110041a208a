package store

import (
	"context"
	"encoding/json"

	"sluice/internal/must"
)

// TenantChange sets or deletes one tenant.
type TenantChange struct {
	ID    string
	Match int64           // its revision, NoRevision or AnyRevision
	Body  json.RawMessage // nil: delete the tenant, its API keys and its domains
}

// ChangeTenants makes all changes in one transaction, or none, and returns the changed objects. Each has its entry in
// the audit log. Errors: ErrChanged or ErrAbsent with only the object that is not as expected, ErrDown.
func (s *Store) ChangeTenants(ctx context.Context, by Entry, changes []TenantChange) (changed []Object, err error) {
	err = s.changeBy(ctx, &by, func(tx *txn) {
		changed = nil
		for _, c := range changes {
			var objects []Object
			if c.Body == nil {
				objects = s.deleteTenant(tx, by, c.Match, c.ID)
			} else {
				objects = []Object{tx.set(by, c.Match, KindTenant, c.ID, c.Body)}
			}
			if tx.err != nil {
				changed = objects[:1]
				return
			}
			changed = append(changed, objects...)
		}
	})
	if err == nil {
		s.changed(by, changed)
	}
	return changed, err
}

// deleteTenant removes the settings of a tenant, if their revision is match, and all that it owns, and records that.
// Only a suspension stays: tokens outlive the deletion, and nodes of all versions look for it in the settings. When
// there is nothing to remove, it fails with ErrAbsent. It returns the tenant, and then the others.
func (s *Store) deleteTenant(tx *txn, by Entry, match int64, id string) []Object {
	n, tenant := tx.readNext(KindTenant, id)
	if match > 0 && (tenant.Body == nil || match != tenant.Revision) {
		tx.fail(ErrChanged)
	} else if clean(id) != id { // as in txn.get
		tx.fail(ErrAbsent)
	}
	all := []Object{tenant}
	for _, kind := range []string{KindKey, KindDomain, KindDomainClaim} {
		all = append(all, allRows(tx, (*Object).fields, s.ownedQuery(kind), id)...)
	}
	for _, kind := range []string{KindClaims, KindAccount} {
		if own := tx.get(kind, id); own.Body != nil {
			all = append(all, own)
		}
	}
	if tenant.Body == nil && len(all) == 1 {
		tx.fail(ErrAbsent)
	}
	deletion := deletionOf(by.Time, all)
	for i, o := range all {
		if o.Body == nil || tx.err != nil {
			continue
		}
		if n == 0 { // the first deletion has taken that of readNext
			n = tx.next()
		}
		var rest json.RawMessage
		if o.Kind == KindTenant {
			rest = suspensionIn(o.Body)
		}
		all[i], n = tx.write(n, by, o, rest), 0
	}
	tx.recordDeletion(id, by, deletion)
	return all
}

// IsSuspendedTenant reports whether o has a suspension, which a deletion of the tenant leaves.
func (o *Object) IsSuspendedTenant() bool { return o.Kind == KindTenant && suspensionIn(o.Body) != nil }

// suspensionIn returns settings that have only the suspension of the given ones, or nil without one.
func suspensionIn(settings json.RawMessage) json.RawMessage {
	reason := decoded[Tenant](settings).Suspended
	if reason == "" {
		return nil
	}
	return must.JSON(Tenant{Suspended: reason})
}
