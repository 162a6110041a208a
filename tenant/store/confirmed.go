package store

import (
	"context"
	"slices"
	"time"

	"sluice/internal/wait"
)

// An operator who is told that a key is revoked relies on that, also if the server fails before any node has read the
// change back. So the process that has made a change keeps it until Follow has read it.

func (s *Store) setFollowing(following bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.following = following
	s.confirmed = nil
}

// noteConfirmed keeps the objects of a transaction that was committed.
func (s *Store) noteConfirmed(objects []Object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.following {
		s.confirmed = append(s.confirmed, objects...)
		s.written.Add(1)
	}
}

// ownChangesTimeout is how long [Store.AwaitOwnChanges] waits at most.
const ownChangesTimeout = time.Second

// AwaitOwnChanges waits a short time until [Store.Follow] has reported the changes that this process has written, so
// that an operator reads in the node's memory what it has just changed.
func (s *Store) AwaitOwnChanges(ctx context.Context) {
	written := s.written.Load()
	ctx, cancel := context.WithTimeout(ctx, ownChangesTimeout)
	defer cancel()
	for range wait.Poll(ctx, 2*time.Millisecond) {
		if s.followed.Load() >= written {
			return
		}
	}
}

// unreadConfirmed returns the number of objects that are kept. A read that begins afterwards includes them.
func (s *Store) unreadConfirmed() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.confirmed)
}

// takeConfirmed forgets the first n objects. It returns those that add a restriction to what is known, and take none
// away.
func (s *Store) takeConfirmed(n int) (stricter []Object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.confirmed[:n] {
		known, ok := s.known(o.key())
		if !ok {
			known = Object{Kind: o.Kind, ID: o.ID}
		}
		if o.Revision > known.Revision && known.undoes(&o) && !o.undoes(&known) {
			stricter = append(stricter, o)
		}
	}
	s.confirmed = slices.Delete(s.confirmed, 0, n)
	return stricter
}
