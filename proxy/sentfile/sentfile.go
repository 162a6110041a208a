// Package sentfile holds a file that the gateway sends to clients, such as an error page, and reads it again soon after
// it was replaced.
package sentfile

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"sluice/telemetry"
)

// File is the parsed content of a file. It is safe for concurrent use.
type File[T any] struct {
	path  string
	parse func([]byte) (T, error)
	log   *slog.Logger

	current atomic.Pointer[version[T]]
	next    atomic.Int64 // when to look for a new version, in Unix nanoseconds
}

type version[T any] struct {
	content T
	info    os.FileInfo
}

// maxBytes bounds a file, because it is held in memory.
const maxBytes = 8 << 20

// checkEvery is how often a file that is in use is checked for changes.
const checkEvery = time.Second

// Open reads a file, and converts its content with parse.
func Open[T any](path string, parse func([]byte) (T, error), log *slog.Logger) (*File[T], error) {
	f := &File[T]{path: path, parse: parse, log: log}
	return f, f.read()
}

func (f *File[T]) read() error {
	file, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer file.Close() // it was only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(file, maxBytes+1))
	switch {
	case err != nil:
		return err
	case len(text) > maxBytes:
		return fmt.Errorf("%s is larger than 8 MiB", f.path)
	}
	content, err := f.parse(text)
	if err != nil {
		return fmt.Errorf("%s: %w", f.path, err)
	}
	f.current.Store(&version[T]{content, info})
	return nil
}

// Content returns the latest version that could be read.
func (f *File[T]) Content() T {
	now := time.Now().UnixNano()
	if next := f.next.Load(); now >= next && f.next.CompareAndSwap(next, now+int64(checkEvery)) {
		was := f.current.Load()
		info, err := os.Stat(f.path)
		if err == nil && isChanged(was.info, info) {
			if err = f.read(); err != nil {
				was = &version[T]{was.content, info} // warns only once
				f.current.Store(was)
				f.log.Warn("a changed file cannot be used; its last version is sent",
					telemetry.KeyFile, f.path, telemetry.KeyError, err)
			}
		}
	}
	return f.current.Load().content
}

func isChanged(before, after os.FileInfo) bool {
	return !os.SameFile(after, before) || after.Size() != before.Size() || !after.ModTime().Equal(before.ModTime())
}
