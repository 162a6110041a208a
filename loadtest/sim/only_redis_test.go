package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// The nodes of these tests share only Redis, as on Cloud Run. They have no gossip, no cluster.nodes and no disks.

func TestInstancesComeAndGoWhileRedisIsDown(t *testing.T) {
	long.Test(t)
	eachSeed(t, 8, onlyRedisShare, func(t *testing.T, seed uint64) { playToRest(t, onlyRedis(seed)) })
}

// onlyRedis makes a run with one or two outages of Redis. Most instances start and stop during them.
func onlyRedis(seed uint64) Options {
	rnd := rand.New(rand.NewPCG(seed, 80))
	upTo := func(most time.Duration) time.Duration { return time.Duration(rnd.Int64N(int64(most))) }
	o := Options{
		Seed: seed, Nodes: 1 + rnd.IntN(4), Redis: true, Alone: true, Available: rnd.IntN(4) > 0,
		Drift: oneOf(rnd, 0, 400e-6), Calm: true, ReadyOnly: rnd.IntN(2) == 0,
		Keys: 3, Hot: 1, Limit: oneOf[int64](rnd, 60, 450, 1000), Window: oneOf(rnd, time.Minute, time.Hour, month),
		For: warmUp,
	}
	if rnd.IntN(8) == 0 {
		o.Limit, o.Window = 2+rnd.Int64N(4), time.Second
	}
	staying := rnd.IntN(o.Nodes) // one instance always runs
	instances := o.Nodes
	for range oneOf(rnd, 1, 1, 2) {
		outage := Fault{Kind: RedisOff, At: o.For + upTo(30*time.Second)}
		outage.Until = outage.At + time.Second + upTo(60*time.Second)
		o.Faults = append(o.Faults, outage)
		if rnd.IntN(6) == 0 { // it comes back empty
			o.Faults = append(o.Faults, Fault{Kind: Forget, At: outage.Until})
		}
		at := outage.At - upTo(5*time.Second)
		for range rnd.IntN(7) {
			at += upTo(outage.lasts() / 4)
			f := Fault{Kind: oneOf(rnd, Join, Join, Join, Leave, Leave, Die), Node: rnd.IntN(instances), At: at}
			switch {
			case f.Kind == Join:
				instances++
			case f.Node == staying:
				continue
			case f.Kind == Die:
				f.Until = at + 1 + upTo(10*time.Second)
			}
			o.Faults = append(o.Faults, f)
		}
		o.For = max(outage.Until, at+10*time.Second) + 5*time.Second
	}
	// With the highest load, each instance gets enough requests for a whole quota.
	o.Rate = oneOf(rnd, 1.5, 4, 30) * float64(o.Limit) / min(o.Window, o.For).Seconds()
	return o
}

// The quota is used up when Redis fails. Two instances start, and cannot know that.
func TestAnInstanceThatStartsWhileRedisIsDownServesASixth(t *testing.T) {
	const limit = 600
	r := wantAtMost(t, Options{
		Seed: 1, Nodes: 3, Keys: 1, Limit: limit, Window: month, Redis: true, Alone: true, Available: true,
		Calm: true, ReadyOnly: true, Rate: 100, For: 120 * time.Second,
		Faults: []Fault{
			{Kind: RedisOff, At: 40 * time.Second, Until: 100 * time.Second},
			{Kind: Join, At: 45 * time.Second},
			{Kind: Join, At: 46 * time.Second},
		},
	}, limit+2*limit/6)
	if r.Peak != limit+2*limit/6 {
		t.Errorf("%d were admitted, want the quota of %d and two sixths", r.Peak, limit)
	}
}
