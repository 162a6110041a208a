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
	var c client
	const regular = Guess(1 << 20)
	c.repeats(regular, 1000, time.Minute)
	for g := range Guess(1000) {
		if c.repeats(g+1, 1000, time.Minute) || !c.repeats(regular, 1000, time.Minute) {
			t.Fatalf("guess %d is a repeat, or has displaced one that keeps coming", g+1)
		}
	}
	if len(c.guesses) != maxGuesses {
		t.Errorf("%d guesses are remembered, want %d", len(c.guesses), maxGuesses)
	}
	if c.repeats(regular, 1061, time.Minute) || len(c.guesses) != 1 {
		t.Errorf("after the window, the memory has %v", c.guesses)
	}
	if GuessOf([]string{"ab", "c"}) == GuessOf([]string{"a", "bc"}) {
		t.Error("the borders between the texts do not count")
	}
}

// Invariant 11.
func TestAVerifiedCallersAddressIsNotCountedToo(t *testing.T) {
	for rule, signals := range map[Rule]Signal{Attacks: Attack, Throttled: Limited, Scanning: Refused, Surge: 0} {
		r := newRig(t, "mode: enforce, throttled: {count: 5}, surge: {floor: 1/s, factor: 2, action: block}")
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
