package stream

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/proxy/ban"
	"sluice/proxy/body"
	"sluice/proxy/caller"
)

// endable is a stream that notes why it was ended.
type endable struct{ reason atomic.Pointer[Reason] }

func (*endable) kind() string      { return kindGRPC }
func (s *endable) end(why *Reason) { s.reason.CompareAndSwap(nil, why) }

// manyStreams is enough for some in every shard.
const manyStreams = 2000

func newRegistry() *Registry {
	rules := Rules{Callers: new(caller.Rules), Bans: new(ban.Rules).View()}
	return &Registry{Current: func() (Rules, uint64) { return rules, 0 }}
}

// addExpired adds a stream whose token has expired.
func addExpired(r *Registry) *endable {
	s := new(endable)
	r.add(s, new(Admission))
	return s
}

func TestOneReviewReachesEveryStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry()
		var expired, valid []*endable
		for range manyStreams {
			expired = append(expired, addExpired(r))
			s, a := new(endable), new(Admission)
			a.Proof.OutliveToken()
			r.add(s, a)
			valid = append(valid, s)
		}
		if n := r.Count()[kindGRPC]; n != 2*manyStreams {
			t.Errorf("%d streams are counted, want %d", n, 2*manyStreams)
		}
		synctest.Sleep(reviewEvery)
		for i := range manyStreams {
			if expired[i].reason.Load() != lapses[caller.TokenExpired] || valid[i].reason.Load() != nil {
				t.Fatalf("the expired stream %d was ended for %v, the valid one for %v",
					i, expired[i].reason.Load(), valid[i].reason.Load())
			}
			r.remove(expired[i])
			r.remove(valid[i])
		}

		synctest.Sleep(reviewEvery)
		if r.reviewDue.Load() {
			t.Error("the timer runs without streams")
		}
		for sh := range r.lockedShards {
			if sh.reviewed != (Rules{}) {
				t.Fatal("a shard without streams keeps a configuration alive")
			}
		}
	})
}

// Each stream begins at the moment of a review that finds few others, or none.
func TestAStreamThatBeginsDuringAReviewGetsTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry()
		for range manyStreams {
			r.remove(addExpired(r))
			time.Sleep(reviewEvery)
			s := addExpired(r)
			synctest.Sleep(reviewEvery)
			if s.reason.Load() == nil {
				t.Fatal("the stream was not reviewed")
			}
			r.remove(s)
			synctest.Sleep(reviewEvery)
		}
	})
}

func TestEndAllEndsStreamsThatBeginBeforeMeanwhileAndAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry()
		var streams [3][manyStreams]*endable
		addAll := func(to *[manyStreams]*endable) {
			for i := range to {
				to[i] = addExpired(r)
			}
		}
		addAll(&streams[0])
		var adding sync.WaitGroup
		adding.Go(func() { addAll(&streams[1]) })
		r.EndAll()
		adding.Wait()
		addAll(&streams[2])
		for when := range streams {
			for _, s := range streams[when] {
				if when == 0 && r.isEmpty() {
					t.Fatal("the registry is empty although a stream is open")
				}
				if why := s.reason.Load(); why != endDrain {
					t.Fatalf("a stream of group %d was ended for %v", when, why)
				}
				r.remove(s)
			}
		}
		r.Await(t.Context())
	})
}

func TestACallThatRespondsAfterEndAllHasTimeForItsMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegistry()
		r.EndAll()
		_, ctx := r.OpenResponse(t.Context(), body.GRPC, new(Admission))
		synctest.Sleep(lateCallGrace / 2)
		if ctx.Err() != nil {
			t.Error("the call was ended before its message could follow")
		}
		synctest.Sleep(lateCallGrace)
		if ctx.Err() == nil {
			t.Error("a call that streams is not ended")
		}
	})
}
