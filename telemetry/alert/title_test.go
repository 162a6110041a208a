package alert

import (
	"strings"
	"testing"

	"sluice/conf"
)

func TestEveryDefaultRuleHasAShortTitle(t *testing.T) {
	for name, text := range conf.DefaultAlertRules {
		rule, err := conf.ParseAlertRule(name, text)
		if err != nil {
			t.Fatal(err)
		}
		title := (&Alert{Rule: name, Kind: rule.Kind}).Title()
		if title == name || len(strings.Fields(title)) > 5 {
			t.Errorf("%s has the title %q; give its kind one of five words at most", name, title)
		}
	}
}

func TestATitleFollowsTheValue(t *testing.T) {
	for want, a := range map[string]Alert{
		"Unusually low traffic":    {Kind: Traffic, Value: 0.2},
		"Unusually high traffic":   {Kind: Traffic, Value: 3.5},
		"Certificate expired":      {Kind: Certificate, Value: -60},
		"Certificate expires soon": {Kind: Certificate, Value: 3600},
		"Budget spent":             {Kind: Budget, Value: 1},
		"Budget running out":       {Kind: Budget, Value: 0.93},
		"of_a_later_version":       {Kind: "unknown", Rule: "of_a_later_version"},
	} {
		if got := a.Title(); got != want {
			t.Errorf("%s at %v: %q, want %q", a.Kind, a.Value, got, want)
		}
	}
}
