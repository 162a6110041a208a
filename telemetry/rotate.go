package telemetry

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"sluice/internal/wait"

	"golang.org/x/sys/unix"

	"sluice/telemetry/segment"
)

// logFile writes a stream to a file. Several processes may append to it: during an upgrade, the old and the
// new generation do.
//
// A file holds the lines of one UTC day, and about segment bytes at most. Then it is renamed to
// NAME-TIME.EXT, and a new one is begun. A process that finds that its file is no longer at the path opens
// the path again.
//
// Locks use flock. Every writer holds a shared lock on its file for as long as the file is open. To compress
// a renamed file, a process must first lock it exclusively, so no line is appended to a file that has been
// compressed. To rename, a process locks the directory exclusively, so that two processes that find the file
// full do not rename twice. No process ever waits for one of these locks.
type logFile struct {
	name    string // of the stream
	path    string
	keep    time.Duration
	maxSize int64
	segment int64
	maxLine int
	log     *slog.Logger
	rotated wait.Signal // wakes sweep

	f            *os.File
	mode         os.FileMode // of the next file
	regular      bool        // not a device or a pipe: it is rotated, and opened again when moved
	last         time.Time   // of the last write, or of the file when opened
	torn         bool
	renameFailed Throttle
}

func openLogFile(o StreamOptions) (*logFile, error) {
	l := &logFile{
		name:    o.Name,
		path:    o.File,
		keep:    o.Keep,
		maxSize: o.MaxSize,
		maxLine: o.MaxLine,
		mode:    o.Mode,
		// A tenth of the maximum, so that a full log loses its oldest tenth; but at most what compresses in a
		// second or two.
		segment: min(max(o.MaxSize/10, 1<<20), 256<<20),
		log:     o.Logger,
		rotated: wait.NewSignal(),
	}
	if err := l.open(); err != nil {
		return nil, err
	}
	return l, nil
}

// open opens the path for appending and takes the shared lock. The file may be renamed or even compressed
// between the two steps, so open checks the path again after locking.
func (l *logFile) open() error {
	for range 100 {
		f, err := os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, l.mode)
		if err != nil {
			return fmt.Errorf("open %s log: %w; its folder must exist, and the gateway must be able to write to it", l.name, err)
		}
		info, err := f.Stat()
		if err != nil {
			_ = f.Close()
			return fmt.Errorf("open %s log: %w", l.name, err)
		}
		regular := info.Mode().IsRegular()
		if regular && (isLocked(flock(f, unix.LOCK_SH)) || !isAt(info, l.path)) {
			_ = f.Close()
			continue
		}
		l.f, l.regular, l.last = f, regular, info.ModTime()
		if regular {
			l.mode = info.Mode().Perm() // an operator may have changed it
		}
		l.torn = l.torn && info.Size() > 0 // it may be the same file as before
		if info.Size() == 0 {
			l.last = time.Now()
		}
		return nil
	}
	return fmt.Errorf("open %s log: %s is being renamed all the time", l.name, l.path)
}

// isAt reports whether path still leads to a file.
func isAt(file os.FileInfo, path string) bool {
	now, err := os.Stat(path)
	return err == nil && os.SameFile(file, now)
}

func (l *logFile) write(lines []byte) (int, error) {
	if err := l.prepare(int64(len(lines))); err != nil {
		return 0, err
	}
	l.last = time.Now()
	return writeLines(l.f, lines, len(lines)+l.maxLine, &l.torn)
}

// prepare opens or rotates the file if necessary, before more bytes are appended to l.f.
func (l *logFile) prepare(more int64) error {
	if l.f == nil {
		return l.open()
	}
	if !l.regular {
		return nil
	}
	info, err := l.f.Stat()
	if err != nil {
		return fmt.Errorf("%s log: %w", l.name, err)
	}
	if !isAt(info, l.path) {
		return l.reopen()
	}
	now := time.Now()
	full := info.Size()+more > l.segment || !sameDay(l.last, now)
	if !full || info.Size() == 0 {
		return nil
	}
	if err := l.rename(info, now); err != nil {
		// The lines matter more than the size, so continue with this file.
		l.renameFailed.Warn(l.log, l.name+" log cannot be rotated", slog.String(KeyError, err.Error()))
		return nil
	}
	l.rotated.Send()
	return l.reopen()
}

func sameDay(a, b time.Time) bool {
	return a.Truncate(24 * time.Hour).Equal(b.Truncate(24 * time.Hour))
}

// rename gives the file its name as a rotated one, unless another process is doing so or has done so.
func (l *logFile) rename(info os.FileInfo, now time.Time) error {
	dir, err := os.Open(filepath.Dir(l.path))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }() // also unlocks it
	if isLocked(flock(dir, unix.LOCK_EX)) || !isAt(info, l.path) {
		return nil
	}
	for {
		to := segment.Name(l.path, now)
		// Check in this order: compression creates the new file before it removes the old one.
		taken, err := exists(to)
		if err == nil && !taken {
			taken, err = exists(to + segment.Compressed)
		}
		if err != nil {
			return err
		}
		if !taken {
			return os.Rename(l.path, to)
		}
		now = now.Add(time.Millisecond)
	}
}

func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// idle checks whether the file was moved while there is nothing to write, so that the program that moved it
// need not wait for the next request.
func (l *logFile) idle() error { return l.prepare(0) }

func (l *logFile) reopen() error {
	err := l.close()
	if openErr := l.open(); openErr != nil {
		return openErr
	}
	return err
}

func (l *logFile) close() error {
	if l.f == nil {
		return nil
	}
	err := l.f.Close()
	l.f = nil
	if err != nil {
		return fmt.Errorf("%s log: %w", l.name, err)
	}
	return nil
}

// flock takes a lock or fails at once. Closing the file releases the lock.
func flock(f *os.File, how int) error {
	for {
		err := unix.Flock(int(f.Fd()), how|unix.LOCK_NB)
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// isLocked reports whether another process holds the lock. A file system without locks returns another error;
// the log is written there all the same.
func isLocked(err error) bool { return errors.Is(err, unix.EWOULDBLOCK) }
