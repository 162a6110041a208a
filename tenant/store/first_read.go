package store

import (
	"errors"
	"time"
)

// A process serves nothing before Follow has reported objects for the first time. So the first read decides how long a
// start takes:
//
//	the database    with a file of last known objects    without one
//	works           Follow reports it when it is read    the same
//	is slow         the file, after slowAfter            Follow reports it when it is read
//	is down         the file, at the first failure       Options.Unavailable, after downAfter

const (
	// slowAfter is how long the first read may take before the file is used. It is well below the default for
	// node.upgrade_timeout.
	slowAfter = 15 * time.Second
	// healthyPerSec is the number of objects that earn the first read another second. A database that is merely large
	// delivers more, and reading the file as well would only delay the start.
	healthyPerSec = 50_000
	// downAfter is how long a database that fails is waited for when there is no file.
	downAfter = 5 * time.Second
)

var errSlow = errors.New("the database is slow; until it has been read, the policies are those of policies.json")

// firstRead is the state of a reader that has reported nothing yet.
type firstRead struct {
	began     time.Time
	triedFile bool
	responded bool        // the database has responded to some try
	downAt    time.Time   // when a database that keeps failing counts as down; zero: no try has failed
	down      *time.Timer // calls Options.Unavailable; nil: the database has not failed since it last responded
}

// reportFile reports the last known objects unless anything has been reported, and tells whether it has. It tries once.
func (r *reader) reportFile() bool {
	s := r.s
	if r.reported || r.first.triedFile {
		return false
	}
	r.first.triedFile = true
	if !s.hasLastKnown() && !s.recall() {
		return false
	}
	had := s.allLastKnown()
	s.log.Warn("policies are those of the last snapshot until the database can be read", "count", len(had))
	r.report(had, true)
	r.reported = true
	return true
}

// pageRead is called when so many objects have been read, and more are to come.
func (r *reader) pageRead(objects int) {
	allowed := r.s.slowAfter + time.Duration(objects/healthyPerSec)*time.Second
	if time.Since(r.first.began) > allowed && r.reportFile() {
		r.s.health.reportSlow()
	}
}

// fail notes that a try has failed. One failure in the middle of a long read leaves time for another try.
func (f *firstRead) fail(s *Store) {
	if f.downAt.IsZero() {
		f.downAt = f.began.Add(s.downAfter)
		if f.responded {
			f.downAt = time.Now().Add(s.downAfter)
		}
	}
	if f.down == nil {
		f.down = time.AfterFunc(time.Until(f.downAt), s.giveUp)
	}
}

// respond notes that the database has responded. It does not count as down before this try has failed, too.
func (f *firstRead) respond() {
	f.responded = true
	f.stop()
}

func (f *firstRead) stop() {
	if f.down != nil {
		f.down.Stop()
		f.down = nil
	}
}
