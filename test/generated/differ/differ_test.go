package differ

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// The peers often hold parts back, and cannot complete some exchanges. They get more time only where it matters.
var (
	patient   = patience{20 * time.Second, limit}
	impatient = patience{300 * time.Millisecond, 3 * time.Second}
	again     = patience{3 * time.Second, 20 * time.Second}
)

// atOnce is how many exchanges are in flight. Most of their time is spent waiting for what nginx holds back.
const atOnce = 48

// comparison plays exchanges on all ways.
type comparison struct {
	t       *testing.T
	stage   *stage
	proxies *proxies
}

func (c *comparison) play(x *exchange, address string, patience patience) aspects {
	r, err := c.stage.play(x, address, patience)
	if err != nil {
		c.t.Error(err)
		return nil
	}
	return r.aspects()
}

func (c *comparison) compare(x *exchange) *outcome {
	o, own := new(outcome), patient
	if x.hasSmallBody() {
		own.step = impatient.step
	}
	var all sync.WaitGroup
	peers := func(patience patience) {
		all.Go(func() { o.nginx = c.play(x, c.proxies.nginx[x.client], patience) })
		all.Go(func() { o.haproxy = c.play(x, c.proxies.haproxy, patience) })
		all.Wait()
	}
	all.Go(func() { o.direct = c.play(x, c.stage.address, patient) })
	all.Go(func() { o.sluice = c.play(x, c.proxies.sluice[x.defaults], own) })
	if peers(impatient); o.differences() != nil || o.sluice[timing] != "" {
		peers(again) // on a slow machine, the peers may not have shown what they do
	}
	return o
}

// shrink returns the simplest exchange that still has the difference.
func (c *comparison) shrink(x *exchange, o *outcome, name string) (*exchange, *outcome) {
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); {
		simpler := x.simpler()
		outcomes := make([]*outcome, len(simpler))
		var all sync.WaitGroup
		for i, y := range simpler {
			all.Go(func() { outcomes[i] = c.compare(y) })
		}
		all.Wait()
		i := slices.IndexFunc(outcomes, func(o *outcome) bool { return slices.Contains(o.differences(), name) })
		if i < 0 {
			break
		}
		x, o = simpler[i], outcomes[i]
	}
	return x, o
}

func TestWhatPassesArrivesAsThroughNginxAndHAProxy(t *testing.T) {
	changedAnyway = readTable(t)
	c := &comparison{t: t, stage: newStage(t)}
	c.proxies = startProxies(t, c.stage.address)
	var played atomic.Uint64
	var reported sync.Map // aspects
	var all sync.WaitGroup
	seeds := long.SharedSeeds(long.Plan{First: 1, Count: 600, Share: 0.5})
	for range atOnce {
		all.Go(func() {
			for seed := range seeds {
				played.Add(1)
				x := generate(seed)
				o := c.compare(x)
				if held := o.direct[timing]; held != "" {
					t.Errorf("seed %d: even without a proxy, the %s does not arrive\n%s\n%s", seed, held, x, long.Repeat(t, seed))
				}
				names := o.differences()
				if len(names) == 0 {
					continue
				}
				if _, known := reported.LoadOrStore(names[0], true); !known {
					x, o = c.shrink(x, o, names[0])
					t.Errorf("seed %d: %q differs, of %q\n%s\n%s\n%s",
						seed, names[0], o.differences(), o.show(names[0]), x, long.Repeat(t, seed))
				}
			}
		})
	}
	all.Wait()
	t.Logf("%d exchanges", played.Load())
}
