package session

import (
	"context"
	"slices"
	"sync"
	"time"

	"sluice/internal/wait"
)

// Peers are the other members of the cluster. All methods are called concurrently.
type Peers interface {
	// Names returns the members that may answer. It does not block.
	Names() []string
	// Ask returns what the member's [Store.Answer] returns, or nil if it does not answer in time or ctx ends. The
	// question is sent even then.
	Ask(ctx context.Context, name string, q *Question) *Answer
	// ExchangeTime returns how long the network takes for a question to the member and its answer. It does not block.
	ExchangeTime(name string) time.Duration
}

// Question and Answer go between nodes as JSON. Members can be added, but never changed or removed.
type (
	Question struct {
		Put     []*Record `json:"put,omitempty"`
		IDs     []string  `json:"ids,omitempty"`     // asks for these records
		Secrets bool      `json:"secrets,omitempty"` // asks for those of the secrets
		Claim   *claim    `json:"claim,omitempty"`
		Root    *uint64   `json:"root,omitempty"`    // asks for the digest, if it has another root
		Buckets []byte    `json:"buckets,omitempty"` // asks for the hashes of the records in these
	}
	Answer struct {
		Records []*Record         `json:"records,omitempty"`
		Granted bool              `json:"granted,omitempty"`
		Unknown bool              `json:"unknown,omitempty"` // the member lacks the record, so it cannot decide
		Pending bool              `json:"pending,omitempty"` // the claim is not decided yet
		Digest  *digest           `json:"digest,omitempty"`
		Hashes  map[string]uint64 `json:"hashes,omitempty"` // by id
	}
)

// digest has the hashes of all records, combined by bucket.
type digest [256]uint64

func (d *digest) root() (root uint64) {
	for _, h := range d {
		root ^= h
	}
	return root
}

const (
	confirmTime = 500 * time.Millisecond // that a change waits for the members, beyond Peers.ExchangeTime
	fetchTime   = time.Second            // that a request waits for a record, likewise
	batchBytes  = 512 << 10              // of records in a message, about; a message may have 1 MiB
	// At MaxSessions, the hashes of bucketsAtOnce buckets have 150 KiB.
	bucketsAtOnce = 8
)

// Answer answers a question of another member. It does not wait. It returns nil after [Store.Pause], because the
// successor would not know what this process has confirmed.
func (s *Store) Answer(_ context.Context, q *Question) *Answer {
	s.store(q.Put)
	a := new(Answer)
	for _, id := range q.IDs {
		if x := s.session(id); x != nil {
			a.Records = append(a.Records, x.Record())
		}
	}
	if q.Secrets {
		a.Records = s.secretRecords()
	}
	a.Records = firstBatch(a.Records)
	if len(q.Buckets) > 0 {
		a.Hashes = map[string]uint64{}
		for _, r := range s.records(func(r *Record) bool { return slices.Contains(q.Buckets, bucketOf(r.ID)) }) {
			a.Hashes[r.ID] = r.hash()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.route.handsOver {
		return nil
	}
	if own := s.digest; q.Root != nil && *q.Root != own.root() {
		a.Digest = &own
	}
	if q.Claim != nil {
		return s.grantLocked(q.Claim)
	}
	return a
}

// firstBatch returns as many records as fit into a message.
func firstBatch(list []*Record) []*Record {
	size := 0
	for i, r := range list {
		if size += 1024 + len(r.Sealed)*4/3; size > batchBytes && i > 0 {
			return list[:i]
		}
	}
	return list
}

// eachPeer calls f for all members at once, and returns the sorted names of those for which it fails.
func (s *Store) eachPeer(ctx context.Context, f func(peers Peers, name string) bool) (missing []string) {
	peers := s.currentRoute(ctx).peers
	if peers == nil {
		return nil
	}
	var all sync.WaitGroup
	names := slices.Sorted(slices.Values(peers.Names()))
	for i, name := range names {
		all.Go(func() {
			if f(peers, name) {
				names[i] = ""
			}
		})
	}
	all.Wait()
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// put stores records on all nodes, and returns those that did not confirm it in time.
func (s *Store) put(ctx context.Context, list ...*Record) (missing []string) {
	s.store(list)
	return s.send(context.WithoutCancel(ctx), list)
}

func (s *Store) send(ctx context.Context, list []*Record) (missing []string) {
	if len(list) == 0 {
		return nil
	}
	return s.eachPeer(ctx, func(peers Peers, name string) bool {
		for rest := list; len(rest) > 0; {
			batch := firstBatch(rest)
			soon, cancel := context.WithTimeout(ctx, confirmTime+peers.ExchangeTime(name))
			a := peers.Ask(soon, name, &Question{Put: batch})
			cancel()
			if a == nil {
				return false // it fetches the rest when it compares
			}
			rest = rest[len(batch):]
		}
		return true
	})
}

// putLater stores records here, and sends them in the background.
func (s *Store) putLater(list ...*Record) {
	s.store(list)
	s.mu.Lock()
	s.unsent = append(s.unsent, list...)
	s.mu.Unlock()
	s.wake.Send()
}

func (s *Store) sendUnsent(ctx context.Context) {
	s.mu.Lock()
	list := s.unsent
	s.unsent = nil
	s.mu.Unlock()
	s.send(ctx, list)
}

// fetch stores the records with which the members answer a question. Callers with the same key share one question,
// which goes on when they have gone.
func (s *Store) fetch(ctx context.Context, key string, q *Question) {
	ctx = context.WithoutCancel(ctx)
	_, _, _ = s.fetches.Do(key, func() (any, error) {
		return s.eachPeer(ctx, func(peers Peers, name string) bool {
			soon, cancel := context.WithTimeout(ctx, fetchTime+peers.ExchangeTime(name))
			defer cancel()
			a := peers.Ask(soon, name, q)
			if a != nil {
				s.store(a.Records)
			}
			return a != nil
		}), nil
	})
}

// CatchUp fetches what this node has missed from all members. It returns those that did not answer.
func (s *Store) CatchUp(ctx context.Context) (missing []string) {
	return s.eachPeer(ctx, func(peers Peers, name string) bool { return s.pull(ctx, peers, name) })
}

// compare fetches what this node has missed from the member whose turn it is.
func (s *Store) compare(ctx context.Context, turn int) {
	peers := s.currentRoute(ctx).peers
	if peers == nil {
		return
	}
	if names := peers.Names(); len(names) > 0 {
		s.pull(ctx, peers, names[turn%len(names)])
	}
}

// join fetches the sessions as soon as there are members. Otherwise replacing all nodes, one after the other, would
// lose those that nobody has used meanwhile.
func (s *Store) join(ctx context.Context) {
	defer s.caughtUp.Store(true)
	for len(s.o.Peers.Names()) == 0 {
		waited := time.Since(s.started)
		if waited > joinTime {
			s.caughtUp.Store(true)
		}
		// After five minutes, the next change of a session tells this node.
		if wait.Sleep(ctx, 100*time.Millisecond+waited/10) != nil || waited > 5*time.Minute {
			return
		}
	}
	s.CatchUp(ctx)
}

// pull fetches the records that a member has in another state, and reports whether it has answered.
func (s *Store) pull(ctx context.Context, peers Peers, name string) bool {
	s.mu.Lock()
	own := s.digest
	s.mu.Unlock()
	a := peers.Ask(ctx, name, &Question{Root: new(own.root())})
	if a == nil || a.Digest == nil {
		return a != nil
	}
	var buckets []byte
	for i, h := range a.Digest {
		if h != own[i] {
			buckets = append(buckets, byte(i))
		}
	}
	for some := range slices.Chunk(buckets, bucketsAtOnce) {
		if a = peers.Ask(ctx, name, &Question{Buckets: some}); a == nil {
			return false
		}
		var ids []string
		for id, h := range a.Hashes {
			if x := s.session(id); x == nil || x.Record().hash() != h {
				ids = append(ids, id)
			}
		}
		for len(ids) > 0 {
			if a = peers.Ask(ctx, name, &Question{IDs: ids}); a == nil {
				return false
			}
			if len(a.Records) == 0 {
				break
			}
			s.store(a.Records)
			ids = ids[max(0, slices.Index(ids, a.Records[len(a.Records)-1].ID))+1:] // they come in order
		}
	}
	return true
}
