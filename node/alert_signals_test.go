package node

import (
	"testing"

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
