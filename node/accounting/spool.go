package accounting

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
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"sluice/internal/atomicfile"
	"sluice/internal/must"
	"sluice/store"
	"sluice/telemetry/usage"
)

// Bounds of a spool in bytes. Memory is used while the disk refuses.
const (
	maxOnDisk   = 1 << 30
	maxInMemory = 64 << 20
)

// Files in the folder of a spool.
const (
	stateFile   = "state"
	batchSuffix = ".batch" // after the number; the file has a checksum, the time Through, and the cells
	batchHead   = 4 + 8
	newSuffix   = ".new" // of a folder whose state is not locked yet
)

// spool has the batches of one writer that the database has not confirmed. It is safe for concurrent use.
type spool struct {
	dir string // its last element is the writer's id

	mu               sync.Mutex // guards the fields below
	file             *os.File   // stateFile, locked; nil: the folder is not made yet
	state            writerState
	waiting          []spooled // oldest first
	last             int64     // number of the last batch
	onDisk, inMemory int64     // bytes
}

// writerState is the content of stateFile.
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
	counts store.UsageLoss // what is lost with it; zero for a batch of another process
}

// newSpool returns the spool of a new writer below root. It makes its folder with the first batch.
func newSpool(root, node string) *spool {
	return &spool{dir: filepath.Join(root, rand.Text()), state: writerState{Node: node, State: store.WriterRunning}}
}

func (s *spool) writer() string { return filepath.Base(s.dir) }

func (s *spool) path(number int64) string {
	return filepath.Join(s.dir, strconv.FormatInt(number, 10)+batchSuffix)
}

// lockState opens and locks the state of the spool in dir. The lock ends with the process.
func lockState(dir string, flag int) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, stateFile), os.O_RDWR|flag, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// createLocked makes the folder, which other processes must not see before it is locked.
func (s *spool) createLocked() error {
	if s.file != nil {
		return nil
	}
	if err := os.MkdirAll(s.dir+newSuffix, 0o700); err != nil {
		return err
	}
	f, err := lockState(s.dir+newSuffix, os.O_CREATE)
	if err != nil {
		return err
	}
	if err := os.Rename(s.dir+newSuffix, s.dir); err != nil {
		return errors.Join(err, f.Close())
	}
	s.file = f
	return nil
}

// add adds the cells that were counted until through, in Unix seconds. An error says why they are only in memory, or
// lost.
func (s *spool) add(cells []usage.Cell, through int64, state string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := store.UsageLoss{From: min(cmp.Or(s.state.Through, through), through), To: through}
	for i := range cells {
		counts.Requests += cells[i].Requests
	}
	err := s.createLocked()
	if len(cells) > 0 {
		err = s.keepLocked(encodeBatch(cells, through), counts, err)
	}
	s.state.Through, s.state.State = through, state
	return errors.Join(err, s.saveLocked())
}

var errFull = errors.New("the spool has reached 1 GiB")

// keepLocked keeps a batch on the disk, unless that is known to fail with diskErr, or else in memory.
func (s *spool) keepLocked(data []byte, counts store.UsageLoss, diskErr error) error {
	s.last++
	b := spooled{number: s.last, size: int64(len(data)), counts: counts}
	if diskErr == nil && s.onDisk+b.size > maxOnDisk {
		diskErr = errFull
	}
	if diskErr == nil {
		diskErr = atomicfile.WriteSynced(s.path(b.number), data, 0o600)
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

// saveLocked writes the state as it is if the process ends now: what is only in memory is then lost. It overwrites
// the file, which also works on a full disk.
func (s *spool) saveLocked() error {
	if s.file == nil {
		return nil
	}
	state := s.state
	for i := 0; s.inMemory > 0 && i < len(s.waiting); i++ {
		if s.waiting[i].memory != nil {
			state.Lost = joinLosses(state.Lost, s.waiting[i].counts)
		}
	}
	_, err := s.file.WriteAt(must.JSON(state), 0) // readers ignore what is left of a longer one
	return err
}

func encodeBatch(cells []usage.Cell, through int64) []byte {
	data := append(binary.BigEndian.AppendUint64(make([]byte, 4), uint64(through)), usage.Encode(cells)...)
	binary.BigEndian.PutUint32(data, crc32.ChecksumIEEE(data[4:]))
	return data
}

func decodeBatch(data []byte) (cells []usage.Cell, through int64, err error) {
	if len(data) < batchHead || binary.BigEndian.Uint32(data) != crc32.ChecksumIEEE(data[4:]) {
		return nil, 0, usage.ErrFormat
	}
	cells, err = usage.Decode(nil, data[batchHead:])
	return cells, int64(binary.BigEndian.Uint64(data[4:])), err
}

// next returns the oldest batch. When none is left, it returns one with the number 0 and the writer's state.
func (s *spool) next() (*store.UsageBatch, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		b := &store.UsageBatch{Writer: s.writer(), Node: s.state.Node, State: store.WriterRunning, Lost: s.state.Lost}
		if len(s.waiting) == 0 {
			b.Through, b.State = s.state.Through, s.state.State
			return b, nil
		}
		first := s.waiting[0]
		data, err := first.memory, error(nil)
		if data == nil {
			data, err = os.ReadFile(s.path(first.number))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.EIO) {
			return nil, err // it may pass, as a lack of file descriptors does
		}
		if b.Cells, b.Through, err = decodeBatch(data); err == nil {
			b.Number = first.number
			return b, nil
		}
		if first.counts.To == 0 { // only its place among the batches of another process is known
			first.counts.From, first.counts.To = s.state.Through-int64(len(s.waiting))*intervalSec, s.state.Through
		}
		s.state.Lost = joinLosses(s.state.Lost, first.counts)
		s.dropLocked()
	}
}

// drop removes the oldest batch.
func (s *spool) drop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropLocked()
}

func (s *spool) dropLocked() {
	first := s.waiting[0]
	s.waiting[0], s.waiting = spooled{}, s.waiting[1:]
	if first.memory != nil {
		s.inMemory -= first.size
	} else {
		s.onDisk -= first.size
		_ = os.Remove(s.path(first.number)) // the database ignores a batch that comes again
	}
	_ = s.saveLocked() // the next add reports a disk that fails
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
	if s.file == nil {
		return
	}
	if done {
		_ = os.RemoveAll(s.dir) // what stays is written again, without effect
	}
	_ = s.file.Close()
}

// adopt returns the spool in dir if its process has ended, and otherwise nil. node stands in for a name that cannot
// be read.
func adopt(dir, node string) *spool {
	if strings.HasSuffix(dir, newSuffix) {
		return nil
	}
	f, err := lockState(dir, os.O_CREATE)
	if err != nil {
		return nil
	}
	s := &spool{dir: dir, file: f, state: writerState{Node: node}}
	files, err := os.ReadDir(dir)
	if err != nil {
		s.close(false)
		return nil
	}
	for _, file := range files {
		name, isBatch := strings.CutSuffix(file.Name(), batchSuffix)
		if number, err := strconv.ParseInt(name, 10, 64); isBatch && err == nil && number > 0 {
			s.waiting = append(s.waiting, spooled{number: number})
		}
	}
	slices.SortFunc(s.waiting, func(a, b spooled) int { return cmp.Compare(a.number, b.number) })
	if json.NewDecoder(f).Decode(&s.state) != nil { // as after a power cut
		if len(s.waiting) == 0 {
			s.close(true)
			return nil
		}
		if info, err := os.Stat(s.path(s.waiting[len(s.waiting)-1].number)); err == nil {
			s.state.Through = info.ModTime().Unix()
		}
	}
	if s.state.State != store.WriterEnded {
		s.state.State = store.WriterKilled
	}
	return s
}
