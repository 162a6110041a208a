package event

import "testing"

func TestACallerOverItsLimitIsNoAttacker(t *testing.T) {
	for _, c := range []struct {
		e    Event
		want bool
	}{
		{Event{Kind: Firewall, Action: "block"}, true},
		{Event{Kind: Firewall, Action: "detect"}, false},
		{Event{Kind: Suspicion, Action: "would_block", Reason: "brute_force: 20 failed authentications within 1m0s"}, true},
		{Event{Kind: Suspicion, Action: "challenge", Reason: "throttled: 1000 requests over a limit within 1m0s"}, false},
		{Event{Kind: Ban, Action: "challenge", Reason: "throttled: 1000 requests over a limit within 1m0s"}, false},
	} {
		if got := c.e.isAttack(); got != c.want {
			t.Errorf("%s %s %q: %t", c.e.Kind, c.e.Action, c.e.Reason, got)
		}
	}
}
