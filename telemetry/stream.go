package telemetry

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// StreamOptions configures where the lines of a stream are written. The zero value writes to standard output.
type StreamOptions struct {
	// Name identifies the stream in metrics and warnings, such as access. Default: log
	Name string
	// File is a path, "stdout" or "off". Default: stdout
	File string
	// Keep is how long rotated files are kept. Default: 14 days
	Keep time.Duration
	// MaxSize bounds the size of the file and all rotated ones together, in bytes. Default: 10 GiB
	MaxSize int64
	// MaxLine bounds a line, in bytes with its line feed. Default: [MaxLine]
	MaxLine int
	// Mode is the mode of the first file; each later file gets the mode of the one before. Default: readable
	// by the group, for log shippers
	Mode os.FileMode
	// Buffer bounds the memory for lines that are not yet on disk, in bytes. It is allocated as needed, and
	// freed slowly afterwards. Default: 32 MiB
	Buffer int
	// Sinks get the lines as well as the file.
	Sinks []Sink
	// Logger gets warnings about the log itself. Default: none
	Logger *slog.Logger
}

func (o StreamOptions) withDefaults() StreamOptions {
	o.Name = cmp.Or(o.Name, "log")
	o.File = cmp.Or(o.File, "stdout")
	o.Mode = cmp.Or(o.Mode, 0o640)
	o.Keep = cmp.Or(o.Keep, 14*24*time.Hour)
	o.MaxSize = cmp.Or(o.MaxSize, 10<<30)
	o.MaxLine = cmp.Or(o.MaxLine, MaxLine)
	o.Buffer = cmp.Or(o.Buffer, 32<<20)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// Writer takes lines. Write copies the line and never waits. [Stream] is one.
type Writer interface{ Write(line []byte) }

// Sink sends the lines of a stream to another place than its file, such as a collector in the network.
type Sink interface {
	// Offer passes whole lines. One goroutine calls it. It must never wait and must not keep a reference to
	// lines. It drops and counts what it cannot hold.
	Offer(lines []byte)
	// OfferPriority is Offer with [PriorityBytes] more room. It may be called during a call of Offer.
	OfferPriority(lines []byte)
	// Run delivers the offered lines until ctx is done; the stream then offers no more. When Run returns, no
	// goroutine of the sink is left.
	Run(ctx context.Context) error
	// Collect emits the sink's metrics for the stream with this name.
	Collect(stream string, emit Emit)
}

const (
	// batchSize is the smallest size of a batch in bytes: some 130 lines of the access log.
	batchSize = 64 << 10
	// flushEvery is the longest time that a line waits for its batch to fill.
	flushEvery = 100 * time.Millisecond
	// maxFlushes is how many calls of Flush may wait for Run, and how many for the disk.
	maxFlushes = 64
)

// Stream is a log of lines, each one JSON object by convention, which are written
// to a file and offered to sinks.
//
//	Write ── copy ──> shard ── batch full ──> full ──> Run ──┬─> disk ──> output
//	                    ^       or 0.1 s later               └─> sinks      │
//	                    └────────────────── free <──────────────────────────┘
//
// A batch is a buffer of at least batchSize. StreamOptions.Buffer bounds their number. Each batch is in a
// shard, in full, with Run, in disk, or in free. Each channel has room for all of them, so a send of a batch
// never waits.
//
// The output has its own goroutine, so that a disk that hangs does not keep lines from the sinks. When there
// are sinks, a few batches are reserved for them and never wait for the disk.
type Stream struct {
	o           StreamOptions
	out         output // nil: no file
	stripes     *striper
	shards      []shard
	full        chan []byte
	disk        chan []byte
	maxBacklog  int // number of batches that may wait for the disk
	free        chan []byte
	size        int          // of a batch
	unallocated atomic.Int64 // batches that may still be allocated
	dropped     atomic.Uint64
	failing     Throttle
	priority    shard // the lines of WritePriority that wait for the disk; its buffer is none of the batches

	// A flush takes the way of its batches: first to Run, and then to the disk.
	flushes, diskFlushes flushQueue
}

// flushQueue has the channels that [Stream.Flush] has returned.
type flushQueue chan chan<- struct{}

// add never waits. A full queue means that the disk hangs, so the flush ends at once.
func (q flushQueue) add(done chan<- struct{}) {
	select {
	case q <- done:
	default:
		close(done)
	}
}

// output writes the batches to a file or pipe. One goroutine calls it, except sweep.
type output interface {
	// write writes whole lines and returns how many of their bytes were written.
	write(lines []byte) (int, error)
	// idle is called about once a second while there is nothing to write.
	idle() error
	// sweep compresses and removes old files until ctx is done. It runs on its own goroutine, at the same
	// time as the other methods.
	sweep(ctx context.Context)
	close() error
}

// shard collects the lines of one processor's requests. Its lock is held only while one line is copied or
// encoded.
type shard struct {
	mu     sync.Mutex
	batch  []byte // guarded by mu; nil: none was needed, or none was free
	closed bool   // guarded by mu; Run has ended

	_ [64]byte // keeps the next shard's lock on another cache line
}

// take removes and returns the batch. When final is set, the shard accepts no more lines.
func (sh *shard) take(final bool) []byte {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	batch := sh.batch
	sh.batch = nil
	sh.closed = sh.closed || final
	return batch
}

// OpenStream opens the file now, so that a wrong path or permission fails at startup. Nothing is written
// before Run.
func OpenStream(o StreamOptions) (_ *Stream, err error) {
	o = o.withDefaults()
	var out output
	switch o.File {
	case "off":
	case "stdout":
		out, err = openPipe(os.Stdout, o.MaxLine)
	default:
		out, err = openLogFile(o)
	}
	if err != nil {
		return nil, err
	}
	return newStream(o, out), nil
}

func newStream(o StreamOptions, out output) *Stream {
	stripes := defaultStriper()
	// Twice the processors: a goroutine that is preempted while it holds a shard
	// leaves others to choose from.
	shards := 2 * stripes.stripes
	size := max(batchSize, 2*o.MaxLine)
	batches := max(o.Buffer/size, 2)
	s := &Stream{
		o:          o,
		out:        out,
		stripes:    stripes,
		shards:     make([]shard, shards),
		full:       make(chan []byte, batches),
		disk:       make(chan []byte, batches),
		maxBacklog: batches,
		free:       make(chan []byte, batches),
		size:       size,

		flushes:     make(flushQueue, maxFlushes),
		diskFlushes: make(flushQueue, maxFlushes),
	}
	if len(o.Sinks) > 0 {
		s.maxBacklog = max(batches-2*shards, batches/2)
	}
	s.unallocated.Store(int64(batches))
	return s
}

// disabled reports whether there is neither a file nor a sink.
func (s *Stream) disabled() bool { return s.out == nil && len(s.o.Sinks) == 0 }

// Write appends a line, which has no line feed. It never waits for the disk, allocates nothing and keeps no
// reference to line. The line is written about a tenth of a second later. A line that is too long, or comes
// after Run has ended, is counted by Dropped.
func (s *Stream) Write(line []byte) {
	if s.disabled() {
		return
	}
	if len(line) >= s.o.MaxLine {
		s.dropped.Add(1)
		return
	}
	i, b := s.begin()
	if b != nil {
		b = append(append(b, line...), '\n')
	}
	s.end(i, b)
}

// PriorityBytes is the room that a stream and each of its sinks reserve for [Stream.WritePriority].
const PriorityBytes = 4 << 20

// WritePriority is Write for rare lines that a flood of others must not push out. The file has them within a second.
func (s *Stream) WritePriority(line []byte) {
	p := &s.priority
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(line) >= s.o.MaxLine {
		s.dropped.Add(1)
		return
	}
	line = append(bytes.Clone(line), '\n')
	for _, sink := range s.o.Sinks {
		sink.OfferPriority(line)
	}
	if len(p.batch)+len(line) > PriorityBytes {
		s.dropped.Add(1)
	} else if s.out != nil {
		p.batch = append(p.batch, line...)
	}
}

// Flush has the lines so far written now, and does not wait. The channel is closed when the file has them, or at once
// if the disk is behind. It may stay open if the disk hangs or Run has ended, so wait for it with a timeout.
func (s *Stream) Flush() <-chan struct{} {
	done := make(chan struct{})
	if s.disabled() {
		close(done)
	} else {
		s.flushes.add(done)
	}
	return done
}

// begin locks a shard and returns its number, and the batch to which one line of at most maxLine bytes may be
// appended. The batch is nil when there is no room, which counts as a dropped line. Call end afterwards.
func (s *Stream) begin() (i int, batch []byte) {
	first := s.stripes.stripe()
	for n := range s.shards {
		i = (first + n) % len(s.shards)
		if s.shards[i].mu.TryLock() {
			return i, s.batchLocked(&s.shards[i])
		}
	}
	s.shards[first].mu.Lock()
	return first, s.batchLocked(&s.shards[first])
}

func (s *Stream) batchLocked(sh *shard) []byte {
	if sh.batch == nil && !sh.closed {
		sh.batch = s.takeFree()
	}
	if sh.batch == nil {
		s.dropped.Add(1)
	}
	return sh.batch
}

// end takes back the batch of shard i, with its line, and unlocks the shard.
func (s *Stream) end(i int, batch []byte) {
	sh := &s.shards[i]
	sh.batch = batch
	if batch != nil && len(batch)+s.o.MaxLine > cap(batch) {
		s.full <- batch // never waits, see Stream
		sh.batch = nil
	}
	sh.mu.Unlock()
}

// takeFree returns an empty batch, or nil when all are waiting for the disk.
func (s *Stream) takeFree() []byte {
	select {
	case b := <-s.free:
		return b
	default:
	}
	if s.unallocated.Add(-1) >= 0 {
		return make([]byte, 0, s.size)
	}
	s.unallocated.Add(1)
	return nil
}

// shrink frees one batch if more are free than a disk that keeps up needs.
func (s *Stream) shrink() {
	if len(s.free) <= 2*len(s.shards) {
		return
	}
	select {
	case <-s.free:
		s.unallocated.Add(1)
	default: // requests have taken them meanwhile
	}
}

// Run writes the lines until ctx is done, then the remaining ones, and closes the file. When it returns, none
// of its goroutines is left. Call it once. Stop it after the last request has ended, as later lines are
// dropped.
func (s *Stream) Run(ctx context.Context) error {
	if s.disabled() {
		<-ctx.Done()
		return nil
	}
	errs := make([]error, len(s.o.Sinks)+1)
	var running sync.WaitGroup
	// The sinks run a little longer than ctx, until the last line has been offered.
	sinking, endSinks := context.WithCancel(context.WithoutCancel(ctx))
	defer endSinks()
	for i, sink := range s.o.Sinks {
		running.Go(func() { errs[i] = sink.Run(sinking) })
	}
	if s.out != nil {
		running.Go(func() { errs[len(s.o.Sinks)] = s.runDisk(ctx) })
	}

	tick := time.NewTicker(flushEvery)
	defer tick.Stop()
	for open := true; open; {
		select {
		case batch := <-s.full:
			s.dispatch(batch)
		case <-tick.C:
			s.flush(false)
			s.shrink()
		case done := <-s.flushes:
			s.flushEarly(done)
		case <-ctx.Done():
			s.flush(true)
			open = false
		}
	}
	s.priority.mu.Lock()
	s.priority.closed = true
	s.priority.mu.Unlock()
	close(s.disk)
	endSinks()
	running.Wait()
	return errors.Join(errs...)
}

// flushEarly serves a call of Flush. It gives up if the disk is behind: each flush takes a batch, however few lines it
// has, so frequent ones would use up the buffer.
func (s *Stream) flushEarly(done chan<- struct{}) {
	switch {
	case s.out == nil:
		s.flush(false)
		close(done)
	case len(s.disk) > s.maxBacklog/16:
		close(done)
	default:
		s.flush(false)
		s.diskFlushes.add(done)
	}
}

// flush dispatches the full batches and those in the shards. It joins the latter where they fit, because each batch
// costs the output three system calls. When final is set, the shards accept no more lines.
func (s *Stream) flush(final bool) {
	var joined []byte
	for i := range s.shards {
		batch := s.shards[i].take(final)
		switch {
		case batch == nil:
		case joined == nil:
			joined = batch
		case len(joined)+len(batch) <= cap(joined):
			joined = append(joined, batch...)
			s.free <- batch[:0] // never waits, see Stream
		default:
			s.dispatchPartial(joined)
			joined = batch
		}
	}
	if joined != nil {
		s.dispatchPartial(joined)
	}
	s.dispatchFull()
}

// dispatchPartial dispatches a batch that was taken from a shard. Batches that filled up before go first, so that the
// lines of one connection mostly stay in order.
func (s *Stream) dispatchPartial(batch []byte) {
	s.dispatchFull()
	s.dispatch(batch)
}

// dispatchFull dispatches the batches that were full when it was called. Batches that fill up meanwhile wait
// for the next turn of Run; otherwise the loop might never end.
func (s *Stream) dispatchFull() {
	for n := len(s.full); n > 0; n-- {
		s.dispatch(<-s.full)
	}
}

// dispatch offers the batch to the sinks and passes it on to the disk.
func (s *Stream) dispatch(batch []byte) {
	for _, sink := range s.o.Sinks {
		sink.Offer(batch)
	}
	switch {
	case s.out == nil:
		s.free <- batch[:0]
	case len(s.disk) >= s.maxBacklog:
		s.drop(batch, errDiskSlow)
		s.free <- batch[:0]
	default:
		s.disk <- batch // never waits, see Stream
	}
}

var errDiskSlow = errors.New("the disk does not keep up")

// Dropped returns how many lines were lost: because the disk was slow, full or broken, because they were too
// long, or because they came after Run had ended.
func (s *Stream) Dropped() uint64 { return s.dropped.Load() }

// Collect emits the stream's metrics and its sinks'; pass it to [Metrics.Collect].
func (s *Stream) Collect(emit Emit) {
	emit("sluice_log_dropped_total", float64(s.Dropped()), s.o.Name)
	for _, sink := range s.o.Sinks {
		sink.Collect(s.o.Name, emit)
	}
}
