package consumption

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"sluice/internal/atomicfile"
	"sluice/internal/diskqueue"
	"sluice/internal/must"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// Bounds of a spool in bytes. Memory is used while writes to the disk fail.
const (
	maxOnDisk   = 1 << 30
	maxInMemory = 64 << 20
)

// spoolLayout has one file for each batch. The lock file contains the [writerState] as JSON.
var spoolLayout = diskqueue.Layout{LockFile: "state", Ext: ".batch"}

// batchHead is the size of the head of a batch file: a checksum, and the time Through.
const batchHead = 4 + 8

// spool has the batches of one writer that the database has not confirmed. It is safe for concurrent use.
type spool struct {
	disk *diskqueue.Queue // its directory is named for the writer

	mu               sync.Mutex // guards the lock file of disk, and the fields below
	state            writerState
	waiting          []spooled // oldest first
	began            int64     // the first Through, in Unix seconds; 0: not known
	last             int64     // number of the last batch
	onDisk, inMemory int64     // bytes
}

// writerState is the content of the lock file.
type writerState struct {
	Node    string
	Through int64  // Unix seconds; all earlier counts are in batches
	State   string // of store.UsageBatch
	Lost    store.UsageLoss
}

// spooled is a batch that waits.
type spooled struct {
	number int64
	size   int64
	memory []byte          // nil: it is on the disk
	counts store.UsageLoss // that are lost with it; zero for a batch of another process
}

// newSpool returns the spool of a new writer below root. It makes its folder with the first batch.
func newSpool(root, node string) *spool {
	return &spool{
		disk:  diskqueue.New(filepath.Join(root, rand.Text()), spoolLayout),
		state: writerState{Node: node, State: store.WriterRunning},
	}
}

func (s *spool) writer() string { return filepath.Base(s.disk.Dir()) }

// add adds the cells that were counted until through, in Unix seconds. An error explains why they are only in memory,
// or lost.
func (s *spool) add(cells []usage.Cell, through int64, state string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := store.UsageLoss{From: min(cmp.Or(s.state.Through, through), through), To: through}
	for i := range cells {
		counts.Requests += cells[i].Requests
	}
	err := s.disk.Create()
	if len(cells) > 0 {
		err = s.enqueueLocked(encodeBatch(cells, through), counts, err)
	}
	s.began = cmp.Or(s.began, through)
	s.state.Through = through
	s.state.State = state
	return errors.Join(err, s.saveLocked())
}

var errFull = errors.New("the spool has reached 1 GiB")

// enqueueLocked stores a batch on the disk, unless that is known to fail with diskErr, or else in memory.
func (s *spool) enqueueLocked(data []byte, counts store.UsageLoss, diskErr error) error {
	s.last++
	b := spooled{number: s.last, size: int64(len(data)), counts: counts}
	if diskErr == nil && s.onDisk+b.size > maxOnDisk {
		diskErr = errFull
	}
	if diskErr == nil {
		diskErr = atomicfile.WriteSynced(s.disk.Path(b.number), data, 0o600)
	}
	switch {
	case diskErr == nil:
		s.onDisk += b.size
	case s.inMemory+b.size <= maxInMemory:
		b.memory = data
		s.inMemory += b.size
	default:
		s.state.Lost = joinLosses(s.state.Lost, counts)
		return diskErr
	}
	s.waiting = append(s.waiting, b)
	return diskErr
}

func joinLosses(a, b store.UsageLoss) store.UsageLoss {
	if a.To == 0 {
		return b
	}
	return store.UsageLoss{Requests: a.Requests + b.Requests, From: min(a.From, b.From), To: max(a.To, b.To)}
}

// saveLocked writes the state as it is if the process ends now: batches in memory are then lost. It overwrites
// the file, which also works on a full disk.
func (s *spool) saveLocked() error {
	file := s.disk.LockFile()
	if file == nil {
		return nil
	}
	state := s.state
	if s.inMemory > 0 {
		for _, b := range s.waiting {
			if b.memory != nil {
				state.Lost = joinLosses(state.Lost, b.counts)
			}
		}
	}
	_, err := file.WriteAt(must.JSON(state), 0) // readers ignore the rest of a longer one
	return err
}

// encodeBatch returns the file of a batch. There, a cell starts with its last billable request.
func encodeBatch(cells []usage.Cell, through int64) []byte {
	cells = slices.Clone(cells)
	for i := range cells {
		cells[i].Start = cells[i].Last()
	}
	data := make([]byte, batchHead)
	binary.BigEndian.PutUint64(data[4:], uint64(through))
	data = append(data, usage.Encode(cells)...)
	binary.BigEndian.PutUint32(data, crc32.ChecksumIEEE(data[4:]))
	return data
}

func decodeBatch(data []byte) (cells []usage.Cell, through int64, err error) {
	if len(data) < batchHead || binary.BigEndian.Uint32(data) != crc32.ChecksumIEEE(data[4:]) {
		return nil, 0, usage.ErrFormat
	}
	cells, err = usage.Decode(nil, data[batchHead:])
	for i := range cells {
		c := &cells[i]
		c.LastSec = uint16(c.Start % usage.Quarter)
		c.Start -= int64(c.LastSec)
	}
	return cells, int64(binary.BigEndian.Uint64(data[4:])), err
}

// next returns the oldest batch. When none is left, it returns one with the number 0 and the writer's state.
func (s *spool) next() (*store.UsageBatch, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		b := &store.UsageBatch{Writer: s.writer(), Node: s.state.Node, State: store.WriterRunning, Lost: s.state.Lost}
		if len(s.waiting) == 0 {
			b.Through = s.state.Through
			b.State = s.state.State
			return b, nil
		}
		first := s.waiting[0]
		data, err := s.read(first)
		if err != nil && !isPermanent(err) {
			return nil, err
		}
		b.Cells, b.Through, err = decodeBatch(data)
		if err == nil {
			b.Number = first.number
			return b, nil
		}
		s.loseOldestLocked()
	}
}

func (s *spool) read(b spooled) ([]byte, error) {
	if b.memory != nil {
		return b.memory, nil
	}
	return os.ReadFile(s.disk.Path(b.number))
}

// isPermanent reports whether a read error means that the batch is gone. Others may pass, as a lack of file
// descriptors does.
func isPermanent(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.EIO) }

// loseOldestLocked removes the oldest batch, and records its counts as lost.
func (s *spool) loseOldestLocked() {
	lost := s.waiting[0].counts
	if lost.To == 0 { // only its place among the batches of another process is known
		lost.From = s.state.Through - int64(len(s.waiting))*intervalSec
		lost.To = s.state.Through
	}
	s.state.Lost = joinLosses(s.state.Lost, lost)
	s.dropLocked()
}

// drop removes the oldest batch.
func (s *spool) drop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropLocked()
}

func (s *spool) dropLocked() {
	first := s.waiting[0]
	s.waiting[0] = spooled{} // frees its memory
	s.waiting = s.waiting[1:]
	if first.memory != nil {
		s.inMemory -= first.size
	} else {
		s.onDisk -= first.size
		_ = os.Remove(s.disk.Path(first.number)) // the database ignores a batch that comes again
	}
	_ = s.saveLocked() // the next add reports a disk that fails
}

// entryOf returns the entry of the archive for a batch of next.
func (s *spool) entryOf(b *store.UsageBatch) entry {
	s.mu.Lock()
	e := entry{Number: b.Number, Began: s.began, Through: b.Through, Node: b.Node}
	s.mu.Unlock()
	if b.Number == 0 {
		e.State = b.State
	} else {
		e.Data = encodeBatch(b.Cells, b.Through)
	}
	return e
}

// stats returns the size of the batches that wait, and the state.
func (s *spool) stats() (bytes int64, state writerState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.onDisk + s.inMemory, s.state
}

// close gives up the lock. With done, the database has everything, and the folder is removed.
func (s *spool) close(done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if done {
		_ = s.disk.Remove() // a batch that stays is written again, without effect
	} else {
		_ = s.disk.Close()
	}
}

// adopt returns the spool of a process that has ended. It removes one that has neither batches nor a state, and returns
// nil. node stands in for a name that cannot be read.
func adopt(orphan *diskqueue.Orphan, node string) *spool {
	s := &spool{disk: orphan.Queue, state: writerState{Node: node}}
	for _, number := range orphan.Numbers {
		s.waiting = append(s.waiting, spooled{number: number})
	}
	if err := json.NewDecoder(orphan.LockFile()).Decode(&s.state); err != nil { // as after a power cut
		if len(s.waiting) == 0 {
			s.close(true)
			return nil
		}
		newest := s.waiting[len(s.waiting)-1]
		if info, err := os.Stat(s.disk.Path(newest.number)); err == nil {
			s.state.Through = info.ModTime().Unix()
		}
	}
	// The spool of another node may be a copy, whose process still runs and counts.
	if s.state.State != store.WriterEnded && s.state.Node == node {
		s.state.State = store.WriterKilled
	}
	return s
}
