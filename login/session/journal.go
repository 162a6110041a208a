package session

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"sluice/telemetry"
)

// The file of a store is a journal with one record on each line, in any order. A change is appended before it is
// confirmed, so it survives a crash of the process. It reaches the disk within a second.

// readJournal merges the records of the file that this store has not read yet.
func (s *Store) readJournal() error {
	err := s.journal.Read(func(line []byte) error {
		r := new(Record)
		if json.Unmarshal(line, r) == nil { // otherwise the line is empty, or a crash has torn it
			s.merge(r)
		}
		return nil
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the sessions: %w", err)
	}
	return nil
}

// appendToJournal writes records. After a failure, sessions go on in memory, and the next compaction writes them.
func (s *Store) appendToJournal(list []*Record) {
	if err := s.journal.Append(list); err != nil {
		s.warnUnsaved(err)
	}
}

// compactJournal rewrites the file if it lacks changes, or has more than twice as many lines as there are records.
func (s *Store) compactJournal(records int) {
	stats := s.journal.Stats()
	if !stats.Stale && stats.Lines <= 2*records+100 {
		return
	}
	all := func() []*Record { return s.records(func(*Record) bool { return true }) }
	if err := s.journal.Compact(all); err != nil {
		s.warnUnsaved(err)
		return
	}
	s.warnedUnsaved.Store(false)
}

// warnUnsaved logs the first failure since the file was complete.
func (s *Store) warnUnsaved(err error) {
	if s.warnedUnsaved.CompareAndSwap(false, true) {
		s.o.Log.Warn("sessions are not saved; they would not survive a restart or an upgrade",
			telemetry.KeyFile, s.o.Path, telemetry.KeyError, err)
	}
}

func (s *Store) closeJournal() error {
	s.journal.Freeze() // requests that are still in flight must not open the file again
	s.journal.Sync()
	return s.journal.Close()
}
