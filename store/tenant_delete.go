package store

import (
	"context"
	"database/sql"
)

// DeleteTenant removes a tenant, if its revision is match, its API keys and its domains. It also removes those of a
// tenant without settings. It returns the new tenant and the others. Errors: ErrAbsent when there was neither,
// ErrChanged with the current tenant, ErrDown.
func (s *Store) DeleteTenant(ctx context.Context, by Entry, match int64, id string) (now Object, gone []Object, err error) {
	err = s.transact(ctx, func(ctx context.Context, tx *sql.Tx, n int64) (err error) {
		if now, gone, err = s.deleteTenant(ctx, tx, n, by, match, id); err != nil {
			return err
		}
		return s.announce(ctx, tx)
	})
	if err == nil {
		s.Wake()
	}
	return now, gone, err
}

// deleteTenant is DeleteTenant within a transaction. The first object gets the number n.
func (s *Store) deleteTenant(
	ctx context.Context, tx *sql.Tx, n int64, by Entry, match int64, id string,
) (now Object, gone []Object, err error) {
	if now, err = read(ctx, tx, KindTenant, id); err != nil {
		return now, nil, err
	}
	if match > 0 && (now.Body == nil || match != now.Revision) {
		return now, nil, ErrChanged
	}
	var owned []Object
	for _, kind := range []string{KindKey, KindDomain} {
		of, err := s.ownedBy(ctx, tx, kind, id)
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

// ownedBy returns the keys or the domains of a tenant.
func (s *Store) ownedBy(ctx context.Context, tx *sql.Tx, kind, tenant string) (list []Object, err error) {
	if clean(tenant) != tenant { // as in read
		return nil, nil
	}
	rows, err := tx.QueryContext(ctx, s.ownedQuery(kind), tenant)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		o, err := scan(rows)
		if err != nil {
			return nil, err
		}
		list = append(list, o)
	}
	return list, rows.Err()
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
