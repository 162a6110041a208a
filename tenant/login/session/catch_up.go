package session

import (
	"context"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"sluice/internal/wait"
)

const (
	digestBuckets = 256
	// At MaxSessions, the hashes of bucketsAtOnce buckets have 150 KiB.
	bucketsAtOnce = 8
)

func bucketOf(id string) uint8 { return uint8(xxhash.Sum64String(id)) }

// hashesIn returns the hashes of the records in these buckets, by id.
func (s *Store) hashesIn(buckets []byte) map[string]uint64 {
	hashes := map[string]uint64{}
	for _, r := range s.records(func(r *Record) bool { return slices.Contains(buckets, bucketOf(r.ID)) }) {
		hashes[r.ID] = r.hash()
	}
	return hashes
}

// CatchUp fetches what this node has missed from all members. It returns those that did not respond.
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

// pull fetches the records that a member has in another state, and reports whether it has responded. It narrows them
// down from the root of the digest to its buckets, and then to the hashes of single records.
func (s *Store) pull(ctx context.Context, peers Peers, name string) bool {
	ask := func(req *Request) *Response { return peers.Ask(ctx, name, req) }
	s.mu.Lock()
	root := s.digest.Root()
	s.mu.Unlock()
	resp := ask(&Request{Root: &root})
	if resp == nil {
		return false
	}
	if resp.Digest == nil {
		return true // the roots are equal
	}
	for buckets := range slices.Chunk(s.differingBuckets(resp.Digest), bucketsAtOnce) {
		resp := ask(&Request{Buckets: buckets})
		if resp == nil || !s.pullRecords(ask, s.differingIDs(resp.Hashes)) {
			return false
		}
	}
	return true
}

func (s *Store) differingBuckets(theirs *[digestBuckets]uint64) (buckets []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, bucket := range s.digest.Diff(theirs[:]) {
		buckets = append(buckets, byte(bucket))
	}
	return buckets
}

func (s *Store) differingIDs(theirs map[string]uint64) (ids []string) {
	for id, hash := range theirs {
		if x := s.session(id); x == nil || x.Record().hash() != hash {
			ids = append(ids, id)
		}
	}
	return ids
}

// pullRecords fetches records in as many messages as they need, and reports whether the member has responded.
func (s *Store) pullRecords(ask func(*Request) *Response, ids []string) bool {
	for len(ids) > 0 {
		resp := ask(&Request{IDs: ids})
		if resp == nil {
			return false
		}
		if len(resp.Records) == 0 {
			break
		}
		s.store(resp.Records)
		last := resp.Records[len(resp.Records)-1] // they come in the order of ids
		done := max(0, slices.Index(ids, last.ID)) + 1
		ids = ids[done:]
	}
	return true
}
