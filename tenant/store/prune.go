package store

import (
	"context"
	"time"
)

// pruneBatch limits the rows that one statement deletes, and so the time for which SQLite blocks other writers:
// a few milliseconds.
const pruneBatch = 500

// keepCertificate is how long the certificate of a removed domain is kept. The domain may be added again, and Let's
// Encrypt issues five certificates for a name in a week.
const keepCertificate = 7 * 24 * time.Hour

// Prune deletes rows that are no longer needed: entries of the audit log from before auditFrom, deleted
// objects that no node has to learn of any more, expired objects, the last uses of keys that do not exist, and
// the certificates of removed domains. It returns the number of deleted rows. Several nodes may run it at once.
func (s *Store) Prune(ctx context.Context, now, auditFrom time.Time) (int64, error) {
	ago := func(d time.Duration) []any { return []any{now.Add(-d).UnixMilli()} }
	return s.prune(ctx, []expired{
		{"audit", "time_ms < $1", []any{auditFrom.UnixMilli()}},
		{"objects", "body IS NULL AND updated_ms < $1", ago(2 * deletedTTL)},
		{"objects", "expires_ms > 0 AND expires_ms < $1", ago(0)},
		{"certificates", `NOT EXISTS (SELECT 1 FROM objects o WHERE o.kind = 'domain' AND o.id = certificates.name
			AND (o.body IS NOT NULL OR o.updated_ms > $1))`, ago(keepCertificate)},
		{"key_use", `NOT EXISTS (SELECT 1 FROM objects o WHERE o.kind = 'key' AND o.id = key_use.id
			AND o.body IS NOT NULL)`, nil},
	})
}

// expired selects the rows of a table that are no longer needed.
type expired struct {
	table, where string
	args         []any
}

// prune deletes rows in batches, and returns their number.
func (s *Store) prune(ctx context.Context, list []expired) (all int64, err error) {
	for _, of := range list {
		for gone := int64(pruneBatch); gone == pruneBatch; all += gone {
			if gone, err = s.exec(ctx, s.deleteSome(of.table, of.where, pruneBatch), of.args...); err != nil {
				return all, err
			}
		}
	}
	return all, nil
}
