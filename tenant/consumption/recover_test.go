package consumption

import (
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// backUp returns the URL of a copy of a database of SQLite.
func backUp(t *testing.T, database string) string {
	copied := sqliteURL(t)
	db := must.Get(sql.Open("sqlite", strings.TrimPrefix(database, "sqlite://")))
	defer db.Close()
	must.Get(db.ExecContext(t.Context(), "VACUUM INTO $1", strings.TrimPrefix(copied, "sqlite://")))
	return copied
}

// A backup is restored at another address, as a managed database does it.
func TestARestoreIsRepairedAndWhatIsGoneIsNamed(t *testing.T) {
	dir, database := t.TempDir(), sqliteURL(t)
	m := newProcess(t, database, "gw-1", dir)
	var backup string
	for i := range int64(3) {
		m.request(time.Now())
		wantReport(t, m, i+1)
		if i == 0 {
			backup = backUp(t, database)
		}
		clear(m.archive.open) // the next batch begins a file
	}
	m.collect(time.Now(), store.WriterEnded)
	m.finish()
	wantReport(t, newProcess(t, backUp(t, backup), "gw-1", dir), 3, "has written its usage")
	wantReport(t, newProcess(t, sqliteURL(t), "gw-1", dir), 0) // another database gets it by sluice cluster database copy

	for _, s := range m.archive.segments()[:2] {
		check(t, os.Remove(filepath.Join(m.archive.dir, s.name())))
	}
	wantReport(t, newProcess(t, backup, "gw-1", dir), 2, "has written its usage", "no longer had it")
}

func TestTheArchiveLosesOneOldFileAtATime(t *testing.T) {
	a, began := newArchive(t.TempDir(), "sqlite://db"), time.Now()
	for i := range int64(3) {
		check(t, a.keep("w", entry{Number: i + 1}, began.Add(time.Duration(i)*time.Hour)))
	}
	for _, step := range []struct {
		after time.Duration
		left  int
	}{
		{keepArchive, 3}, {1000 * keepArchive, 2},
		{keepArchive + 150*time.Minute, 1}, {keepArchive + 150*time.Minute, 1},
	} {
		a.prune(began.Add(step.after))
		if left := len(a.segments()); left != step.left {
			t.Errorf("after %v, %d files are left, want %d", step.after, left, step.left)
		}
	}
}

func TestUsageThatTwoCopiesOfADatabaseHaveCountsOnce(t *testing.T) {
	const copiedAt = 10*usage.Hour + 5
	original := &flushed{Database: "id", Writer: "a", Writers: map[string]int64{"image": copiedAt, "a": 20 * usage.Hour}}
	clone := &flushed{Database: "id", Writer: "b", Writers: map[string]int64{"image": copiedAt, "b": 20 * usage.Hour}}
	if sameDatabase(original, clone) || !sameDatabase(original, &flushed{Database: "id"}) {
		t.Error("a copy counts as the same database, or that of an earlier version does not")
	}
	q := &usage.Query{To: 24 * usage.Hour, Zone: "UTC"}
	tally := must.Get(usage.NewTally(q))
	rest := withoutCommon(q, "gw-2", clone, []*flushed{original}, tally)
	notes := tally.Report().Notes
	if rest.From != 11*usage.Hour || len(notes) != 1 || notes[0].Kind != usage.NoteCloned {
		t.Errorf("the copy is asked for %+v, and the notes are %v", rest, notes)
	}
	clone.Writers["image"] = 0 // it has served nothing
	if rest := withoutCommon(q, "gw-2", clone, []*flushed{original}, tally); rest.From != 0 {
		t.Errorf("a copy without usage is asked for %+v", rest)
	}
}
