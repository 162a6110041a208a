package differ

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

// history is what happens to a service. It is played through each proxy.
type history struct {
	name string
	// prepare changes the generated setup. It may be nil.
	prepare func(s *setup, random *rand.Rand)
	play    func(w *way)
}

// generateSetup returns two to four replicas, of which the first two differ in weight.
func generateSetup(random *rand.Rand) setup {
	s := setup{
		Weights: []int{1, 2 + random.IntN(3)}, RoundRobin: random.IntN(3) == 0, Timeout: time.Hour,
		CheckInterval: 100 * time.Millisecond, CheckTimeout: time.Minute, Unhealthy: 2,
	}
	for range random.IntN(3) {
		s.Weights = append(s.Weights, 1+random.IntN(3))
	}
	random.Shuffle(len(s.Weights), func(i, j int) { s.Weights[i], s.Weights[j] = s.Weights[j], s.Weights[i] })
	return s
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func weighted(name string) phase { return phase{name: name, shares: true, byWeight: true} }

// untimed are the histories in which each step waits for the one before, so that no result depends on time.
var untimed = []history{
	{
		name:    "low load, then long polls",
		prepare: func(s *setup, _ *rand.Rand) { s.RoundRobin = false },
		play: func(w *way) {
			w.oneByOne(weighted("one request at a time"), plainGet)
			w.hold(w.begin(weighted("long polls")), 40, longPoll).finish()
		},
	},
	{
		name: "a replica dies",
		play: func(w *way) {
			w.oneByOne(weighted("before"), plainGet)
			w.replicas.all[0].die()
			w.oneByOne(phase{name: "after", shares: true}, plainGet, upload(http.MethodPut, 100))
		},
	},
	{
		name: "a replica starts",
		prepare: func(s *setup, _ *rand.Rand) {
			s.Guard = health
			s.Unhealthy = 1000 // only the rule for a new replica can take it out
			s.late = 1
		},
		play: func(w *way) {
			last := len(w.addresses) - 1
			w.replicas.all[last].become(unavailable)
			w.addReplica()
			if w.proxy == byHAProxy { // it sends requests until its first check
				w.awaitCheck(last)
			}
			w.oneByOne(phase{name: "while it starts", shares: true, flawless: true}, plainGet)
			w.replicas.all[last].become(serving)
			w.awaitCheck(last)
			w.oneByOne(weighted("when it is ready"), plainGet)
		},
	},
	{
		name: "a replica is drained",
		play: func(w *way) {
			open := w.hold(w.begin(phase{name: "what was in flight"}), 9, longPoll, eventStream, webSocket)
			w.drain(0)
			open.finish()
			w.oneByOne(phase{name: "afterwards", shares: true}, plainGet)
		},
	},
	{
		name:    "clients leave",
		prepare: func(s *setup, random *rand.Rand) { s.Guard = oneOf(random, eject, breaker) },
		play: func(w *way) {
			w.hold(w.begin(phase{name: "long polls"}), 30, longPoll).leave()
			w.oneByOne(phase{name: "the next clients"}, plainGet)
		},
	},
	{
		name:    "some uploads get 503",
		prepare: func(s *setup, _ *rand.Rand) { s.Retry = true },
		play: func(w *way) {
			var queries []query
			for i := range enough {
				q := upload(http.MethodPut, 500)
				if i%12 == 11 { // so few that the retry budget has room, however slowly they come
					q = upload(http.MethodPut, []int{500, 8_000, 100_000}[i/12%3])
					q.header.Set(failOnceField, strconv.Itoa(i))
				}
				queries = append(queries, q)
			}
			w.oneByOne(phase{name: "PUT"}, queries...)
		},
	},
	{
		name: "a gRPC replica stops serving",
		prepare: func(s *setup, _ *rand.Rand) {
			s.GRPC = true
			s.Guard = health
			s.Unhealthy = 1
		},
		play: func(w *way) {
			w.control(0, "refuse")
			w.awaitCheck(0)
			w.oneByOne(phase{name: "NOT_SERVING", shares: true, flawless: true}, plainGet)
			w.control(0, "serve")
			w.awaitCheck(0)
			w.oneByOne(phase{name: "SERVING", shares: true}, plainGet)
		},
	},
}

// timed are the histories for the long run.
var timed = []history{
	{
		name: "high load, then a slow replica",
		play: func(w *way) {
			const work = 200 * time.Millisecond
			w.crowded(weighted("high load"), 5*time.Second, working(work))
			w.replicas.all[0].slowdown.Store(int64(3 * work))
			w.crowded(phase{name: "one is slow", shares: true}, 8*time.Second, working(work))
		},
	},
	{
		name:    "a replica dies under load",
		prepare: func(s *setup, random *rand.Rand) { s.Guard = oneOf(random, unguarded, health) },
		play: func(w *way) {
			defer time.AfterFunc(4*time.Second, w.replicas.all[0].die).Stop()
			w.paced(phase{name: "meanwhile"}, 8*time.Second, working(200*time.Millisecond))
			w.oneByOne(phase{name: "after", shares: true}, plainGet, upload(http.MethodPost, 100))
		},
	},
	{name: "a replica returns 503 for a while", prepare: guarded, play: failsForAWhile(unavailable)},
	{name: "a replica hangs for a while", prepare: guarded, play: failsForAWhile(hanging)},
	{
		name:    "a replica returns 503, and only retries help",
		prepare: func(s *setup, _ *rand.Rand) { s.Retry = true },
		play: func(w *way) {
			w.replicas.all[0].become(unavailable)
			w.paced(phase{name: "meanwhile", known: "retry budget"}, 5*time.Second, plainGet)
		},
	},
	{
		name: "clients give up at a quiet time",
		prepare: func(s *setup, random *rand.Rand) {
			s.Weights = s.Weights[:1+random.IntN(2)]
			s.Guard = oneOf(random, eject, breaker, breaker)
		},
		play: func(w *way) {
			w.oneByOne(weighted("before"), plainGet)
			time.Sleep(12 * time.Second) // longer than the window of the breaker
			polls := w.hold(w.begin(phase{name: "long polls"}), 30, longPoll)
			time.Sleep(2 * time.Second)
			polls.leave()
			w.oneByOne(weighted("the next clients"), plainGet)
		},
	},
	{
		name: "a long poll is the first request after an outage",
		prepare: func(s *setup, _ *rand.Rand) {
			s.Weights = s.Weights[:1]
			s.Guard = breaker
		},
		play: func(w *way) {
			w.replicas.all[0].become(unavailable)
			w.paced(phase{name: "the outage"}, 13*time.Second, plainGet)
			w.replicas.all[0].become(serving)
			w.paced(phase{name: "its end", known: "open circuits"}, time.Second, plainGet)
			time.Sleep(ejectedFor + time.Second)
			poll := w.hold(w.begin(phase{name: "the long poll"}), 1, longPoll)
			time.Sleep(time.Second)
			w.oneByOne(phase{name: "the other clients"}, plainGet)
			poll.finish()
		},
	},
}

func guarded(s *setup, random *rand.Rand) {
	s.Guard = oneOf(random, health, eject, breaker)
	s.Retry = s.Guard != health && random.IntN(2) == 0
	s.ChecksOnly = s.Guard == health
	s.Timeout = time.Second
	s.CheckInterval = time.Second
	s.CheckTimeout = time.Second
}

// failsForAWhile returns a history in which the first replica fails under load, and recovers.
func failsForAWhile(c condition) func(*way) {
	return func(w *way) {
		slack := 2
		if w.setup.Guard == health { // what the replica gets in one interval, which varies by a tenth
			slack += int(1.2 * rate * shares(w.setup.Weights)[0])
		}
		w.paced(weighted("before"), 8*time.Second, plainGet)
		w.replicas.all[0].become(c)
		w.paced(phase{name: "meanwhile", slack: slack}, 8*time.Second, plainGet)
		w.replicas.all[0].become(serving)
		w.paced(phase{name: "it recovers"}, ejectedFor+2*time.Second, plainGet)
		w.oneByOne(weighted("after"), plainGet)
	}
}

// silences returns the histories in which nothing is sent for the given time.
func silences(lasts time.Duration) []history {
	streams := func(w *way) {
		open := w.hold(w.begin(phase{name: "streams", flawless: true}), 6, longPoll, eventStream, webSocket)
		time.Sleep(lasts)
		open.finish()
	}
	calls := func(w *way) {
		t := w.begin(phase{name: "calls", flawless: true})
		var all sync.WaitGroup
		for _, method := range slices.Repeat([]string{"Watch", "Report"}, 3) {
			all.Go(func() { t.count(w.call(w.address, method, "")) })
		}
		time.Sleep(lasts)
		for i := range w.addresses {
			w.control(i, "release")
		}
		all.Wait()
	}
	return []history{
		{name: "silent streams", play: streams},
		{name: "silent gRPC calls", play: calls, prepare: func(s *setup, _ *rand.Rand) { s.GRPC = true }},
	}
}
