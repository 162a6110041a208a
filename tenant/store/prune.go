package store

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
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
	p := &s.pruning
	p.mu.Lock()
	defer p.mu.Unlock()
	var n int64
	if err := s.queryRow(ctx, "SELECT n FROM sequence", nil, &n); err != nil {
		return 0, err
	}
	if n < p.seen { // a backup was restored
		p.seen, p.dueMS = 0, nil
	}
	if err := s.findExpiring(ctx, n); err != nil {
		return 0, err
	}
	unusedKeys := expired{"key_use",
		"id IN (SELECT id FROM objects WHERE kind = 'key' AND revision > $1 AND body IS NULL)", []any{p.seen}}
	if p.seen == 0 {
		unusedKeys = expired{"key_use", `NOT EXISTS (SELECT 1 FROM objects o WHERE o.kind = 'key' AND o.id = key_use.id
			AND o.body IS NOT NULL)`, nil}
	}
	rows, err := s.prune(ctx, append(p.dueObjects(now.UnixMilli()),
		expired{"audit", "time_ms < $1", []any{auditFrom.UnixMilli()}},
		expired{"certificates", `NOT EXISTS (SELECT 1 FROM objects o WHERE o.kind = 'domain' AND o.id = certificates.name
			AND (o.body IS NOT NULL OR o.updated_ms > $1))`, []any{now.Add(-keepCertificate).UnixMilli()}},
		unusedKeys,
	))
	if err == nil {
		p.seen = n
		maps.DeleteFunc(p.dueMS, func(_, at int64) bool { return at < now.UnixMilli() })
	}
	return rows, err
}

// pruning is what Prune knows of the objects. No index has the time at which an object is due, so Prune reads each
// revision once, and remembers those that are deleted or expire until they are due.
type pruning struct {
	mu    sync.Mutex      // held by Prune; guards the other fields
	seen  int64           // the last revision that it has read
	dueMS map[int64]int64 // by revision
}

// objectDueMS is when the row of an object is no longer needed, or NULL.
var objectDueMS = fmt.Sprintf("CASE WHEN expires_ms > 0 THEN expires_ms WHEN body IS NULL THEN updated_ms + %d END",
	2*deletedTTL.Milliseconds())

// findExpiring reads the revisions up to n that Prune has not seen.
func (s *Store) findExpiring(ctx context.Context, n int64) error {
	const step = 50_000 // revisions in one call, which must not time out
	p := &s.pruning
	text := "SELECT revision, " + objectDueMS + ` FROM objects
		WHERE revision > $1 AND revision <= $2 AND (body IS NULL OR expires_ms > 0)`
	if p.dueMS == nil {
		p.dueMS = map[int64]int64{}
	}
	for after := p.seen; after < n; after += step {
		err := s.call(ctx, false, func(tx *txn) {
			var revision, dueMS int64
			for range tx.rows(text, []any{after, after + step}, &revision, &dueMS) {
				p.dueMS[revision] = dueMS
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// dueObjects selects the objects that are due. It checks them again, because a restore gives revisions to others.
func (p *pruning) dueObjects(nowMS int64) (list []expired) {
	var due []any
	for revision, at := range p.dueMS {
		if at < nowMS {
			due = append(due, revision)
		}
	}
	for some := range slices.Chunk(due, 4*statementRows) {
		where := objectDueMS + " < $1 AND revision IN " + placeholders(2, len(some))
		list = append(list, expired{"objects", where, append([]any{nowMS}, some...)})
	}
	return list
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
