package detector

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"sluice/conf"
)

func TestOffendersAreThoseWhoGuessAndAttack(t *testing.T) {
	d := New(Options{})
	d.Use(Compile(conf.Detector{Mode: "observe"}))
	observe := func(address string, o Observation) {
		o.Time, o.Address = time.Now(), netip.MustParseAddr(address)
		d.Observe(&o)
	}
	for i := range 200 {
		observe("192.0.2.1", Observation{Signals: Limited, Subject: "over its quota"})
		observe("192.0.2.2", Observation{Signals: AuthFailure, Credential: "expired", Agent: "billing/1"})
		observe("192.0.2.3", Observation{Signals: AuthFailure, Subject: "refused by the service"})
		observe("192.0.2.4", Observation{Signals: Refused, Path: "/gone"})
		if i < 40 { // once from each address
			observe(fmt.Sprint("203.0.113.", i), Observation{Signals: AuthFailure, Agent: "python-requests/2.31 (ann@example.com)"})
			observe(fmt.Sprintf("2001:db8:7:%x::1", i/2), Observation{Signals: AuthFailure, Agent: "Mozilla/5.0 (X11) Firefox/60.0"})
			observe("198.51.100.9", Observation{Signals: Attack})
		}
	}
	const want = "{[{198.51.100.9 40}] [{2001:db8:7::/48 40} {203.0.113.0/24 40} {192.0.2.0/24 1}] " +
		"[{Firefox/60.0 40} {python-requests/2.31 40} {billing/1 1}]}"
	if got := fmt.Sprint(d.Offenders(5)); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
