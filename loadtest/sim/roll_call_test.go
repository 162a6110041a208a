package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// In clusters of eight nodes or more, roll calls stand in for most pings between the faults.
func TestRandomFaultsKeepTheBoundsWithRollCalls(t *testing.T) {
	long.Test(t)
	eachSeed(t, 1, rollCallsShare, func(t *testing.T, s uint64) {
		o := schedule(s)
		rnd := rand.New(rand.NewPCG(s, 78))
		o.Nodes = 8 + rnd.IntN(3)
		o.Available = rnd.IntN(2) == 0
		// With more loss, all ping all.
		o.Loss /= 10
		o.Calm = rnd.IntN(2) == 0
		if r := Run(o); r.Err != nil {
			t.Errorf("%v\n%+v", r.Err, o)
		}
	})
}

// Whole nodes, with terms and with or without Redis, come to rest in roll calls.
func TestAnIdleClusterSendsFewMessages(t *testing.T) {
	const nodes = 12
	for _, redis := range []bool{true, false} {
		o := Options{Seed: 1, Nodes: nodes, Keys: 1, Limit: 10, Window: time.Minute, Redis: redis, Calm: true}
		o.Steady = []float64{}
		o.For = 30 * time.Second
		before := Run(o).Messages
		o.For += 10 * time.Second
		each := float64(Run(o).Messages-before) / nodes / 10
		t.Logf("redis %v: %.1f messages a second from each node", redis, each)
		if each > 13 {
			t.Errorf("redis %v: %.1f messages a second from each node, want at most 13", redis, each)
		}
	}
}
