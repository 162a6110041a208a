package store

import (
	"context"
	"database/sql"
)

// DeleteTenant removes a tenant, if its revision is match, and its API keys. It also removes the keys of a
// tenant without settings. It returns the new tenant and keys. Errors: ErrAbsent when there was neither,
// ErrChanged with the current tenant, ErrDown.
func (s *Store) DeleteTenant(ctx context.Context, by Entry, match int64, id string) (now Object, keys []Object, err error) {
	err = s.transact(ctx, func(ctx context.Context, tx *sql.Tx, n int64) (err error) {
		if now, keys, err = s.deleteTenant(ctx, tx, n, by, match, id); err != nil {
			return err
		}
		return s.announce(ctx, tx)
	})
	if err == nil {
		s.Wake()
	}
	return now, keys, err
}

// deleteTenant is DeleteTenant within a transaction. The first object gets the number n.
func (s *Store) deleteTenant(
	ctx context.Context, tx *sql.Tx, n int64, by Entry, match int64, id string,
) (now Object, keys []Object, err error) {
	if now, err = read(ctx, tx, KindTenant, id); err != nil {
		return now, nil, err
	}
	if match > 0 && (now.Body == nil || match != now.Revision) {
		return now, nil, ErrChanged
	}
	owned, err := s.keysOf(ctx, tx, id)
	if err != nil {
		return now, nil, err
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
		gone, err := write(ctx, tx, n, by, o, nil)
		if err != nil {
			return now, nil, err
		}
		if n = 0; o.Kind == KindTenant {
			now = gone
		} else {
			keys = append(keys, gone)
		}
	}
	return now, keys, nil
}

// keysOf returns the keys of a tenant.
func (s *Store) keysOf(ctx context.Context, tx *sql.Tx, tenant string) (list []Object, err error) {
	if clean(tenant) != tenant { // as in read
		return nil, nil
	}
	rows, err := tx.QueryContext(ctx, s.keysQuery(), tenant)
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

// keysByTenant returns the table and the expression with which a query uses the index keys_by_tenant (migration 4).
// Without the index, all keys would be read.
func (s *Store) keysByTenant() (from, tenant string) {
	if s.postgres {
		return "objects", "CAST(body AS JSONB) ->> 'tenant'"
	}
	return "objects INDEXED BY keys_by_tenant", "body ->> '$.tenant'" // otherwise SQLite uses the index by kind
}

func (s *Store) keysQuery() string {
	from, of := s.keysByTenant()
	return "SELECT " + columns + " FROM " + from + " WHERE kind = 'key' AND body IS NOT NULL AND " + of + " = $1 ORDER BY id"
}
