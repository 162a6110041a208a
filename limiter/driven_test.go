package limiter

import (
	"math"
	"testing"
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// slowAuthority is a Driver that grants one token to each request that waits, after the next of its delays.
type slowAuthority struct {
	driven *Driven
	now    Instant
	delays []time.Duration
	asked  []lease.LocalBucket
}

func (a *slowAuthority) Now() Instant                  { return a.now }
func (a *slowAuthority) NodeNow() lease.Instant        { return lease.Instant(a.now) }
func (a *slowAuthority) Used(lease.Instant, lease.Key) {}

func (a *slowAuthority) Ask(_ lease.Instant, _ lease.Key, b lease.LocalBucket) {
	a.asked = append(a.asked, b)
}

func (a *slowAuthority) Suspend(time.Duration, func() bool) time.Duration {
	delay := a.delays[0]
	a.delays = a.delays[1:]
	a.now = a.now.after(delay)
	a.driven.ReadBuckets()
	a.asked[len(a.asked)-1].Deliver(a.NodeNow(), lease.Response{Granted: 1})
	return delay
}

// A request has the token of its first limit, and then waits for that of the second. Counted from before the wait, the
// first token would come back too early.
func TestAUseCountsFromTheAdmission(t *testing.T) {
	a := &slowAuthority{now: start, delays: []time.Duration{time.Millisecond, 500 * time.Millisecond}}
	a.driven = NewDriven(a, lease.NewNode(lease.Options{Self: 1<<32 | 1}), false)
	a.driven.Publish(math.MaxInt64, 1)
	l, rule := a.driven.Limiter, compile(t, "tenant", perHour(100))
	charges := []Charge{
		{Rule: rule, Key: l.KeyString(rule, "first"), Cost: 1}, {Rule: rule, Key: l.KeyString(rule, "second"), Cost: 1},
	}
	var d Decision
	l.Decide(a.now, charges, &d)
	if !d.Admitted {
		t.Fatalf("not admitted: %+v", d)
	}
	for i, b := range a.asked {
		admitted := b.Limit().Stamp(a.NodeNow())
		var uses int64
		b.TakeUses(a.NodeNow(), func(at core.Stamp, n int64) {
			if admitted.Before(at) {
				uses += n
			}
		})
		if uses != 1 {
			t.Errorf("limit %d has %d uses since the admission, want 1", i, uses)
		}
	}
}
