package telemetry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"sluice/telemetry/segment"
)

// sweepEvery is the interval between searches for old files. Each rotation also starts one.
const sweepEvery = time.Minute

func (l *logFile) sweep(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for {
		if err := l.sweepOnce(ctx, time.Now()); err != nil && ctx.Err() == nil {
			l.Logger.Warn("old files of the "+l.Name+" log cannot be cleaned up", KeyError, err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-l.rotated:
		}
	}
}

// rotated is a rotated file.
type rotated struct {
	path       string
	at         time.Time // when it was rotated
	size       int64     // with its index
	compressed bool
}

// sweepOnce compresses the rotated files, then removes those that are too old and, from the oldest on, those
// beyond MaxSize. Another process may do the same at the same time, so a missing file is not an error.
func (l *logFile) sweepOnce(ctx context.Context, now time.Time) error {
	segments, err := l.segments()
	if err != nil {
		return err
	}
	var errs []error
	for i, s := range segments {
		if !s.compressed && now.Sub(s.at) <= l.Keep {
			errs = append(errs, compress(ctx, &segments[i]))
		}
	}
	total := sizeOf(l.File)
	for _, s := range slices.Backward(segments) { // newest first, because they are kept
		total += s.size
		if now.Sub(s.at) <= l.Keep && total <= l.MaxSize {
			continue
		}
		// Remove the index first: nothing would ever remove an index without its file.
		for _, path := range []string{s.path + segment.IndexExt, s.path} {
			if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

func sizeOf(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// segments lists the rotated files, oldest first.
func (l *logFile) segments() ([]rotated, error) {
	dir := filepath.Dir(l.File)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var found []rotated
	for _, e := range entries {
		t, compressed, ok := segment.ParseName(l.File, e.Name())
		if !ok || !e.Type().IsRegular() {
			continue
		}
		path := filepath.Join(dir, e.Name())
		found = append(found, rotated{path, t, sizeOf(path) + sizeOf(path+segment.IndexExt), compressed})
	}
	slices.SortFunc(found, func(a, b rotated) int { return a.at.Compare(b.at) })
	return found, nil
}

// compress replaces the segment by a compressed one and updates s. It does nothing while a writer has the
// segment open or another process compresses it.
func compress(ctx context.Context, s *rotated) (err error) {
	src, err := os.Open(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer func() { _ = src.Close() }() // read only; also releases the lock
	if err := flock(src, unix.LOCK_EX); isLocked(err) {
		return nil
	} else if err != nil {
		return fmt.Errorf("lock %s: %w", s.path, err)
	}
	was, err := src.Stat()
	if err != nil || !isAt(was, s.path) {
		return err // another process has compressed it before this one got the lock
	}

	to := s.path + segment.Compressed
	part := to + ".part" // belongs to the process with the lock; a file left by a crash is overwritten
	dst, err := os.OpenFile(part, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, was.Mode().Perm())
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = dst.Close()
			_ = os.Remove(part)
			_ = os.Remove(part + segment.IndexExt)
		}
	}()
	index, err := segment.Write(dst, contextReader{ctx, src})
	if err == nil {
		err = dst.Sync()
	}
	if err != nil {
		return fmt.Errorf("compress %s: %w", s.path, err)
	}
	// Write the index before its file, so that it exists when the file is found. Without an index, a search
	// only takes longer.
	if err = os.WriteFile(part+segment.IndexExt, index, was.Mode().Perm()); err != nil {
		return err
	}
	err = errors.Join(os.Rename(part+segment.IndexExt, to+segment.IndexExt), dst.Close(), os.Rename(part, to))
	if err != nil {
		return err
	}
	if err := os.Remove(s.path); err != nil {
		return err // the next sweep compresses it again
	}
	s.path = to
	s.size = sizeOf(to) + int64(len(index))
	s.compressed = true
	return nil
}

// contextReader reads from r until ctx is done.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (r contextReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.r.Read(p)
}
