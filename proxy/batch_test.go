package proxy

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/telemetry/outage"
	"sluice/telemetry/payload"
)

// fillBacklog lets the backlog look as if it were full of requests that wait for the engine. All later requests use
// the last batch, on whichever processor they run.
func (f *fixture) fillBacklog() {
	b := &f.backlog
	b.added.Add(backlogSize)
	b.stripe = func() int { return len(b.batches) - 1 }
	f.serving.Add(0) // shows the race detector that the next request comes after the test's changes
}

// inBatches returns how many requests wait in batches, as soon as no request is in flight.
func (f *fixture) inBatches() int {
	f.t.Helper()
	testkit.Await(f.t, "the requests have ended", func() bool { return f.serving.Load() == 0 })
	return f.backlog.inBatches()
}

func (b *backlog) inBatches() (n int) {
	for i := range b.batches {
		b.batches[i].mu.Lock()
		n += len(b.batches[i].waiting)
		b.batches[i].mu.Unlock()
	}
	return n
}

// linesOnDisk returns how many access lines would survive a crash now.
func (f *fixture) linesOnDisk() int {
	return strings.Count(string(must.Get(os.ReadFile(f.logFile))), "\n")
}

func TestTheRequestThatFillsABatchReportsIt(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(echo), detecting+openRoute)
	g.holdBacklog()
	g.fillBacklog()
	const requests = 2*batchSize + 3
	var booked int64
	for n := 1; n <= requests; n++ {
		g.get("/items")
		if got, want := g.inBatches(), n%batchSize; got != want {
			t.Fatalf("after %d requests, %d wait; want %d", n, got, want)
		}
		for _, cell := range g.deps.Usage.Collect() {
			booked += int64(cell.Requests)
		}
		if booked != int64(n) {
			t.Fatalf("after %d requests, the usage has %d", n, booked)
		}
	}
	if lines := g.lines(); len(lines) != requests {
		t.Errorf("%d lines, want %d", len(lines), requests)
	}
}

// The guide on logs says that a crash loses the lines of the last 0.3 s.
func TestALineInABatchReachesTheDiskInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSimulatedFixture(t, http.HandlerFunc(echo), detecting+openRoute)
		synctest.Wait()
		g.fillBacklog()
		sent := 0
		for _, requests := range []int{1, batchSize, batchSize + 1, 2} {
			for range requests {
				g.get("/items")
			}
			sent += requests
			synctest.Wait()
			if got, want := g.backlog.inBatches(), requests%batchSize; got != want {
				t.Fatalf("%d of %d requests wait, want %d", got, requests, want)
			}
			synctest.Sleep(300 * time.Millisecond)
			if got := g.linesOnDisk(); got != sent {
				t.Fatalf("%d lines are on disk, want %d", got, sent)
			}
		}
	})
}

func TestAStopReportsTheBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newSimulatedFixture(t, http.HandlerFunc(echo), detecting+openRoute)
		synctest.Wait()
		g.fillBacklog()
		isKnown := func(a answer) bool {
			synctest.Wait()
			_, _, known := g.deps.Traces.Find(a.Header.Get("X-Request-Id"))
			return known
		}
		before := g.get("/items")
		if isKnown(before) {
			t.Fatal("the request does not wait")
		}
		g.stopBacklog()
		if !isKnown(before) {
			t.Error("the stop has left a request in its batch")
		}
		g.backlog.running.Store(true) // as a request sees it that races with the stop
		if !isKnown(g.get("/items")) {
			t.Error("a request waits in a batch after the stop")
		}
	})
}

func TestCatchUpReportsTheBatches(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(echo), detecting+openRoute)
	g.holdBacklog()
	g.fillBacklog()
	id := g.get("/items").Header.Get("X-Request-Id")
	if n := g.inBatches(); n != 1 {
		t.Fatalf("%d requests wait, want 1", n)
	}
	g.backlog.reported.Add(backlogSize) // now only the batch has a request
	g.CatchUp()
	if _, _, known := g.deps.Traces.Find(id); !known {
		t.Error("the request cannot be explained")
	}
}

func TestASlowReportOfABatchDelaysItsReadersButNoRequest(t *testing.T) {
	for name, read := range map[string]func(*Gateway){
		"CatchUp":      (*Gateway).CatchUp,
		"AwaitReports": (*Gateway).AwaitReports,
	} {
		t.Run(name, func(t *testing.T) {
			g := newFixture(t, http.HandlerFunc(echo), "routes: [{path: /*, service: app}]\n")
			g.holdBacklog()
			var customers atomic.Int64 // requests that have reached the last step of their report
			stalled, resume := make(chan struct{}), make(chan struct{})
			g.deps.Customers = outage.New(time.Time{}, 1, func() int {
				if customers.Add(1) == 1 {
					close(stalled)
					<-resume
				}
				return 0
			})
			g.fillBacklog()
			token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
			send := func(requests int, inFlight int64) {
				for range requests {
					g.get("/items", token)
					testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == inFlight })
				}
			}
			var background sync.WaitGroup
			defer background.Wait()
			release := sync.OnceFunc(func() { close(resume) })
			defer release()
			send(batchSize-1, 0)
			background.Go(func() { g.get("/items", token, "Connection: close") })
			<-stalled

			var seen int64
			background.Go(func() {
				read(g.Gateway)
				seen = customers.Load()
			})
			const beyond = 3 // these find the batch full again, and report themselves
			send(batchSize+beyond, 1)
			if waiting, reported := g.backlog.inBatches(), customers.Load()-1; waiting != batchSize || reported != beyond {
				t.Errorf("%d requests wait, and %d are reported; want %d and %d", waiting, reported, batchSize, beyond)
			}
			release()
			background.Wait()
			if want := int64(2*batchSize + beyond); seen != want {
				t.Errorf("it has returned after %d requests, want %d", seen, want)
			}
		})
	}
}

func TestRequestsThatMayNotWaitStayOutOfBatches(t *testing.T) {
	enforcing := strings.Replace(detecting, "mode: detect", "mode: detect, detector: {mode: enforce}", 1)
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/otp" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}), enforcing+openRoute, "trusted_proxies: [127.0.0.1]")
	g.holdBacklog()
	g.fillBacklog()
	clients := 0
	waits := func(method, path string, fields ...string) bool {
		clients++
		g.do(method, path, nil, append(fields, fmt.Sprint("X-Forwarded-For: 203.0.113.", clients))...)
		defer g.awaitVerdicts()
		return g.inBatches() > 0
	}
	if !waits("GET", "/items") {
		t.Error("an ordinary request does not wait")
	}
	if waits("POST", "/otp") {
		t.Error("a guess waits")
	}
	if waits("GET", "/items"+attackInQuery) {
		t.Error("an attack waits")
	}
	if waits("GET", "/items", "X-Note: "+strings.Repeat("a", backlogHeadBytes)) {
		t.Error("a request with a large head waits")
	}
	g.deps.Payloads.Use([]payload.Rule{{Name: "all", Sample: 1, Until: time.Now().Add(time.Hour)}})
	if waits("GET", "/items") {
		t.Error("a request with a captured payload waits")
	}
}

func TestBatchesReportEachRequestOnceBesideReadersAndAStop(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(echo), detecting+openRoute)
	g.backlog.added.Add(backlogSize)
	const clients, each = 4, 3 * batchSize
	var wg sync.WaitGroup
	for client := range clients {
		wg.Go(func() {
			for n := range each {
				g.get("/items", fmt.Sprint("X-Request-Id: request-", client*each+n))
				switch {
				case client == 0 && n%20 == 0:
					g.reportBatches()
				case client == 1 && n == each*3/4:
					g.stopBacklog()
				}
			}
		})
	}
	wg.Wait()
	if n := g.inBatches(); n > 0 {
		t.Errorf("%d requests wait after the stop", n)
	}
	lines, ids := g.lines(), map[any]bool{}
	for _, line := range lines {
		ids[line["request_id"]] = true
	}
	if len(lines) != clients*each || len(ids) != clients*each {
		t.Errorf("%d lines of %d requests, want %d of each", len(lines), len(ids), clients*each)
	}
}
