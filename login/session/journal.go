package session

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"sync"

	"sluice/internal/atomicfile"
	"sluice/telemetry"
)

// journal is the file of a store: one record in each line, in any order. A change is appended before it is confirmed,
// so it survives a crash of the process. It reaches the disk within a second.
type journal struct {
	path string // "": there is no file
	log  *slog.Logger

	mu      sync.Mutex    // guards the fields below
	reading *os.File      // open until thaw, where read has stopped
	file    *os.File      // nil before the first append
	frozen  bool          // another process writes the file
	lines   int           // in the file
	dirty   bool          // not all lines are on the disk
	stale   bool          // the file lacks changes
	since   *bytes.Buffer // lines appended during a compaction; nil: none is under way
}

// read calls f with the records that it has not read before. It skips lines that a crash has cut off.
func (j *journal) read(f func(*Record)) error {
	if j.path == "" {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	now, err := os.Stat(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if was, _ := j.reading.Stat(); err != nil || was == nil || !os.SameFile(was, now) {
		j.reading.Close()
		j.lines = 0
		if j.reading, err = os.Open(j.path); err != nil {
			return fmt.Errorf("read the sessions: %w", err)
		}
	}
	for lines := bufio.NewReader(j.reading); ; j.lines++ {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) { // the writer may be in the middle of this line
			_, err = j.reading.Seek(-int64(len(line)), io.SeekCurrent)
			return err
		}
		if err != nil {
			return fmt.Errorf("read the sessions: %w", err)
		}
		if r := new(Record); json.Unmarshal(line, r) == nil {
			f(r)
		}
	}
}

func encode(w io.Writer, list []*Record) error {
	lines := json.NewEncoder(w)
	for _, r := range list {
		if err := lines.Encode(r); err != nil {
			return err
		}
	}
	return nil
}

// append writes records. After a failure, sessions go on in memory, and the next compaction writes them.
func (j *journal) append(list []*Record) {
	if j.path == "" {
		return
	}
	var text bytes.Buffer
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.frozen {
		return
	}
	var err error
	if j.file == nil {
		j.file, err = os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		text.WriteByte('\n') // ends a line that was cut off
	}
	if err = errors.Join(err, encode(&text, list)); err == nil {
		_, err = j.file.Write(text.Bytes())
	}
	if j.since != nil {
		j.since.Write(text.Bytes())
	}
	j.lines, j.dirty = j.lines+len(list), true
	j.failedLocked(err)
}

func (j *journal) failedLocked(err error) {
	if err != nil && !j.stale {
		j.log.Warn("sessions are not saved; they would not survive a restart or an upgrade",
			telemetry.KeyFile, j.path, telemetry.KeyError, err)
	}
	j.stale = j.stale || err != nil
}

func (j *journal) sync() {
	j.mu.Lock()
	file, dirty := j.file, j.dirty
	j.dirty = false
	j.mu.Unlock()
	if file != nil && dirty {
		_ = file.Sync() // a full disk fails the next append, too
	}
}

// compact writes the file again if it lacks changes, or has more than twice as many lines as there are records.
func (j *journal) compact(records int, all func() []*Record) {
	j.mu.Lock()
	due := j.path != "" && !j.frozen && j.since == nil && (j.stale || j.lines > 2*records+100)
	if due {
		j.since = new(bytes.Buffer)
	}
	j.mu.Unlock()
	if !due {
		return
	}
	list := all()
	next, err := atomicfile.Create(j.path, 0o600)
	if err == nil {
		w := bufio.NewWriter(next)
		err = errors.Join(encode(w, list), w.Flush())
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	since := j.since.Bytes()
	j.since = nil
	if err == nil {
		_, err = next.Write(since)
	}
	if err == nil && !j.frozen {
		if err = next.Commit(); err == nil {
			j.file.Close()
			j.file, j.lines, j.stale = nil, len(list)+bytes.Count(since, []byte("\n")), false
		}
	} else if next != nil {
		next.Abort()
	}
	j.failedLocked(err)
}

func (j *journal) freeze() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.frozen = true
}

// thaw lets this process write the file. stale says that it lacks changes.
func (j *journal) thaw(stale bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.reading.Close()
	j.reading, j.frozen, j.stale = nil, false, j.stale || stale
}

func (j *journal) close() error {
	j.sync()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.frozen = true
	j.reading.Close()
	if j.file == nil {
		return nil
	}
	return j.file.Close()
}
