package telemetry

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"sluice/internal/wait"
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
	StreamOptions // Mode is that of the next file
	segment       int64
	rotated       wait.Signal // wakes sweep

	f            *os.File
	regular      bool      // not a device or a pipe: it is rotated, and opened again when moved
	last         time.Time // of the last write, or of the file when opened
	torn         bool
	renameFailed Throttle
}

func openLogFile(o StreamOptions) (*logFile, error) {
	l := &logFile{StreamOptions: o, rotated: wait.NewSignal()}
	// A tenth of the maximum, so that a full log loses its oldest tenth; but at most what compresses in seconds.
	l.segment = min(max(o.MaxSize/10, 1<<20), 256<<20)
	if err := l.open(); err != nil {
		return nil, err
	}
	return l, nil
}

// open opens the path for appending and takes the shared lock. The file may be renamed or even compressed
// between the two steps, so open checks the path again after locking.
func (l *logFile) open() error {
	for range 100 {
		f, err := os.OpenFile(l.File, os.O_APPEND|os.O_CREATE|os.O_WRONLY, l.Mode)
		if err != nil {
			return fmt.Errorf("open %s log: %w; its folder must exist, and the gateway must be able to write to it",
				l.Name, err)
		}
		info, err := f.Stat()
		if err != nil {
			_ = f.Close()
			return fmt.Errorf("open %s log: %w", l.Name, err)
		}
		regular := info.Mode().IsRegular()
		if regular && (isLocked(flock(f, unix.LOCK_SH)) || !isAt(info, l.File)) {
			_ = f.Close()
			continue
		}
		l.f = f
		l.regular = regular
		l.last = info.ModTime()
		if regular {
			l.Mode = info.Mode().Perm() // an operator may have changed it
		}
		l.torn = l.torn && info.Size() > 0 // it may be the same file as before
		if info.Size() == 0 {
			l.last = time.Now()
		}
		return nil
	}
	return fmt.Errorf("open %s log: %s is being renamed all the time", l.Name, l.File)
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
	return writeLines(l.f, lines, len(lines)+l.MaxLine, &l.torn)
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
		return fmt.Errorf("%s log: %w", l.Name, err)
	}
	if !isAt(info, l.File) {
		return l.reopen()
	}
	now := time.Now()
	full := info.Size()+more > l.segment || !sameDay(l.last, now)
	if !full || info.Size() == 0 {
		return nil
	}
	if err := l.rename(info, now); err != nil {
		// The lines matter more than the size, so continue with this file.
		l.renameFailed.Warn(l.Logger, l.Name+" log cannot be rotated", slog.String(KeyError, err.Error()))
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
	dir, err := os.Open(filepath.Dir(l.File))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }() // also unlocks it
	if isLocked(flock(dir, unix.LOCK_EX)) || !isAt(info, l.File) {
		return nil
	}
	for ; ; now = now.Add(time.Millisecond) {
		to := segment.Name(l.File, now)
		// Check in this order: compression creates the new file before it removes the old one.
		_, err := os.Lstat(to)
		if errors.Is(err, fs.ErrNotExist) {
			_, err = os.Lstat(to + segment.Compressed)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return os.Rename(l.File, to)
		} else if err != nil {
			return err
		}
	}
}

// idle checks whether the file was moved while there is nothing to write, so that the program that moved it
// need not wait for the next request.
func (l *logFile) idle() error { return l.prepare(0) }

func (l *logFile) reopen() error {
	err := l.close()
	return cmp.Or(l.open(), err)
}

func (l *logFile) close() error {
	if l.f == nil {
		return nil
	}
	err := l.f.Close()
	l.f = nil
	if err != nil {
		return fmt.Errorf("%s log: %w", l.Name, err)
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
