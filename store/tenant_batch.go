package store

import (
	"context"
	"database/sql"
	"encoding/json"
)

// TenantChange sets or deletes one tenant.
type TenantChange struct {
	ID    string
	Match int64           // its revision, or NoRevision
	Body  json.RawMessage // nil: delete the tenant and its keys
}

// ChangeTenants makes all changes in one transaction, or none, and returns the changed objects. Each has its entry in
// the audit log. Errors: ErrChanged or ErrAbsent with only the object that is not as expected, ErrDown.
func (s *Store) ChangeTenants(ctx context.Context, by Entry, changes []TenantChange) (changed []Object, err error) {
	err = s.inTransaction(ctx, func(ctx context.Context, tx *sql.Tx) error {
		changed = nil
		for _, c := range changes {
			n, err := next(ctx, tx)
			if err != nil {
				return err
			}
			var now Object
			var keys []Object
			if c.Body == nil {
				now, keys, err = s.deleteTenant(ctx, tx, n, by, c.Match, c.ID)
			} else {
				now, err = set(ctx, tx, n, by, c.Match, KindTenant, c.ID, c.Body)
			}
			if err != nil {
				changed = []Object{now}
				return err
			}
			changed = append(append(changed, now), keys...)
		}
		return s.announce(ctx, tx)
	})
	if err == nil {
		s.Wake()
	}
	return changed, err
}
