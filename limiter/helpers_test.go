package limiter

import (
	"fmt"
	"testing"
	"time"

	"sluice/conf"
)

// start is some hours after the process has started, and not at a whole second.
var start = Instant{MonoNS: int64(5*time.Hour + 123456789), UnixNS: 1_795_431_600_123_456_789}

func (i Instant) after(d time.Duration) Instant {
	return Instant{MonoNS: i.MonoNS + int64(d), UnixNS: i.UnixNS + int64(d)}
}

func compile(t testing.TB, id string, l conf.Limit) *Rule {
	t.Helper()
	r, err := Compile(id, l)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func perHour(n int64) conf.Limit { return conf.Limit{Requests: n, Per: conf.Period(time.Hour)} }

func per(n int64, d time.Duration) conf.Limit { return conf.Limit{Requests: n, Per: conf.Period(d)} }

// testLimiter is a limiter with one caller.
type testLimiter struct {
	testing.TB
	*Limiter
	d     Decision
	calls int
}

func newTestLimiter(t testing.TB, o Options) *testLimiter {
	if o.Secret == ([16]byte{}) {
		o.Secret[0] = 1
	}
	return &testLimiter{TB: t, Limiter: New(o)}
}

// decide calls Decide, and checks what must be true of every decision.
func (l *testLimiter) decide(now Instant, charges ...Charge) *Decision {
	l.Helper()
	l.Decide(now, charges, &l.d)
	d := &l.d
	if d.N != len(charges) {
		l.Fatalf("N = %d, want %d", d.N, len(charges))
	}
	if d.Admitted != (d.RetryAfter == 0) {
		l.Fatalf("admitted %v with RetryAfter %v", d.Admitted, d.RetryAfter)
	}
	for i, q := range d.Quotas[:d.N] {
		if q.Remaining < 0 || q.Remaining > q.Limit {
			l.Fatalf("charge %d: remaining %d of %d", i, q.Remaining, q.Limit)
		}
		if q.ResetAfter < 0 || q.Wait < 0 || q.BurstRemaining < 0 || q.BurstRemaining > q.BurstLimit {
			l.Fatalf("charge %d: %+v", i, q)
		}
	}
	if l.calls++; l.calls > 100 && l.calls%64 != 0 {
		return d // the checks below read whole logs
	}
	for i := range charges {
		if e := l.keys.find(charges[i].Key); e != nil {
			if err := e.check(0); err != nil {
				l.Fatal(err)
			}
		}
	}
	return d
}

// check returns what is wrong with a bucket of which requests have reserved so many tokens.
func (b *bucket) check(reserved int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.word.Load()
	coming := int64(0)
	if s := b.durable(); s != nil {
		coming = s.reserved
	}
	if got, want := tokensIn(w)+pendingIn(w)+reserved+coming, b.account.Held; got != want {
		return fmt.Errorf("tokens %d + pending %d + reserved %d = %d, but the account holds %d",
			tokensIn(w), pendingIn(w), reserved, got, want)
	}
	var sum int64
	runs := b.account.Log.Runs()
	for i, r := range runs {
		sum += int64(r.N)
		if r.N == 0 || i > 0 && !runs[i-1].At.Before(r.At) {
			return fmt.Errorf("runs out of order or empty: %v", runs)
		}
	}
	if sum != b.account.Log.Used() {
		return fmt.Errorf("runs hold %d, Used is %d", sum, b.account.Log.Used())
	}
	r := b.rule.Load()
	if u, h, p := b.account.Log.Used(), b.account.Held, b.account.Pool(r.limit); u+h+p != r.Limit() {
		return fmt.Errorf("U %d + H %d + P %d is not L %d", u, h, p, r.Limit())
	}
	return nil
}
