package detector

import (
	"fmt"
	"testing"
	"time"

	"sluice/waf/bans"
)

func guess(texts ...string) func(*Observation) {
	return func(o *Observation) { o.Guess = GuessOf(texts) }
}

// Invariant 12.
func TestARepeatedGuessCountsOnce(t *testing.T) {
	r := newRig(t, "mode: enforce, brute_force: {count: 3}")
	for range 600 { // two forgotten jobs, for ten hours
		r.now = r.now.Add(time.Minute)
		r.see(AuthFailure, "203.0.113.7", guess("old key"))
		r.see(AuthFailure, "203.0.113.7", guess("older key"))
	}
	if len(r.found) != 0 {
		t.Fatalf("found %+v", r.found)
	}
	for i := range 2 { // repeats in between hide no guess, and another address has its own memory
		r.see(AuthFailure, "203.0.113.8", guess("old key"))
		if r.banned("203.0.113.8") != nil {
			t.Fatalf("banned after %d different guesses", i+1)
		}
		r.see(AuthFailure, "203.0.113.8", guess(fmt.Sprint(i)))
	}
	if r.banned("203.0.113.8") == nil {
		t.Error("not banned after three different guesses")
	}
}

func byService(o *Observation) { o.ByService = true }

func TestARepeatThatAServiceRejectsCountsWhenItsSecretMayHaveChanged(t *testing.T) {
	for _, c := range []struct {
		name  string
		pause time.Duration
		codes int
		want  int // requests until the ban
	}{
		{"one code in each step", 30 * time.Second, 1, 100},
		{"one code three times in each step", 10 * time.Second, 1, 296}, // the first step has only one request
		{"twenty codes in each step", 1500 * time.Millisecond, 20, 100},
		{"one code without a pause", 0, 1, 991},
	} {
		r := newRig(t, "mode: enforce, brute_force: {per: 2h}")
		r.now = r.now.Truncate(time.Minute).Add(89 * time.Second) // the last second of a step
		sent := 0
		for sent < 2000 && r.banned("tenant=free and subject=eve") == nil {
			r.see(AuthFailure, "", member("free", "eve"), spared, guess(fmt.Sprint(sent%c.codes)), byService)
			r.now = r.now.Add(c.pause)
			sent++
		}
		if sent != c.want {
			t.Errorf("%s: banned after %d requests, want %d", c.name, sent, c.want)
		}
	}
}

func TestAJobThatPollsThreeNodesEachSecondIsNotBanned(t *testing.T) {
	nodes := newCluster(t, 3, "mode: enforce")
	job := member("acme", "job")
	for second := range 30 * 60 {
		for _, r := range nodes {
			r.othersSucceed()
		}
		r := nodes[second%3]
		r.see(AuthFailure|Refused, "203.0.113.7", job, guess("GET /crm"), byService)
		r.see(Attack, "203.0.113.7", job, func(o *Observation) { o.Blocked = 7 })
		r.sharing.flush()
		if len(r.found) > 0 {
			t.Fatalf("after %d s: %+v", second, r.found)
		}
	}
}

func TestAnAttackThatReachesTheServiceCountsEveryTime(t *testing.T) {
	r := newRig(t, "mode: enforce")
	for range 50 {
		r.othersSucceed()
		r.see(Attack|AuthFailure, "", member("free", "eve"), guess("GET /crm"), byService)
	}
	if len(r.found) != 1 || r.found[0].Rule != Attacks {
		t.Errorf("found %+v, want attacks", r.found)
	}
}

func TestTheFirstRejectionCountsInTheCluster(t *testing.T) {
	nodes := newCluster(t, 2, "mode: enforce, brute_force: {count: 6}")
	for round := range 3 {
		for i, r := range nodes {
			if r.banned("203.0.113.7") != nil {
				t.Fatalf("banned after %d guesses", 2*round+i)
			}
			for range 10 {
				r.see(AuthFailure, "203.0.113.7", guess(fmt.Sprint(round, i)))
			}
			r.sharing.flush()
		}
	}
	if nodes[0].banned("203.0.113.7") == nil && nodes[1].banned("203.0.113.7") == nil {
		t.Error("not banned after six guesses")
	}
}

func TestTheMemoryOfGuessesIsBoundedAndEnds(t *testing.T) {
	var guesses recentGuesses
	repeats := func(g Guess, second uint32) bool {
		known, _ := guesses.add(g, second, time.Minute)
		return known
	}
	const regular = Guess(1 << 20)
	repeats(regular, 1000)
	for g := range Guess(1000) {
		if repeats(g+1, 1000) || !repeats(regular, 1000) {
			t.Fatalf("guess %d is a repeat, or has displaced one that keeps coming", g+1)
		}
	}
	if len(guesses) != maxGuesses {
		t.Errorf("%d guesses are remembered, want %d", len(guesses), maxGuesses)
	}
	if repeats(regular, 1061) || len(guesses) != 1 {
		t.Errorf("after the window, the memory has %v", guesses)
	}
	if GuessOf([]string{"ab", "c"}) == GuessOf([]string{"a", "bc"}) {
		t.Error("the borders between the texts do not count")
	}
}

// Invariant 11.
func TestAVerifiedCallersAddressIsNotCountedToo(t *testing.T) {
	for rule, signals := range map[Rule]Signal{Attacks: Attack, Throttled: Limited, Scanning: Refused, Surge: 0} {
		r := newRig(t, "mode: enforce, attacks: {action: block}, throttled: {count: 5}, surge: {floor: 1/s, factor: 2, action: block}")
		for i := range 300 {
			r.see(signals, "203.0.113.7", path(fmt.Sprint("/", i)), func(o *Observation) { o.Subject = "ann" })
			if i%60 == 0 {
				r.othersSucceed()
			}
		}
		r.tick(r.now)
		for _, f := range r.found {
			if f.Target.Kind == bans.Address {
				t.Errorf("%s: found %s: %s", rule, f.Target, f.Reason)
			}
		}
		if r.banned("subject=ann") == nil {
			t.Errorf("%s: the subject is not banned", rule)
		}
	}
}
