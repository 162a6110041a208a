package store

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"sluice/internal/must"
)

// Rows are deleted within an hour of their time. When much more is due at once, a clock or a setting may be wrong.
// Such a deletion needs a second look: it takes place only if it is still due a day later, and no node has found
// otherwise in between.
const (
	// usualOverdue is how long the oldest row may have been due for a deletion that needs no second look.
	usualOverdue = 3 * 24 * time.Hour
	// secondLookAfter and secondLookUntil are when the second look is taken, after the first.
	secondLookAfter = 24 * time.Hour
	secondLookUntil = 7 * 24 * time.Hour
)

// kindDeletion is the kind of the objects that record a first look. The id is the name of what is retained.
const kindDeletion = "deletion"

// firstLook is the body of such an object.
type firstLook struct {
	At     time.Time `json:"at"`
	Before time.Time `json:"before"` // what is older was due
}

// Retained is data that is deleted when it is old, and cannot be made again.
type Retained struct {
	name   string
	oldest string // a query for the time of the oldest row, in Unix milliseconds
}

// What is retained.
var (
	AuditLog     = Retained{"the audit log", "SELECT MIN(time_ms) FROM audit"}
	UsageByHour  = Retained{"usage by the hour", "SELECT MIN(start) * 1000 FROM usage_rows WHERE span = 'h'"}
	UsageByDay   = Retained{"usage by the day", "SELECT MIN(start) * 1000 FROM usage_rows WHERE span = 'd'"}
	UsageExports = Retained{"the queue of an unused export", "SELECT MIN(until) * 1000 FROM usage_exports"}
)

// HeldError says that a deletion waits for its second look.
type HeldError struct {
	What           string
	Oldest, Before time.Time
	Until          time.Time
}

func (e *HeldError) Error() string {
	return fmt.Sprintf("%s from %s to %s is due for deletion all at once, and is kept until %s; "+
		"check the clocks and how long it is to be kept", e.What, e.Oldest.UTC().Format(time.DateOnly),
		e.Before.UTC().Format(time.DateOnly), e.Until.UTC().Format(time.RFC3339))
}

// MayDelete returns the time before which rows may be deleted now, when those before due are to be. It is the Unix
// epoch if there are none, and with an error, which may be a [*HeldError].
func (s *Store) MayDelete(ctx context.Context, what Retained, due, now time.Time) (before time.Time, err error) {
	nothing := time.Unix(0, 0)
	var oldestMS sql.NullInt64
	var body sql.NullString
	err = s.queryRow(ctx, "SELECT ("+what.oldest+"), (SELECT body FROM objects WHERE kind = $1 AND id = $2)",
		[]any{kindDeletion, what.name}, &oldestMS, &body)
	if err != nil {
		return nothing, err
	}
	oldest := time.UnixMilli(oldestMS.Int64)
	if !oldestMS.Valid || due.Sub(oldest) <= usualOverdue {
		if body.Valid {
			_, err = s.exec(ctx, "DELETE FROM objects WHERE kind = $1 AND id = $2", kindDeletion, what.name)
		}
		if err != nil || !oldestMS.Valid || !oldest.Before(due) {
			return nothing, err
		}
		return due, nil
	}

	first := decoded[firstLook]([]byte(body.String)) // without one, this look is the first
	age := now.Sub(first.At)
	// Nodes differ a little in what they take for now.
	sameDeletion := age > -time.Hour && age <= secondLookUntil && oldest.Before(first.Before)
	switch {
	case !sameDeletion:
		first = firstLook{At: now, Before: due}
		err = s.Mirror(ctx, []Object{{
			Kind: kindDeletion, ID: what.name, Body: must.JSON(first), UpdatedMS: now.UnixMilli(),
			ExpiresMS: now.Add(secondLookUntil).UnixMilli(),
		}})
		if err != nil {
			return nothing, err
		}
	case age >= secondLookAfter && due.Before(first.Before):
		return due, nil
	case age >= secondLookAfter:
		return first.Before, nil // only what both looks have found
	}
	return nothing, &HeldError{What: what.name, Oldest: oldest, Before: first.Before, Until: first.At.Add(secondLookAfter)}
}

// ReopenUsage opens the hours from hourStart on if a clock that was ahead has closed them before now. It also makes
// reports read the usage again that such a clock has declared too old.
//
// Traffic in the closed hours after now means that it is the caller's clock that is wrong. Then they stay closed.
func (s *Store) ReopenUsage(ctx context.Context, now, hourStart int64) error {
	_, err := s.exec(ctx, `UPDATE usage_state SET closed = $2,
		hours_from = CASE WHEN hours_from > $1 THEN 0 ELSE hours_from END,
		days_from = CASE WHEN days_from > $1 THEN 0 ELSE days_from END
		WHERE closed > $1 AND NOT EXISTS (SELECT 1 FROM usage_hours WHERE start > $1 AND start < closed - 3600)`,
		now, hourStart)
	return err
}
