package export

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"sluice/internal/atomicfile"
)

// spillSegment is the size in bytes at which the next file is begun.
const spillSegment = 4 << 20

const spillExt = ".lines"

// spill keeps whole lines in files, oldest first: ROOT/OWNER/NUMBER.lines. OWNER is the directory of one
// process, which holds a lock on the file "lock" in it.
type spill struct {
	root  string
	dir   string
	lock  *os.File
	limit int64

	mu    sync.Mutex
	files []spillFile // oldest first; the last one may be open for appending
	open  *os.File
	bytes int64 // not delivered yet
	next  int   // number of the next file
}

type spillFile struct {
	path      string
	size      int64
	delivered int64 // bytes
}

func openSpill(root string, limit int64) (*spill, error) {
	s := &spill{root: root, limit: limit}
	s.dir = filepath.Join(root, fmt.Sprintf("%d-%d", time.Now().UnixMilli(), os.Getpid()))
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, err
	}
	var err error
	if s.lock, err = lockDir(s.dir); err != nil {
		return nil, fmt.Errorf("lock %s: %w", s.dir, err)
	}
	return s, s.adoptOrphans()
}

// lockDir takes the lock of a process's directory, or fails when another process has it.
func lockDir(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// adoptOrphans takes over the files of processes that have ended.
func (s *spill) adoptOrphans() error {
	entries, err := os.ReadDir(s.root)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		dir := filepath.Join(s.root, e.Name())
		if !e.IsDir() || dir == s.dir || isNew(e.Name()) {
			continue
		}
		lock, err := lockDir(dir)
		if err != nil {
			continue // its owner still runs
		}
		if err := s.moveFrom(dir); err != nil {
			errs = append(errs, err)
		} else {
			errs = append(errs, os.RemoveAll(dir))
		}
		_ = lock.Close()
	}
	return errors.Join(errs...)
}

// isNew reports whether a directory was created less than a second ago, so that its owner may not have locked
// it yet.
func isNew(name string) bool {
	made, _, _ := strings.Cut(name, "-")
	ms, err := strconv.ParseInt(made, 10, 64)
	return err == nil && time.Since(time.UnixMilli(ms)).Abs() < time.Second
}

// moveFrom appends the files of dir, oldest first, to those of this process.
func (s *spill) moveFrom(dir string) error {
	names, err := filepath.Glob(filepath.Join(dir, "*"+spillExt))
	if err != nil {
		return err
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }) // by number
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.closeOpenLocked(); err != nil {
		return err
	}
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			return err
		}
		to := s.pathLocked()
		if err := os.Rename(name, to); err != nil {
			return err
		}
		s.files = append(s.files, spillFile{path: to, size: info.Size()})
		s.bytes += info.Size()
	}
	return nil
}

func (s *spill) pathLocked() string {
	s.next++
	return filepath.Join(s.dir, strconv.Itoa(s.next)+spillExt)
}

func (s *spill) size() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytes
}

func (s *spill) full() bool { return s.size() >= s.limit }

// append writes whole lines. After an error, no part of them is in the files.
func (s *spill) append(lines []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open != nil && s.files[len(s.files)-1].size >= spillSegment {
		if err := s.closeOpenLocked(); err != nil {
			return err
		}
	}
	if s.open == nil {
		path := s.pathLocked()
		f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		s.open = f
		s.files = append(s.files, spillFile{path: path})
	}
	last := &s.files[len(s.files)-1]
	if _, err := s.open.WriteAt(lines, last.size); err != nil {
		return errors.Join(err, s.open.Truncate(last.size))
	}
	last.size += int64(len(lines))
	s.bytes += int64(len(lines))
	return nil
}

func (s *spill) closeOpenLocked() error {
	if s.open == nil {
		return nil
	}
	err := s.open.Close()
	s.open = nil
	return err
}

// head returns about n bytes of the oldest lines, and a function to call after their delivery.
func (s *spill) head(n int) (lines []byte, done func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.files) > 0 && s.files[0].delivered >= s.files[0].size && (len(s.files) > 1 || s.open == nil) {
		if gone := os.Remove(s.files[0].path); !errors.Is(gone, fs.ErrNotExist) {
			err = errors.Join(err, gone) // continue with the other files
		}
		s.files = s.files[1:]
	}
	if len(s.files) == 0 || s.files[0].delivered >= s.files[0].size {
		return nil, nil, err
	}
	first := &s.files[0]
	lines, unread := readLines(first, n)
	if unread != nil || len(lines) == 0 {
		// Skip a file that cannot be read, so that the others are still delivered.
		s.bytes -= first.size - first.delivered
		first.delivered = first.size
		return nil, nil, errors.Join(err, unread, fmt.Errorf("%s: its lines are lost", first.path))
	}
	path, got := first.path, int64(len(lines))
	return lines, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.files) > 0 && s.files[0].path == path {
			s.files[0].delivered += got
			s.bytes -= got
		}
	}, err
}

// readLines reads about n bytes of whole lines; more when one line is longer.
func readLines(f *spillFile, n int) ([]byte, error) {
	file, err := os.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	for ; ; n *= 2 {
		want := min(int64(n), f.size-f.delivered)
		b := make([]byte, want)
		if _, err := file.ReadAt(b, f.delivered); err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if end := bytes.LastIndexByte(b, '\n') + 1; end > 0 {
			return b[:end], nil
		}
		if want == f.size-f.delivered {
			return nil, errors.New("a line without an end")
		}
	}
}

// close releases the directory, and removes it when no lines are left. Delivered lines are cut from a file,
// so that the next process does not send them again.
func (s *spill) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	errs := []error{s.closeOpenLocked()}
	for _, f := range s.files {
		switch {
		case f.delivered >= f.size:
			errs = append(errs, os.Remove(f.path))
		case f.delivered > 0:
			errs = append(errs, trimDelivered(f))
		}
	}
	if s.bytes == 0 {
		errs = append(errs, os.RemoveAll(s.dir))
	}
	return errors.Join(append(errs, s.lock.Close())...)
}

func trimDelivered(f spillFile) error {
	b, err := os.ReadFile(f.path)
	if err != nil {
		return err
	}
	return atomicfile.Write(f.path, b[f.delivered:], 0o600)
}
