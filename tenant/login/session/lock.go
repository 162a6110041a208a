package session

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	// LockTTL is how long a lock lasts. Its holder must replace or end the session before that.
	LockTTL = 30 * time.Second
	// arbiters is how many nodes are asked for a lock. Two contenders need to reach only one of them in common.
	arbiters = 3
	// joinTime is how long after its start a node that sees no member waits for one. What it has read from its file may
	// be old.
	joinTime = 3 * time.Second
)

// lock is the right to write the version after Version.
type lock struct {
	ID      string    `json:"id"`
	Version uint64    `json:"version"`
	Holder  string    `json:"holder"`
	Until   time.Time `json:"until,omitzero"` // by the arbiter's clock
}

// excludes reports whether l keeps the wanted lock from being granted.
func (l *lock) excludes(wanted *lock, now time.Time) bool {
	return l.Version >= wanted.Version && l.Holder != wanted.Holder && now.Before(l.Until)
}

// NewHolder returns a name for the holder of a lock. Trying again under the same name keeps what was granted.
func NewHolder() string { return rand.Text() }

// TryLock reports whether the holder alone may replace or end this version of the session. After false, another holder
// has the lock, or the record has changed. There is no unlock: the next version releases the lock, or it expires.
// The attempt outlasts ctx, because arbiters that had granted the lock would keep it for a holder that has given up.
func (s *Session) TryLock(ctx context.Context, version uint64, holder string) bool {
	return s.store.lockEverywhere(context.WithoutCancel(ctx), &lock{ID: s.Record().ID, Version: version, Holder: holder})
}

// lockEverywhere asks the arbiters one after the other. All contenders ask in the same order and stop at a refusal, so
// one of them gets through.
func (s *Store) lockEverywhere(ctx context.Context, l *lock) bool {
	via := s.currentRoute(ctx)
	if via.handsOver {
		return via.peers != nil && s.lockAtSuccessor(ctx, via.peers, l)
	}
	granted := 0
	for _, name := range s.arbiterOrder(via.peers, l.ID) {
		req := &Request{Lock: l}
		var resp *Response
		if name == s.o.Node {
			resp = s.Handle(ctx, req)
		} else {
			resp = via.peers.Ask(ctx, name, req)
		}
		if s.currentRoute(ctx) != via {
			return s.lockEverywhere(ctx, l) // after a handover, silence does not mean that the member is gone
		}
		if resp == nil || resp.Unknown {
			continue
		}
		s.store(resp.Records)
		if !resp.Granted {
			return false
		}
		granted++
		if granted == arbiters {
			break
		}
	}
	return ctx.Err() == nil
}

// arbiterOrder returns the names of all nodes in the order in which they are asked about a session. peers may be nil.
func (s *Store) arbiterOrder(peers Peers, id string) []string {
	names := []string{s.o.Node}
	if peers != nil {
		for len(peers.Names()) == 0 && time.Since(s.started) < joinTime {
			time.Sleep(joinTime / 100)
		}
		names = append(names, peers.Names()...)
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Compare(xxhash.Sum64String(id+a), xxhash.Sum64String(id+b))
	})
	return names
}

// grantLocked decides about a lock as an arbiter. A contender that is behind gets the record that it has missed.
func (s *Store) grantLocked(l *lock) *Response {
	x := s.session(l.ID)
	if x == nil {
		return &Response{Unknown: true}
	}
	if r := x.Record(); r.Ended || r.Version > l.Version {
		return &Response{Records: []*Record{r}}
	}
	now := time.Now()
	if x.lock.excludes(l, now) {
		return new(Response)
	}
	x.lock = lock{ID: l.ID, Version: l.Version, Holder: l.Holder, Until: now.Add(LockTTL)}
	return &Response{Granted: true}
}
