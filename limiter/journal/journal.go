package journal

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"sluice/internal/backoff"
	"sluice/internal/wait"
)

const (
	// Patience is how long the disk may take for one write. After that the journal goes on without it.
	Patience = time.Second
	// slackBytes is how much a segment may always grow beyond its checkpoint.
	slackBytes = 1 << 20
)

// retryBackoff is how long an inactive journal waits before it tries again.
var retryBackoff = backoff.Exponential{Min: time.Second, Max: time.Minute}

// Options configure a Journal. Only Create is optional.
type Options struct {
	// Dir is created if it does not exist.
	Dir string
	// Head returns the content of each segment's first frame.
	Head func() []byte
	// Checkpoint appends, by Append, a part of the records that are needed without the earlier segments. The
	// goroutine of Run calls it first with 0, and then with what it returned, until that is negative. After
	// an error there is no complete checkpoint now, and no segment is removed.
	Checkpoint func(from int) (next int, err error)
	Logger     *slog.Logger
	// Create opens a new segment. Default: it creates a file, which must not exist.
	Create func(path string) (File, error)
}

// Journal appends records to segments. See the package's documentation.
type Journal struct {
	o       Options
	wake    wait.Signal
	control chan func() // for the goroutine of Run

	// Owned by the caller of Run before it starts, and then by its goroutine.
	lock    *os.File
	file    File
	number  uint64
	written int64 // bytes of the present segment
	base    int64 // value of written when the checkpoint was complete
	older   []uint64
	next    int              // of the checkpoint; negative: it is complete
	retry   <-chan time.Time // nil: no retry is scheduled
	retries int              // scheduled since the last complete checkpoint
	nextBuf []byte

	mu         sync.Mutex // guards the fields below
	activation uint32     // counts how often the journal has become active
	buf        []byte
	open       *Batch // of buf
	inFlight   *Batch // being written
	stats      Stats
}

// Batch is a set of records that become durable with one write.
type Batch struct{ done chan struct{} }

// Done returns a channel that is closed when the records are durable, or when the journal has become
// inactive.
func (b *Batch) Done() <-chan struct{} { return b.done }

// Stats describe a journal. The admin API shows them under these names.
type Stats struct {
	// Active says that appended records will be durable.
	Active bool
	// Err is why they are not, Reason its text, and Since from when on. All are empty while active, and before Begin.
	Err    error     `json:"-"`
	Reason string    `json:",omitempty"`
	Since  time.Time `json:",omitzero"`
	// Bytes is the size of all segments, without those that are about to be removed.
	Bytes int64
	// Syncs and Failures count since New.
	Syncs, Failures uint64
}

// New returns an inactive journal. It touches no file.
func New(o Options) *Journal {
	if o.Create == nil {
		o.Create = create
	}
	return &Journal{o: o, wake: wait.NewSignal(), control: make(chan func())}
}

// Replay reads what is in the directory, and keeps other processes from writing to it. It calls each with
// every frame; first is true for heads. It returns an error for damage that a crash cannot explain, after all
// frames that could be read. Call it before Run.
func (j *Journal) Replay(each func(first bool, content []byte) error) error {
	lock, err := lockDir(j.o.Dir)
	if err != nil {
		return err
	}
	j.lock = lock
	list, err := segments(j.o.Dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, n := range list {
		path := segmentPath(j.o.Dir, n)
		text, err := os.ReadFile(path)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if err := scan(text, each); err != nil && !errors.Is(err, errTorn) {
			errs = append(errs, fmt.Errorf("%s: %w", path, err))
		}
	}
	return errors.Join(errs...)
}

// Append calls add to append records to a frame. It returns the batch with which they become durable. While
// the journal is inactive, it returns nil and does not call add. fresh is true for the first records of a
// frame. activation changes whenever records may have been lost: what was appended under another value is not
// on disk.
func (j *Journal) Append(add func(b []byte, fresh bool, activation uint32) []byte) *Batch {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.stats.Active {
		return nil
	}
	fresh := j.open == nil
	if fresh {
		j.open = &Batch{done: make(chan struct{})}
		j.buf = append(j.buf[:0], make([]byte, frameHead)...)
		j.wake.Send()
	}
	j.buf = add(j.buf, fresh, j.activation)
	return j.open
}

// Wait waits for b, at most for Patience. If the disk takes longer, the journal becomes inactive.
func (j *Journal) Wait(b *Batch) {
	select {
	case <-b.done:
		return
	default:
	}
	select {
	case <-b.done:
	case <-time.After(Patience):
		j.fail(fmt.Errorf("the disk has not responded for %v", Patience))
	}
}

// Stats returns the present state.
func (j *Journal) Stats() Stats {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.stats
}

// fail makes the journal inactive. The goroutine of Run will try again.
func (j *Journal) fail(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.stats.Err == nil {
		j.stats.Err = err
		j.stats.Reason = err.Error()
		j.stats.Since = time.Now()
		j.o.Logger.Error("limits are not kept on disk: after a crash quotas would begin anew",
			"error", err, "dir", j.o.Dir)
	}
	j.stats.Failures++
	j.endLocked()
	j.wake.Send()
}

// endLocked makes the journal inactive, and ends all waits. mu is held.
func (j *Journal) endLocked() {
	j.stats.Active = false
	for _, b := range []*Batch{j.open, j.inFlight} {
		if b != nil {
			close(b.done)
		}
	}
	j.open = nil
	j.inFlight = nil
}
