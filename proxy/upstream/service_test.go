package upstream

import (
	"context"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
)

// compile returns a service that makes no connections.
func compile(t testing.TB, balance string, weights ...int) *Service {
	t.Helper()
	c := conf.Service{Balance: balance}
	for i, w := range weights {
		c.Upstreams = append(c.Upstreams, conf.Upstream{URL: "http://upstream-" + string(rune('a'+i)), Weight: w})
	}
	r := NewRegistry(Options{})
	s, err := r.Service("test", c)
	if err != nil {
		t.Fatal(err)
	}
	r.Use([]*Service{s})
	return s
}

func TestSharesFollowWeights(t *testing.T) {
	weights := []int{1, 2, 5}
	for _, balance := range balanceWords {
		s := compile(t, balance, weights...)
		count := make(map[string]int)
		const picks = 16000
		for range picks {
			e := s.Pick(rand.Uint64(), nil)
			count[e.URL()]++
			e.load.Add(loadBegin) // exchanges that never end, so the number in flight is the number of choices
		}
		for i, m := range s.listed() {
			want := float64(picks) * float64(weights[i]) / 8
			if got := float64(count[m.URL()]); math.Abs(got-want) > want/8 {
				t.Errorf("%s: weight %d was chosen %v times, want about %v", balance, weights[i], got, want)
			}
		}
	}
}

func TestSharesFollowWeightsWithLittleTraffic(t *testing.T) {
	for _, balance := range balanceWords {
		for _, weights := range [][]int{{1, 3}, {10, 9}, {1, 1, 1}, {2, 1, 5}} {
			for _, busy := range []bool{false, true} {
				all := weights
				if busy { // one more endpoint, which hangs
					all = append([]int{4}, weights...)
				}
				s := compile(t, balance, all...)
				idle := s.listed()[len(all)-len(weights):]
				if busy {
					s.listed()[0].load.Store(1)
				}
				count := make(map[*Endpoint]float64)
				for range 20_000 {
					count[s.Pick(rand.Uint64(), nil)]++
				}
				for i, m := range idle {
					got := count[m.Endpoint] / (count[m.Endpoint] + count[idle[0].Endpoint])
					want := float64(weights[i]) / float64(weights[i]+weights[0])
					if math.Abs(got-want) > 0.05 {
						t.Errorf("%s %v: endpoint %d has %.2f beside the first, want %.2f", balance, all, i, got, want)
					}
				}
			}
		}
	}
}

func TestARetryUsesUpNoTurn(t *testing.T) {
	for _, balance := range []string{"least_request", "round_robin"} {
		s := compile(t, balance, 1, 1)
		failing := s.listed()[0].Endpoint
		firstTries := 0
		for range 100 {
			var tried Tried
			if s.Pick(0, &tried) == failing {
				firstTries++
				tried.Add(failing)
				s.Pick(0, &tried)
			}
		}
		if firstTries != 50 {
			t.Errorf("%s: the endpoint that fails got %d of 100 first tries, want 50", balance, firstTries)
		}
	}
}

func TestLeastRequestChoosesTheLeastLoaded(t *testing.T) {
	s := compile(t, "least_request", 1, 1, 4)
	s.listed()[0].load.Store(3)
	s.listed()[1].load.Store(2)
	s.listed()[2].load.Store(11) // 12/4 = 3 per unit of weight, the same as 3/1
	for range 20 {
		if e := s.Pick(0, nil); e == s.listed()[0].Endpoint {
			t.Fatal("the most loaded was chosen")
		}
	}
}

func TestHashMovesOnlyWhatItMust(t *testing.T) {
	s := compile(t, "hash", 1, 1, 1, 1)
	gone := s.listed()[2].Endpoint
	before := make(map[uint64]*Endpoint)
	for i := range uint64(2000) {
		before[i] = s.Pick(mix(i), nil)
	}
	gone.state.healthy, gone.state.responded = false, false
	s.rebuild()
	for i, was := range before {
		is := s.Pick(mix(i), nil)
		if is == gone || was != gone && is != was {
			t.Fatalf("hash %d moved from %s to %s", i, was.URL(), is.URL())
		}
	}
}

func TestTriedEndpointsAreAvoidedWhileThereAreOthers(t *testing.T) {
	for _, balance := range balanceWords {
		s := compile(t, balance, 1, 3, 1)
		for range 50 {
			var tried Tried
			for range s.listed() {
				e := s.Pick(rand.Uint64(), &tried)
				if tried.has(e) {
					t.Fatalf("%s: %v again", balance, e.URL())
				}
				tried.Add(e)
			}
			if e := s.Pick(1, &tried); e == nil {
				t.Fatalf("%s: nothing is left, although nothing is unhealthy", balance)
			}
		}
	}
}

func TestRoundRobinIsSmooth(t *testing.T) {
	s := compile(t, "round_robin", 5, 1, 1)
	got := ""
	for range 7 {
		e := s.Pick(0, nil)
		got += e.URL()[len("http://upstream-"):]
	}
	if got+got != "aabacaa"+"aabacaa" && len(got) != 7 {
		t.Errorf("order %q", got)
	}
	longest, run := 0, 0
	for _, c := range got + got {
		if run++; c != 'a' {
			run = 0
		}
		longest = max(longest, run)
	}
	if longest > 5 {
		t.Errorf("order %q: %d times the same", got, longest)
	}
}

func TestSameUpstreamTwiceHasTwiceTheShare(t *testing.T) {
	c := conf.Service{Upstreams: []conf.Upstream{{URL: "http://a"}, {URL: "http://b"}, {URL: "http://a", Weight: 2}}}
	s, err := NewRegistry(Options{}).Service("test", c)
	if err != nil || len(s.listed()) != 2 || s.listed()[0].weight != 3 {
		t.Errorf("%v, %v", s.listed(), err)
	}
}

func TestNoneAvailable(t *testing.T) {
	s := compile(t, "", 1, 1)
	set := func(i int, healthy, responded bool) {
		s.listed()[i].state.healthy, s.listed()[i].state.responded = healthy, responded
		s.rebuild()
	}
	set(0, false, true)
	for range 10 {
		if e := s.Pick(0, nil); e != s.listed()[1].Endpoint {
			t.Fatal("an unhealthy one was chosen although there was another")
		}
	}
	set(1, false, false)
	if e := s.Pick(0, nil); e != s.listed()[0].Endpoint || !s.table.Load().panic {
		t.Errorf("got %v: the endpoint that responds to its checks should be tried", e.URL())
	}
	set(0, false, false)
	seen := make(map[*Endpoint]bool)
	for range 100 {
		seen[s.Pick(0, nil)] = true
	}
	if len(seen) != 2 {
		t.Errorf("%d endpoints are tried: one that has just recovered must not wait for its next check", len(seen))
	}
}

func TestEjection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRegistry(Options{})
		ctx, cancel := context.WithCancel(context.Background())
		ended := make(chan error)
		go func() { ended <- r.Run(ctx) }()
		defer func() { cancel(); <-ended }()
		c := conf.Service{Eject: &conf.Eject{Errors: 3, For: conf.Duration(10 * time.Second), Max: 0.5}}
		s := use(t, r, c, "http://127.0.0.1", "http://127.0.0.2", "http://127.0.0.3", "http://127.0.0.4")
		state := func(i int) string { return r.Status()[0].Endpoints[i].State }
		fail := func(i, n int) {
			for range n {
				s.listed()[i].noteFailure(0, &Error{Kind: Reset})
			}
		}
		fail(0, 2)
		s.listed()[0].noteStatus(0, 200) // ends the series of failures
		fail(0, 2)
		s.listed()[0].noteFailure(0, &Error{Kind: Canceled}) // not the upstream's fault
		if state(0) != Healthy {
			t.Error("ejected without enough failures in a row")
		}
		s.listed()[0].noteStatus(0, 503)
		if state(0) != Ejected {
			t.Error("not ejected after three failures")
		}
		for range 100 {
			if e := s.Pick(0, nil); e == s.listed()[0].Endpoint {
				t.Fatal("an ejected endpoint was chosen")
			}
		}
		fail(1, 3)
		fail(2, 30)
		if state(1) != Ejected || state(2) != Healthy {
			t.Errorf("states %s %s: at most half may be ejected", state(1), state(2))
		}
		time.Sleep(10*time.Second + 2*tick)
		passTrials(s)
		if state(0) != Healthy || state(1) != Healthy {
			t.Error("not readmitted")
		}
		// An endpoint that soon fails again is ejected for twice as long each time, up to ten times the base.
		for _, want := range []time.Duration{20, 40, 80, 100, 100} {
			fail(0, 3)
			begun := time.Now()
			if got := r.Status()[0].Endpoints[0].EjectedUntil.Sub(begun); got != want*time.Second {
				t.Errorf("ejected for %v, want %v", got, want*time.Second)
			}
			time.Sleep(want*time.Second + 2*tick)
			passTrials(s)
		}
		time.Sleep(101 * time.Second) // it worked for long enough, so the duration is the base again
		fail(0, 3)
		if got := time.Until(r.Status()[0].Endpoints[0].EjectedUntil); got != 10*time.Second {
			t.Errorf("ejected for %v, want 10s", got)
		}
		if n := r.Status()[0].Endpoints[0].Ejections; n != 7 {
			t.Errorf("%d ejections counted, want 7", n)
		}
	})
}

// passTrials gives a good response to each request that the half-open circuits of s admit.
func passTrials(s *Service) {
	for _, m := range s.endpoints() {
		for m.state.admit() {
			var in Response
			in.open(m.Endpoint)
			m.noteStatus(in.number, http.StatusOK)
			in.countDone()
		}
	}
}

func TestTheLastEndpointIsNeverEjected(t *testing.T) {
	r := NewRegistry(Options{})
	s := use(t, r, conf.Service{Eject: &conf.Eject{Errors: 1}}, "http://a")
	s.listed()[0].noteFailure(0, &Error{Kind: Connect})
	if e := s.Pick(0, nil); e == nil || r.Status()[0].Endpoints[0].State == Ejected {
		t.Errorf("%v", r.Status())
	}
}

func TestHealthChecks(t *testing.T) {
	var status, asked atomic.Int64
	status.Store(200)
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/base/ok" {
			t.Errorf("asked for %s", r.URL.Path)
		}
		asked.Add(1)
		w.WriteHeader(int(status.Load()))
	})
	r := running(t, Options{})
	c := conf.Service{Health: &conf.Health{Path: "/ok", Interval: conf.Duration(5 * time.Millisecond)}}
	use(t, r, c, url+"/base", "http://127.0.0.1:1")
	state := func(i int) EndpointStatus { return r.Status()[0].Endpoints[i] }
	testkit.Await(t, "the unreachable endpoint is unhealthy", func() bool { return state(1).State == Unhealthy })
	if s := state(0); s.State != Healthy {
		t.Errorf("state %+v", s)
	}
	status.Store(500)
	testkit.Await(t, "the failing endpoint is unhealthy", func() bool { return state(0).State == Unhealthy })
	if !r.Status()[0].Panic {
		t.Error("no endpoint is available, and the status does not say so")
	}
	if s := state(0); s.LastError != "health check: status 500" || s.Exchanges != 0 || s.Failures != 0 {
		t.Errorf("state %+v", s)
	}
	status.Store(302)
	testkit.Await(t, "the endpoint is healthy", func() bool { return state(0).State == Healthy })

	use(t, r, conf.Service{}, url+"/base", "http://127.0.0.1:1") // without health checks
	if s := state(0); s.State != Healthy {
		t.Errorf("the results of removed checks remain: %+v", s)
	}
	n := asked.Load()
	testkit.Await(t, "the last check ends", func() bool { old := n; n = asked.Load(); return n == old })
}

func TestHealthCheckOfHTTP2(t *testing.T) {
	var asked atomic.Int64
	url := h2cServer(t, func(w http.ResponseWriter, r *http.Request) { asked.Add(1) })
	r := running(t, Options{})
	use(t, r, conf.Service{Protocol: "h2c", Health: &conf.Health{Interval: conf.Duration(5 * time.Millisecond)}}, url)
	testkit.Await(t, "the endpoint was checked", func() bool { return asked.Load() > 2 })
	if s := r.Status()[0].Endpoints[0]; s.State != Healthy {
		t.Errorf("%+v", s)
	}
}

func TestDialFailures(t *testing.T) {
	hang := func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	e := use(t, running(t, Options{Dial: hang}), conf.Service{}, "http://a").Pick(0, nil)
	out := get("/")
	out.Timeouts.Connect = 10 * time.Millisecond
	if err := e.Do(context.Background(), out, new(Response)); kindOf(err) != ConnectTimeout {
		t.Errorf("got %v", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
	defer cancel()
	if err := e.Do(ctx, get("/"), new(Response)); kindOf(err) != Canceled {
		t.Errorf("got %v", err)
	}
	awaitIdle(t, e)
	if s := e.status(1); s.Failures != 1 || s.LastError == "" {
		t.Errorf("%+v", s)
	}
}
