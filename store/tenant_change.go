package store

import (
	"context"
	"database/sql"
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
	err = s.change(ctx, func(ctx context.Context, tx *sql.Tx) (err error) {
		changed = nil
		for _, c := range changes {
			var now Object
			var owned []Object
			if c.Body == nil {
				now, owned, err = s.deleteTenant(ctx, tx, by, c.Match, c.ID)
			} else {
				now, err = set(ctx, tx, by, c.Match, KindTenant, c.ID, c.Body)
			}
			if err != nil {
				changed = []Object{now}
				return err
			}
			changed = append(append(changed, now), owned...)
		}
		return nil
	})
	if err == nil {
		s.changed(by, changed)
	}
	return changed, err
}

// deleteTenant removes a tenant, if its revision is match, its API keys and its domains. It also removes those of a
// tenant without settings; when there is neither, the error is ErrAbsent. It returns the new tenant and the others.
func (s *Store) deleteTenant(
	ctx context.Context, tx *sql.Tx, by Entry, match int64, id string,
) (now Object, gone []Object, err error) {
	n, now, err := readNext(ctx, tx, KindTenant, id)
	if err != nil {
		return now, nil, err
	}
	if match > 0 && (now.Body == nil || match != now.Revision) {
		return now, nil, ErrChanged
	}
	if clean(id) != id { // as in readNext
		return now, nil, ErrAbsent
	}
	var owned []Object
	for _, kind := range []string{KindKey, KindDomain} {
		of, err := allRows(ctx, tx, (*Object).fields, s.ownedQuery(kind), id)
		if err != nil {
			return now, nil, err
		}
		owned = append(owned, of...)
	}
	if now.Body == nil && len(owned) == 0 {
		return now, nil, ErrAbsent
	}
	for _, o := range append([]Object{now}, owned...) {
		if o.Body == nil {
			continue
		}
		if n == 0 {
			if n, err = next(ctx, tx); err != nil {
				return now, nil, err
			}
		}
		deleted, err := write(ctx, tx, n, by, o, nil)
		if err != nil {
			return now, nil, err
		}
		if n = 0; o.Kind == KindTenant {
			now = deleted
		} else {
			gone = append(gone, deleted)
		}
	}
	return now, gone, nil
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
