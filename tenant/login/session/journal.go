package session

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"sluice/telemetry"
)

// The file of a store is a journal with one record on each line, in any order. A change is appended before it is
// confirmed, so it survives a crash of the process. It reaches the disk within a second. An end that
// finds no room is written over the lines of its session.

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

// unsaved is what the file lacks.
type unsaved struct {
	ids    map[string]bool // of the records
	err    error           // why; nil: it lacks nothing
	endErr error           // why it has a session that has ended; nil: it has none
}

// appendToJournal writes records. After a failure, sessions go on in memory, and the next compaction writes them.
func (s *Store) appendToJournal(list []*Record) {
	err := s.journal.Append(list)
	if err == nil {
		return
	}
	endErr := s.overwriteEnded(list)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsaved.endErr = cmp.Or(s.unsaved.endErr, endErr)
	s.markUnsavedLocked(list, err)
}

// overwriteEnded writes the ends among records over the lines of their sessions.
func (s *Store) overwriteEnded(list []*Record) error {
	ends := map[string]*Record{}
	for _, r := range list {
		if r.Ended {
			ends[r.ID] = r
		}
	}
	if len(ends) == 0 {
		return nil
	}
	return s.journal.Overwrite(func(line []byte) **Record {
		id, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte(`{"id":"`)), []byte(`"`)) // spares parsing the others
		end := ends[string(id)]
		var was Record
		if end == nil || json.Unmarshal(line, &was) != nil || was.Version == 0 {
			return nil
		}
		return &end
	})
}

// markUnsavedLocked notes that the file lacks records, and logs the first failure since it was complete.
func (s *Store) markUnsavedLocked(list []*Record, err error) {
	if s.unsaved.err == nil {
		s.unsaved.ids = map[string]bool{}
		s.o.Log.Warn("sessions are not saved; new ones would not survive a restart",
			telemetry.KeyFile, s.o.Path, telemetry.KeyError, err)
	}
	s.unsaved.err = err
	for _, r := range list {
		s.unsaved.ids[r.ID] = true
	}
}

// compactJournal rewrites the file if it lacks changes, or has more than twice as many lines as there are records.
func (s *Store) compactJournal(records int) {
	stats := s.journal.Stats()
	if !stats.Stale && stats.Lines <= 2*records+100 && s.Trouble() == nil {
		return
	}
	err := s.journal.Compact(func() []*Record { return s.records(func(*Record) bool { return true }) })
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.markUnsavedLocked(nil, err)
	} else if !s.journal.Stats().Stale {
		s.unsaved = unsaved{}
	}
}

// Trouble returns why the file lacks changes, or nil.
func (s *Store) Trouble() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.unsaved.endErr != nil:
		return fmt.Errorf("sessions are not saved, and ended ones would return with a restart: %w", s.unsaved.endErr)
	case s.unsaved.err != nil:
		return fmt.Errorf("sessions are not saved, and new ones would not survive a restart: %w", s.unsaved.err)
	}
	return nil
}

// EndsSaved returns an error if a session that has ended would return with a restart of this node.
func (s *Store) EndsSaved() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unsaved.endErr
}

func (s *Store) closeJournal() error {
	if s.Trouble() != nil {
		s.sweep() // there may be room again
	}
	s.journal.Freeze() // requests that are still in flight must not open the file again
	s.journal.Sync()
	return s.journal.Close()
}
