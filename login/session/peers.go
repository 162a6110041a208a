package session

import (
	"context"
	"slices"
	"sync"
	"time"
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
		Records []*Record              `json:"records,omitempty"`
		Granted bool                   `json:"granted,omitempty"`
		Unknown bool                   `json:"unknown,omitempty"` // the member lacks the record, so it cannot decide
		Pending bool                   `json:"pending,omitempty"` // the claim is not decided yet
		Digest  *[digestBuckets]uint64 `json:"digest,omitempty"`
		Hashes  map[string]uint64      `json:"hashes,omitempty"` // by id
	}
)

const (
	confirmTime = 500 * time.Millisecond // that a change waits for the members, beyond Peers.ExchangeTime
	fetchTime   = time.Second            // that a request waits for a record, likewise
	batchBytes  = 512 << 10              // of records in a message, about; a message may have 1 MiB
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
		a.Hashes = s.hashesIn(q.Buckets)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.route.handsOver {
		return nil
	}
	if q.Root != nil && *q.Root != s.digest.Root() {
		a.Digest = (*[digestBuckets]uint64)(s.digest.Buckets())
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
