package store

import (
	"context"
	"slices"
	"time"

	"sluice/internal/fields"
	"sluice/telemetry/usage"
)

// UsageWriter is what the database has of a process that writes usage.
type UsageWriter struct {
	Batch   int64 // the number of its last batch
	Through int64 // Unix seconds
	State   string
}

// UsageWriters returns the writers with these ids that the database knows.
func (s *Store) UsageWriters(ctx context.Context, ids []string) (writers map[string]UsageWriter, err error) {
	err = s.call(ctx, false, func(tx *txn) {
		writers = map[string]UsageWriter{}
		for some := range slices.Chunk(ids, statementRows) {
			text := "SELECT id, batch, through, state FROM usage_writers WHERE id IN " + placeholders(1, len(some))
			var id string
			var w UsageWriter
			for range tx.rows(text, anySlice(some), &id, &w.Batch, &w.Through, &w.State) {
				writers[id] = w
			}
		}
	})
	return writers, err
}

// LatestWriters returns until when the last writers have written, by their ids; 0 for one without batches.
func (s *Store) LatestWriters(ctx context.Context, most int) (through map[string]int64, err error) {
	err = s.call(ctx, false, func(tx *txn) {
		through = map[string]int64{}
		var id string
		var at int64
		const text = `SELECT id, CASE WHEN batch > 0 THEN through ELSE 0 END FROM usage_writers
			ORDER BY usage_writers.through DESC LIMIT $1`
		for range tx.rows(text, []any{most}, &id, &at) {
			through[id] = at
		}
	})
	return through, err
}

// WriterBefore returns the last writer of a node that has written nothing after a time, or the zero value.
func (s *Store) WriterBefore(ctx context.Context, node string, at int64) (w UsageWriter, err error) {
	const text = `SELECT batch, through, state FROM usage_writers WHERE node = $1 AND through <= $2
		ORDER BY through DESC LIMIT 1`
	err = s.queryRow(ctx, text, []any{clean(node), at}, &w.Batch, &w.Through, &w.State)
	return w, err
}

// BeginResend returns the time before which usage, and what the database knew of its writers, has been deleted. It
// fails while pg_restore is still filling the tables, because that makes their keys last.
func (s *Store) BeginResend(ctx context.Context) (keptFrom int64, err error) {
	err = s.inTransaction(ctx, func(tx *txn) {
		tx.exec("INSERT INTO usage_writers SELECT * FROM usage_writers WHERE FALSE ON CONFLICT (id) DO NOTHING")
		tx.row("SELECT days_from FROM usage_state", nil, &keptFrom)
	})
	return keptFrom, err
}

// UsageRestore says that a restore has taken back usage of a node.
type UsageRestore struct {
	Node         string
	Since, Until int64 // Unix seconds
	Gone         bool  // the node cannot write it again
}

// NoteRestore makes the reports on that time tell of a restore.
func (s *Store) NoteRestore(ctx context.Context, r UsageRestore) error {
	_, err := s.exec(ctx, "INSERT INTO usage_restores (node, since, until, gone) VALUES ($1, $2, $3, $4)",
		clean(r.Node), r.Since, r.Until, int64(fields.Flag(r.Gone)))
	return err
}

// readRestores adds a note for each node of which a restore has taken back usage in the range.
func (r *usageReader) readRestores() {
	const text = `SELECT node, gone, MIN(since), MAX(until) FROM usage_restores WHERE since < $1 AND until >= $2
		GROUP BY node, gone ORDER BY node, gone`
	var node string
	var gone, since, until int64
	for range r.tx.rows(text, []any{r.q.To, r.q.From}, &node, &gone, &since, &until) {
		end := r.tally.Time(until).Format(time.DateTime + " MST")
		if gone != 0 {
			r.note(usage.NoteLost, node, since, "Usage of the node %[2]s between %[1]s and %[3]s is missing: "+
				"the database was restored, and the node no longer had it.", node, end)
			continue
		}
		r.note(usage.NoteRestored, node, since, "The database was restored, and the node %[2]s has written its usage "+
			"between %[1]s and %[3]s again. Of nodes that have lost their disks since, it is missing.", node, end)
	}
}
