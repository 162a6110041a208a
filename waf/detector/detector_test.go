package detector

import (
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/testkit/race"
	"sluice/waf/bans"
)

// store is the replicated state of one node.
type store struct{ registry *bans.Registry }

func (s *store) Set(kind, key string, value []byte, expires time.Time) error {
	s.registry.Apply([]bans.StoredEntry{{Kind: kind, Key: key, Value: value, Expires: expires}})
	return nil
}

func (s *store) Delete(kind, key string) error {
	s.registry.Apply([]bans.StoredEntry{{Kind: kind, Key: key, Gone: true}})
	return nil
}

type rig struct {
	*Detector
	t        *testing.T
	registry *bans.Registry
	now      time.Time

	mu    sync.Mutex
	found []Finding
}

// newRig returns a detector with the default configuration, changed by the given YAML of waf.detector.
func newRig(t *testing.T, detector string) *rig {
	t.Helper()
	s := new(store)
	s.registry = bans.NewRegistry(s, nil)
	r := &rig{t: t, registry: s.registry, now: time.Now()}
	r.Detector = New(Options{Bans: s.registry, Report: func(f *Finding) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.found = append(r.found, *f)
	}})
	r.use(detector)
	return r
}

func (r *rig) use(detector string) {
	r.t.Helper()
	doc := conftest.Document(r.t, `
services: {a: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: /*, service: a}]
waf: {detector: {`+detector+`}}
`)
	r.Use(Compile(doc.WAF.Detector))
}

func (r *rig) see(signals Signal, address string, more ...func(*Observation)) {
	o := Observation{Time: r.now, Signals: signals, Route: "/*", RequestID: "r1"}
	if address != "" {
		o.Address = netip.MustParseAddr(address)
	}
	for _, f := range more {
		f(&o)
	}
	r.Observe(&o)
}

func path(p string) func(*Observation)       { return func(o *Observation) { o.Path = p } }
func credential(c string) func(*Observation) { return func(o *Observation) { o.Credential = c } }

func (r *rig) banned(target string) *bans.Entry {
	r.t.Helper()
	at, err := bans.ParseTarget(target)
	if err != nil {
		r.t.Fatal(err)
	}
	return r.registry.Find(bans.Detected, at)
}

func TestFailedAuthenticationsBanTheAddress(t *testing.T) {
	r := newRig(t, "mode: enforce")
	for i := range 19 {
		r.see(AuthFailure, "203.0.113.7")
		if r.banned("203.0.113.7") != nil {
			t.Fatalf("banned after %d", i+1)
		}
	}
	r.see(AuthFailure, "203.0.113.8")
	r.see(AuthFailure, "203.0.113.7")
	e := r.banned("203.0.113.7")
	if e == nil || e.Action != bans.Block || e.Strikes != 1 || e.By != "detector" || !strings.Contains(e.Reason, "20 failed authentications within 10m") {
		t.Fatalf("after 20: %+v", e)
	}
	if left := e.Until.Sub(r.now); left < 15*time.Minute-time.Second || left > 15*time.Minute {
		t.Errorf("for %v", left)
	}
	if r.banned("203.0.113.8") != nil {
		t.Error("the neighbour is banned")
	}
	if len(r.found) != 1 || r.found[0].Rule != BruteForce || r.found[0].Action != "block" || r.found[0].RequestID != "r1" {
		t.Errorf("found %+v", r.found)
	}
}

// Invariant 3.
func TestFurtherBansLastTwiceAsLong(t *testing.T) {
	r := newRig(t, "mode: enforce, max_for: 1h, brute_force: {count: 2, for: 20m}")
	at, _ := bans.ParseTarget("203.0.113.7")
	for strike, want := range []time.Duration{20 * time.Minute, 40 * time.Minute, time.Hour, time.Hour} {
		r.see(AuthFailure, "203.0.113.7")
		r.see(AuthFailure, "203.0.113.7")
		e := r.banned("203.0.113.7")
		if e == nil || e.Strikes != strike+1 {
			t.Fatalf("strike %d: %+v", strike+1, e)
		}
		if left := e.Until.Sub(r.now).Round(time.Second); left != want {
			t.Errorf("strike %d: for %v, want %v", strike+1, left, want)
		}
		if _, err := r.registry.Remove(bans.Detected, at); err != nil {
			t.Fatal(err)
		}
	}
	// Without its strike, a client starts again.
	if _, err := r.registry.Remove(bans.RecentlyBanned, at); err != nil {
		t.Fatal(err)
	}
	r.see(AuthFailure, "203.0.113.7")
	r.see(AuthFailure, "203.0.113.7")
	if e := r.banned("203.0.113.7"); e == nil || e.Strikes != 1 {
		t.Errorf("after its strike was removed: %+v", e)
	}
}

// Invariant 2.
func TestObservingBansNobody(t *testing.T) {
	r := newRig(t, "brute_force: {count: 2}")
	for range 4 {
		r.see(AuthFailure, "203.0.113.7")
	}
	if n := len(r.registry.Entries(bans.Detected)); n != 0 {
		t.Errorf("%d bans", n)
	}
	if len(r.found) != 2 || r.found[1].Action != "would_block" || r.found[1].Strikes != 1 {
		t.Errorf("found %+v", r.found)
	}
	r.use("mode: off")
	for range 9 {
		r.see(AuthFailure, "203.0.113.7")
	}
	if len(r.found) != 2 {
		t.Error("a finding in the mode off")
	}
	r.use("mode: enforce, brute_force: {count: 2, action: observe}")
	for range 9 {
		r.see(AuthFailure, "203.0.113.7")
	}
	if last := r.found[len(r.found)-1]; last.Action != "observe" || len(r.registry.Entries(bans.Detected)) != 0 {
		t.Errorf("a rule with action observe: %+v", last)
	}
}

func TestDifferentCredentialsAreStuffing(t *testing.T) {
	r := newRig(t, "mode: enforce, brute_force: {count: 1000}")
	for range 30 {
		r.see(AuthFailure, "203.0.113.7", credential("the same"))
		r.see(AuthFailure, "203.0.113.7") // without a credential to compare
	}
	if len(r.found) != 0 {
		t.Errorf("one credential again and again: %+v", r.found)
	}
	for i := range 13 {
		r.see(AuthFailure, "203.0.113.8", credential(fmt.Sprint(i)))
	}
	if e := r.banned("203.0.113.8"); e == nil || !strings.HasPrefix(e.Reason, "credential_stuffing") {
		t.Errorf("thirteen different ones: %v", e)
	}
}

func TestScansAreDifferentPaths(t *testing.T) {
	r := newRig(t, "mode: enforce")
	for i := range 600 { // a client that requests ten missing things again and again
		r.now = r.now.Add(time.Second)
		r.see(Refused, "203.0.113.7", path(fmt.Sprint("/thing/", i%10)))
	}
	if len(r.found) != 0 {
		t.Errorf("the same ten paths: %+v", r.found)
	}
	for i := range 36 { // distinct things are counted by hash, so the count is approximate
		r.see(Refused, "203.0.113.8", path(fmt.Sprint("/admin", i)))
	}
	if r.banned("203.0.113.8") == nil {
		t.Errorf("36 different paths: %+v", r.found)
	}
}

func TestAttacksAndLimitsCountByWhomTheyAreOf(t *testing.T) {
	r := newRig(t, "mode: enforce, attacks: {action: block}, throttled: {count: 5}")
	key := func(o *Observation) { o.Key, o.Tenant = "k1", "acme" }
	for range 10 {
		r.see(Attack, "2001:db8:0:1::7", key)
		r.othersSucceed()
	}
	if n := len(r.registry.Entries(bans.Detected)); n != 0 {
		t.Errorf("a credential has the limit of an address: %+v", r.found)
	}
	for range 40 {
		r.see(Attack, "2001:db8:0:1::7", key)
	}
	if r.banned("2001:db8:0:1::/64") != nil || r.banned("key=k1") == nil || r.banned("tenant=acme") != nil {
		t.Errorf("attacks: %+v", r.registry.Entries(bans.Detected))
	}
	for range 5 {
		r.see(Limited, "203.0.113.9")
	}
	if e := r.banned("203.0.113.9"); e == nil || e.Action != bans.Challenge {
		t.Errorf("over a limit: %+v", e)
	}
	// Invariant 1: for clients on the allowlist, the gateway gives no identity.
	n := len(r.found)
	for range 50 {
		r.see(Attack|AuthFailure|Limited, "")
	}
	if len(r.found) != n {
		t.Errorf("a finding about no client: %+v", r.found[n:])
	}
}

func TestCountsFade(t *testing.T) {
	r := newRig(t, "mode: enforce")
	for range 100 { // one a minute: 10 in ten minutes
		r.now = r.now.Add(time.Minute)
		r.see(AuthFailure, "203.0.113.7")
	}
	if len(r.found) != 0 {
		t.Errorf("found %+v", r.found)
	}
}

func (r *rig) tenTicks(n int, each func()) {
	for range n {
		each()
		r.now = r.now.Add(Tick)
		r.tick(r.now)
	}
}

func TestASurgeIsMeasuredAgainstTheClientsPast(t *testing.T) {
	r := newRig(t, "mode: enforce, surge: {floor: 1/s, factor: 5, action: challenge}")
	as := func(tenant, subject string, n int) {
		for range n {
			r.see(0, "203.0.113.7", func(o *Observation) { o.Tenant, o.Subject, o.Address = tenant, subject, netip.Addr{} })
		}
	}
	// globex always sends 40 a tick, acme 2.
	r.tenTicks(60, func() { as("globex", "auth0|g", 40); as("acme", "auth0|a", 2) })
	if len(r.found) != 0 {
		t.Fatalf("as usual: %+v", r.found)
	}
	r.tenTicks(1, func() { as("globex", "auth0|g", 60); as("acme", "auth0|a", 60) })
	var got []string
	for _, f := range r.found {
		got = append(got, f.Rule.String()+" "+f.Target.String()+" "+f.Action)
	}
	if want := "surge subject=auth0|a challenge, surge tenant=acme observe"; strings.Join(got, ", ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
	// It is reported once, and does not become usual while it lasts.
	r.tenTicks(30, func() { as("acme", "auth0|a", 60) })
	if len(r.found) != 2 {
		t.Errorf("reported again: %+v", r.found[2:])
	}
	r.tenTicks(3, func() { as("acme", "auth0|a", 2) })
	r.tenTicks(1, func() { as("acme", "auth0|a", 90) })
	if len(r.found) < 3 {
		t.Error("a second surge is not reported")
	}
}

func TestATenantsFailuresAreMeasuredAgainstItsOwn(t *testing.T) {
	r := newRig(t, "mode: enforce")
	fail := func(tenant string, n int) {
		for range n {
			r.see(AuthFailure, "", func(o *Observation) { o.Tenant = tenant })
		}
	}
	r.tenTicks(40, func() { fail("globex", 15); fail("acme", 1) })
	r.tenTicks(1, func() { fail("globex", 30); fail("acme", 30) })
	if len(r.found) != 1 || r.found[0].Rule != Anomaly || r.found[0].Target.Value != "acme" || r.found[0].Action != "observe" {
		t.Errorf("found %+v", r.found)
	}
}

// Invariant 4.
func TestMemoryIsBounded(t *testing.T) {
	r := newRig(t, "surge: {floor: 0.1/s}")
	r.windows.limit = 16
	for i := range 14000 {
		a := netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})
		r.Observe(&Observation{Time: r.now, Address: a, Signals: AuthFailure, Tenant: fmt.Sprint("t", i)})
	}
	if n := r.windows.size.Load(); n > 16*shards || n < 8*shards {
		t.Errorf("%d clients are tracked, of at most %d", n, 16*shards)
	}
	if n := r.tenants.current.Load().Len(); n > maxTenants {
		t.Errorf("%d tenants", n)
	}
	if len(r.tracked) > maxTracked {
		t.Errorf("%d tracked", len(r.tracked))
	}
	// Everything is removed after a while.
	r.tenTicks(1, func() { r.now = r.now.Add(24 * time.Hour) })
	if n := r.windows.size.Load(); n != 0 {
		t.Errorf("%d clients are tracked a day later", n)
	}
	nobody := new(sketch)
	for range 2 {
		r.tickClients(r.settings.Load(), nobody, r.now)
		r.tickTenants(r.settings.Load(), r.now)
		for _, t := range r.tracked {
			t.idle = forgetAfterTicks
		}
		r.tenants.keep(func(_ string, t *tenant) bool {
			t.idleTicks = forgetAfterTicks
			return true
		})
	}
	if n := r.tenants.current.Load().Len(); n != 0 || len(r.tracked) != 0 {
		t.Errorf("%d tenants and %d clients are still tracked", n, len(r.tracked))
	}
}

// Invariant 5.
func TestAFaultlessRequestAllocatesNothing(t *testing.T) {
	race.Skip(t)
	r := newRig(t, "")
	o := Observation{Time: r.now, Address: netip.MustParseAddr("203.0.113.7"), Subject: "auth0|7", Tenant: "acme", Route: "/*", Good: true}
	if n := testing.AllocsPerRun(150, func() { r.Observe(&o) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestManyAtOnceAreBannedOnce(t *testing.T) {
	r := newRig(t, "mode: enforce")
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 50 {
				r.see(AuthFailure, "203.0.113.7", credential("one"))
			}
		})
	}
	all.Wait()
	if e := r.banned("203.0.113.7"); e == nil || e.Strikes != 1 {
		t.Errorf("%+v", e)
	}
}

func BenchmarkObserve(b *testing.B) {
	d := New(Options{})
	d.Use(&Settings{surge: limits{count: 1e9}, factor: 10})
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		o := Observation{Time: time.Now(), Address: netip.MustParseAddr("203.0.113.7"), Subject: "auth0|7", Tenant: "acme", Route: "/*", Good: true}
		for pb.Next() {
			d.Observe(&o)
		}
	})
}

func TestSuspectsAreThoseWithSeveralFaults(t *testing.T) {
	now := time.Now()
	d := New(Options{})
	d.Use(Compile(conf.Detector{Mode: "observe", BruteForce: conf.DetectorRule{Count: 20, Per: conf.Duration(10 * time.Minute)}}))
	fault := func(address string, n int) {
		for range n {
			d.Observe(&Observation{Time: now, Address: netip.MustParseAddr(address), Signals: AuthFailure, Credential: "x"})
		}
	}
	fault("203.0.113.7", 12)
	fault("203.0.113.8", 1)
	fault("2001:db8::1", 3)
	got := d.Suspects(now, 10)
	if len(got) != 2 || got[0].Target.Value != "203.0.113.7" || got[0].Count != 12 || got[0].Limit != 20 || got[1].Target.Value != "2001:db8::/64" {
		t.Errorf("%+v", got)
	}
	if got := d.Suspects(now, 1); len(got) != 1 {
		t.Errorf("%d, want only the first", len(got))
	}
	if got := d.Suspects(now.Add(time.Hour), 10); len(got) != 0 {
		t.Errorf("after an hour still %+v", got)
	}
}
