package bystander

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// startReportingService starts testdata/reporting.py, and returns the edit that makes it the example's service.
func startReportingService(t *testing.T) production.Edit {
	example := filepath.Join(testkit.Root(t), "examples", "fastapi")
	service := testkit.StartASGI(t, "testdata", "reporting:app", "--app-dir", example)
	return func(e *production.Example) { e.Values["SERVICE_URL"] = service.URL }
}

// A job is a group of requests that the service holds until the job ends. So no result depends on the machine's speed.
type job struct {
	actor   *actor
	name    string
	owner   testkit.Option    // the credential of its tenant
	nodes   []*testkit.Client // its requests go to these in turn
	service *testkit.Client
	pending int // requests that must be at the service or in a queue
	senders sync.WaitGroup
}

// runJob plays a job in a subtest, and ends it.
func (a *actor) runJob(name string, play func(*job)) {
	a.run(name, func(a *actor) {
		j := &job{actor: a, name: a.tenant(name), owner: a.premium(name), nodes: a.Direct(a.shared)}
		j.service = testkit.NewClient(a.t, a.Values["SERVICE_URL"])
		j.service.HTTP.Transport = &http.Transport{DisableKeepAlives: true} // uvicorn closes idle connections
		defer j.senders.Wait()
		defer j.service.Do(http.MethodDelete, "/jobs/"+j.name)
		play(j)
	})
}

// mark is the option that makes a request a part of the job.
func (j *job) mark(r *http.Request) { r.Header.Set("X-Job", j.name) }

// start calls send in the background, with the next node.
func (j *job) start(send func(*testkit.Client)) {
	client := j.nodes[j.pending%len(j.nodes)]
	j.pending++
	j.senders.Go(func() { send(client) })
}

// get starts requests that must be served in the end.
func (j *job) get(count int, path string, who testkit.Option) {
	for range count {
		j.start(func(c *testkit.Client) { j.actor.wantServed(c.Try(http.MethodGet, path, who, j.mark)) })
	}
}

// until makes the client give up its request when ctx ends.
func until(ctx context.Context) testkit.Option {
	return func(r *http.Request) { *r = *r.WithContext(ctx) }
}

// arrived returns how many of the job's requests the service has got.
func (j *job) arrived() (requests int) {
	j.service.Get("/jobs/" + j.name).Want(http.StatusOK).JSON(&requests)
	return requests
}

var queuedRequests = regexp.MustCompile(`(?m)^sluice_capacity_waiting\{service="items"\} (\d+)$`)

// queued returns how many requests wait at all nodes.
func (a *actor) queued() (requests int) {
	for _, n := range a.Nodes {
		metrics, err := a.ask(n, "/metrics")
		if err != nil {
			a.t.Fatal(err)
		}
		if match := queuedRequests.FindSubmatch(metrics); match != nil {
			requests += must.Get(strconv.Atoi(string(match[1])))
		}
	}
	return requests
}

// awaitArrival waits until all requests of the job are at the service or in a queue.
func (j *job) awaitArrival() {
	j.actor.await(func() error {
		if arrived := j.arrived() + j.actor.queued(); arrived < j.pending {
			return fmt.Errorf("only %d of %d requests have arrived", arrived, j.pending)
		}
		return nil
	})
}

func (j *job) awaitAtService(requests int) {
	j.actor.await(func() error {
		if arrived := j.arrived(); arrived != requests {
			return fmt.Errorf("the service has %d requests, want %d", arrived, requests)
		}
		return nil
	})
}

// wantNoOtherTenantDelayed checks that another tenant's call gets a thread before the job ends.
func (j *job) wantNoOtherTenantDelayed() {
	j.awaitArrival()
	j.overtake("another tenant", j.actor.premium("reader"))
}

// wantNobodyDelayed also checks that for a call of the job's own tenant to another endpoint.
func (j *job) wantNobodyDelayed() {
	j.wantNoOtherTenantDelayed()
	j.overtake("the job's tenant", j.owner)
}

func (j *job) overtake(caller string, who testkit.Option) {
	a := j.actor
	for _, client := range a.Direct(a.address(customers)) {
		var jobHasEnded bool
		client.Get("/items/reports/quick", who, j.mark).Want(http.StatusOK).JSON(&jobHasEnded)
		if jobHasEnded {
			a.t.Fatalf("a quick call of %s waits for the end of the job", caller)
		}
	}
}

// wantServed checks that a customer within its quota has not lost a slow request.
func (a *actor) wantServed(response *testkit.Response, err error) {
	a.t.Helper()
	if err != nil {
		a.t.Errorf("a slow request gets no response: %v", err)
	} else if response.Status != http.StatusOK {
		a.t.Errorf("a slow request gets %d: %s", response.Status, response.Body)
	}
}
