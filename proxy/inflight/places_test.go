package inflight

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	wait    = time.Second
	longest = 30 * time.Second
)

// service is a service with places, and what has happened to the requests to it.
type service struct {
	t *testing.T
	*Places
	mu       sync.Mutex // guards what follows
	order    []uint64   // callers, as they got places
	rejected map[uint64]int
	leaving  map[uint64][]*Count // requests that have a place, by caller
	canceled int
}

func newService(t *testing.T, places int) *service {
	return &service{t: t, Places: NewPlaces(places), rejected: map[uint64]int{}, leaving: map[uint64][]*Count{}}
}

// ask sends a request that stays until end, and returns when it has a place, waits or was rejected.
func (s *service) ask(ctx context.Context, caller uint64) {
	go func() {
		c := s.TryEnter(Caller{Key: caller})
		var err error
		if c == nil {
			c, err = s.Enter(ctx, Caller{Key: caller}, wait, longest)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		switch {
		case err == nil:
			s.order = append(s.order, caller)
			s.leaving[caller] = append(s.leaving[caller], c)
		case errors.Is(err, context.Canceled):
			s.canceled++
		default:
			s.rejected[caller]++
		}
	}()
	synctest.Wait()
}

// end ends a request of the caller that has a place.
func (s *service) end(caller uint64) {
	s.t.Helper()
	s.mu.Lock()
	list := s.leaving[caller]
	s.leaving[caller] = list[min(1, len(list)):]
	s.mu.Unlock()
	if len(list) == 0 {
		s.t.Fatalf("caller %d has no request at the service; places went to %v", caller, s.order)
	}
	s.Leave(list[0])
	synctest.Wait()
}

func (s *service) want(inFlight, waiting int) {
	s.t.Helper()
	if is := s.Stats(); is.InFlight != inFlight || is.Waiting != waiting {
		s.t.Errorf("%d requests are in flight and %d wait; want %d and %d", is.InFlight, is.Waiting, inFlight, waiting)
	}
}

func TestTheCallerWithTheFewestGetsTheNextPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t, 3)
		for range 10 {
			s.ask(t.Context(), 1)
		}
		s.ask(t.Context(), 2)
		s.ask(t.Context(), 2)
		s.ask(t.Context(), 3)
		s.want(3, 10)
		s.end(1) // 2 and 3 have none
		s.end(1)
		if got := slices.Sorted(slices.Values(s.order[3:])); !slices.Equal(got, []uint64{2, 3}) {
			t.Errorf("the first two places went to the callers %v; want one for each of 2 and 3", got)
		}
		s.end(1) // 1 has none now, and the others have one each
		if got := s.order[5:]; !slices.Equal(got, []uint64{1}) {
			t.Errorf("the next place went to %v; want 1", got)
		}
	})
}

// TestSomePlacesStayFreeForOthers has one caller that wants all places, for as long as it can.
func TestSomePlacesStayFreeForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t, 40)
		for range 100 {
			s.ask(t.Context(), 1)
		}
		s.want(36, 64)
		for caller := range uint64(3) {
			s.ask(t.Context(), 2+caller)
		}
		s.want(39, 64)
		s.end(2)
		s.end(1)
		s.want(37, 64) // caller 1 has 35, which is too many for three free places
		s.end(3)
		s.end(4)
		s.want(36, 63)
	})
}

// TestASinglePlaceGoesRound has a service on which all callers always have equally many requests: none.
func TestASinglePlaceGoesRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t, 1)
		for range 20 {
			s.ask(t.Context(), 1)
		}
		for range 3 {
			s.ask(t.Context(), 2)
		}
		for _, caller := range []uint64{1, 1, 2, 1, 2, 1, 2, 1} {
			s.end(caller)
		}
		if want := []uint64{1, 1, 2, 1, 2, 1, 2, 1, 1}; !slices.Equal(s.order, want) {
			t.Errorf("places went to %v; want %v", s.order, want)
		}
	})
}

func TestAFullQueueRejectsTheCallerWithTheMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t, 2)
		for range 2 + MaxWaiting {
			s.ask(t.Context(), 1)
		}
		s.want(2, MaxWaiting)
		s.ask(t.Context(), 1)
		if s.rejected[1] != 1 {
			t.Errorf("%d requests of the caller that fills the queue were rejected; want its last", s.rejected[1])
		}
		s.ask(t.Context(), 2)
		if s.rejected[1] != 2 || s.rejected[2] != 0 {
			t.Errorf("rejected requests by caller: %v; want another one of caller 1 only", s.rejected)
		}
		s.want(2, MaxWaiting)
		if full := s.Stats().Full; full != 2 {
			t.Errorf("%d rejections are counted; want 2", full)
		}
		s.end(1)
		if last := s.order[len(s.order)-1]; last != 2 {
			t.Errorf("the next place went to caller %d; want 2", last)
		}
	})
}

func TestWaitingEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t, 2)
		for range 5 {
			s.ask(t.Context(), 1)
		}
		s.ask(t.Context(), 2)
		s.ask(t.Context(), 3)
		s.want(2, 5)
		synctest.Sleep(wait)
		if s.rejected[1] != 3 || s.rejected[2]+s.rejected[3] != 0 {
			t.Errorf("rejected after %v, by caller: %v; want the 3 of caller 1, since the others have no place",
				wait, s.rejected)
		}
		s.end(1)
		s.want(2, 1)
		synctest.Sleep(longest - wait)
		if n := s.rejected[2] + s.rejected[3]; n != 1 {
			t.Errorf("%d requests of the callers 2 and 3 were rejected after %v; want the one that still waited",
				n, longest)
		}
		s.want(2, 0)
		if late := s.Stats().Late; late != 4 {
			t.Errorf("%d rejections are counted; want 4", late)
		}
	})
}

func TestAClientThatGoesAwayLeavesTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t, 1)
		ctx, cancel := context.WithCancel(t.Context())
		s.ask(t.Context(), 1)
		s.ask(ctx, 2)
		s.want(1, 1)
		cancel()
		synctest.Wait()
		s.want(1, 0)
		if s.canceled != 1 {
			t.Errorf("%d requests ended with their client; want 1", s.canceled)
		}
		s.end(1)
		s.want(0, 0)
	})
}

func TestResizeLetsWaitingRequestsIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t, 1)
		for range 4 {
			s.ask(t.Context(), 1)
		}
		s.Resize(3)
		synctest.Wait()
		s.want(3, 1)
		s.Resize(1)
		s.end(1)
		s.want(2, 1) // nobody enters before a place is free again
		s.end(1)
		s.want(1, 1)
		s.end(1)
		s.want(1, 0)
	})
}

// TestEveryoneIsServedInTurn compares random requests with the rules: never more than the capacity, nobody is lost,
// and a place goes to a caller with the fewest.
func TestEveryoneIsServedInTurn(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			places := 1 + r.IntN(6)
			s := newService(t, places)
			asked := map[uint64]int{}
			for step := range 300 {
				served := len(s.order)
				has := map[uint64]int{}
				for caller, list := range s.leaving {
					has[caller] = len(list)
				}
				if caller := uint64(r.IntN(5)); r.IntN(2) == 0 {
					s.ask(t.Context(), caller)
					asked[caller]++
				} else if has[caller] > 0 {
					s.end(caller)
					has[caller]--
					if len(s.order) > served {
						next := s.order[served]
						for other, n := range asked {
							if done := count(s.order[:served], other); n > done && has[other] < has[next] {
								t.Fatalf("seed %d, step %d: caller %d with %d places got one before caller %d with %d", seed, step, next, has[next], other, has[other])
							}
						}
					}
				}
				is := s.Stats()
				if is.InFlight > places || is.Waiting > 0 && is.InFlight < places {
					t.Fatalf("seed %d, step %d: %d of %d places are taken while %d requests wait", seed, step, is.InFlight, places, is.Waiting)
				}
			}
			for s.Stats().InFlight > 0 {
				for caller, list := range s.leaving {
					if len(list) > 0 {
						s.end(caller)
					}
				}
			}
			for caller, n := range asked {
				if done := count(s.order, caller); done != n {
					t.Errorf("seed %d: %d of %d requests of caller %d got a place", seed, done, n, caller)
				}
			}
		})
	}
}

func count(list []uint64, one uint64) (n int) {
	for _, x := range list {
		if x == one {
			n++
		}
	}
	return n
}

// TestPlacesHoldUnderRaces has more requests than places on all processors, with clients that give up.
func TestPlacesHoldUnderRaces(t *testing.T) {
	const places = 4
	p := NewPlaces(places)
	var inFlight, mostSeen int
	var mu sync.Mutex // guards inFlight and mostSeen
	var wg sync.WaitGroup
	for i := range 32 {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(uint64(i), 2))
			for range 1000 {
				caller := uint64(i % 5)
				c := p.TryEnter(Caller{Key: caller})
				if c == nil {
					ctx, cancel := context.WithCancel(t.Context())
					if r.IntN(4) == 0 {
						go cancel()
					}
					var err error
					c, err = p.Enter(ctx, Caller{Key: caller}, time.Minute, time.Minute)
					cancel()
					if err != nil {
						continue
					}
				}
				mu.Lock()
				inFlight++
				mostSeen = max(mostSeen, inFlight)
				mu.Unlock()
				if r.IntN(8) == 0 {
					time.Sleep(time.Microsecond)
				}
				mu.Lock()
				inFlight--
				mu.Unlock()
				p.Leave(c)
			}
		})
	}
	wg.Wait()
	if mostSeen > places {
		t.Errorf("%d requests were in flight at once; want at most %d", mostSeen, places)
	}
	if is := p.Stats(); is.InFlight != 0 || is.Waiting != 0 || len(p.waiting) != 0 {
		t.Errorf("at the end, %d requests are in flight and %d wait; want none", is.InFlight, is.Waiting)
	}
}
