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
	// ClaimTime is how long a claim holds. Its holder must replace or end the session before that.
	ClaimTime = 30 * time.Second
	// arbiters is how many nodes are asked for a claim. Two claimants need to reach only one of them in common.
	arbiters = 3
	// joinTime is how long after its start a node that sees no member waits for one. What it has read from its file may
	// be old.
	joinTime = 3 * time.Second
)

// claim is the right to write the version after Version.
type claim struct {
	ID      string    `json:"id"`
	Version uint64    `json:"version"`
	Holder  string    `json:"holder"`
	Until   time.Time `json:"until,omitzero"` // by the arbiter's clock
}

// NewHolder returns a name for one who claims. Trying again under the same name keeps what was granted.
func NewHolder() string { return rand.Text() }

// Claim reports whether the holder alone may replace or end this version of the session. After false, another one has
// the claim, or the record has changed.
func (s *Session) Claim(ctx context.Context, version uint64, holder string) bool {
	return s.store.claimEverywhere(ctx, &claim{ID: s.Record().ID, Version: version, Holder: holder})
}

// claimEverywhere asks the arbiters one after the other. All claimants ask in the same order and stop at a refusal, so
// one of them gets through.
func (s *Store) claimEverywhere(ctx context.Context, c *claim) bool {
	via := s.currentRoute(ctx)
	names := []string{s.o.Node}
	switch {
	case via.handsOver:
		return via.peers != nil && s.claimAtSuccessor(ctx, via.peers, c)
	case via.peers != nil:
		for len(via.peers.Names()) == 0 && time.Since(s.started) < joinTime {
			time.Sleep(joinTime / 100)
		}
		names = append(names, via.peers.Names()...)
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Compare(xxhash.Sum64String(c.ID+a), xxhash.Sum64String(c.ID+b))
	})
	granted := 0
	for _, name := range names {
		var a *Answer
		if q := (&Question{Claim: c}); name == s.o.Node {
			a = s.Answer(ctx, q)
		} else {
			a = via.peers.Ask(ctx, name, q)
		}
		if a == nil || a.Unknown {
			continue
		}
		if s.store(a.Records); !a.Granted {
			return false
		}
		if granted++; granted == arbiters {
			break
		}
	}
	// With a handover in the meantime, silence did not mean that the members are gone.
	return ctx.Err() == nil && s.currentRoute(ctx) == via
}

// grantLocked decides a claim as an arbiter. It tells a claimant who is behind what it has missed.
func (s *Store) grantLocked(c *claim) *Answer {
	x := s.session(c.ID)
	if x == nil {
		return &Answer{Unknown: true}
	}
	if r := x.Record(); r.Ended || r.Version > c.Version {
		return &Answer{Records: []*Record{r}}
	}
	now := time.Now()
	if held := &x.claim; held.Version >= c.Version && held.Holder != c.Holder && now.Before(held.Until) {
		return new(Answer)
	}
	x.claim = claim{c.ID, c.Version, c.Holder, now.Add(ClaimTime)}
	return &Answer{Granted: true}
}
