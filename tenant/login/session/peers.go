package session

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Peers are the other members of the cluster. All methods are called concurrently.
type Peers interface {
	// Names returns the members that may respond. It does not block.
	Names() []string
	// Ask returns what the member's [Store.Handle] returns, or nil if it does not respond in time or ctx ends. The
	// request is sent even then.
	Ask(ctx context.Context, name string, req *Request) *Response
	// ExchangeTime returns how long the network takes for a request to the member and its response. It does not block.
	ExchangeTime(name string) time.Duration
}

// Request and Response go between nodes as JSON. Members can be added, but never changed or removed.
type (
	Request struct {
		Put     []*Record `json:"put,omitempty"`
		IDs     []string  `json:"ids,omitempty"`     // asks for these records
		Secrets bool      `json:"secrets,omitempty"` // asks for those of the secrets
		Lock    *lock     `json:"claim,omitempty"`
		Root    *uint64   `json:"root,omitempty"`    // asks for the digest, if it has another root
		Buckets []byte    `json:"buckets,omitempty"` // asks for the hashes of the records in these
	}
	Response struct {
		Records []*Record              `json:"records,omitempty"`
		Granted bool                   `json:"granted,omitempty"`
		Unknown bool                   `json:"unknown,omitempty"` // the member lacks the record, so it cannot decide
		Pending bool                   `json:"pending,omitempty"` // the lock is not decided yet
		Digest  *[digestBuckets]uint64 `json:"digest,omitempty"`
		Hashes  map[string]uint64      `json:"hashes,omitempty"` // by id
	}
)

const (
	confirmTime = 500 * time.Millisecond // that a change waits for the members, beyond Peers.ExchangeTime
	fetchTime   = time.Second            // that a request waits for a record, likewise
	batchBytes  = 512 << 10              // of records in a message, about; a message may have 1 MiB
)

// Handle responds to a request of another member. It does not wait. It returns nil after [Store.Pause], because the
// successor would not know what this process has confirmed.
func (s *Store) Handle(_ context.Context, req *Request) *Response {
	s.store(req.Put)
	resp := new(Response)
	for _, id := range req.IDs {
		if x := s.session(id); x != nil {
			resp.Records = append(resp.Records, x.Record())
		}
	}
	if req.Secrets {
		resp.Records = s.secretRecords()
	}
	resp.Records = firstBatch(resp.Records)
	if len(req.Buckets) > 0 {
		resp.Hashes = s.hashesIn(req.Buckets)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.route.handsOver {
		return nil
	}
	if req.Root != nil && *req.Root != s.digest.Root() {
		resp.Digest = (*[digestBuckets]uint64)(s.digest.Buckets())
	}
	if req.Lock != nil {
		return s.grantLocked(req.Lock)
	}
	return resp
}

// firstBatch returns as many records as fit into a message.
func firstBatch(list []*Record) []*Record {
	size := 0
	for i, r := range list {
		size += 1024 + len(r.Sealed)*4/3 // in base64
		if size > batchBytes && i > 0 {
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
			resp := peers.Ask(soon, name, &Request{Put: batch})
			cancel()
			if resp == nil {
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

// fetch stores the records that the members return for a request. Callers with the same key share one request,
// which goes on when they have gone.
func (s *Store) fetch(ctx context.Context, key string, req *Request) {
	ctx = context.WithoutCancel(ctx)
	_, _, _ = s.fetches.Do(key, func() (any, error) {
		return s.eachPeer(ctx, func(peers Peers, name string) bool {
			soon, cancel := context.WithTimeout(ctx, fetchTime+peers.ExchangeTime(name))
			defer cancel()
			resp := peers.Ask(soon, name, req)
			if resp != nil {
				s.store(resp.Records)
			}
			return resp != nil
		}), nil
	})
}
