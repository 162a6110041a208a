package differ

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// tolerance is by how much a replica's share may differ from that at a peer.
const tolerance = 0.08

// shares returns each count as a part of their sum.
func shares(counts []int) []float64 {
	total := 0
	for _, n := range counts {
		total += n
	}
	parts := make([]float64, len(counts))
	for i, n := range counts {
		parts[i] = float64(n) / float64(max(1, total))
	}
	return parts
}

// distance returns the largest difference between the shares of a replica.
func distance(a, b []int) float64 {
	most := 0.0
	other := shares(b)
	for i, share := range shares(a) {
		most = max(most, math.Abs(share-other[i]))
	}
	return most
}

// phaseOutcome is what became of a phase on each way.
type phaseOutcome struct {
	nginx, haproxy, sluice *tally
	weights                []int
}

// excess returns how many more requests sluice has failed than it may.
func (o phaseOutcome) excess() int {
	if o.sluice.flawless {
		return o.sluice.failed
	}
	return max(0, o.sluice.failed-min(o.nginx.failed, o.haproxy.failed)-o.sluice.slack)
}

// deviation returns how far the shares at sluice are from those at a peer.
func (o phaseOutcome) deviation() float64 {
	fromNginx := distance(o.sluice.served, o.nginx.served)
	fromHAProxy := distance(o.sluice.served, o.haproxy.served)
	switch {
	case !o.sluice.shares:
		return 0
	case !o.sluice.byWeight:
		return min(fromNginx, fromHAProxy)
	case distance(o.nginx.served, o.weights) <= distance(o.haproxy.served, o.weights):
		return fromNginx
	}
	return fromHAProxy
}

func (t *tally) String() string {
	if t.failed == 0 {
		return fmt.Sprint(t.served)
	}
	return fmt.Sprintf("%v and %d failed (%v)", t.served, t.failed, t.reason)
}

// balancing plays histories and judges them.
type balancing struct {
	manual string // docs/internals/measurements.md

	mu        sync.Mutex // guards the following
	histories int
	phases    int
	requests  int            // through sluice
	failed    map[string]int // by proxy, without the phases of known differences
	deviation float64        // the largest
}

func newBalancing(t *testing.T) *balancing {
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs/internals/measurements.md"))
	if err != nil {
		t.Fatal(err)
	}
	return &balancing{manual: string(page), failed: map[string]int{}}
}

// compare plays a history with the setup of a seed on all ways at once.
func (b *balancing) compare(t *testing.T, h history, seed uint64) {
	t.Run(fmt.Sprintf("%s, seed %d", h.name, seed), func(t *testing.T) {
		defer func() {
			if t.Failed() {
				t.Log(long.Repeat(t, seed))
			}
		}()
		random := rand.New(rand.NewPCG(seed, 0))
		s := generateSetup(random)
		if h.prepare != nil {
			h.prepare(&s, random)
		}
		var tallies [3][]*tally
		var all sync.WaitGroup
		for i, proxy := range []string{byNginx, byHAProxy, bySluice} {
			all.Go(func() {
				t.Run(proxy, func(t *testing.T) {
					w := startWay(t, proxy, s)
					h.play(w)
					tallies[i] = w.tallies
				})
			})
		}
		all.Wait()
		if t.Failed() {
			return
		}
		t.Logf("weights %v, round robin %v, guard %q, retry %v", s.Weights, s.RoundRobin, s.Guard, s.Retry)
		for i := range tallies[0] {
			b.judge(t, phaseOutcome{tallies[0][i], tallies[1][i], tallies[2][i], s.Weights})
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		b.histories++
	})
}

func (b *balancing) judge(t *testing.T, o phaseOutcome) {
	p := o.sluice.phase
	t.Logf("%s: nginx %v, HAProxy %v, sluice %v", p.name, o.nginx, o.haproxy, o.sluice)
	inTable := p.known != "" && strings.Contains(b.manual, "\n| "+p.known+" | ")
	if n := o.excess(); n > 0 && !inTable {
		t.Errorf("%s: sluice fails %d requests too many", p.name, n)
	}
	if d := o.deviation(); d > tolerance {
		t.Errorf("%s: the share of a replica differs by %.0f points", p.name, 100*d)
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.phases++
	b.deviation = max(b.deviation, o.deviation())
	b.requests += o.sluice.failed
	for _, n := range o.sluice.served {
		b.requests += n
	}
	if !inTable {
		b.failed[byNginx] += o.nginx.failed
		b.failed[byHAProxy] += o.haproxy.failed
		b.failed[bySluice] += o.sluice.failed
	}
}

// historiesAtOnce keeps the load so low that the proxies' timing is their own.
const historiesAtOnce = 4

// playAtLength plays all histories in turn, each time with the next seed. Beside them, streams are silent for at least
// 90 s, so that a stray timer of a minute ends them.
func (b *balancing) playAtLength(t *testing.T) {
	var all sync.WaitGroup
	for first := range long.SharedSeeds(long.Plan{}) {
		for _, h := range silences(max(90*time.Second, long.Length()/2)) {
			all.Go(func() { b.compare(t, h, first) })
		}
		break
	}
	histories := slices.Concat(untimed, timed)
	seeds := long.SharedSeeds(long.Plan{Share: 0.5})
	for range historiesAtOnce {
		all.Go(func() {
			for seed := range seeds {
				b.compare(t, histories[seed%uint64(len(histories))], seed)
			}
		})
	}
	all.Wait()
}

func TestReplicasGetTheirShareAsThroughNginxAndHAProxy(t *testing.T) {
	b := newBalancing(t)
	if long.On() {
		b.playAtLength(t)
	} else {
		for i, h := range untimed {
			b.compare(t, h, 1+uint64(i))
		}
	}
	t.Logf("%d histories, %d phases, %d requests through sluice; shares differ by up to %.1f points; failed: %v",
		b.histories, b.phases, b.requests, 100*b.deviation, b.failed)
}
