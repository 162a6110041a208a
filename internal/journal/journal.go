// Package journal stores a changing set of records in one file, as JSON Lines. Changes are appended, and from time to
// time the owner compacts the file: it is replaced atomically by one that has only the current records. The owner
// decides what a record means, and when to sync and to compact.
//
// # Invariants
//
//  1. A record survives a crash of the process once Append has returned nil, and a power failure after Sync.
//  2. A last line without a newline is not read: a crash has torn it, or another process is still writing it. Nothing
//     is ever appended to such a line.
//  3. A compaction loses no record that is appended while it runs.
//  4. After a failed write, as on a full disk, the file is stale until a compaction succeeds.
//
// For records that must be on disk before a request goes on, see the write-ahead log in limiter/journal.
package journal

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"sync"

	"sluice/internal/atomicfile"
)

// mode lets only the owner read the file, because records may contain secrets.
const mode = 0o600

// Journal is a file of records of the type R. It is safe for concurrent use.
type Journal[R any] struct {
	path string

	mu        sync.Mutex    // guards the fields below
	reader    *os.File      // positioned where Read has stopped; nil: not open
	writer    *os.File      // nil: not open
	frozen    bool          // another process writes the file
	unsynced  bool          // something was appended since the last Sync
	compacted bool          // this journal has written the whole file
	tail      *bytes.Buffer // lines appended during the running compaction; nil: none runs
	stats     Stats
}

// Stats help the owner decide when to compact.
type Stats struct {
	Stale          bool  // the file lacks changes
	Lines          int   // read, or written by the last compaction, plus those appended since
	CompactedBytes int64 // size of the file after the last compaction
	AppendedBytes  int64 // since then
}

// New returns the journal at path. It touches no file. With an empty path, the journal stores nothing.
func New[R any](path string) *Journal[R] { return &Journal[R]{path: path} }

// Stats returns the present state.
func (j *Journal[R]) Stats() Stats {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.stats
}

// Read calls each with every complete line, and stops at its first error. A further call continues where the last one
// has stopped, unless the journal was closed or thawed, or the file was replaced. If there is no file, the error is
// [io/fs.ErrNotExist]. each must not call the journal.
func (j *Journal[R]) Read(each func(line []byte) error) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.openReaderLocked(); err != nil {
		return err
	}
	lines := bufio.NewReader(j.reader)
	for {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			// The next call begins at the start of this incomplete line.
			_, err = j.reader.Seek(-int64(len(line)), io.SeekCurrent)
			return err
		}
		if err != nil {
			return err
		}
		j.stats.Lines++
		if err := each(line); err != nil {
			return err
		}
	}
}

// openReaderLocked opens the file, unless the reader already has the one that is at the path now.
func (j *Journal[R]) openReaderLocked() error {
	current, err := os.Stat(j.path)
	if err != nil {
		return err
	}
	if j.reader != nil {
		if opened, err := j.reader.Stat(); err == nil && os.SameFile(opened, current) {
			return nil
		}
	}
	j.closeReaderLocked()
	j.stats.Lines = 0
	j.reader, err = os.Open(j.path)
	return err
}

// Append adds records to the file with one write. A frozen journal discards them.
func (j *Journal[R]) Append(records []R) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.writableLocked() {
		return nil
	}
	err := j.appendLocked(records)
	if err != nil {
		j.stats.Stale = true
		j.closeWriterLocked() // so that the next Append checks for a torn line
	}
	return err
}

func (j *Journal[R]) writableLocked() bool { return j.path != "" && !j.frozen }

func (j *Journal[R]) appendLocked(records []R) error {
	var lines bytes.Buffer
	if err := encode(&lines, records); err != nil {
		return err
	}
	if j.tail != nil {
		j.tail.Write(lines.Bytes())
	}
	j.stats.Lines += len(records)
	j.stats.AppendedBytes += int64(lines.Len())
	j.unsynced = true
	if err := j.openWriterLocked(); err != nil {
		return err
	}
	_, err := j.writer.Write(lines.Bytes())
	return err
}

func (j *Journal[R]) openWriterLocked() (err error) {
	if j.writer != nil {
		return nil
	}
	flags := os.O_RDWR | os.O_APPEND
	if !j.compacted { // if a compacted file has vanished, a new one with only the changes would pass for the whole
		flags |= os.O_CREATE
	}
	j.writer, err = os.OpenFile(j.path, flags, mode)
	if err != nil {
		return err
	}
	return endTornLine(j.writer)
}

// endTornLine appends a newline to a file whose last line has none.
func endTornLine(f *os.File) error {
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	var last [1]byte
	if _, err := f.ReadAt(last[:], info.Size()-1); err != nil {
		return err
	}
	if last[0] == '\n' {
		return nil
	}
	_, err = f.WriteString("\n")
	return err
}

func encode[R any](w io.Writer, records []R) error {
	lines := json.NewEncoder(w)
	for _, r := range records {
		if err := lines.Encode(r); err != nil {
			return err
		}
	}
	return nil
}

// Overwrite replaces lines in their places, which needs no room on most file systems. replacement returns nil for a line
// that stays, and must not call the journal. A record must not be longer than the line that it replaces. The changes
// are on disk when Overwrite returns nil.
func (j *Journal[R]) Overwrite(replacement func(line []byte) *R) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.writableLocked() {
		return nil
	}
	f, err := os.OpenFile(j.path, os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewReader(f)
	var offset int64
	for {
		// A last line without a newline counts, because the next Append gives it one.
		line, readErr := lines.ReadBytes('\n')
		text := bytes.TrimSuffix(line, []byte("\n"))
		if r := replacement(text); r != nil {
			if err := writeOver(f, offset, len(text), r); err != nil {
				return err
			}
		}
		if errors.Is(readErr, io.EOF) {
			return f.Sync()
		}
		if readErr != nil {
			return readErr
		}
		offset += int64(len(line))
	}
}

// writeOver writes a record over length bytes of f, and fills the rest of them with spaces.
func writeOver(f *os.File, offset int64, length int, record any) error {
	text, err := json.Marshal(record)
	if err != nil {
		return err
	}
	if len(text) > length {
		return errors.New("the record is longer than the line that it replaces")
	}
	text = append(text, bytes.Repeat([]byte(" "), length-len(text))...)
	_, err = f.WriteAt(text, offset)
	return err
}

// Sync flushes what was appended to the disk. Append does not wait for it.
func (j *Journal[R]) Sync() {
	j.mu.Lock()
	writer, unsynced := j.writer, j.unsynced
	j.unsynced = false
	j.mu.Unlock()
	if writer != nil && unsynced {
		_ = writer.Sync() // a full disk fails the next Append, too
	}
}

// Compact replaces the file with the records that current returns, and syncs it. Append is not blocked while they are
// collected and written. Compact does nothing if the journal is frozen, or another compaction runs.
func (j *Journal[R]) Compact(current func() []R) error {
	if !j.beginCompaction() {
		return nil
	}
	records := current()
	next, err := writeReplacement(j.path, records)

	j.mu.Lock()
	defer j.mu.Unlock()
	tail := j.tail.Bytes()
	j.tail = nil
	if err == nil {
		err = j.replaceLocked(next, len(records), tail)
	}
	if err != nil {
		j.stats.Stale = true
	}
	return err
}

func (j *Journal[R]) beginCompaction() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.writableLocked() || j.tail != nil {
		return false
	}
	j.tail = new(bytes.Buffer)
	return true
}

// writeReplacement writes the records to a file that can replace the one at path.
func writeReplacement[R any](path string, records []R) (*atomicfile.File, error) {
	next, err := atomicfile.Create(path, mode)
	if err != nil {
		return nil, err
	}
	w := bufio.NewWriter(next)
	err = encode(w, records)
	if err == nil {
		err = w.Flush()
	}
	if err != nil {
		next.Abort()
		return nil, err
	}
	return next, nil
}

// replaceLocked adds the tail to next, which has so many lines, and puts it in place of the file.
func (j *Journal[R]) replaceLocked(next *atomicfile.File, lines int, tail []byte) error {
	if j.frozen { // since the compaction began
		next.Abort()
		return nil
	}
	_, writeErr := next.Write(tail)
	size, seekErr := next.Seek(0, io.SeekCurrent)
	if err := errors.Join(writeErr, seekErr); err != nil {
		next.Abort()
		return err
	}
	if err := next.Commit(); err != nil {
		return err
	}
	j.closeWriterLocked()
	j.compacted = true
	j.stats = Stats{Lines: lines + bytes.Count(tail, []byte("\n")), CompactedBytes: size}
	return nil
}

// Freeze leaves the file to another process: until Thaw, Append and Compact write nothing.
func (j *Journal[R]) Freeze() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.frozen = true
}

// Thaw lets this process write the file, and ends its reading. stale says that the file lacks changes.
func (j *Journal[R]) Thaw(stale bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.closeReaderLocked()
	j.frozen = false
	if stale {
		j.stats.Stale = true
	}
}

// Close closes the file without a sync. A later Read or Append opens the file that is at the path then.
func (j *Journal[R]) Close() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.closeReaderLocked()
	return j.closeWriterLocked()
}

func (j *Journal[R]) closeReaderLocked() {
	if j.reader != nil {
		j.reader.Close()
		j.reader = nil
	}
}

func (j *Journal[R]) closeWriterLocked() error {
	if j.writer == nil {
		return nil
	}
	err := j.writer.Close()
	j.writer = nil
	return err
}
