package store

import (
	"context"
	"encoding/json"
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
	err = s.change(ctx, func(tx *txn) {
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

// deleteTenant removes a tenant, if its revision is match, its API keys, its domains and its claims. It also removes
// those of a tenant without settings; when there is none, it fails with ErrAbsent. It returns the tenant, and then the
// others.
func (s *Store) deleteTenant(tx *txn, by Entry, match int64, id string) []Object {
	n, tenant := tx.readNext(KindTenant, id)
	if match > 0 && (tenant.Body == nil || match != tenant.Revision) {
		tx.fail(ErrChanged)
	} else if clean(id) != id { // as in readNext
		tx.fail(ErrAbsent)
	}
	all := []Object{tenant}
	for _, kind := range []string{KindKey, KindDomain} {
		all = append(all, allRows(tx, (*Object).fields, s.ownedQuery(kind), id)...)
	}
	for _, kind := range []string{KindClaims, KindAccount} {
		own := Object{Kind: kind, ID: id}
		if tx.find(objectQuery, []any{kind, id}, own.fields()...) && own.Body != nil {
			all = append(all, own)
		}
	}
	if tenant.Body == nil && len(all) == 1 {
		tx.fail(ErrAbsent)
	}
	for i, o := range all {
		if o.Body == nil || tx.err != nil {
			continue
		}
		if n == 0 { // the first deletion has taken that of readNext
			n = tx.next()
		}
		all[i], n = tx.write(n, by, o, nil), 0
	}
	return all
}

// byTenant returns the table and the expression with which a query uses the index keys_by_tenant or domains_by_tenant.
// Without the index, all objects of the kind would be read.
func (s *Store) byTenant(kind string) (from, tenant string) {
	if s.postgres {
		return "objects", "CAST(body AS JSONB) ->> 'tenant'"
	}
	return "objects INDEXED BY " + kind + "s_by_tenant", "body ->> '$.tenant'" // otherwise SQLite uses the index by kind
}

func (s *Store) ownedQuery(kind string) string {
	from, of := s.byTenant(kind)
	return "SELECT " + columns + " FROM " + from + " WHERE kind = '" + kind + "' AND body IS NOT NULL AND " + of +
		" = $1 ORDER BY id"
}
