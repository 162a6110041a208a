package auth

import (
	"cmp"
	"errors"
	"time"
)

const (
	// fetchBurst is how many fetches tokens may cause at once. After that they cause one per cool-down.
	fetchBurst = 5

	// absentFor is for how many cool-downs a fetch also counts for the keys that were missed before it. A client that
	// keeps using a token of a removed key must leave fetches for others. A longer time would refuse the tokens of a
	// key that the issuer has published late.
	absentFor = 2

	// maxMissed bounds the keys that are remembered as missed; then all are forgotten.
	maxMissed = 256

	// maxWaiters bounds the requests that wait for one key set at a time.
	maxWaiters = 1024
)

var (
	errNotRunning = errors.New("the key set is not refreshed any more")
	errTooOften   = errors.New("the key is not among the known ones, and the issuer cannot be asked again yet")
	errNoResponse = errors.New("the key is not among the known ones, and the issuer has not answered yet")
)

// keySearch is the search for the key of one token.
type keySearch struct {
	// try reports whether the search ends with this set.
	try func(*keySet) bool
	// name is the same for searches for the same key. try may set it.
	name string
	// unlikely says that the token is probably forged, so that it is worth a fetch only while nobody else asks for one.
	// try may set it.
	unlikely bool

	tried  *keySet
	needed uint64 // the number of the first fetch whose result would have the key; 0: not known yet
}

// search tries the current key set, and fresh ones if the key is not in it. The result is nil if the search has ended
// with a set, or the issuer has not listed the key in a response that was asked for after the key was first missed.
// Otherwise nobody can know whether the key is the issuer's, and the error says why.
//
// It waits for at most the store's Wait. Requests with a known key never wait, and take no lock.
func (s *keySource) search(q *keySearch) error {
	var timeout <-chan time.Time
	for {
		if set := s.set.Load(); set != q.tried {
			q.tried = set
			if q.try(set) {
				return nil
			}
		}
		done, err := s.requestFetch(q)
		if done == nil {
			return err
		}
		if timeout == nil {
			defer s.waiters.Add(-1)
			if s.waiters.Add(1) > maxWaiters {
				return errNoResponse
			}
			timeout = time.After(s.store.opts.Wait)
		}
		select {
		case <-done:
		case <-timeout:
			return errNoResponse
		}
	}
}

// requestFetch returns a channel that is closed when q should try again. It joins a fetch that is in progress or
// requested, or requests a new one. If the search is over, the channel is nil and the error is that of search.
func (s *keySource) requestFetch(q *keySearch) (<-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch set := s.set.Load(); {
	case set != q.tried:
		return s.loaded, nil // it is closed: there are new keys to try
	case set == nil && !isClosed(s.tried):
		return s.tried, nil
	case set == nil:
		return nil, cmp.Or(s.err, errNotRunning)
	}
	now := s.store.opts.Now()
	if q.needed == 0 {
		q.needed = s.neededFetch(q, now)
	}
	switch {
	case s.lastGood >= q.needed:
		return nil, nil
	case !s.running:
		return nil, errNotRunning
	case s.fetching:
		return s.fetchDone, nil
	case s.fetches >= q.needed:
		return nil, s.err
	case s.fetchDone == nil:
		s.scheduleFetch(now)
	}
	if s.askedFor.Sub(now) >= s.store.opts.Wait {
		return nil, errTooOften
	}
	return s.fetchDone, nil
}

// neededFetch returns the number of the first fetch that settles q. One that is in progress may have got its response
// before the issuer added the key. s.mu is held.
func (s *keySource) neededFetch(q *keySearch, now time.Time) uint64 {
	if q.unlikely {
		if s.paidUntil.After(now) {
			return s.fetches
		}
		return s.fetches + 1
	}
	first, known := s.missed[q.name]
	if known && now.Sub(s.record.Fetched) < absentFor*s.cooldown() {
		return first
	}
	if !known {
		if len(s.missed) == maxMissed {
			clear(s.missed)
		}
		s.missed[q.name] = s.fetches + 1
	}
	return s.fetches + 1
}

// scheduleFetch requests a fetch for the earliest time that the bound on fetches allows (GCRA). s.mu is held.
func (s *keySource) scheduleFetch(now time.Time) {
	if s.paidUntil.Before(now) {
		s.paidUntil = now
	}
	s.askedFor = s.paidUntil.Add(-(fetchBurst - 1) * s.cooldown())
	if s.askedFor.Before(s.notBefore) {
		s.askedFor = s.notBefore
	}
	s.paidUntil = s.paidUntil.Add(s.cooldown())
	s.fetchDone = make(chan struct{})
	s.wake.Send()
}

func (s *keySource) cooldown() time.Duration {
	if s.isFile() { // no issuer has to be spared
		return s.store.opts.Cooldown / 100
	}
	return s.store.opts.Cooldown
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
