package session

import (
	"bytes"
	"context"
	"encoding/json"
	"time"

	"sluice/internal/must"
	"sluice/internal/wait"
)

// route says whom this process asks. It is replaced as a whole.
type route struct {
	peers     Peers         // nil: nobody
	handsOver bool          // another process is, or is about to be, the member
	decided   chan struct{} // closed when the handover has succeeded or failed; nil: none is under way
}

// currentRoute waits for the result of a handover that is under way. If ctx ends first, the route has no peers.
func (s *Store) currentRoute(ctx context.Context) *route {
	for {
		s.mu.Lock()
		r := s.route
		s.mu.Unlock()
		if r.decided == nil || wait.For(ctx, r.decided) != nil {
			return r
		}
	}
}

func (s *Store) setRoute(r *route) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.route.decided != nil {
		close(s.route.decided)
	}
	s.route = r
}

// Pause begins a handover: the store leaves the file to the successor, and changes wait for [Store.Resume] or
// [Store.HandedOver]. It returns the argument of [Store.Restore], which has only the claims. The successor has read the
// sessions from the file, so their number does not make the pause longer.
func (s *Store) Pause() []byte {
	s.setRoute(&route{handsOver: true, decided: make(chan struct{})})
	s.journal.Freeze()
	s.mu.Lock()
	defer s.mu.Unlock()
	claims, now := []claim{}, time.Now()
	for _, own := range s.people {
		for _, x := range own {
			if now.Before(x.claim.Until) {
				claims = append(claims, x.claim)
			}
		}
	}
	return must.JSON(claims)
}

// Resume continues after a handover that has failed.
func (s *Store) Resume() error {
	s.journal.Thaw(true)
	s.setRoute(&route{peers: s.o.Peers})
	s.sweep() // writes what has changed meanwhile
	return nil
}

// Restore reads the result of the predecessor's Pause, and what it has added to the file since [New].
func (s *Store) Restore(text []byte) error {
	var claims []claim
	if err := json.Unmarshal(text, &claims); err != nil {
		return err
	}
	if err := s.readJournal(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range claims {
		if x := s.session(c.ID); x != nil {
			x.claim = c
		}
	}
	s.workLocked()
	return nil
}

// TakeOver makes a successor write the file.
func (s *Store) TakeOver() { s.journal.Thaw(false) }

// questionMark begins the predecessor's questions about sessions. No question of the limiter begins with a zero.
const questionMark = "\x00sessions"

// HandedOver makes the successor this process's only peer while it drains. ask is nil if the successor is of a version
// without such sessions.
func (s *Store) HandedOver(ask func([]byte) ([]byte, error)) {
	r := &route{handsOver: true}
	if ask != nil {
		r.peers = successor(ask)
	}
	s.setRoute(r)
}

// successor implements [Peers] with a function that reaches [Store.AnswerPredecessor].
type successor func([]byte) ([]byte, error)

func (successor) Names() []string { return []string{"successor"} }

func (successor) ExchangeTime(string) time.Duration { return 0 }

func (s successor) Ask(_ context.Context, _ string, q *Question) (a *Answer) {
	text, err := s(append([]byte(questionMark), must.JSON(q)...))
	if err != nil || json.Unmarshal(text, &a) != nil {
		return nil
	}
	return a
}

// claimAtSuccessor has the successor claim in the cluster.
func (s *Store) claimAtSuccessor(ctx context.Context, peers Peers, c *claim) bool {
	for {
		a := peers.Ask(ctx, "", &Question{Claim: c})
		if a == nil {
			return false
		}
		if s.store(a.Records); !a.Pending {
			return a.Granted
		}
		if wait.Sleep(ctx, 5*time.Millisecond) != nil {
			return false
		}
	}
}

// AnswerPredecessor returns a function that answers the predecessor's questions about sessions, and leaves the rest to
// others. It never waits for the cluster, because questions about limits would wait behind it.
func (s *Store) AnswerPredecessor(others func([]byte) ([]byte, error)) func([]byte) ([]byte, error) {
	return func(text []byte) ([]byte, error) {
		own, ok := bytes.CutPrefix(text, []byte(questionMark))
		if !ok {
			return others(text)
		}
		q := new(Question)
		if err := json.Unmarshal(own, q); err != nil {
			return nil, err
		}
		if q.Claim != nil {
			return json.Marshal(s.relayClaim(q.Claim))
		}
		s.putLater(q.Put...)
		return json.Marshal(s.Answer(s.life, q))
	}
}

// relayClaim begins to claim for the predecessor, or returns the result once there is one.
func (s *Store) relayClaim(c *claim) *Answer {
	result, known := s.relayed.LoadOrStore(c.Holder, &Answer{Pending: true})
	a := result.(*Answer)
	if !a.Pending {
		s.relayed.Delete(c.Holder)
	}
	if !known {
		s.Go(func(ctx context.Context) {
			a := &Answer{Granted: s.claimEverywhere(ctx, c)}
			if x := s.session(c.ID); x != nil {
				a.Records = []*Record{x.Record()}
			}
			s.relayed.Store(c.Holder, a)
		})
	}
	return a
}
