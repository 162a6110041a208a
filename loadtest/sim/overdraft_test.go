package sim

import (
	"testing"
	"time"
)

// Each request costs ten tokens, of which it had one when it was admitted.
func TestOverdraftsCount(t *testing.T) {
	for _, redis := range []bool{true, false} {
		o := Options{Seed: 1, Nodes: 3, Keys: 1, Limit: 2000, Window: 20 * time.Second, Redis: redis, Calm: true}
		o.Rate, o.For, o.Overdraw = 30, time.Minute, 9
		r := Run(o)
		// One request at each node may be in flight when the quota ends.
		inFlight := int64(o.Nodes) * (10 + o.Limit/200)
		spent := 10 * r.Peak
		if r.Err != nil || spent < o.Limit || spent > o.Limit+inFlight {
			t.Errorf("redis %v: %d of %d spent in a window, %v", redis, spent, o.Limit, r.Err)
		}
	}
}

// Whatever fails, rows with overdrafts stay in balance, and no token is granted twice.
func TestOverdraftsOutlastRandomFaults(t *testing.T) {
	eachSeed(t, 1, overdraftsShare, func(t *testing.T, s uint64) {
		o := schedule(s)
		o.Overdraw, o.Available = 3, s%2 == 1
		if r := Run(o); r.Err != nil || r.Admitted == 0 {
			t.Errorf("%v\n%+v", r.Err, o)
		}
	})
}
