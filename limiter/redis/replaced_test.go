package redis

import (
	"testing"
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
	"sluice/limiter/redis/redistest"
)

// Owners have the same rule: see lease.owner.dead.
func TestOnlyALenientTableReclaimsFromAReplacedIncarnationAtOnce(t *testing.T) {
	const killed, other core.Incarnation = 1<<32 | 1, 2<<32 | 1
	c := clientOf(t, redistest.Start(t).Address)
	ask := func(from core.Incarnation, lenient bool) (granted int64) {
		results, err := c.Execute(t.Context(), []lease.Call{{
			Kind: lease.CallTake, Limit: lease.Limit{Tokens: 10, Window: time.Hour}, Lenient: lenient,
			Take: core.Take{From: from, TermID: 7, Seq: 1, Want: 10},
		}})
		if err != nil {
			t.Fatal(err)
		}
		return results[0].Reply.Granted
	}
	const future = 1 << 50 // in ms, so nobody has been silent for long
	for _, step := range []struct {
		lenient       bool
		votedAfterMS  int64 // the killed incarnation's last beat
		wantedGranted int64
	}{{true, 0, 0}, {true, 1999, 0}, {true, 2000, 10}, {false, 2000, 0}} {
		connections(c).FlushAll(t.Context())
		connections(c).HSet(t.Context(), c.register(0), map[string]any{
			"epoch": 7, "open": 0, "since": 0, "quorate": future,
			"n:" + incarnation(killed): future, "v:" + incarnation(killed)[:8]: future + step.votedAfterMS,
		})
		if granted := ask(killed, step.lenient); granted != 10 {
			t.Fatalf("%+v: the first take got %d", step, granted)
		}
		if granted := ask(other, step.lenient); granted != step.wantedGranted {
			t.Errorf("%+v: the other node got %d", step, granted)
		}
	}
}
