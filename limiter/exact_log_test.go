package limiter

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

// exactLog is an exact sliding log. It follows the definition of the limit, not the code.
type exactLog struct {
	limit  int64
	window int64
	at     []int64 // admissions, oldest first
	cost   []int64
	used   int64
	first  int
}

func (l *exactLog) expire(now int64) {
	for l.first < len(l.at) && l.at[l.first] <= now-l.window {
		l.used -= l.cost[l.first]
		l.first++
	}
}

func (l *exactLog) fits(now, c int64) bool { l.expire(now); return l.used+c <= l.limit }

func (l *exactLog) admit(now, c int64) {
	l.expire(now)
	l.at, l.cost = append(l.at, now), append(l.cost, c)
	l.used += c
}

// traffic returns the time until the next request.
type traffic func(*rand.Rand) time.Duration

func poisson(mean time.Duration) traffic {
	return func(r *rand.Rand) time.Duration { return time.Duration(r.ExpFloat64() * float64(mean)) }
}

type workload struct {
	name    string
	limit   int64
	window  time.Duration
	gaps    traffic
	maxCost int64
	windows int
	atLeast float64 // least share of what the exact log admits
	address bool
}

func workloads() []workload {
	burstyHourly := func() traffic {
		n := 0
		return func(r *rand.Rand) time.Duration {
			if n++; n%1500 == 0 {
				// A timer that fires about every hour.
				return time.Hour - 1499*time.Millisecond + time.Duration(r.Int64N(int64(20*time.Millisecond))) - 10*time.Millisecond
			}
			return time.Millisecond
		}
	}
	onOff := func(r *rand.Rand) time.Duration {
		if r.IntN(400) == 0 {
			return time.Duration(r.Int64N(int64(20 * time.Minute)))
		}
		return time.Duration(r.Int64N(int64(time.Second)))
	}
	return []workload{
		{"1.5 times the limit", 1000, time.Hour, poisson(2400 * time.Millisecond), 1, 40, 0.994, false},
		{"1.5 times a large limit", 20_000, time.Hour, poisson(120 * time.Millisecond), 1, 8, 0.994, false},
		{"20 times the limit", 1000, time.Hour, poisson(180 * time.Millisecond), 1, 20, 0.994, false},
		{"85 % of the limit", 1000, time.Hour, poisson(time.Hour / 850), 1, 40, 1, false},
		{"bursts every hour", 1000, time.Hour, burstyHourly(), 1, 40, 1, false},
		{"on and off", 1000, time.Hour, onOff, 1, 40, 0.99, false},
		{"costs", 1000, time.Hour, poisson(5 * time.Second), 9, 40, 0.98, false},
		{"one a second", 1, time.Second, poisson(300 * time.Millisecond), 1, 500, 0.99, false},
		{"ten a second", 10, time.Second, poisson(60 * time.Millisecond), 1, 500, 0.99, false},
		{"a minute", 600, time.Minute, poisson(66 * time.Millisecond), 1, 60, 0.99, false},
		{"address at 1.5 times the limit", 100, time.Hour, poisson(24 * time.Second), 1, 100, 0.85, true},
		{"address at 70 % of the limit", 100, time.Hour, poisson(time.Hour / 70), 1, 100, 0.995, true},
		{"address bursts every hour", 1000, time.Hour, burstyHourly(), 1, 40, 0.85, true},
	}
}

// play sends random traffic to a limiter and to two exact logs. One follows the limiter's decisions, and must never
// exceed the limit. The other decides by itself. It returns the share of what that admits that the limiter has admitted.
func (w workload) play(t *testing.T) (share float64) {
	seed := uint64(len(w.name))
	rnd := rand.New(rand.NewPCG(seed, 7))
	lim := newTestLimiter(t, Options{})
	r := compile(t, "tenant", per(w.limit, w.window))
	key := lim.KeyString(r, "acme")
	if w.address {
		key = key.asAddress()
	}
	follows := exactLog{limit: w.limit, window: int64(w.window)}
	exact := exactLog{limit: w.limit, window: int64(w.window)}
	var got, possible, offered int64
	for now := start; now.MonoNS < start.MonoNS+int64(w.window)*int64(w.windows); now = now.after(w.gaps(rnd)) {
		c := 1 + rnd.Int64N(w.maxCost)
		offered += c
		if exact.fits(now.MonoNS, c) {
			exact.admit(now.MonoNS, c)
			possible += c
		}
		d := lim.decide(now, Charge{Rule: r, Key: key, Cost: c})
		room := follows.fits(now.MonoNS, c)
		if d.Admitted {
			if !room {
				t.Fatalf("seed %d: admission %d of cost %d at %v is above the limit", seed, got, c, now.MonoNS)
			}
			follows.admit(now.MonoNS, c)
			got += c
		}
		if d.Remaining > w.limit-follows.used {
			t.Fatalf("seed %d: remaining %d, but %d of %d are used", seed, d.Remaining, follows.used, w.limit)
		}
	}
	share = float64(got) / float64(possible)
	t.Logf("offered %d, exact log admits %d, admitted %d (%.2f %%)", offered, possible, got, 100*share)
	return share
}

func TestNeverAboveTheLimitInAnyTrailingWindow(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	for _, w := range workloads() {
		w.windows = max(3, w.windows/10)
		t.Run(w.name, func(t *testing.T) { w.play(t) })
	}
}

// Random traffic goes to a quota by the calendar. The date alone says to which day, week or month a request
// belongs.
func TestNeverAboveTheLimitInAnyPeriod(t *testing.T) {
	race.Skip(t)
	dates := map[conf.Period]func(time.Time) string{
		conf.CalendarDay:   func(t time.Time) string { return t.Format("2006-01-02") },
		conf.CalendarWeek:  func(t time.Time) string { y, w := t.ISOWeek(); return fmt.Sprint(y, w) },
		conf.CalendarMonth: func(t time.Time) string { return t.Format("2006-01") },
	}
	for seed, zone := range []string{"UTC", "Europe/Berlin", "America/Havana", "Asia/Kathmandu", "Pacific/Auckland"} {
		for period, date := range dates {
			t.Run(fmt.Sprint(period, " ", zone), func(t *testing.T) {
				rnd := rand.New(rand.NewPCG(uint64(seed), 7))
				place, err := conf.TimeZone(zone)
				if err != nil {
					t.Fatal(err)
				}
				const limit = 50
				r := compile(t, "tenant", conf.Limit{Requests: limit, Per: period, TimeZone: zone})
				lim, used := newTestLimiter(t, Options{}), map[string]int64{}
				for now := on(t, "2026-03-01T00:00:00Z"); now.UnixNS < on(t, "2026-12-01T00:00:00Z").UnixNS; {
					wall := time.Unix(0, now.UnixNS).In(place)
					in, today := r.In(now), date(wall)
					c := 1 + rnd.Int64N(3)
					d := lim.decide(now, Charge{Rule: in, Key: lim.KeyString(in, "acme"), Cost: c})
					if fits := used[today]+c <= limit; d.Admitted != fits {
						t.Fatalf("%v: %d of %d are used, a cost of %d: %+v", wall, used[today], limit, c, d)
					}
					if d.Admitted {
						used[today] += c
					} else if date(wall.Add(d.RetryAfter)) == today {
						t.Fatalf("%v: the quota has not come back after %v", wall, d.RetryAfter)
					}
					now = now.after(time.Duration(rnd.ExpFloat64() * float64(period.Std()) / 60))
				}
			})
		}
	}
}
