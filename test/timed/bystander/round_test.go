package bystander

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// The second byte of a client's address says who it is. 127.0.0.0/16 stands for the private network of the example.
const (
	customers = 1
	strangers = 2
	outsiders = 3 // those whom the operator wants to shut out
)

// Each bystander sends this many requests in a part of a round. With their pauses, the disturbed part lasts at least
// three seconds, in which HAProxy would take out a node that fails its health checks.
const (
	calmRequests      = 4
	disturbedRequests = 25
)

// round is one play of a script.
type round struct {
	script
	t      *testing.T
	number int
	hosts  atomic.Int32 // addresses that are given out

	shared     string         // the address of the clumsy customers and of one bystander
	bystanders []*bystander   // those that work all the time
	closing    atomic.Bool    // a stop or an upgrade has begun
	killing    atomic.Bool    // an orchestrator has begun to kill nodes
	oldKey     testkit.Option // of the disturbance rotated-key

	mu         sync.Mutex // guards the fields below
	ends       []func(*actor)
	recoveries []func(*actor)
}

// actor is the view of a round from one goroutine. Each has its own subtest, so that it can fail at once.
type actor struct {
	*round
	*production.Example
	t *testing.T
}

// play plays a round, and returns the latency of its bystanders.
func play(t *testing.T, example *production.Example, number int, s script) latency {
	r := &round{script: s, t: t, number: number}
	r.shared = r.address(customers)
	a := &actor{round: r, Example: example.In(t), t: t}
	a.awaitHealth()
	stop := a.startBystanders()
	defer stop()
	a.awaitRequests(calmRequests)
	a.disturb()
	a.awaitHealth()
	a.awaitRequests(calmRequests)
	stop()
	for _, b := range r.bystanders {
		a.judgeUsage(b)
	}
	return latencyOf(r.bystanders)
}

// disturb plays the script. It ends what it has begun even after a failure, so that the next round can be played.
func (a *actor) disturb() {
	defer func() {
		for _, end := range slices.Backward(a.ends) {
			a.run("end", end)
		}
		for _, step := range a.recoveries {
			a.run("recovery", step)
		}
	}()
	for _, d := range a.script {
		if d.begin != nil {
			d.begin(a)
		}
	}
	var acts sync.WaitGroup
	for _, d := range a.script {
		if d.act != nil {
			acts.Go(func() { a.run(d.name, d.act) })
		}
	}
	acts.Go(func() { a.run("meanwhile", func(a *actor) { a.awaitRequests(disturbedRequests) }) })
	acts.Wait()
	a.awaitRequests(calmRequests)
}

// run calls f in a subtest.
func (a *actor) run(name string, f func(*actor)) {
	a.t.Run(name, func(t *testing.T) {
		in := *a
		in.t = t
		in.Example = a.In(t)
		f(&in)
	})
}

// atEnd registers the end of a state. The ends of a round run in reverse order.
func (r *round) atEnd(end func(*actor)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ends = append(r.ends, end)
}

// atRecovery registers a step that runs when all states have ended.
func (r *round) atRecovery(step func(*actor)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recoveries = append(r.recoveries, step)
}

// address returns a new address in a network. A round has 250.
func (r *round) address(network int) string {
	return fmt.Sprintf("127.%d.%d.%d", network+r.number/256*4, r.number%256, r.hosts.Add(1))
}

// network returns the addresses that this round has in a network.
func (r *round) network(network int) string {
	return fmt.Sprintf("127.%d.%d.0/24", network+r.number/256*4, r.number%256)
}

// tenant returns a name that no other round has.
func (r *round) tenant(name string) string { return fmt.Sprintf("%s-%d", name, r.number) }

// await waits for an effect of a disturbance. It gives up when the round has failed, as the effect may then never come.
func (a *actor) await(condition func() error) {
	a.t.Helper()
	var err error
	testkit.Eventually(a.t, testkit.Timeout, func() error {
		err = condition()
		if a.round.t.Failed() {
			return nil
		}
		return err
	})
	if err != nil {
		a.t.Fatalf("not awaited any longer: %v", err)
	}
}

// outlastDetector lets the bystanders work until a ban for the requests so far would have reached them. The detector
// waits five seconds before it bans a caller or an address that has had good responses.
func (a *actor) outlastDetector() {
	time.Sleep(6 * time.Second)
	a.awaitRequests(calmRequests)
}

// awaitRequests waits until each bystander has sent some more requests.
func (a *actor) awaitRequests(count int64) {
	a.t.Helper()
	goals := make(map[*bystander]int64)
	for _, b := range a.bystanders {
		goals[b] = b.sent.Load() + count
	}
	testkit.Eventually(a.t, testkit.Timeout, func() error {
		for b, goal := range goals {
			if b.sent.Load() < goal {
				return errors.New(b.tenant + " does not get on")
			}
		}
		return nil
	})
}
