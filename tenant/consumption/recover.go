package consumption

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"sluice/telemetry"
	"sluice/tenant/consumption/billing"
	"sluice/tenant/store"
)

// recoverLocked writes again the entries that the archive has and the database lacks. The caller holds m.writing.
func (m *Meter) recoverLocked(ctx context.Context) error {
	call, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	id, err := m.store.UsageID(call)
	if err != nil {
		return err
	}
	m.archive.use(id)
	writers, err := m.archive.writers() // first, because the database is ahead of the archive
	if err != nil {
		return err
	}
	names := slices.SortedFunc(maps.Keys(writers), func(a, b string) int {
		return cmp.Compare(writers[a].last.Began, writers[b].last.Began)
	})
	stored, err := m.store.UsageWriters(call, names)
	if err != nil {
		return err
	}
	for _, journals := range []bool{true, false} { // billed events come first
		for _, name := range names {
			r := resend{m: m, writer: name, kept: writers[name], at: stored[name]}
			if r.isJournal() != journals || !r.isBehind() {
				continue
			}
			if err := r.run(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// resend brings the database up to the archive for one writer.
type resend struct {
	m      *Meter
	writer string
	kept   *kept
	at     store.UsageWriter // how far the database has come
	noted  bool              // that there was a restore
}

func (r *resend) isJournal() bool { return strings.HasSuffix(r.writer, journalSuffix) }

func (r *resend) isBehind() bool {
	last := &r.kept.last
	seemsRunning := r.at.State == store.WriterRunning && r.at.Through <= last.Through
	lacksEnd := last.State != "" && (r.at.State == "" || seemsRunning)
	return r.at.Batch < r.kept.number || lacksEnd
}

func (r *resend) run(ctx context.Context) error {
	keptFrom, err := r.m.store.BeginResend(ctx)
	if err != nil {
		return err
	}
	last := &r.kept.last
	end := &store.UsageBatch{Through: last.Through, Node: last.Node, State: cmp.Or(last.State, store.WriterRunning)}
	if last.Through < keptFrom { // the database has deleted the writer with its usage
		end.Number = r.kept.number
		return r.add(ctx, end)
	}
	if err := r.noteLostPredecessors(ctx); err != nil {
		return err
	}
	segments := r.kept.segments
	for len(segments) > 1 && segments[1].after <= r.at.Batch {
		segments = segments[1:]
	}
	for i := range segments {
		err := r.m.archive.read(&segments[i], func(e entry) error { return r.send(ctx, e) })
		if err != nil {
			return err
		}
	}
	if r.at.Batch < r.kept.number { // the disk has not kept the last ones
		end.Number = r.kept.number
		if err := r.noteGap(ctx, last); err != nil {
			return err
		}
	}
	if end.Number == 0 && last.State == "" {
		return nil
	}
	return r.add(ctx, end)
}

// send writes an entry with data, unless the database has it. It skips a damaged one, which leaves a gap.
func (r *resend) send(ctx context.Context, e entry) error {
	if e.Number <= r.at.Batch {
		return nil
	}
	b := &store.UsageBatch{Number: e.Number, Through: e.Through, Node: e.Node, State: store.WriterRunning}
	if r.isJournal() {
		err := billing.Replay(ctx, r.m.store, e.Data)
		if err != nil && !errors.Is(err, billing.ErrRecord) {
			return err
		}
		return r.add(ctx, b)
	}
	cells, _, err := decodeBatch(e.Data)
	if err != nil {
		return nil // the next entry notes the gap
	}
	b.Cells = cells
	if e.Number > r.at.Batch+1 {
		if err := r.noteGap(ctx, &e); err != nil {
			return err
		}
	}
	if err := r.noteRestore(ctx, &e); err != nil {
		return err
	}
	return r.add(ctx, b)
}

func (r *resend) add(ctx context.Context, b *store.UsageBatch) error {
	b.Writer = r.writer
	b.After = r.at.Batch
	if r.isJournal() {
		b.State = store.WriterEnded // reports do not wait for it
	}
	call, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if err := r.m.store.AddUsage(call, b); err != nil {
		return err
	}
	r.at.Batch = max(r.at.Batch, b.Number)
	r.at.Through = max(r.at.Through, b.Through)
	return nil
}

// noteRestore tells operators of the restore, before the first batch that it has taken back.
func (r *resend) noteRestore(ctx context.Context, first *entry) error {
	if r.noted {
		return nil
	}
	r.noted = true
	r.m.writesFrom.Store(0) // the other nodes need time to write theirs before hours are closed
	r.m.o.Log.Warn("the database has lost usage, as after a restore; this node writes it again",
		"batches", r.kept.number-r.at.Batch)
	return r.m.store.NoteRestore(ctx, store.UsageRestore{
		Node: first.Node, Since: cmp.Or(r.at.Through, first.Began), Until: r.kept.last.Through,
	})
}

// noteGap records that the batches between the last one of the database and next are gone.
func (r *resend) noteGap(ctx context.Context, next *entry) error {
	if r.isJournal() {
		return nil
	}
	r.m.o.Log.Warn("the database has lost usage, as after a restore, that this node no longer has")
	return r.m.store.NoteRestore(ctx, store.UsageRestore{
		Node: next.Node, Since: cmp.Or(r.at.Through, next.Began), Until: next.Through, Gone: true,
	})
}

// noteLostPredecessors records the time between a backup and the start of a writer that the backup does not know, if
// the node's process at the time of the backup has no end in the archive.
func (r *resend) noteLostPredecessors(ctx context.Context) error {
	if r.isJournal() || r.at.State != "" {
		return nil
	}
	last := &r.kept.last
	before, err := r.m.store.WriterBefore(ctx, last.Node, last.Began)
	if before.State != store.WriterRunning || before.Through > last.Began-2*intervalSec {
		return err
	}
	return r.m.store.NoteRestore(ctx, store.UsageRestore{
		Node: last.Node, Since: before.Through, Until: last.Began, Gone: true,
	})
}

// keep adds an entry to the archive. A disk that fails must not hold up usage, so it only logs the first error.
func (m *Meter) keep(writer string, e entry) {
	err := m.archive.keep(writer, e, m.now())
	hasFailed := m.archiveFails.Swap(err != nil)
	if err != nil && !hasFailed {
		m.o.Log.Warn("usage is not archived, so this node could not write it again after a restore of the database",
			telemetry.KeyError, err)
	}
}

// journalRecord is a record of the journal on its way to the other nodes.
type journalRecord struct {
	Writer string `json:"writer"` // the process that has sent the events
	Record []byte `json:"record"`
}

// journal is the [billing.Journal] of a meter.
type journal struct{ m *Meter }

func (j journal) Append(ctx context.Context, record []byte) {
	j.m.keepRecord(record)
	// The others keep the record only if their database knows this process, which a restore may just have undone.
	call, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	_ = j.m.write(call, j.m.o.Now()) // writeLoop reports a database that fails
	j.m.share(ctx, &journalRecord{Writer: j.m.spool.writer(), Record: record})
}

func (j journal) Recover(ctx context.Context) error {
	if err := j.m.writing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer j.m.writing.Release(1)
	return j.m.recoverLocked(ctx)
}

func (j journal) Flush(ctx context.Context) { j.m.flushAll(ctx, &flushRequest{}) }

// keepRecord adds a record to the journal of this process. The next write gives it to the database, too, which then
// counts the records that it has seen.
func (m *Meter) keepRecord(record []byte) {
	m.keep(m.spool.writer()+journalSuffix, entry{Through: m.now().Unix(), Data: record})
}

// serveRecord keeps the record of another node that has the same database.
func (m *Meter) serveRecord(ctx context.Context, r *journalRecord) *struct{} {
	if m.knownSender.Load() != r.Writer {
		stored, err := m.store.UsageWriters(ctx, []string{r.Writer})
		if err != nil {
			m.o.Log.Debug("usage events of another node are not in this node's journal", telemetry.KeyError, err)
		}
		if len(stored) == 0 {
			return &struct{}{}
		}
		m.knownSender.Store(r.Writer)
	}
	m.keepRecord(r.Record)
	return &struct{}{}
}
