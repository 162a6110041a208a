package limiter

import (
	"net/netip"
	"runtime"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

// The race detector makes every allocation larger, and allocates itself.

func TestAnIdleKeyIsSmall(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	const n = 1 << 18 // the index is as full as with a million keys
	before := heap()
	w := newTestLimiter(t, Options{})
	r := compile(t, "r", perHour(1000))
	var d Decision
	for use := range 8 {
		for i := range n {
			w.Decide(start.after(time.Duration(use)*time.Minute), []Charge{{Rule: r, Key: Key{mix(uint64(i)), mix(uint64(i) + n)}.asText(), Cost: 1}}, &d)
		}
		if use == 2 || use == 7 {
			per := float64(heap()-before) / n
			t.Logf("%.1f bytes a key with %d uses", per, use+1)
			if most := map[int]float64{2: 170, 7: 235}[use]; per > most {
				t.Errorf("%.1f bytes a key with %d uses, want at most %v", per, use+1, most)
			}
		}
	}
	runtime.KeepAlive(w)
}

func TestAnIdleLimiterIsSmall(t *testing.T) {
	race.Skip(t)
	before := heap()
	l := New(Options{})
	if got := heap() - before; got > 2<<20 {
		t.Errorf("an idle limiter holds %d bytes", got)
	}
	runtime.KeepAlive(l)
}

func TestDecisionsDoNotAllocate(t *testing.T) {
	race.Skip(t)
	w := newTestLimiter(t, Options{})
	r := compile(t, "r", conf.Limit{Requests: 1_000_000, Burst: &conf.Burst{Rate: 1e6, Size: 1000}})
	s := compile(t, "s", perHour(3))
	addr := netip.MustParseAddr("2001:db8::1")
	charges := []Charge{
		{Rule: r, Key: w.KeyString(r, "acme"), Cost: 1},
		{Rule: r, Key: w.KeyString(r, "acme", "route"), Cost: 1},
		{Rule: r, Key: w.KeyAddr(r, addr), Cost: 1},
	}
	var d Decision
	now := start
	for name, do := range map[string]func(){
		"admitted": func() { w.Decide(now, charges, &d) },
		"refused": func() {
			w.Decide(now, []Charge{{Rule: s, Key: w.KeyAddr(s, addr), Cost: 1}, charges[0]}, &d)
		},
		"red": func() { w.Decide(now, []Charge{{Rule: s, Key: w.KeyString(s, "y"), Cost: 1}}, &d) },
	} {
		for range 300 { // until the log has its full size
			do()
			now = now.after(11 * time.Millisecond)
		}
		if n := testing.AllocsPerRun(200, func() { do(); now = now.after(11 * time.Millisecond) }); n != 0 {
			t.Errorf("%s: %v allocations a decision", name, n)
		}
	}
}

// mix spreads small numbers over all bits (splitmix64).
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
