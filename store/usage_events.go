package store

import (
	"context"
	"slices"
	"strconv"
	"time"

	"sluice/telemetry/usage"
)

// UsageEvent is a message for a billing system that waits to be sent.
type UsageEvent struct {
	ID   string
	Body string
	Due  int64 // when it is to be sent, in Unix seconds
}

// LockExport makes owner the one process that sends the events of an export until a time, unless another one is it
// now. It returns the time that was last passed to SealEvents. From the first call on, folded usage is queued for the
// export.
func (s *Store) LockExport(
	ctx context.Context, export, owner string, now, until time.Time,
) (owns bool, sealed int64, err error) {
	err = s.inUsageTransaction(ctx, func(tx *txn) {
		owns = tx.find(`INSERT INTO usage_exports (name, owner, until, sealed) VALUES ($1, $2, $3, 0)
			ON CONFLICT (name) DO UPDATE SET owner = excluded.owner, until = excluded.until
			WHERE usage_exports.owner = excluded.owner OR usage_exports.until <= $4 RETURNING sealed`,
			[]any{export, owner, until.Unix(), now.Unix()}, &sealed)
	})
	return owns, sealed, err
}

// SealEvents turns the queue of an export into events. Cells that start at before or later stay in the queue. An
// event never changes afterwards, so it is the same at every try to send it. seal may be called again with the same
// cells; only the result of the last call is kept.
func (s *Store) SealEvents(
	ctx context.Context, export string, round, before int64, seal func([]usage.Cell) []UsageEvent,
) error {
	err := s.drain(ctx, export, func(tx *txn, part int64, cells []usage.Cell) {
		var ready, later []usage.Cell
		for _, c := range cells {
			if c.Start < before {
				ready = append(ready, c)
			} else {
				later = append(later, c)
			}
		}
		if len(later) > 0 {
			tx.exec("INSERT INTO usage_queue (export, part, closed, cells) VALUES ($1, $2, 0, $3)",
				export, part, usage.Encode(later))
		}
		var values []any
		for _, e := range seal(ready) {
			values = append(values, e.ID, export, e.Due, e.Body)
		}
		tx.insertRows("INSERT INTO usage_events (id, export, due, body)", 4, values, "")
	})
	if err == nil {
		_, err = s.exec(ctx, "UPDATE usage_exports SET sealed = $1 WHERE name = $2", round, export)
	}
	return err
}

// DueEvents returns at most so many events of an export that are due, the earliest first.
func (s *Store) DueEvents(ctx context.Context, export string, now time.Time, most int) ([]UsageEvent, error) {
	return query(ctx, s, func(e *UsageEvent) []any { return []any{&e.ID, &e.Body, &e.Due} },
		"SELECT id, body, due FROM usage_events WHERE export = $1 AND due <= $2 ORDER BY due LIMIT $3",
		export, now.Unix(), most)
}

// CountEvents returns the number of events that an export has not sent yet.
func (s *Store) CountEvents(ctx context.Context, export string) (n int64, err error) {
	err = s.queryRow(ctx, "SELECT COUNT(*) FROM usage_events WHERE export = $1", []any{export}, &n)
	return n, err
}

// RescheduleEvents sets when events are due next, by their id. It deletes those with the time 0.
func (s *Store) RescheduleEvents(ctx context.Context, due map[string]int64) error {
	byTime := map[int64][]any{}
	for id, at := range due {
		byTime[at] = append(byTime[at], id)
	}
	return s.inUsageTransaction(ctx, func(tx *txn) {
		for at, ids := range byTime {
			change := "DELETE FROM usage_events"
			if at != 0 {
				change = "UPDATE usage_events SET due = " + strconv.FormatInt(at, 10)
			}
			for some := range slices.Chunk(ids, statementRows) {
				tx.exec(change+" WHERE id IN "+placeholders(1, len(some)), some...)
			}
		}
	})
}
