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
	decided   chan struct{} // closed when the handover has succeeded or failed; nil: none is in progress
}

// currentRoute waits for the result of a handover that is in progress. If ctx ends first, the route has no peers.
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
// [Store.HandedOver]. It returns the argument of [Store.Restore], which has only the locks. The successor has read the
// sessions from the file, so their number does not make the pause longer.
func (s *Store) Pause() []byte {
	s.setRoute(&route{handsOver: true, decided: make(chan struct{})})
	s.journal.Freeze()
	s.mu.Lock()
	defer s.mu.Unlock()
	locks, now := []lock{}, time.Now()
	for _, own := range s.people {
		for _, x := range own {
			if now.Before(x.lock.Until) {
				locks = append(locks, x.lock)
			}
		}
	}
	return must.JSON(locks)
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
	var locks []lock
	if err := json.Unmarshal(text, &locks); err != nil {
		return err
	}
	if err := s.readJournal(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range locks {
		if x := s.session(l.ID); x != nil {
			x.lock = l
		}
	}
	s.workLocked()
	return nil
}

// ExportUnsaved sends the records that the file lacks, for [Store.RestoreUnsaved]. It is called after [Store.Pause].
func (s *Store) ExportUnsaved(send func([]byte) error) error {
	var list []*Record
	s.mu.Lock()
	for id := range s.unsaved.ids {
		if x := s.session(id); x != nil {
			list = append(list, x.Record())
		}
	}
	s.mu.Unlock()
	for len(list) > 0 {
		batch := firstBatch(list)
		if err := send(must.JSON(batch)); err != nil {
			return err
		}
		list = list[len(batch):]
	}
	return nil
}

// RestoreUnsaved merges a piece of the predecessor's ExportUnsaved. The records wait in memory for [Store.TakeOver].
func (s *Store) RestoreUnsaved(piece []byte) error {
	var list []*Record
	if err := json.Unmarshal(piece, &list); err != nil {
		return err
	}
	s.store(list)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inherited = append(s.inherited, list...)
	return nil
}

// TakeOver makes a successor write the file, beginning with what its predecessor could not write.
func (s *Store) TakeOver() {
	s.journal.Thaw(false)
	s.mu.Lock()
	list := s.inherited
	s.inherited = nil
	s.mu.Unlock()
	if len(list) > 0 {
		s.appendToJournal(list)
	}
}

// requestPrefix begins the predecessor's requests about sessions. No request of the limiter begins with a zero.
const requestPrefix = "\x00sessions"

// HandedOver makes the successor this process's only peer while it drains.
func (s *Store) HandedOver(ask func([]byte) ([]byte, error)) {
	s.setRoute(&route{handsOver: true, peers: successor(ask)})
}

// successor implements [Peers] with a function that reaches [Store.HandlePredecessor].
type successor func([]byte) ([]byte, error)

func (successor) Names() []string { return []string{"successor"} }

func (successor) ExchangeTime(string) time.Duration { return 0 }

func (s successor) Ask(_ context.Context, _ string, req *Request) (resp *Response) {
	text, err := s(append([]byte(requestPrefix), must.JSON(req)...))
	if err != nil || json.Unmarshal(text, &resp) != nil {
		return nil
	}
	return resp
}

// lockAtSuccessor has the successor take the lock in the cluster.
func (s *Store) lockAtSuccessor(ctx context.Context, peers Peers, l *lock) bool {
	for {
		resp := peers.Ask(ctx, "", &Request{Lock: l})
		if resp == nil {
			return false
		}
		s.store(resp.Records)
		if !resp.Pending {
			return resp.Granted
		}
		if wait.Sleep(ctx, 5*time.Millisecond) != nil {
			return false
		}
	}
}

// HandlePredecessor returns a function that handles the predecessor's requests about sessions, and leaves the rest to
// others. It never waits for the cluster, because requests about limits would wait behind it.
func (s *Store) HandlePredecessor(others func([]byte) ([]byte, error)) func([]byte) ([]byte, error) {
	return func(text []byte) ([]byte, error) {
		own, ok := bytes.CutPrefix(text, []byte(requestPrefix))
		if !ok {
			return others(text)
		}
		req := new(Request)
		if err := json.Unmarshal(own, req); err != nil {
			return nil, err
		}
		if req.Lock != nil {
			return json.Marshal(s.relayLock(req.Lock))
		}
		s.putLater(req.Put...)
		return json.Marshal(s.Handle(s.life, req))
	}
}

// relayLock begins to take a lock for the predecessor, or returns the result once there is one.
func (s *Store) relayLock(l *lock) *Response {
	result, known := s.relayed.LoadOrStore(l.Holder, &Response{Pending: true})
	resp := result.(*Response)
	if !resp.Pending {
		s.relayed.Delete(l.Holder)
	}
	if !known {
		s.Go(func(ctx context.Context) {
			resp := &Response{Granted: s.lockEverywhere(ctx, l)}
			if x := s.session(l.ID); x != nil {
				resp.Records = []*Record{x.Record()}
			}
			s.relayed.Store(l.Holder, resp)
		})
	}
	return resp
}
