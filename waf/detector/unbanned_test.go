package detector

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/waf/bans"
)

func apiKey(id string) func(*Observation) {
	return func(o *Observation) { o.Key, o.Subject = id, "key:"+id }
}

// attack sends as many findings as lead to a verdict on a credential.
func (r *rig) attack(who func(*Observation)) {
	for range 50 {
		r.othersSucceed()
		r.see(Attack, "203.0.113.7", who)
	}
}

// Invariant 13. The judge is a detector with a written action.
func TestWhomAWrittenActionBansIsOtherwiseListedAtTheSameRequest(t *testing.T) {
	for target, who := range map[string]func(*Observation){
		"key=k1": apiKey("k1"), "subject=ann": member("", "ann"), "tenant=acme and subject=ann": member("acme", "ann"),
		"subject=key:made-up": member("", "key:made-up"),
	} {
		usual, written := newRig(t, "mode: enforce"), newRig(t, "mode: enforce, attacks: {action: block}")
		for i := range 120 {
			for _, r := range []*rig{usual, written} {
				r.othersSucceed()
				r.see(Attack, "203.0.113.7", who)
			}
			want := "[]"
			if written.banned(target) != nil {
				want = "[" + target + "]"
			}
			if got := fmt.Sprint(usual.Unbanned(usual.now)); got != want {
				t.Fatalf("after %d findings, listed are %s, want %s", i+1, got, want)
			}
		}
		if written.banned(target) == nil {
			t.Errorf("a written action does not ban %s", target)
		}
		if all := slices.Concat(usual.registry.Entries(bans.Detected), usual.registry.Entries(bans.RecentlyBanned)); len(all) > 0 {
			t.Errorf("the findings of %s have banned %s", target, all[0].Target)
		}
	}
}

func TestAnAnonymousAttackerIsBannedWithoutAWrittenAction(t *testing.T) {
	r := newRig(t, "mode: enforce")
	for range 10 {
		r.see(Attack, "203.0.113.7")
	}
	if e := r.banned("203.0.113.7"); e == nil || e.Action != bans.Block {
		t.Errorf("the ban is %+v, want one that blocks", e)
	}
}

func TestADetectorThatOnlyObservesListsNobody(t *testing.T) {
	for _, settings := range []string{"mode: observe", "mode: enforce, attacks: {action: observe}"} {
		r := newRig(t, settings)
		r.attack(apiKey("k1"))
		if got := r.Unbanned(r.now); len(got) > 0 || len(r.found) == 0 || r.found[0].Action != "observe" {
			t.Errorf("%s: listed are %v, with the findings %+v", settings, got, r.found)
		}
	}
}

func TestACallerIsListedUntilSomebodyDecides(t *testing.T) {
	for _, list := range []bans.List{bans.Banned, bans.Detected, bans.Allowed} {
		r := newRig(t, "mode: enforce")
		r.attack(apiKey("k1"))
		e := bans.Entry{Target: r.Unbanned(r.now)[0], List: list, Reason: "test", By: "ann", Until: r.now.Add(time.Hour)}
		if _, err := r.registry.Add(e); err != nil {
			t.Fatal(err)
		}
		if got := r.Unbanned(r.now); len(got) > 0 {
			t.Errorf("with an entry in %s, listed are %v", list.StoreKind(), got)
		}
	}
}

func TestTheListOfUnbannedCallersHasABoundAndAnEnd(t *testing.T) {
	var u unbanned
	now := time.Now()
	for i := range 2 * maxUnbanned {
		u.add(bans.Member("acme", fmt.Sprint(i)), now, time.Hour)
	}
	if n := len(u.list(now.Add(59 * time.Minute))); n != maxUnbanned {
		t.Errorf("%d callers are listed, want %d", n, maxUnbanned)
	}
	u.add(bans.Member("acme", "late"), now.Add(time.Hour), time.Hour)
	if got := u.list(now.Add(time.Hour)); len(got) != 1 {
		t.Errorf("after their time, listed are %v, want only the late one", got)
	}
}
