package store

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"sluice/telemetry/usage"
)

func TestDeletingMuchNeedsASecondLook(t *testing.T) {
	const day, keep = 24 * time.Hour, 30 * 24 * time.Hour
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, written := another(), time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)
		noError(t, s.Record(t.Context(), atTime(written)))
		const nothing, held = -1, -2
		for i, step := range []struct{ now, want time.Duration }{
			{day, nothing},
			{keep + day, day}, // as every hour
			{1000 * day, held},
			{1000*day + time.Hour, held},
			{day, nothing},     // the clock is right again
			{1001 * day, held}, // so the same fault a day later is no second look
			{2000 * day, held}, // nor is another jump
			{2001 * day, 2000*day - keep},
		} {
			now := written.Add(step.now)
			before, err := s.MayDelete(t.Context(), AuditLog, now.Add(-keep), now)
			want := written.Add(step.want)
			if step.want < 0 {
				want = time.Unix(0, 0)
			}
			_, isHeld := errors.AsType[*HeldError](err)
			if !before.Equal(want) || isHeld != (step.want == held) || (err != nil && !isHeld) {
				t.Errorf("step %d: before %v, %v; want %v", i, before, err, want)
			}
		}
		if n, err := s.Policies(t.Context()); n != 0 || err != nil {
			t.Errorf("the first look counts as %d policies, %v", n, err)
		}
	})
}

func TestHoursAreReopenedUnlessTheyHaveHadTraffic(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx := another(), t.Context()
		closedAfterReopening := func(now int64) (closed int64) {
			noError(t, s.ReopenUsage(ctx, now, usage.HourStart(now, time.UTC)))
			noError(t, s.queryRow(ctx, "SELECT closed FROM usage_state", nil, &closed))
			return closed
		}
		cells := []usage.Cell{{Start: november, Counts: usage.Counts{Requests: 1}}}
		noError(t, s.AddUsage(ctx, &UsageBatch{Writer: "w", Number: 1, Cells: cells}))
		noError(t, s.FoldUsage(ctx, time.UTC))
		noError(t, s.CloseUsage(ctx, november+24*usage.Hour))
		if got := closedAfterReopening(november - 5*usage.Hour); got != november+24*usage.Hour {
			t.Errorf("a clock that is behind has reopened the hours from %d", got)
		}
		if got := closedAfterReopening(november + 60); got != november {
			t.Errorf("hours are closed until %d, want %d", got, november)
		}
	})
}

func TestChangesKeepTheirOrderWhenClocksDiffer(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx, longAgo := another(), t.Context(), time.Now().AddDate(-3, 0, 0)
		first, err := s.Put(ctx, atTime(longAgo), AnyRevision, KindTenant, "acme", json.RawMessage(`{}`))
		noError(t, err)
		_, err = s.Put(ctx, atTime(longAgo.Add(-time.Hour)), AnyRevision, KindTenant, "acme", nil)
		noError(t, err)
		changes, err := s.objectsAfter(ctx, first.Revision, func(int) {})
		if err != nil || len(changes) != 1 || changes[0].UpdatedMS != first.UpdatedMS {
			t.Errorf("a node that follows gets %+v, %v; want the deletion at %d", changes, err, first.UpdatedMS)
		}
		_, err = s.readHead(ctx, changeID{})
		noError(t, err)
		if at, known := s.Clock(); known != s.postgres || (known && time.Since(at).Abs() > time.Minute) {
			t.Errorf("the clock of the database: %v, %v", at, known)
		}
	})
}
