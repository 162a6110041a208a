package store

import "time"

// serverTime is what the clock of the database has shown, and when this process read it.
type serverTime struct{ shown, readAt time.Time }

// noteClock keeps the time of the database; 0: there is none.
func (s *Store) noteClock(unixMS int64) {
	if unixMS == 0 {
		s.clock.Store(nil)
		return
	}
	s.clock.Store(&serverTime{shown: time.UnixMilli(unixMS), readAt: time.Now()})
}

// Clock returns the time by the clock of the database. It is known while [Store.Follow] can read PostgreSQL.
func (s *Store) Clock() (now time.Time, known bool) {
	last := s.clock.Load()
	if last == nil {
		return time.Time{}, false
	}
	// The bound keeps a jump of this machine's monotonic clock out of the database's time.
	const maxAge = 30 * time.Second
	return last.shown.Add(min(time.Since(last.readAt), maxAge)), true
}
