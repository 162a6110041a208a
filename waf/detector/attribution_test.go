package detector

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/waf/bans"
)

// observeResponse observes a request of a key from an address; either may be "".
func (r *rig) observeResponse(signals Signal, key, address, path string) {
	o := Observation{Time: r.now, Signals: signals, Good: signals == 0, Route: "/*", Key: key, Path: path}
	if address != "" {
		o.Address = netip.MustParseAddr(address)
	}
	r.Observe(&o)
}

// othersSucceed gives three customers good responses, a second later.
func (r *rig) othersSucceed() {
	r.now = r.now.Add(time.Second)
	for i := range 3 {
		r.observeResponse(0, fmt.Sprint("customer", i), fmt.Sprint("198.51.100.", i), "/")
	}
}

// forAWhile calls f ten times a second for d.
func (r *rig) forAWhile(d time.Duration, f func(i int)) {
	for i := range int(d / (100 * time.Millisecond)) {
		f(i)
		r.now = r.now.Add(100 * time.Millisecond)
	}
}

func (r *rig) nobodyIsBanned(when, because string) {
	r.t.Helper()
	if all := r.registry.Entries(bans.Detected); len(all) > 0 {
		r.t.Errorf("%s: %d are banned, first %s: %s", when, len(all), all[0].Target, all[0].Reason)
	}
	if len(r.found) == 0 {
		r.t.Errorf("%s: there is no finding", when)
	}
	for _, f := range r.found {
		if f.Action != "observe" || !strings.Contains(f.Reason, because) {
			r.t.Errorf("%s: found %s %s: %s", when, f.Action, f.Target, f.Reason)
		}
	}
}

// customers observes requests of ten callers. The first sends ten times as many as the last.
func (r *rig) customers(i int, signals Signal, keys bool) {
	for c := range 10 {
		if i%(c+1) != 0 {
			continue
		}
		key := ""
		if keys {
			key = fmt.Sprint("customer", c)
		}
		for n := range 5 {
			r.observeResponse(signals, key, fmt.Sprint("198.51.100.", c), fmt.Sprintf("/items/%d/%d/%d", c, i, n))
		}
	}
}

func TestNobodyIsBannedForAServiceThatFailsForMost(t *testing.T) {
	race.Skip(t) // it computes in one goroutine
	long.Test(t)
	for name, signals := range map[string]Signal{"404": Refused, "401": AuthFailure | Refused, "429": Limited, "a false alarm of the firewall": Attack} {
		for _, keys := range []bool{true, false} {
			for _, before := range []time.Duration{0, time.Minute} { // a new process has not given a good response
				r := newRig(t, "mode: enforce, attacks: {action: block}, throttled: {count: 100}")
				r.forAWhile(before, func(i int) { r.customers(i, 0, keys) })
				r.forAWhile(2*time.Minute, func(i int) { r.customers(i, signals, keys) })
				r.nobodyIsBanned(fmt.Sprintf("%s, keys %v, after %v", name, keys, before), "the fault is not theirs")
			}
		}
	}
}

// When there is only one customer, its faults look the same as those of a broken service.
func TestACredentialIsBannedOnlyWhileOthersSucceed(t *testing.T) {
	r := newRig(t, "mode: enforce")
	scan := func(i int) {
		for n := range 5 {
			r.observeResponse(Refused, "k1", "203.0.113.7", fmt.Sprintf("/items/%d/%d", i, n))
		}
	}
	r.forAWhile(time.Minute, scan)
	r.nobodyIsBanned("alone", "nobody else gets good responses")
	r.now = r.now.Add(time.Hour)
	r.forAWhile(time.Minute, func(i int) {
		r.customers(i, 0, true)
		scan(i)
	})
	if r.banned("203.0.113.7") == nil {
		t.Errorf("beside others: %+v", r.found)
	}
}

// An attack from many addresses does not count as a broken service, and a client with good responses between its
// guesses is banned, too.
func TestManyAttackersAreBanned(t *testing.T) {
	r := newRig(t, "mode: enforce")
	r.forAWhile(20*time.Second, func(i int) {
		r.customers(i, 0, i%2 == 0)
		for a := range 50 {
			r.observeResponse(AuthFailure, "", fmt.Sprint("203.0.113.", a), "/login")
		}
		r.observeResponse(0, "", "203.0.113.200", "/")
		r.observeResponse(AuthFailure, "", "203.0.113.200", "/login")
	})
	if n := len(r.registry.Entries(bans.Detected)); n != 51 {
		t.Errorf("%d are banned, want 51", n)
	}
}

func TestASharedAddressIsNotBannedForOne(t *testing.T) {
	r := newRig(t, "mode: enforce")
	const office = "203.0.113.7"
	r.forAWhile(time.Minute, func(i int) {
		r.observeResponse(0, fmt.Sprint("colleague", i%3), office, "/")
		r.observeResponse(AuthFailure, "", office, "/login")
	})
	r.nobodyIsBanned("an office", "others get good responses")

	r = newRig(t, "mode: enforce")
	r.forAWhile(time.Minute, func(i int) {
		r.observeResponse(0, "his", office, "/")
		r.observeResponse(AuthFailure, "", office, "/login")
	})
	if r.banned(office) == nil {
		t.Error("a client with an account guesses other credentials and is not banned")
	}
}

// A client that stops after enough faults is banned a little later.
func TestTheVerdictComesWithoutAFurtherFault(t *testing.T) {
	r := newRig(t, "mode: enforce")
	r.observeResponse(0, "", "203.0.113.7", "/")
	for range 20 {
		r.observeResponse(AuthFailure, "", "203.0.113.7", "/login")
	}
	r.judgeWaiting(r.now.Add(time.Second))
	if r.banned("203.0.113.7") != nil {
		t.Error("banned before it is known what others get")
	}
	r.judgeWaiting(r.now.Add(judgeDelay))
	if r.banned("203.0.113.7") == nil {
		t.Errorf("not banned: %+v", r.found)
	}
}

// A node that cannot verify tokens must not have its customers banned by the others.
func TestFaultsOfOneNodeBanNobodyAtAnother(t *testing.T) {
	nodes := newCluster(t, 2, "mode: enforce")
	broken, healthy := nodes[0], nodes[1]
	for _, r := range nodes {
		r.forAWhile(time.Minute, func(i int) { r.customers(i, 0, false) })
	}
	for c := range 10 { // every client has a fault now and then
		healthy.observeResponse(AuthFailure, "", fmt.Sprint("198.51.100.", c), "/")
	}
	broken.forAWhile(time.Minute, func(i int) {
		broken.customers(i, AuthFailure, false)
		broken.sharing.flush()
		healthy.now = broken.now
		healthy.customers(i, 0, false)
	})
	for _, r := range nodes {
		if all := r.registry.Entries(bans.Detected); len(all) > 0 {
			t.Errorf("%d are banned, first %s: %s", len(all), all[0].Target, all[0].Reason)
		}
	}
}
