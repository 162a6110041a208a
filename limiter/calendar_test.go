package limiter

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/conf"
)

// on returns the instant of a time. The monotonic clock agrees with the wall clock.
func on(t testing.TB, text string) Instant {
	t.Helper()
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		t.Fatal(err)
	}
	return Instant{MonoNS: at.Sub(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)).Nanoseconds(), UnixNS: at.UnixNano()}
}

func monthly(t testing.TB, n int64, zone string) *Rule {
	t.Helper()
	return compile(t, "tenant", conf.Limit{Requests: n, Per: conf.CalendarMonth, TimeZone: zone})
}

// ask decides about one request for a key, under a rule by the calendar.
func (l *testLimiter) ask(r *Rule, key string, now Instant) *Decision {
	l.Helper()
	in := r.In(now)
	return l.decide(now, Charge{Rule: in, Key: l.KeyString(in, key), Cost: 1})
}

func TestAQuotaByTheCalendarBeginsAnewOnTheFirst(t *testing.T) {
	w := newTestLimiter(t, Options{})
	r := monthly(t, 3, "Europe/Berlin")
	for i, c := range []struct {
		at        string
		admitted  bool
		remaining int64
		reset     string // when quota comes back; for a refusal, also the time to try again
	}{
		{"2026-03-02T08:00:00Z", true, 2, "2026-03-31T22:00:00Z"}, // daylight saving time begins before the reset
		{"2026-03-20T08:00:00.5Z", true, 1, "2026-03-31T22:00:00Z"},
		{"2026-03-31T21:59:59Z", true, 0, "2026-03-31T22:00:00Z"},
		{"2026-03-31T21:59:59.999Z", false, 0, "2026-03-31T22:00:00Z"},
		{"2026-03-31T22:00:00Z", true, 2, "2026-04-30T22:00:00Z"},
		{"2026-04-30T21:00:00Z", true, 1, "2026-04-30T22:00:00Z"},
		{"2026-04-30T22:00:00Z", true, 2, "2026-05-31T22:00:00Z"},
	} {
		now, reset := on(t, c.at), on(t, c.reset)
		d := w.ask(r, "acme", now)
		rest := time.Duration(reset.UnixNS - now.UnixNS)
		if d.Admitted != c.admitted || d.Remaining != c.remaining ||
			d.ResetUnixSec != reset.UnixNS/1e9 || d.Quotas[0].ResetAfter != rest {
			t.Errorf("request %d, %s: %+v", i, c.at, d)
		}
		if !c.admitted && d.RetryAfter != rest {
			t.Errorf("request %d, %s: come back after %v, want %v", i, c.at, d.RetryAfter, rest)
		}
		in := r.In(now)
		if u := w.usageAt(now, in, w.KeyString(in, "acme")); u.Remaining != c.remaining || u.ResetAfter != rest {
			t.Errorf("after request %d the usage is %+v", i, u)
		}
	}
}

// Uses under an older rule count as long as the period is the same.
func TestACalendarQuotaKeepsItsCount(t *testing.T) {
	w := newTestLimiter(t, Options{})
	now := on(t, "2026-12-20T08:00:00Z")
	for range 3 {
		w.ask(monthly(t, 10, ""), "acme", now)
	}
	if d := w.ask(monthly(t, 100, ""), "acme", now); d.Remaining != 96 {
		t.Errorf("another limit: %+v", d)
	}
	if d := w.ask(monthly(t, 100, "Asia/Tokyo"), "acme", now); d.Remaining != 95 {
		t.Errorf("another time zone, the same month: %+v", d)
	}
	if d := w.ask(monthly(t, 4, ""), "acme", now); d.Admitted || d.Remaining != 0 {
		t.Errorf("a lower limit: %+v", d)
	}
	for _, other := range []conf.Period{conf.CalendarDay, conf.Period(24 * time.Hour)} {
		r := compile(t, "tenant", conf.Limit{Requests: 10, Per: other})
		if d := w.ask(r, "acme", now); d.Remaining != 9 {
			t.Errorf("another period, %v: %+v", other, d)
		}
	}
}

// A wall clock that is set back or forward, or is ahead of another node's, gives no new quota.
func TestClocksThatDifferDoNotRefillACalendarQuota(t *testing.T) {
	w := newTestLimiter(t, Options{})
	r := monthly(t, 5, "")
	december, january := 0, 0
	for i := range 40 {
		at := on(t, "2026-12-31T23:59:59.5Z").after(time.Duration(i) * 25 * time.Millisecond)
		if i%2 == 1 {
			at.UnixNS += int64(300 * time.Millisecond) // the clock of the other node
		}
		if w.ask(r, "acme", at).Admitted {
			if time.Unix(0, at.UnixNS).UTC().Month() == time.December {
				december++
			} else {
				january++
			}
		}
	}
	if december != 5 || january != 5 {
		t.Errorf("%d in December, %d in January, want 5 and 5", december, january)
	}
}

// Requests that begin a period at the same time make one rule for it, and so one bucket.
func TestRequestsAtMidnightShareAPeriod(t *testing.T) {
	w := newTestLimiter(t, Options{})
	r := monthly(t, 100, "")
	var admitted atomic.Int64
	var clients sync.WaitGroup
	for i := range 8 {
		clients.Go(func() {
			var d Decision
			for n := range 50 {
				now := on(t, "2026-12-31T23:59:59.99Z").after(time.Duration(n+i) * time.Millisecond)
				in := r.In(now)
				w.Decide(now, []Charge{{Rule: in, Key: w.KeyString(in, "acme"), Cost: 1}}, &d)
				if d.Admitted && now.UnixNS >= in.beginsNS && now.UnixNS < in.endsNS {
					admitted.Add(1)
				}
			}
		})
	}
	clients.Wait()
	// 52 of the 400 requests are in December, all others in January.
	if n := admitted.Load(); n != 52+100 {
		t.Errorf("%d were admitted, want 52 in December and 100 in January", n)
	}
}

// The bucket of an old period leaves the table, although its uses are younger than a month.
func TestPeriodsThatAreOverAreForgotten(t *testing.T) {
	w := newTestLimiter(t, Options{})
	r := monthly(t, 5, "")
	for i, at := range []string{"2026-12-31T10:00:00Z", "2027-01-01T10:00:00Z"} {
		now := on(t, at)
		w.ask(r, "acme", now)
		w.sweep(now)
		if n := w.Stats().Keys; n != 1 {
			t.Errorf("day %d: %d keys", i, n)
		}
	}
}

func TestACalendarQuotaSurvivesRestartsAndUpgrades(t *testing.T) {
	r := monthly(t, 5, "")
	now := on(t, "2026-12-31T23:00:00Z")
	clock := func() Instant { return now }
	old := newTestLimiter(t, Options{Clock: clock})
	for range 3 {
		old.ask(r, "acme", now)
	}
	h, err := old.BeginHandover()
	if err != nil {
		t.Fatal(err)
	}
	next := newTestLimiter(t, Options{Clock: clock})
	if err := h.Export(next.Import); err != nil {
		t.Fatal(err)
	}
	h.Forward(next.ServeForwarded)
	fresh := monthly(t, 5, "") // the successor compiles its own rule
	if d := next.ask(fresh, "acme", now); d.Remaining != 1 {
		t.Errorf("the successor: %+v", d)
	}
	// The predecessor's last connections get the same times.
	if d := old.ask(r, "acme", now); !d.Admitted || d.Remaining != 0 || d.Quotas[0].ResetAfter != time.Hour {
		t.Errorf("the predecessor: %+v", d)
	}
	if d := old.ask(r, "acme", now); d.Admitted || d.RetryAfter != time.Hour {
		t.Errorf("the predecessor, refused: %+v", d)
	}
	now = on(t, "2027-01-01T00:00:00Z")
	if d := next.ask(fresh, "acme", now); d.Remaining != 4 {
		t.Errorf("in January: %+v", d)
	}
}

func TestCalendarLimitsThatMakeNoSense(t *testing.T) {
	for _, c := range []struct {
		limit conf.Limit
		want  string
	}{
		{conf.Limit{Requests: 1, Per: conf.CalendarDay, TimeZone: "Mars"}, `there is no time zone "Mars"`},
		{conf.Limit{Requests: 1, Per: conf.CalendarMonth, Window: "sliding"}, "a month of the calendar does not slide"},
		{conf.Limit{Requests: 1, Per: conf.Period(time.Hour), TimeZone: "UTC"}, "a time zone is for per: day, week or month"},
	} {
		if _, err := Compile("x", c.limit); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c.limit, err)
		}
	}
}

// BenchmarkDecideByTheCalendar is BenchmarkDecideHot with the choice of the month.
func BenchmarkDecideByTheCalendar(b *testing.B) {
	l := New(Options{})
	r := monthly(b, MaxRequests, "Europe/Berlin")
	charges := []Charge{{Rule: r, Key: l.KeyString(r.In(start), "acme"), Cost: 1}}
	var d Decision
	clock := ticker{start}
	b.ReportAllocs()
	for b.Loop() {
		now := clock.next()
		charges[0].Rule = r.In(now)
		l.Decide(now, charges, &d)
	}
	if !d.Admitted {
		b.Fatal("refused")
	}
}
