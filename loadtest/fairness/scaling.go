package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/wait"
)

// phases are the sizes through which the fleet goes while the load lasts.
var phases = []struct{ pods, nodes int }{{2, 2}, {4, 2}, {4, 3}, {1, 3}, {2, 1}}

// capacities are compared. The fixed one is right for the first phase.
var capacities = []string{"40", "{per_replica: 40}"}

const (
	mostPods     = 4
	usualPerSec  = 10  // of each usual tenant
	greedyPerSec = 450 // more than mostPods can serve
)

// runScaling prints what the tenants get in each phase. A phase includes the change with which it begins.
func (s settings) runScaling(ctx context.Context, dir string, tokens *issuer.Issuer) error {
	fmt.Println("| `capacity` | pods | nodes | usual tenants: success | p50 | p99 | threads in use | waited in a pod |")
	fmt.Println("| --- | --- | --- | --- | --- | --- | --- | --- |")
	for _, capacity := range capacities {
		results, err := s.measureScaling(ctx, dir, tokens, capacity)
		if err != nil {
			return fmt.Errorf("capacity %s: %w", capacity, err)
		}
		for i, phase := range phases {
			name := fmt.Sprintf("`%s` | %d | %d", capacity, phase.pods, phase.nodes)
			fmt.Println(row(name, results[i].usual(), results[i].pods(phase.pods)))
		}
	}
	return nil
}

func (s settings) measureScaling(
	ctx context.Context, dir string, tokens *issuer.Issuer, capacity string,
) ([]phaseResult, error) {
	f, err := newFleet(s.sluice, dir, capacity, tokens, mostPods)
	if err != nil {
		return nil, err
	}
	defer f.stop()
	if err := f.scale(ctx, phases[0].pods, phases[0].nodes); err != nil {
		return nil, err
	}
	results := make([]phaseResult, len(phases))
	l := &scalingLoad{fleet: f, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 1000}}}
	l.client.Timeout = time.Minute
	f.phase.Store(&results[0])
	sending, stop := context.WithCancel(ctx)
	defer l.requests.Wait()
	defer stop()
	for _, tenant := range []string{"greedy", "one", "two", "three"} {
		bearer, err := tokens.Token(issuer.Claims{Tenant: tenant})
		if err != nil {
			return nil, err
		}
		l.requests.Go(func() { l.run(sending, bearer, tenant == "greedy") })
	}
	for i, phase := range phases {
		began := time.Now()
		f.phase.Store(&results[i])
		if err := f.scale(ctx, phase.pods, phase.nodes); err != nil {
			return nil, err
		}
		if err := wait.Sleep(ctx, time.Duration(s.seconds)*time.Second); err != nil {
			return nil, err
		}
		results[i].duration = time.Since(began)
	}
	f.phase.Store(new(phaseResult)) // for the requests that are still to come
	return results, nil
}

// scalingLoad sends requests at a fixed rate, whether they are answered or not, to the nodes of a fleet.
type scalingLoad struct {
	fleet    *fleet
	client   *http.Client
	requests sync.WaitGroup
}

func (l *scalingLoad) run(ctx context.Context, bearer string, greedy bool) {
	send, perSec := l.sendUsual, usualPerSec
	if greedy {
		send, perSec = l.sendGreedy, greedyPerSec
	}
	for due := time.Now(); wait.Sleep(ctx, time.Until(due)) == nil && ctx.Err() == nil; {
		l.requests.Go(func() { send(bearer) })
		due = due.Add(time.Second / time.Duration(perSec))
	}
}

func (l *scalingLoad) sendUsual(bearer string) {
	phase, began := l.fleet.phase.Load(), time.Now()
	ok := l.get("/items", bearer)
	took := time.Since(began)
	phase.mu.Lock()
	defer phase.mu.Unlock()
	phase.latencies = append(phase.latencies, took)
	if !ok {
		phase.failed++
	}
}

func (l *scalingLoad) sendGreedy(bearer string) { l.get("/report", bearer) }

// get reports whether a request to one of the nodes succeeds.
func (l *scalingLoad) get(path, bearer string) bool {
	urls := *l.fleet.urls.Load()
	r, err := http.NewRequest(http.MethodGet, urls[rand.N(len(urls))]+path, http.NoBody)
	if err != nil {
		return false
	}
	r.Header.Set("Authorization", "Bearer "+bearer)
	response, err := l.client.Do(r)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return err == nil && response.StatusCode == http.StatusOK
}

// phaseResult has the requests that began in a phase: all that reached a pod, and those of the usual tenants.
type phaseResult struct {
	duration             time.Duration
	atPods, waitedAtPods atomic.Int64
	workNS               atomic.Int64 // of all threads

	mu        sync.Mutex // guards what follows while the load lasts
	latencies []time.Duration
	failed    int
}

func (r *phaseResult) usual() figures {
	slices.Sort(r.latencies)
	n := len(r.latencies)
	milliseconds := func(percentile int) float64 { return 1000 * r.latencies[n*percentile/100].Seconds() }
	return figures{Requests: float64(n), Failed: float64(r.failed), P50: milliseconds(50), P99: milliseconds(99)}
}

// pods returns the columns about n pods: how busy their threads were, and how many requests found none free.
func (r *phaseResult) pods(n int) string {
	busy := float64(r.workNS.Load()) / float64(r.duration) / float64(n*podThreads)
	waited := float64(r.waitedAtPods.Load()) / float64(r.atPods.Load())
	return fmt.Sprintf("%.0f %% | %.1f %%", 100*busy, 100*waited)
}
