package replicated

import (
	"context"
	"fmt"
	"time"
)

// Intervals of Run.
const (
	saveInterval     = time.Second      // between two writes of the file, at least
	maxSweepInterval = 10 * time.Second // between two sweeps, at most
)

// Run reports expired entries to the watchers, within milliseconds of their time, and keeps the
// file up to date. When ctx ends, it saves once more and returns the result of that Save.
func (s *Store) Run(ctx context.Context) error {
	save := time.NewTicker(saveInterval)
	defer save.Stop()
	sweep := time.NewTimer(0)
	defer sweep.Stop()
	failed := false
	for {
		select {
		case <-ctx.Done():
			return s.Save()
		case <-save.C:
			err := s.Save()
			if err != nil && !failed {
				s.log.Warn("replicated entries not saved", "file", s.o.Path, "error", err)
			}
			failed = err != nil
			if failed {
				s.unsaved.Fail(fmt.Errorf("a restart would lose new bans and other replicated state: %w", err))
			}
		case <-s.dueSooner:
			sweep.Reset(s.untilSweep())
		case <-sweep.C:
			s.Sweep()
			sweep.Reset(s.untilSweep())
		}
	}
}

// Trouble returns why the file could not be written lately, or nil.
func (s *Store) Trouble() error { return s.unsaved.Trouble() }

// untilSweep returns the time until the next sweep.
func (s *Store) untilSweep() time.Duration {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return time.Duration(min(max(s.due-s.nowMS(), 1), maxSweepInterval.Milliseconds())) * time.Millisecond
}

// Freeze makes the store refuse Set and Delete, and stop writing the file, because another process of this
// node writes the entries. Merge and Restore still work, so that readers see the changes that the other
// process passes on.
func (s *Store) Freeze() { s.freeze(true) }

// Thaw reverses Freeze. The next Save always writes the file, because another process may have written it
// in the meantime.
func (s *Store) Thaw() { s.freeze(false) }

// Frozen reports whether another process of this node writes the entries.
func (s *Store) Frozen() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.frozen
}

func (s *Store) freeze(yes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozen = yes
	s.dirty = true
}
