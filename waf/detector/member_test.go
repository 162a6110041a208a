package detector

import (
	"fmt"
	"testing"
	"time"
)

func member(tenant, subject string) func(*Observation) {
	return func(o *Observation) { o.MemberOf, o.Subject = tenant, subject }
}

func TestASubjectIsBannedNoLaterThanItsAddress(t *testing.T) {
	for name, c := range map[string]struct {
		signals   Signal
		newTokens bool
	}{"brute_force": {AuthFailure, false}, "credential_stuffing": {AuthFailure, true}, "malformed": {Malformed, false}} {
		r := newRig(t, "mode: enforce, malformed: {per: 10m}")
		for i := 0; r.banned("203.0.113.7") == nil; i++ {
			token := "one"
			if c.newTokens {
				token = fmt.Sprint(i)
			}
			if i > 150 {
				t.Fatalf("%s: the address is not banned", name)
			}
			r.othersSucceed()
			r.see(c.signals, "203.0.113.7", member("acme", "eve"), credential(token))
		}
		if r.banned("tenant=acme and subject=eve") == nil {
			t.Errorf("%s: only the address is banned", name)
		}
	}
}

func TestNodesAddUpASubjectWithinEachTenant(t *testing.T) {
	nodes := newCluster(t, 3, "mode: enforce, attacks: {action: block}")
	attack := func(tenant string, count int) {
		for i := range count {
			for _, r := range nodes {
				r.othersSucceed()
			}
			nodes[i%3].see(Attack, "", member(tenant, "partner"))
			nodes[i%3].sharing.flush()
		}
	}
	attack("globex", 45)
	attack("acme", 45)
	if found := nodes[0].found; len(found) > 0 {
		t.Fatalf("the counts of two tenants are added up: %+v", found)
	}
	attack("acme", 5)
	for _, r := range nodes {
		if len(r.found) != 1 || r.banned("tenant=acme and subject=partner") == nil {
			t.Errorf("after 50 attacks in acme: %+v", r.found)
		}
	}
}

func TestAMemberIsJudgedWithoutAFurtherFault(t *testing.T) {
	r := newRig(t, "mode: enforce, attacks: {action: block}")
	for range 50 {
		r.see(Attack, "", member("acme", "eve"))
	}
	r.othersSucceed()
	r.judgeWaiting(r.now.Add(5 * time.Second))
	if r.banned("tenant=acme and subject=eve") == nil {
		t.Errorf("not banned: %+v", r.found)
	}
}

func TestOneAccountInManyTenantsIsNeitherAnOutageNorAnOffice(t *testing.T) {
	r := newRig(t, "mode: enforce")
	eve := func(i int) func(*Observation) { return member(fmt.Sprint("org_", i%5), "eve") }
	for i := range 5 {
		r.see(0, "203.0.113.7", eve(i), func(o *Observation) { o.Good = true })
	}
	for i := range 100 {
		r.othersSucceed()
		r.see(AuthFailure, "203.0.113.7", eve(i))
	}
	if r.banned("203.0.113.7") == nil {
		t.Errorf("not banned: %+v", r.found)
	}
}

func TestAnOutageBansNoSparedCaller(t *testing.T) {
	r := newRig(t, "mode: enforce")
	r.othersSucceed()
	r.forAWhile(time.Minute, func(int) {
		for user := range 6 {
			r.see(AuthFailure, "203.0.113.7", member("acme", fmt.Sprint(user)), spared)
			r.see(AuthFailure, fmt.Sprint("198.51.100.", user), member("globex", fmt.Sprint("elsewhere", user)))
		}
	})
	r.nobodyIsBanned("an outage", "the fault is not theirs")
}

func TestAccountsAtABannedAddressAreNoOutage(t *testing.T) {
	for name, fault := range map[string]func(*Observation){
		"401": func(o *Observation) { o.Signals = AuthFailure },
		"404": func(o *Observation) { o.Signals = Refused },
		"500": func(o *Observation) { o.Failed = true },
	} {
		r := newRig(t, "mode: enforce")
		for range 100 {
			r.othersSucceed()
			for accomplice := range 8 {
				r.see(0, "203.0.113.7", member("free", fmt.Sprint(accomplice)), spared, fault)
			}
			r.see(AuthFailure, "203.0.113.7", member("free", "eve"), spared)
		}
		if r.banned("tenant=free and subject=eve") == nil {
			t.Errorf("not banned after 100 guesses beside accounts that get %s: %+v", name, r.found)
		}
	}
}

func TestSparedCallersThatFailDoNotShowThatARouteWorks(t *testing.T) {
	r := newRig(t, "mode: enforce")
	r.forAWhile(time.Minute, func(int) {
		r.see(0, "203.0.113.7", member("acme", "ann"), spared, func(o *Observation) { o.Good = true })
		r.see(Refused, "203.0.113.7", member("acme", "ann"), spared)
		r.see(AuthFailure, "198.51.100.1", member("globex", "bob"))
	})
	r.nobodyIsBanned("an outage", "nobody else gets good responses")
}

func spared(o *Observation) { o.Spared = true }

func TestASubjectIsBannedInAllTenantsOnlyIfItGuessesInMany(t *testing.T) {
	for _, c := range []struct {
		tenants          int
		routeWorks, want bool
	}{{1, true, false}, {2, true, false}, {3, true, true}, {30, true, true}, {30, false, false}} {
		r := newRig(t, "mode: enforce")
		r.othersSucceed()
		for i := range 200 {
			r.now = r.now.Add(time.Second)
			if c.routeWorks {
				r.othersSucceed()
			}
			r.see(AuthFailure, "203.0.113.7", member(fmt.Sprint("org_", i%c.tenants), "eve"), spared)
		}
		if got := r.banned("subject=eve") != nil; got != c.want {
			t.Errorf("%+v: banned is %v", c, got)
		}
	}
}

func TestTheKeysOfOneAccountAreNoOutage(t *testing.T) {
	r := newRig(t, "mode: enforce")
	r.othersSucceed()
	r.forAWhile(time.Minute, func(i int) {
		r.see(AuthFailure, "203.0.113.7", spared, func(o *Observation) {
			o.Key, o.Maker = fmt.Sprint(i%6), "eve"
			o.Subject = "key:" + o.Key
		})
	})
	if r.banned("subject=key:0") == nil || r.banned("subject=eve") != nil {
		t.Errorf("want bans of the keys alone: %+v", r.found)
	}
}
