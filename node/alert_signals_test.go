package node

import (
	"testing"
	"time"

	"sluice/telemetry"
	"sluice/telemetry/alert"
	"sluice/waf/bans"
)

func TestNoSubjectMakesAnAlertNameSomebodyElse(t *testing.T) {
	for subject, canBeNamed := range map[string]bool{
		"auth0|7": true, "o'neil": true, "salt and pepper": true,
		"ann and tenant=acme": false, "ann and 192.0.2.7": false, "ann ": false, " ann": false, "ann\n": false,
	} {
		for _, tenant := range []string{"", "free"} {
			target := bans.Member(tenant, subject)
			got, err := bans.ParseTarget(unambiguous(target))
			if (err == nil) != canBeNamed || (err == nil && got != target) {
				t.Errorf("a command takes %q for %q, with the error %v", target, got, err)
			}
		}
	}
}

func TestRejectedHandshakesSignalNoLongerThanTheyLastAndNeverPage(t *testing.T) {
	for _, c := range []struct {
		component, severity string
		seconds, want       int // of the problem, which lasts a minute longer than a burst, and of the signal
	}{
		{handshakesComponent, "ticket", 15 + 60, 15},
		{handshakesComponent, "ticket", 59 + 60, 59},
		{handshakesComponent, "ticket", 600 + 60, 600},
		{handshakesComponent, "page", 600 + 60, 0},
		{"issuers", "page", 75, 75},
		{"logs", "ticket", 75, 0},
	} {
		problem := telemetry.Reason{Name: c.component, Since: time.Now()}
		rules := make([]alert.Rule, 1)
		rules[0].Kind = alert.Degraded
		rules[0].Severity = c.severity
		got := 0
		for second := range c.seconds {
			if signalsDegraded(problem, rules, problem.Since.Add(time.Duration(second)*time.Second)) {
				got++
			}
		}
		if got != c.want {
			t.Errorf("%+v: the signal lasts %d s, want %d s", c, got, c.want)
		}
	}
}
