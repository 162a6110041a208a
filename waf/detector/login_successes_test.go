package detector

import (
	"fmt"
	"hash/maphash"
	"testing"
	"time"

	"sluice/waf/bans"
)

// post observes a POST that a service has accepted or rejected.
func (r *rig) post(attempt Attempt, address, to string) {
	var signals Signal
	if attempt == AttemptFailed {
		signals = AuthFailure
	}
	r.see(signals, address, path(to), func(o *Observation) { o.Attempt, o.Good = attempt, signals == 0 })
}

func TestFailedLoginsAreAnOutageUnlessThatLoginWorks(t *testing.T) {
	for _, c := range []struct {
		name, path string
		until      int // the customer succeeds before this tenth of a second
		want       int
	}{
		{"the log-in works", "/login", 300, 4},
		{"it works in another spelling", "/Login/", 300, 4},
		{"another path works", "/newsletter", 300, 0},
		{"it breaks after a few failures", "/login", 6, 0},
	} {
		r := newRig(t, "mode: enforce")
		for a := range 4 {
			r.observeResponse(0, "", fmt.Sprint("203.0.113.", a), "/")
		}
		r.forAWhile(30*time.Second, func(i int) {
			for a := range 4 {
				r.post(AttemptFailed, fmt.Sprint("203.0.113.", a), "/login")
			}
			if i < c.until && i%40 == 5 {
				r.post(AttemptAccepted, "198.51.100.1", c.path)
			}
		})
		if got := len(r.registry.Entries(bans.Detected)); got != c.want {
			t.Errorf("%s: %d addresses are banned, want %d", c.name, got, c.want)
		}
	}
}

func TestASuccessOfAMachineShowsNothingAboutPasswords(t *testing.T) {
	logins, seed := new(loginSuccesses), maphash.MakeSeed()
	works := func(a Attempt, byMachine bool) bool {
		return logins.record(&Observation{Time: time.Now(), Path: "/token", Attempt: a, ByMachine: byMachine}, seed) != 0
	}
	works(AttemptFailed, false)
	works(AttemptAccepted, true)
	if forMachines, forPeople := works(AttemptFailed, true), works(AttemptFailed, false); !forMachines || forPeople {
		t.Errorf("the log-in works for machines: %v, for people: %v", forMachines, forPeople)
	}
}
