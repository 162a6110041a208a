package export

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/diskqueue"
)

// spillSegment is the size in bytes at which the next file is begun.
const spillSegment = 4 << 20

// spillLayout has files of whole lines. The directory of a process is named UNIXMILLI-PID.
var spillLayout = diskqueue.Layout{
	LockFile: "lock",
	Ext:      ".lines",
	Skip:     func(entry fs.DirEntry) bool { return !entry.IsDir() },
}

// spill keeps whole lines on disk, oldest first.
type spill struct {
	disk  *diskqueue.Queue
	limit int64

	mu    sync.Mutex  // guards the fields below
	files []spillFile // oldest first; the last one may be open for appending
	open  *os.File
	bytes int64 // not delivered yet
	last  int64 // number of the last file
}

type spillFile struct {
	path      string
	size      int64
	delivered int64 // bytes
}

// pending returns how many bytes of the file are not delivered yet.
func (f *spillFile) pending() int64 { return f.size - f.delivered }

func openSpill(root string, limit int64) (*spill, error) {
	owner := fmt.Sprintf("%d-%d", time.Now().UnixMilli(), os.Getpid())
	s := &spill{disk: diskqueue.New(filepath.Join(root, owner), spillLayout), limit: limit}
	if err := s.disk.Create(); err != nil {
		return nil, err
	}
	return s, s.adoptOrphans()
}

// adoptOrphans takes over the files of processes that have ended.
func (s *spill) adoptOrphans() error {
	var errs []error
	for orphan, err := range s.disk.Orphans() {
		if err == nil {
			err = s.adopt(orphan)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// adopt appends the files of an orphan, oldest first, to those of this process. After an error, the orphan keeps the
// rest.
func (s *spill) adopt(orphan *diskqueue.Orphan) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, number := range orphan.Numbers {
		if err := s.moveInLocked(orphan.Path(number)); err != nil {
			return errors.Join(err, orphan.Close())
		}
	}
	return orphan.Remove()
}

// moveInLocked makes the file at path the newest one.
func (s *spill) moveInLocked(path string) error {
	if err := s.closeOpenLocked(); err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	to := s.nextPathLocked()
	if err := os.Rename(path, to); err != nil {
		return err
	}
	s.files = append(s.files, spillFile{path: to, size: info.Size()})
	s.bytes += info.Size()
	return nil
}

func (s *spill) nextPathLocked() string {
	s.last++
	return s.disk.Path(s.last)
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
		path := s.nextPathLocked()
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
	err = s.removeDeliveredLocked()
	if len(s.files) == 0 || s.files[0].pending() <= 0 {
		return nil, nil, err
	}
	first := &s.files[0]
	lines, readErr := readLines(first, n)
	if readErr != nil || len(lines) == 0 {
		// Skip a file that cannot be read, so that the others are still delivered.
		s.bytes -= first.pending()
		first.delivered = first.size
		return nil, nil, errors.Join(err, readErr, fmt.Errorf("%s: its lines are lost", first.path))
	}
	path, size := first.path, int64(len(lines))
	return lines, func() { s.markDelivered(path, size) }, err
}

// markDelivered records that size more bytes of the oldest file are delivered, if that is still the one at path.
func (s *spill) markDelivered(path string, size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.files) > 0 && s.files[0].path == path {
		s.files[0].delivered += size
		s.bytes -= size
	}
}

// removeDeliveredLocked removes the oldest files whose lines are all delivered, except the one that is open.
func (s *spill) removeDeliveredLocked() error {
	var errs []error
	for len(s.files) > 0 && s.files[0].pending() <= 0 {
		if len(s.files) == 1 && s.open != nil {
			break
		}
		if err := os.Remove(s.files[0].path); !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err) // continue with the other files
		}
		s.files = s.files[1:]
	}
	return errors.Join(errs...)
}

// readLines reads about n bytes of whole lines; more when one line is longer.
func readLines(f *spillFile, n int) ([]byte, error) {
	file, err := os.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	for ; ; n *= 2 {
		want := min(int64(n), f.pending())
		b := make([]byte, want)
		if _, err := file.ReadAt(b, f.delivered); err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if end := bytes.LastIndexByte(b, '\n') + 1; end > 0 {
			return b[:end], nil
		}
		if want == f.pending() {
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
		case f.pending() <= 0:
			errs = append(errs, os.Remove(f.path))
		case f.delivered > 0:
			errs = append(errs, trimDelivered(f))
		}
	}
	if s.bytes == 0 {
		errs = append(errs, s.disk.Remove())
	} else {
		errs = append(errs, s.disk.Close())
	}
	return errors.Join(errs...)
}

func trimDelivered(f spillFile) error {
	b, err := os.ReadFile(f.path)
	if err != nil {
		return err
	}
	return atomicfile.Write(f.path, b[f.delivered:], 0o600)
}
