package alert

import (
	"testing"
	"time"
)

func TestAnAlertLeadsToThePageThatShowsIt(t *testing.T) {
	fired := time.Date(2026, 11, 26, 3, 1, 10, 0, time.UTC)
	for _, c := range []struct {
		kind   string
		labels map[string]string
		want   string
	}{
		{Attacks, nil, "/ui/security?kind=attack&since=2026-11-26T02%3A46%3A10Z"},
		{AuthRise, map[string]string{"route": "/login"}, "/ui/security?kind=auth&route=%2Flogin&since=2026-11-26T02%3A46%3A10Z"},
		{ErrorRate, map[string]string{"tenant": "a&b=c", "route": noRoute}, "/ui/requests?since=2026-11-26T02%3A46%3A10Z&status=5xx&tenant=a%26b%3Dc"},
		{ErrorRise, map[string]string{"operation": "GET /x"}, "/ui/requests?operation=GET+%2Fx&since=2026-11-26T02%3A46%3A10Z&status=5xx"},
		{NodeLost, map[string]string{"node": "gw-3"}, "/ui/cluster?since=2026-11-26T02%3A46%3A10Z"},
	} {
		a := &Alert{Kind: c.kind, Labels: c.labels, Fired: fired, Since: fired.Add(time.Minute)}
		if got := (&Config{AdminURL: "https://sluice.example.com/"}).pageURL(a); got != "https://sluice.example.com"+c.want {
			t.Errorf("%s: %s, want %s", c.kind, got, c.want)
		}
		if got := new(Config).pageURL(a); got != "" {
			t.Errorf("the address is not known, but the URL is %s", got)
		}
	}
}
