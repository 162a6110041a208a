// Package diskqueue keeps data on disk until a receiver has it, also beyond the end of the process that wrote it.
//
//	ROOT/OWNER/LOCK        flock(2), held by one process
//	ROOT/OWNER/1.EXT       the oldest file
//	ROOT/OWNER/2.EXT
//
// Each process writes to a queue of its own, so processes can share ROOT, as they do during an upgrade. The lock ends
// with the process. A queue whose lock is free is an orphan, and any other process may adopt it.
//
// # Invariants
//
//  1. At most one process holds a queue.
//  2. A queue is locked before other processes can adopt it.
//  3. A queue stays on disk until the process that holds it calls Remove.
//
// # Out of scope
//
// The caller writes, reads and deletes the numbered files, because it knows what a file promises. The usage spool
// syncs one batch to each file, and the database deduplicates by OWNER and number, so an orphan is sent in place. A
// log output appends lines without syncing, and moves the files of an orphan into its own queue.
package diskqueue

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// newSuffix marks a directory that is not locked yet.
const newSuffix = ".new"

// Layout names the files of one kind of queue. The names are a stored format.
type Layout struct {
	LockFile string
	Ext      string // follows the number of a file
	// Skip reports whether an entry of ROOT must not be adopted, even if its lock is free. It may be nil.
	Skip func(fs.DirEntry) bool
}

// Queue is the directory of one process. Dir, Path and Orphans are safe for concurrent use; the caller serializes the
// other methods.
type Queue struct {
	layout Layout
	dir    string
	lock   *os.File // nil: not created yet
}

// New returns the queue in dir, whose parent is ROOT. It does not touch the disk before Create.
func New(dir string, layout Layout) *Queue { return &Queue{layout: layout, dir: dir} }

// Dir returns the directory of the queue.
func (q *Queue) Dir() string { return q.dir }

// Path returns the path of the file with this number. Numbers begin at 1.
func (q *Queue) Path(number int64) string {
	return filepath.Join(q.dir, strconv.FormatInt(number, 10)+q.layout.Ext)
}

// LockFile returns the open lock file, whose content belongs to the caller. It is nil until Create has succeeded.
func (q *Queue) LockFile() *os.File { return q.lock }

// Create makes the directory and locks it. It can be retried after an error, and does nothing once it has succeeded.
func (q *Queue) Create() error {
	if q.lock != nil {
		return nil
	}
	hidden := q.dir + newSuffix
	if err := os.MkdirAll(hidden, 0o700); err != nil {
		return err
	}
	lock, err := tryLock(filepath.Join(hidden, q.layout.LockFile))
	if err != nil {
		return err
	}
	if err := os.Rename(hidden, q.dir); err != nil {
		return errors.Join(err, lock.Close())
	}
	q.lock = lock
	return nil
}

// tryLock opens or creates a file and locks it. It fails at once if the file is locked already.
func tryLock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), f.Close())
	}
	return f, nil
}

// Close releases the lock. The files stay for another process.
func (q *Queue) Close() error {
	if q.lock == nil {
		return nil
	}
	return q.lock.Close()
}

// Remove deletes the directory and releases the lock. Call it only when no numbered file is needed any more: once the
// lock file is deleted, another process may adopt what is left.
func (q *Queue) Remove() error {
	if q.lock == nil {
		return nil
	}
	err := os.RemoveAll(q.dir)
	return errors.Join(err, q.lock.Close())
}

// Orphan is a queue whose process has ended, and which this process has locked. End it with Close or Remove.
type Orphan struct {
	*Queue
	Numbers []int64 // of its files, oldest first
}

// Orphans locks and yields the orphans beside q, one at a time. It yields an error for a directory that it cannot
// list, and continues with the others.
func (q *Queue) Orphans() iter.Seq2[*Orphan, error] {
	return func(yield func(*Orphan, error) bool) {
		root := filepath.Dir(q.dir)
		entries, err := os.ReadDir(root)
		if err != nil && !yield(nil, err) {
			return
		}
		for _, entry := range entries {
			if !q.mayAdopt(entry) {
				continue
			}
			orphan, err := adopt(filepath.Join(root, entry.Name()), q.layout)
			if errors.Is(err, errTaken) {
				continue
			}
			if !yield(orphan, err) {
				return
			}
		}
	}
}

func (q *Queue) mayAdopt(entry fs.DirEntry) bool {
	if entry.Name() == filepath.Base(q.dir) || strings.HasSuffix(entry.Name(), newSuffix) {
		return false
	}
	return q.layout.Skip == nil || !q.layout.Skip(entry)
}

// errTaken is the error for a queue that cannot be locked, or that another process has just removed.
var errTaken = errors.New("the queue belongs to another process")

func adopt(dir string, layout Layout) (*Orphan, error) {
	lock, err := tryLock(filepath.Join(dir, layout.LockFile))
	if err != nil {
		return nil, errTaken
	}
	q := &Queue{layout: layout, dir: dir, lock: lock}
	numbers, err := q.numbers()
	if errors.Is(err, fs.ErrNotExist) {
		err = errTaken
	}
	if err != nil {
		return nil, errors.Join(err, q.Close())
	}
	return &Orphan{Queue: q, Numbers: numbers}, nil
}

// numbers returns the numbers of the files in ascending order.
func (q *Queue) numbers() ([]int64, error) {
	entries, err := os.ReadDir(q.dir)
	if err != nil {
		return nil, err
	}
	var numbers []int64
	for _, entry := range entries {
		digits, hasExt := strings.CutSuffix(entry.Name(), q.layout.Ext)
		number, err := strconv.ParseInt(digits, 10, 64)
		if hasExt && err == nil && number > 0 {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}
