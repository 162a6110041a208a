package consumption

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cluster"
	"sluice/conf"
	"sluice/internal/task"
	"sluice/internal/testkit/pgtest"
	"sluice/telemetry"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sqliteURL(t *testing.T) string { return "sqlite://" + filepath.Join(t.TempDir(), "sluice.db") }

// newProcess returns the meter of a new process of a node.
func newProcess(t *testing.T, database, name, dataDir string) *Meter {
	t.Helper()
	const day = conf.Duration(24 * time.Hour)
	doc := &conf.Document{
		Usage: conf.Usage{TimeZone: "Europe/Berlin", KeepHours: conf.Duration(keepHoursDays) * day, KeepDays: 762 * day},
	}
	m, err := New(Options{
		Member:  alone{},
		Counter: usage.NewCounter(1, func() int { return 0 }), URL: database, Config: func() *conf.Document { return doc },
		Node: conf.Node{Name: name, DataDir: dataDir}, Health: new(telemetry.Health), Log: slog.New(slog.DiscardHandler),
	})
	check(t, err)
	t.Cleanup(m.kill)
	return m
}

// kill does what the system does with a process that was killed.
func (m *Meter) kill() {
	m.spool.close(false)
	_ = m.store.Close()
}

func (m *Meter) request(at time.Time) {
	m.o.Counter.Add(&usage.Cell{Names: usage.Names{Tenant: "acme"}, Start: at.Unix(), Counts: usage.Counts{Requests: 1}})
}

// wantReport checks the requests of the last hours, and that the notes have these texts.
func wantReport(t *testing.T, m *Meter, requests int64, notes ...string) *usage.Report {
	t.Helper()
	check(t, m.writeOrphans(t.Context()))
	from := time.Now().Add(-3 * time.Hour).Truncate(time.Hour)
	r, err := m.Report(t.Context(), url.Values{"from": {from.Format(time.RFC3339)}})
	check(t, err)
	ok := r.Total.Requests == requests && len(r.Notes) == len(notes)
	for i := 0; ok && i < len(notes); i++ {
		ok = strings.Contains(r.Notes[i].Text, notes[i])
	}
	if !ok {
		t.Errorf("%d requests and the notes %+v, want %d and %q", r.Total.Requests, r.Notes, requests, notes)
	}
	return r
}

// run runs a meter, and returns the function that stops it.
func run(t *testing.T, m *Meter) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	serving, ended := make(chan struct{}), make(chan error)
	close(serving)
	go func() { ended <- m.Run(ctx, serving) }()
	return func() { cancel(); check(t, <-ended) }
}

// Invariant 1: the disk is copied at each second, as a kill would leave it, while the database is a damaged file.
func TestAKillLosesAtMostFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, broken := t.TempDir(), sqliteURL(t)
		check(t, os.WriteFile(strings.TrimPrefix(broken, "sqlite://"), []byte(strings.Repeat("no database", 99)), 0o600))
		m := newProcess(t, broken, "gw-1", dir)
		defer run(t, m)()
		time.Sleep(time.Second / 2)
		for sent := int64(1); sent <= 11; sent++ {
			m.request(time.Now())
			time.Sleep(time.Second)
			if sent%5 < 4 && sent%5 > 0 {
				continue // only the seconds before and after a write
			}
			left := t.TempDir()
			check(t, os.CopyFS(left, os.DirFS(dir)))
			next := newProcess(t, sqliteURL(t), "gw-1", left)
			wantReport(t, next, sent-sent%5, "The node gw-1 was killed after")
			next.kill()
		}
	})
}

// The database is all that is left of a container.
func TestAKillDuringADrainLosesAtMostHalfASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		database := sqliteURL(t)
		m := newProcess(t, database, "gw-1", t.TempDir())
		defer run(t, m)()
		defer task.Start(m.WriteOften).Stop(t.Context())
		time.Sleep(time.Second / 4)
		other := newProcess(t, database, "gw-2", t.TempDir())
		defer other.kill()
		from := url.Values{"from": {time.Now().Add(-time.Hour).Truncate(time.Hour).Format(time.RFC3339)}}
		for sent := int64(1); sent <= 3; sent++ {
			m.request(time.Now())
			time.Sleep(time.Second / 2)
			r, err := other.Report(t.Context(), from)
			check(t, err)
			if r.Total.Requests != sent {
				t.Errorf("the database has %d requests, want %d", r.Total.Requests, sent)
			}
		}
	})
}

func TestAProcessThatStopsWritesEverythingAndClosesHours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, database := t.TempDir(), sqliteURL(t)
		time.Sleep(59 * time.Minute)
		m := newProcess(t, database, "gw-1", dir)
		stop := run(t, m)
		m.request(time.Now())
		time.Sleep(3*time.Minute + time.Second)
		m.request(time.Now())
		stop()
		if left, err := os.ReadDir(filepath.Join(dir, "usage")); err != nil || len(left) > 0 {
			t.Errorf("the spool has %v, %v", left, err)
		}
		next := newProcess(t, database, "gw-1", dir)
		defer next.kill()
		if r := wantReport(t, next, 2); r.Late != 0 || !r.ClosedUntil.Equal(time.Now().Truncate(time.Hour)) {
			t.Errorf("closed until %v with %d late requests, want the last hour and none", r.ClosedUntil, r.Late)
		}
	})
}

func TestASpoolIsLeftAloneWhileItsProcessRuns(t *testing.T) {
	dir, database := t.TempDir(), sqliteURL(t)
	old, successor := newProcess(t, database, "gw-1", dir), newProcess(t, database, "gw-1", dir)
	old.request(time.Now())
	old.collect(time.Now(), store.WriterRunning)
	wantReport(t, successor, 0)
	old.collect(time.Now(), store.WriterEnded)
	old.kill() // it could not reach the database at its end
	wantReport(t, successor, 1)
}

func TestADamagedBatchIsReportedAndHoldsNothingUp(t *testing.T) {
	dir, database := t.TempDir(), sqliteURL(t)
	m := newProcess(t, database, "gw-1", dir)
	for range 3 {
		m.request(time.Now())
		m.collect(time.Now(), store.WriterRunning)
	}
	m.collect(time.Now(), store.WriterEnded)
	m.kill()
	check(t, os.Truncate(m.spool.disk.Path(2), batchHead+1))
	wantReport(t, newProcess(t, database, "gw-1", dir), 2, "could not keep the counts of some requests")
}

func TestWithoutADiskCountsWaitInMemory(t *testing.T) {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "usage"), nil, 0o600)) // no folder can be made
	m := newProcess(t, sqliteURL(t), "gw-1", dir)
	m.request(time.Now())
	wantReport(t, m, 1)
	if reasons := m.o.Health.Degraded(); len(reasons) != 1 {
		t.Errorf("degraded: %+v, want the spool", reasons)
	}
	check(t, os.Remove(filepath.Join(dir, "usage")))
	wantReport(t, m, 1)
	if reasons := m.o.Health.Degraded(); len(reasons) != 0 {
		t.Errorf("degraded after the disk is back: %+v", reasons)
	}
}

// Invariant 3.
func TestWhatAFullSpoolLosesIsReported(t *testing.T) {
	dir, database := t.TempDir(), sqliteURL(t)
	m := newProcess(t, database, "gw-1", dir)
	m.spool.onDisk = maxOnDisk
	m.request(time.Now())
	m.collect(time.Now(), store.WriterRunning) // to memory, which ends with the process
	m.spool.inMemory = maxInMemory
	m.request(time.Now())
	if err := m.spool.add(m.o.Counter.Collect(), time.Now().Unix(), store.WriterEnded); !errors.Is(err, errFull) {
		t.Errorf("a batch without room: %v", err)
	}
	m.kill()
	wantReport(t, newProcess(t, database, "gw-1", dir), 0, "could not keep the counts of 2 requests")
}

// alone is the membership of a node in no cluster.
type alone struct{}

func (alone) NodeName() string                { return "" }
func (alone) OnNewMember(func(*cluster.Node)) {}
func (alone) Configured() bool                { return false }

func TestARangeThatBeginsInsideAnHourHasANote(t *testing.T) {
	m := newProcess(t, sqliteURL(t), "gw-1", t.TempDir())
	hour := time.Now().Add(-3 * time.Hour).Truncate(time.Hour)
	from := hour.Add(20 * time.Minute).Format(time.RFC3339)
	r, err := m.Report(t.Context(), url.Values{"from": {from}})
	check(t, err)
	if len(r.Notes) != 1 || r.Notes[0].Kind != usage.NoteRounded || !r.From.Equal(hour) {
		t.Errorf("a report from %s begins at %v and has the notes %+v, want %v and rounded", from, r.From, r.Notes, hour)
	}
}
