package logapi

import "testing"

func TestOnlyOperatorsBansCountAsChanges(t *testing.T) {
	for line, want := range map[string]bool{
		`{"kind":"audit","by":"ann"}`:                 true,
		`{"kind":"ban_made","by":"ann"}`:              true,
		`{"kind":"ban_over","by":"ann"}`:              true,
		`{"kind":"ban_made","by":"detector"}`:         false,
		`{"kind":"ban","by":"ann"}`:                   false,
		`{"kind":"waf","path":"/\"kind\":\"audit\""}`: false,
	} {
		if got := isOperatorsChange([]byte(line)); got != want {
			t.Errorf("%s: got %v, want %v", line, got, want)
		}
	}
}
