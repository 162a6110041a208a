package alert

import "testing"

func TestAnAlertNamesOutliers(t *testing.T) {
	c := newOutliers([]Signal{
		{Kind: "node_errors", Labels: map[string]string{"node": "gw-2"}, Value: 90}, // an unknown kind
		{Kind: UpstreamErrors, Labels: map[string]string{"service": "pay", "upstream": "http://p"}, Value: 500},
		{Kind: UpstreamErrors, Labels: map[string]string{"service": "items", "upstream": "http://i"}, Value: 40},
		{Kind: AddressAttacks, Labels: map[string]string{"address": "203.0.113.7"}, Value: 0},
		{Kind: AddressAttacks, Labels: map[string]string{"address": "203.0.113.8"}, Value: 12},
		{Kind: NetworkGuesses, Labels: map[string]string{"network": "192.0.2.0/24"}, Value: 2},
		{Kind: NetworkGuesses, Labels: map[string]string{"network": "198.51.100.0/24"}, Value: 90},
		{Kind: AgentGuesses, Labels: map[string]string{"agent": "hydra"}, Value: 90},
	})
	services := map[string]string{"/items/*": "items"}
	for want, a := range map[string]*Alert{
		"upstream http://i failed 40 times within a minute":                                                                                     {Kind: ErrorRate, Labels: map[string]string{"route": "/items/*"}},
		`rejected credentials come from 198.51.100.0/24 (90); their user agents are "hydra" (90)`:                                               {Kind: AuthFailures},
		`firewall findings come from 203.0.113.8 (12); rejected credentials come from 198.51.100.0/24 (90); their user agents are "hydra" (90)`: {Kind: Attacks},
		"": {Kind: ClientErrors},
	} {
		if got := c.of(a, services); got != want {
			t.Errorf("%s: %q, want %q", a.Kind, got, want)
		}
	}
}
