package alert

import (
	"strings"
	"testing"
	"time"

	"sluice/conf"
)

// credentialAlerts returns the alerts that the default rule raises at once, by their kind.
func credentialAlerts(t *testing.T, signals ...Signal) map[string]*Alert {
	parsed, err := conf.ParseAlertRule(CredentialBanned, conf.DefaultAlertRules[CredentialBanned])
	if err != nil {
		t.Fatal(err)
	}
	rule := Rule{AlertRule: parsed}
	byID, byKind := map[string]*Alert{}, map[string]*Alert{}
	rule.evaluate(&Measurements{Signals: signals}, 0, nil, byID, time.Now())
	for _, a := range byID {
		if a.State != Firing || a.Severity != "ticket" {
			t.Errorf("got %+v, want a ticket that fires", a)
		}
		byKind[a.Kind] = a
	}
	return byKind
}

func TestASuspicionAndABanOfOneKeyAreTwoAlerts(t *testing.T) {
	got := credentialAlerts(t, Signal{CredentialSuspected, SuspectedLabels("key=k1"), 1},
		Signal{CredentialBanned, map[string]string{"target": "key=k1"}, 1})
	for kind, want := range map[string]string{
		CredentialSuspected: "key=k1 has many firewall findings", CredentialBanned: "banned the credential key=k1",
	} {
		if a := got[kind]; a == nil || !strings.Contains(a.Summary(), want) {
			t.Errorf("%s: got %+v, want a summary with %q", kind, a, want)
		}
	}
}

func TestTheCommandOfASuspicionBansThatCallerOrNobody(t *testing.T) {
	const search = "sluice logs security --since 1h"
	ban := func(word string) string { return "sluice ban create " + word + " --for 1d --reason attacks" }
	long := "tenant=" + strings.Repeat("t", 64) + " and subject=" + strings.Repeat("s", 90)
	for target, want := range map[string]string{
		"key=k1":                              ban("key=k1"),
		long:                                  ban("'" + long + "'"),
		"subject=o'neil|$(id)":                ban(`'subject=o'\''neil|$(id)'`),
		`"subject=ann and tenant=acme"`:       search,
		"subject=" + strings.Repeat("a", 200): search,
		"subject=" + strings.Repeat("<", 40):  search,
		"subject=" + strings.Repeat("語", 70):  search,
	} {
		a := credentialAlerts(t, Signal{CredentialSuspected, SuspectedLabels(target), 1})[CredentialSuspected]
		if got := a.Command(); got != want {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
}
