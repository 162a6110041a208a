package consumption

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"

	"sluice/cluster/query"
	"sluice/conf"
	"sluice/internal/clock"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/telemetry/usage"
	"sluice/tenant/consumption/billing"
	"sluice/tenant/store"
)

const (
	// intervalSec is how often counts are written. Reports promise twice that as the most that a kill loses.
	intervalSec = 5
	// writeTimeout limits the write of one batch, and lastWriteTimeout all writes at the end of the process.
	writeTimeout     = 15 * time.Second
	lastWriteTimeout = 1500 * time.Millisecond
	// callTimeout limits a report, and each transaction of the upkeep.
	callTimeout = 5 * time.Minute

	// foldInterval is how often the queue is folded into rows. Reports read the queue, too, so it only trades their
	// time for fewer writes.
	foldInterval = 5 * time.Minute
	// closeDelay is how long after its end an hour is closed, and after the database has come back. In that time the
	// other nodes write their remaining batches.
	closeDelay = 2 * time.Minute
	// keepExports is how long usage is queued for an export that no node has any more.
	keepExports = 7 * 24 * time.Hour
)

// Options connect a meter with the other components.
type Options struct {
	Counter *usage.Counter
	Node    conf.Node
	URL     string                // of the database
	Pools   *store.Pools          // the connections of this process
	Config  func() *conf.Document // the configuration in force
	Clock   clock.Clock
	Member  Membership
	Health  *telemetry.Health
	Log     *slog.Logger

	Now func() time.Time // this node's clock; default: time.Now
}

// Membership connects a meter with those of the other nodes.
type Membership interface {
	query.Host
	// Configured reports whether the node belongs to a cluster, even if this process is not a member at the moment.
	Configured() bool
}

// Meter keeps the usage of this process. It is safe for concurrent use.
type Meter struct {
	o       Options
	store   *store.Store // not that of the policies, whose timeout is too short for reports
	spool   *spool
	archive *archive
	billing *billing.Options
	exports *billing.Exports
	flushes *query.Topic[flushRequest, flushed]
	reports *query.Topic[usage.Query, partial]
	share   func(context.Context, *journalRecord) // with the other nodes

	collected wait.Signal // wakes writeLoop

	knownSender  atomic.Value                      // a writer of another node with the same database
	retired      atomic.Bool                       // see Retire
	archiveFails atomic.Bool                       // the last entry could not be kept
	problems     atomic.Pointer[[]billing.Problem] // nil: not looked for yet

	collecting sync.Mutex          // held from the counter to the spool, so that batches are in the order of time
	writing    *semaphore.Weighted // held while batches are written
	reporting  *semaphore.Weighted // a slot for each report in flight
	writesFrom atomic.Int64        // since when all writes have succeeded, in Unix seconds; 0: the last one failed
	wroteAt    int64               // the time of the last write by this node's clock; guarded by writing
}

// New returns a meter. It does not connect to the database before Run.
func New(o Options) (*Meter, error) {
	s, err := store.Open(store.Options{URL: o.URL, Pools: o.Pools, Timeout: callTimeout})
	if err != nil {
		return nil, err
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	m := &Meter{
		o: o, store: s, spool: newSpool(filepath.Join(o.Node.DataDir, "usage"), o.Node.Name),
		archive: newArchive(filepath.Join(o.Node.DataDir, "usage-archive"), o.URL),
		writing: semaphore.NewWeighted(1), reporting: semaphore.NewWeighted(maxReports), collected: wait.NewSignal(),
	}
	m.billing = &billing.Options{
		Store: s, Journal: journal{m}, Owner: m.spool.writer(), Zone: m.zone, Now: m.now, Health: o.Health, Log: o.Log,
	}
	m.exports = billing.New(m.billing)
	records := query.Add(o.Member, query.Options[journalRecord, struct{}]{
		Name: "usage-journal", Local: m.serveRecord,
	})
	m.share = func(ctx context.Context, r *journalRecord) { records.AskOthers(ctx, r) }
	m.flushes = query.Add(o.Member, query.Options[flushRequest, flushed]{
		Name: "usage-flush", Local: m.serveFlush, Timeout: flushTimeout + time.Second,
	})
	m.reports = query.Add(o.Member, query.Options[usage.Query, partial]{
		Name: "usage-report", Local: m.serveReport, Timeout: peerTimeout,
	})
	return m, nil
}

// now returns the most likely time.
func (m *Meter) now() time.Time { return m.o.Clock.At(m.o.Now()).Now }

// zone returns the time zone of invoices.
func (m *Meter) zone() *time.Location {
	return must.Get(conf.TimeZone(m.o.Config().Usage.TimeZone)) // the configuration was checked
}

// Run writes usage from when serving is closed until ctx ends. That must be after the last request.
func (m *Meter) Run(ctx context.Context, serving <-chan struct{}) error {
	defer m.store.Close()
	select {
	case <-serving:
	case <-ctx.Done():
		select {
		case <-serving:
		default:
			if _, state := m.spool.stats(); state.Through == 0 {
				return nil // a process that never served leaves no trace
			}
		}
	}
	var background sync.WaitGroup
	background.Go(func() { m.writeLoop(ctx) })
	background.Go(func() { m.upkeepLoop(ctx) })
	for range wait.Poll(ctx, intervalSec*time.Second) {
		m.collect(m.o.Now(), store.WriterRunning)
		m.collected.Send()
		if m.retired.Load() {
			m.exports.Wait()
		} else {
			m.exports.Use(ctx, m.o.Config().Usage.Exports)
		}
	}
	m.collect(m.o.Now(), store.WriterEnded)
	background.Go(m.exports.Wait)
	m.finish()
	background.Wait()
	return nil
}

// Retire leaves exports and upkeep to a successor, because this process no longer follows the configuration. It still
// writes its own usage.
func (m *Meter) Retire() { m.retired.Store(true) }

// WriteOften has Run write the counts twice a second, until ctx ends. It is for a drain, which a kill often cuts short.
func (m *Meter) WriteOften(ctx context.Context) error {
	for range wait.Ticks(ctx, time.Second/2) {
		m.collect(m.o.Now(), store.WriterRunning)
		m.collected.Send()
	}
	return nil
}

// collect moves the counts to the spool.
func (m *Meter) collect(now time.Time, state string) {
	m.collecting.Lock()
	defer m.collecting.Unlock()
	if _, was := m.spool.stats(); was.State == store.WriterEnded {
		return // a report came after the end
	}
	cells := m.o.Counter.Collect()
	now = m.restamp(cells, now)
	err := m.spool.add(cells, now.Unix(), state)
	if err != nil {
		err = fmt.Errorf("usage is kept only in memory until the database has it: %w", rootCause(err))
	}
	m.o.Health.Degrade("usage", err)
}

// rootCause returns an error of the disk without the name of its file, which is another one each time.
func rootCause(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}

// finish writes the remaining batches. Those that the database does not take stay for the next process.
func (m *Meter) finish() {
	ctx, cancel := context.WithTimeout(context.Background(), lastWriteTimeout)
	defer cancel()
	err := m.write(ctx, m.o.Now())
	if waiting, _ := m.spool.stats(); err != nil && waiting > 0 {
		m.o.Log.Warn("usage stays on the disk until a process on this data directory reaches the database",
			telemetry.KeyFile, m.spool.disk.Dir(), telemetry.KeyError, err)
	}
	m.spool.close(err == nil)
}

// writeLoop writes the spool each time that counts were collected.
func (m *Meter) writeLoop(ctx context.Context) {
	const warnAfter = 60 / intervalSec // the store reports a database that is down; this is for longer outages
	m.sealInherited(ctx)
	for failures := 0; wait.For(ctx, m.collected) == nil; {
		if err := errors.Join(m.write(ctx, m.o.Now()), m.writeOrphans(ctx)); err != nil {
			failures++
			if failures == warnAfter {
				m.o.Log.Warn("usage waits on the disk until the database takes it", telemetry.KeyError, err)
			}
			continue
		}
		if failures >= warnAfter {
			m.o.Log.Info("the database has all usage of this node again")
		}
		failures = 0
	}
}

// write writes this process's spool to the database, after the batches that a restore has taken back.
func (m *Meter) write(ctx context.Context, now time.Time) error {
	if err := m.writing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer m.writing.Release(1)
	err := m.noticeClockSetBack(ctx, now)
	if err == nil {
		err = m.recoverLocked(ctx)
	}
	if err == nil {
		err = m.writeSpool(ctx, m.spool)
	}
	if err == nil {
		m.writesFrom.CompareAndSwap(0, now.Unix())
	} else if ctx.Err() == nil {
		m.writesFrom.Store(0)
	}
	return err
}

// writeOrphans writes the spools of processes that have ended.
func (m *Meter) writeOrphans(ctx context.Context) error {
	for orphan, err := range m.spool.disk.Orphans() {
		if err != nil {
			continue // collect reports a disk that fails
		}
		s := adopt(orphan, m.o.Node.Name)
		if s == nil {
			continue
		}
		err = m.writeOrphan(ctx, s)
		s.close(err == nil)
		if err != nil {
			return err
		}
	}
	return nil
}

// writeOrphan continues where the process of a spool has ended.
func (m *Meter) writeOrphan(ctx context.Context, s *spool) error {
	if err := m.writing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer m.writing.Release(1)
	if err := m.recoverLocked(ctx); err != nil {
		return err
	}
	if err := m.archive.adopt(s.writer()); err != nil {
		return err
	}
	defer m.archive.leave(s.writer())
	return m.writeSpool(ctx, s)
}

// writeSpool writes all batches of a spool, and its state, and moves them to the archive. The caller holds m.writing.
func (m *Meter) writeSpool(ctx context.Context, s *spool) error {
	for {
		b, err := s.next()
		if err != nil {
			return err
		}
		b.After = m.archive.confirmed(b.Writer)
		call, cancel := context.WithTimeout(ctx, writeTimeout)
		err = m.store.AddUsage(call, b)
		cancel()
		if err != nil {
			return err
		}
		if b.Number > b.After || b.State != store.WriterRunning {
			m.keep(b.Writer, s.entryOf(b))
		}
		if b.Number == 0 {
			return nil
		}
		s.drop()
		waiting, state := s.stats()
		if s == m.spool && waiting == 0 && state.Through == b.Through && state.State == b.State {
			return nil // the batch has told the state
		}
	}
}

// upkeepLoop does the upkeep of the tables once a minute.
func (m *Meter) upkeepLoop(ctx context.Context) {
	for range wait.Ticks(ctx, time.Minute) {
		if m.retired.Load() {
			return
		}
		if err := m.upkeep(ctx, m.o.Now()); err != nil && ctx.Err() == nil {
			m.o.Log.Warn("usage cannot be added up at the moment; reports stay right", telemetry.KeyError, err)
		}
		m.archive.prune(m.now())
		m.findProblems(ctx)
	}
}

// upkeep closes hours. When it is this node's turn, it also folds the queue and deletes old usage.
func (m *Meter) upkeep(ctx context.Context, own time.Time) error {
	since, zone := m.writesFrom.Load(), m.zone()
	if since == 0 {
		return nil
	}
	if err := m.reopen(ctx, own); err != nil {
		return err
	}
	now := m.o.Clock.At(own).Earliest
	if written := now.Add(-closeDelay).Unix(); since <= written {
		if err := m.store.CloseUsage(ctx, usage.HourStart(written, zone)); err != nil {
			return err
		}
	}
	keep, err := m.retention(ctx, now)
	if err != nil {
		return err
	}
	if turn, err := m.store.LockFold(ctx, now, foldInterval); !turn {
		return err
	}
	if err := m.store.FoldUsage(ctx, zone); err != nil {
		return err
	}
	return m.store.PruneUsage(ctx, keep.hours, keep.days, keep.exports)
}

// Collect emits the metrics of usage.
func (m *Meter) Collect(emit telemetry.Emit) {
	waiting, state := m.spool.stats()
	emit("sluice_usage_spool_bytes", float64(waiting))
	emit("sluice_usage_lost_requests_total", float64(state.Lost.Requests))
	m.exports.Collect(emit)
}
