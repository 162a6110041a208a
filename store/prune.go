package store

import (
	"context"
	"fmt"
	"time"
)

// pruneBatch limits the rows that one statement deletes, and so the time for which SQLite blocks other writers:
// a few milliseconds.
const pruneBatch = 500

// keepCertificate is how long the certificate of a removed domain is kept. The domain may be added again, and Let's
// Encrypt issues five certificates for a name in a week.
const keepCertificate = 7 * 24 * time.Hour

// Prune deletes rows that are no longer needed: entries of the audit log that are older than keepAudit, deleted
// objects that no node has to learn of any more, expired objects, the last uses of keys that do not exist, and
// the certificates of removed domains. It returns the number of deleted rows. Several nodes may run it at once.
func (s *Store) Prune(ctx context.Context, keepAudit time.Duration) (int64, error) {
	now, all := time.Now(), int64(0)
	for _, of := range []struct {
		table, key, where string
		args              []any
	}{
		{"audit", "n", "time_ms < $1", []any{now.Add(-keepAudit).UnixMilli()}},
		{"objects", "revision", "body IS NULL AND updated_ms < $1", []any{now.Add(-2 * deletedTTL).UnixMilli()}},
		{"objects", "revision", "expires_ms > 0 AND expires_ms < $1", []any{now.UnixMilli()}},
		{"certificates", "name", `NOT EXISTS (SELECT 1 FROM objects o WHERE o.kind = 'domain' AND o.id = certificates.name
			AND (o.body IS NOT NULL OR o.updated_ms > $1))`, []any{now.Add(-keepCertificate).UnixMilli()}},
		{"key_use", "id", "NOT EXISTS (SELECT 1 FROM objects o WHERE o.kind = 'key' AND o.id = key_use.id AND o.body IS NOT NULL)", nil},
	} {
		statement := fmt.Sprintf("DELETE FROM %[1]s WHERE %[2]s IN (SELECT %[2]s FROM %[1]s WHERE %[3]s LIMIT %[4]d)", of.table, of.key, of.where, pruneBatch)
		for gone := int64(pruneBatch); gone == pruneBatch; all += gone {
			var err error
			if gone, err = s.exec(ctx, statement, of.args...); err != nil {
				return all, err
			}
		}
	}
	return all, nil
}

// exec runs a statement in its own transaction, and returns how many rows it changed.
func (s *Store) exec(caller context.Context, text string, args ...any) (rows int64, err error) {
	err = s.call(caller, true, func(ctx context.Context) error {
		done, err := s.db.ExecContext(ctx, text, args...)
		if err != nil {
			return err
		}
		rows, err = done.RowsAffected()
		return err
	})
	return rows, err
}
