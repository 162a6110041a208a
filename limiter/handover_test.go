package limiter

import (
	"errors"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/must"
)

// successor hands w over to a new limiter, which then decides for w's connections, too.
func successor(t testing.TB, w *Limiter, o Options) *Limiter {
	t.Helper()
	next := New(o)
	h, err := w.BeginHandover()
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Export(next.Import); err != nil {
		t.Fatal(err)
	}
	h.Forward(next.ServeForwarded)
	return next
}

func frozen(now *Instant) func() Instant { return func() Instant { return *now } }

// shifted is the same moment in a process that started later.
func shifted(i Instant) Instant {
	return Instant{MonoNS: i.MonoNS - int64(5*time.Hour), UnixNS: i.UnixNS}
}

func TestHandoverKeepsWhatIsUsed(t *testing.T) {
	now := start
	then := shifted(now)
	w := newTestLimiter(t, Options{Clock: frozen(&now)})
	tenant, burst := compile(t, "tenant", perHour(1000)), conf.Limit{Requests: 500, Per: conf.Period(time.Minute), Burst: &conf.Burst{Rate: 0.1, Size: 20}}
	bursty := compile(t, "bursty", burst)
	fixed := compile(t, "fixed", conf.Limit{Requests: 9, Per: conf.Period(time.Hour), Window: "fixed"})
	addr := netip.MustParseAddr("192.0.2.7")
	for range 600 {
		w.decide(now, Charge{Rule: tenant, Key: w.KeyString(tenant, "acme"), Cost: 1})
	}
	for range 15 {
		w.decide(now, Charge{Rule: bursty, Key: w.KeyString(bursty, "acme"), Cost: 1})
	}
	for range 5 {
		w.decide(now, Charge{Rule: fixed, Key: w.KeyString(fixed, "acme"), Cost: 1})
		w.decide(now, Charge{Rule: tenant, Key: w.KeyAddr(tenant, addr), Cost: 1})
	}
	n := &testLimiter{TB: t, Limiter: successor(t, w.Limiter, Options{Clock: frozen(&then)})}
	tenant2, bursty2, fixed2 := compile(t, "tenant", perHour(1000)), compile(t, "bursty", burst), compile(t, "fixed", conf.Limit{Requests: 9, Per: conf.Period(time.Hour), Window: "fixed"})
	spendAll := func(l *Limiter, now Instant, charge Charge) (n int) {
		var d Decision
		for l.Decide(now, []Charge{charge}, &d); d.Admitted; l.Decide(now, []Charge{charge}, &d) {
			n++
		}
		return n
	}
	if got := n.Stats(); got.Keys != 3 || got.Addresses != 1 {
		t.Errorf("successor has %d keys and %d addresses, want 3 and 1", got.Keys, got.Addresses)
	}
	if got := w.Stats(); got.Keys != 0 || got.Addresses != 0 {
		t.Errorf("predecessor has %d keys and %d addresses left", got.Keys, got.Addresses)
	}
	for _, c := range []struct {
		name   string
		charge Charge
		want   int
	}{
		{"sliding", Charge{Rule: tenant2, Key: n.KeyString(tenant2, "acme"), Cost: 1}, 400},
		{"burst", Charge{Rule: bursty2, Key: n.KeyString(bursty2, "acme"), Cost: 1}, 5},
		{"fixed", Charge{Rule: fixed2, Key: n.KeyString(fixed2, "acme"), Cost: 1}, 4},
		{"address", Charge{Rule: tenant2, Key: n.KeyAddr(tenant2, addr), Cost: 1}, 995},
	} {
		if got := spendAll(n.Limiter, then, c.charge); got != c.want {
			t.Errorf("%s: %d left, want %d", c.name, got, c.want)
		}
	}
	if got := spendAll(w.Limiter, now, Charge{Rule: tenant, Key: w.KeyString(tenant, "acme"), Cost: 1}); got != 0 {
		t.Errorf("the predecessor's connections got %d more", got)
	}
	// Tokens come back one window after they were spent. The successor counts the duration of the handover by
	// the machine's clock, while the clock of this test stood still.
	then = then.after(time.Hour - 10*time.Second)
	charge := Charge{Rule: tenant2, Key: n.KeyString(tenant2, "acme"), Cost: 1}
	if n.decide(then, charge).Admitted {
		t.Error("a token came back before its window was over")
	}
	then = then.after(11 * time.Second)
	if !n.decide(then, charge).Admitted {
		t.Error("tokens did not come back")
	}
}

func TestFailedHandoverChangesNothing(t *testing.T) {
	now := start
	w := newTestLimiter(t, Options{Clock: frozen(&now)})
	r := compile(t, "tenant", perHour(10))
	spend := func(name string) bool {
		return w.decide(now, Charge{Rule: r, Key: w.KeyString(r, name), Cost: 1}).Admitted
	}
	for i := range 100 {
		spend(strconv.Itoa(i))
	}
	for range 6 {
		spend("acme")
	}
	broken := errors.New("broken pipe")
	for fails := range 3 {
		h, err := w.BeginHandover()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.BeginHandover(); err == nil {
			t.Error("two handovers at once")
		}
		n := 0
		if err := h.Export(func([]byte) error {
			if n++; n > 20*fails {
				return broken
			}
			return nil
		}); fails < 2 && !errors.Is(err, broken) {
			t.Fatalf("err = %v", err)
		}
		if err := h.Resume(); err != nil {
			t.Fatal(err)
		}
	}
	if got := w.Stats().Keys; got != 101 {
		t.Errorf("%d keys after three failures, want 101", got)
	}
	admitted := 0
	for range 10 {
		if spend("acme") {
			admitted++
		}
	}
	if admitted != 4 {
		t.Errorf("admitted %d more, want 4", admitted)
	}
}

// Callers of two processes spend one quota while it is handed over again and again.
func TestHandoverUnderLoadAdmitsExactlyTheLimit(t *testing.T) {
	const limit, callers, hands = 4000, 8, 6
	tenant := compile(t, "tenant", perHour(limit))
	shared := compile(t, "shared", conf.Limit{Requests: limit * 3, Per: conf.Period(time.Hour), Burst: &conf.Burst{Rate: 1e9, Size: limit * 10}})
	addr := netip.MustParseAddr("2001:db8::1")
	first := New(Options{})
	var serving atomic.Pointer[Limiter]
	serving.Store(first)
	var admitted, byAddress atomic.Int64
	var stop atomic.Bool
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			own := serving.Load() // half of the callers stay with an old process
			var d Decision
			for n := 0; !stop.Load(); n++ {
				l := serving.Load()
				if i%2 == 0 && n%100 != 0 {
					l = own
				} else {
					own = l
				}
				l.Decide(Now(), []Charge{
					{Rule: tenant, Key: first.KeyString(tenant, "acme"), Cost: 1},
					{Rule: shared, Key: first.KeyString(shared, ""), Cost: 1},
				}, &d)
				if d.Admitted {
					admitted.Add(1)
				}
				l.Decide(Now(), []Charge{{Rule: tenant, Key: first.KeyAddr(tenant, addr), Cost: 1}}, &d)
				if d.Admitted {
					byAddress.Add(1)
				}
			}
		})
	}
	for hand := range hands {
		target := int64(limit * (hand + 1) / (hands + 2))
		for admitted.Load() < target {
			time.Sleep(50 * time.Microsecond) // the callers need the processors
		}
		l := serving.Load()
		if hand%3 == 1 { // a handover that fails first
			h, err := l.BeginHandover()
			if err != nil {
				t.Fatal(err)
			}
			if err := h.Export(func([]byte) error { return nil }); err != nil {
				t.Fatal(err)
			}
			if err := h.Resume(); err != nil {
				t.Fatal(err)
			}
		}
		serving.Store(successor(t, l, Options{}))
	}
	for admitted.Load() < limit || byAddress.Load() < limit {
		time.Sleep(50 * time.Microsecond)
	}
	stop.Store(true)
	wg.Wait()
	if admitted.Load() != limit || byAddress.Load() != limit {
		t.Errorf("admitted %d and %d by address, want %d each", admitted.Load(), byAddress.Load(), limit)
	}
}

func TestDecisionsAreRefusedWhenTheSuccessorIsGone(t *testing.T) {
	w := New(Options{})
	r := compile(t, "tenant", perHour(10))
	h, err := w.BeginHandover()
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Export(func([]byte) error { return nil }); err != nil {
		t.Fatal(err)
	}
	h.Forward(func([]byte) ([]byte, error) { return nil, errors.New("gone") })
	var d Decision
	w.Decide(Now(), []Charge{{Rule: r, Key: w.KeyString(r, "acme"), Cost: 1}}, &d)
	if d.Admitted || d.RetryAfter <= 0 || d.Limit != 10 || d.Remaining != 0 || !d.Quotas[0].Unanswered {
		t.Errorf("%+v", d)
	}
}

// The process of a successor must respond within two seconds, but its authority may take longer to begin.
func TestAPredecessorAsksAgainWhileItsSuccessorWaitsForAnAuthority(t *testing.T) {
	for _, c := range []struct {
		late, asks int
		takes      time.Duration
		admitted   bool
	}{{3, 4, waitBudget, true}, {100, 8, waitBudget, false}, {3, 1, waitBudget / 2, false}} {
		synctest.Test(t, func(t *testing.T) {
			w, next := New(Options{}), New(Options{})
			r := compile(t, "tenant", perHour(10))
			charges := []Charge{{Rule: r, Key: w.KeyString(r, "acme"), Cost: 1}}
			h := must.Get(w.BeginHandover())
			if err := h.Export(next.Import); err != nil {
				t.Fatal(err)
			}
			asks := 0
			h.Forward(func(request []byte) ([]byte, error) {
				asks++
				if asks > c.late {
					return next.ServeForwarded(request)
				}
				time.Sleep(c.takes)
				var d Decision
				d.unanswered(Now(), charges)
				return d.append(nil), nil
			})
			var d Decision
			w.Decide(Now(), charges, &d)
			if d.Admitted != c.admitted || asks != c.asks {
				t.Errorf("%+v: admitted %v after %d requests", c, d.Admitted, asks)
			}
		})
	}
}

// The predecessor hears no authority any more, so it would reject such a request without need.
func TestTheSuccessorDecidesARequestThatWaitedWhenTheHandoverBegan(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *memoryCluster, nodes []*node) {
		cluster.mu.Lock()
		cluster.slow = time.Hour
		cluster.mu.Unlock()
		n, r := nodes[0], compile(t, "tenant", perHour(1000))
		var d Decision
		var request sync.WaitGroup
		request.Go(func() { n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, "acme"), Cost: 1}}, &d) })
		synctest.Wait()
		h := must.Get(n.BeginHandover())
		if err := h.Export(func([]byte) error { return nil }); err != nil {
			t.Fatal(err)
		}
		h.Forward(New(Options{}).ServeForwarded)
		request.Wait()
		if !d.Admitted {
			t.Errorf("%+v", d)
		}
	})
}

// A client of the predecessor is told the same reason for a refusal as one of the successor.
func TestAResponseSaysWhichQuotasAreUnknown(t *testing.T) {
	sent := Decision{Zone: Amber, Tightest: 1, RetryAfter: time.Second, N: 3}
	sent.Quotas[1] = Quota{Limit: 10, Wait: time.Second, Unanswered: true, Zone: Amber}
	sent.Quotas[2] = Quota{Limit: 5, Wait: time.Second, BurstLimit: 2, BurstRefused: true, Zone: Red}
	response := sent.append(nil)
	var got Decision
	if err := parseResponse(response, 3, &got); err != nil || got != sent {
		t.Errorf("%v, got %+v, want %+v", err, got, sent)
	}
}

func FuzzImport(f *testing.F) {
	l := New(Options{})
	r := compile(f, "tenant", perHour(10))
	var d Decision
	l.Decide(Now(), []Charge{{Rule: r, Key: l.KeyString(r, "acme"), Cost: 1}}, &d)
	l.Decide(Now(), []Charge{{Rule: r, Key: l.KeyAddr(r, netip.MustParseAddr("192.0.2.1")), Cost: 1}}, &d)
	h, err := l.BeginHandover()
	if err != nil {
		f.Fatal(err)
	}
	if err := h.Export(func(chunk []byte) error { f.Add(chunk); return nil }); err != nil {
		f.Fatal(err)
	}
	f.Add(appendRequest(nil, []Charge{{Rule: r, Key: Key{1, 2}, Cost: 3, Shadow: true}}))
	f.Add(d.append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		l := New(Options{MaxKeys: 100, MaxAddresses: 100})
		if l.Import(b) == nil { // then it can also be exported
			successor(t, l, Options{MaxKeys: 100, MaxAddresses: 100})
		}
		_, _ = New(Options{}).ServeForwarded(b)
		var d Decision
		if parseResponse(b, 1, &d) == nil && d.Tightest != 0 {
			t.Errorf("%+v", d)
		}
	})
}

// BenchmarkHandover moves 100,000 keys from one limiter to another. Requests wait at most that long.
func BenchmarkHandover(b *testing.B) {
	const keys = 100_000
	l := New(Options{})
	r := compile(b, "tenant", perHour(1000))
	var d Decision
	for i := range keys {
		l.Decide(Now(), []Charge{{Rule: r, Key: l.KeyString(r, strconv.Itoa(i)), Cost: 1}}, &d)
	}
	b.ReportAllocs()
	bytes := 0
	for b.Loop() {
		next := New(Options{})
		h, err := l.BeginHandover()
		if err != nil {
			b.Fatal(err)
		}
		if err := h.Export(func(chunk []byte) error { bytes += len(chunk); return next.Import(chunk) }); err != nil {
			b.Fatal(err)
		}
		h.Forward(nil)
		l = next
	}
	b.ReportMetric(float64(bytes)/float64(b.N)/keys, "B/key")
	if got := l.Stats().Keys; got != keys {
		b.Fatalf("%d keys left of %d", got, keys)
	}
}
