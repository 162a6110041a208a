package segment

import (
	"bytes"
	"context"
	"io"
	"os"
	"slices"
	"time"

	"sluice/internal/wait"
)

// followEvery is the interval at which a file is checked for new lines.
const followEvery = 200 * time.Millisecond

// Follow calls emit with the last q.Limit matching lines (none when it is 0), oldest first, and then with new
// matching lines, also those in later files. It ends when emit returns false or ctx is done.
func Follow(ctx context.Context, path string, q Query, quote func(string) string, emit func(line []byte) bool) error {
	m, err := compile(&q, quote)
	if err != nil {
		return err
	}
	current := file{path: path}
	f, err := current.open() // it stays open, because other programs may move it to any name
	defer func() {
		if f != nil {
			f.Close()
		}
	}()
	offset, goOn := int64(0), true
	if f != nil { // later files are followed from their beginning
		offset, goOn, err = emitLast(ctx, f, q, quote, emit)
	}
	for err == nil && goOn {
		moved := f == nil || isMoved(f.File, path) // checked before the last read, so that no line is missed
		if f != nil {
			err = f.scan(offset, func(line []byte) bool {
				if text, complete := bytes.CutSuffix(line, []byte("\n")); complete {
					offset += int64(len(line))
					if m.matches(text) {
						goOn = emit(text)
					}
				}
				return goOn
			})
		}
		if moved && err == nil {
			if f != nil {
				f.Close()
			}
			f, err = current.open()
			if f != nil {
				offset = 0
				continue
			}
		}
		goOn = goOn && wait.Sleep(ctx, followEvery) == nil
	}
	return err
}

// emitLast emits the last lines of the log up to the end of its current file, and returns that end.
func emitLast(
	ctx context.Context, f *opened, q Query, quote func(string) string, emit func(line []byte) bool,
) (end int64, goOn bool, err error) {
	if end, err = f.Seek(0, io.SeekEnd); err != nil || q.Limit == 0 || end == 0 {
		return end, true, err
	}
	key, err := f.key()
	if err != nil {
		return end, false, err
	}
	q.After = cursor(key, end)
	var last [][]byte
	_, err = Search(ctx, f.Name(), q, quote, func(line []byte) bool {
		last = append(last, bytes.Clone(line))
		return true
	})
	if err != nil {
		return end, false, err
	}
	for _, line := range slices.Backward(last) {
		if !emit(line) {
			return end, false, nil
		}
	}
	return end, true, nil
}

func isMoved(f *os.File, path string) bool {
	was, err := f.Stat()
	if err != nil {
		return true
	}
	now, err := os.Stat(path)
	return err == nil && !os.SameFile(was, now)
}
