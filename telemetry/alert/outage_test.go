package alert

import (
	"strings"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/must"
	"sluice/telemetry/outage"
)

func defaultOutageRule() *Rule {
	return &Rule{AlertRule: must.Get(conf.ParseAlertRule(Outage, conf.DefaultAlertRules[Outage]))}
}

func TestAnOutageNeedsThreeCustomersAndAMajority(t *testing.T) {
	r, now := defaultOutageRule(), time.Date(2027, 1, 4, 3, 0, 0, 0, time.UTC)
	known := map[string]*Alert{}
	for i, c := range []struct {
		cutOff, voters int
		want           State // a minute after the line before
	}{
		{2, 2, ""}, {4, 8, ""}, {3, 5, Pending}, {2, 3, ""},
		{3, 3, Pending}, {5, 9, Pending}, {8, 9, Firing},
		{2, 3, Firing}, {3, 12, Firing}, {3, 13, Recovering}, {1, 1, Firing},
		{0, 0, Recovering}, {1, 5, Recovering}, {0, 9, Resolved},
		{3, 4, Pending}, {3, 4, Pending}, {3, 4, Firing}, // and then one or two stay cut off for ten minutes:
		{1, 4, Recovering}, {1, 2, Recovering}, {2, 4, Recovering}, {1, 4, Recovering}, {1, 4, Recovering},
		{1, 4, Recovering}, {1, 4, Recovering}, {1, 4, Recovering}, {1, 4, Recovering}, {1, 4, Recovering},
		{1, 4, Resolved},
	} {
		now = now.Add(time.Minute)
		next := map[string]*Alert{}
		r.evaluate(&Measurements{Customers: &Customers{CutOff: c.cutOff, Voters: c.voters}}, 0, known, next, now)
		clear(known)
		var got State
		for id, a := range next {
			if a != nil {
				known[id], got = a, a.State
			}
		}
		if got != c.want {
			t.Fatalf("minute %d, with %d of %d: the state is %q, want %q", i, c.cutOff, c.voters, got, c.want)
		}
	}
}

func TestAnOutageNamesItsCause(t *testing.T) {
	const counts = "8 of 9 customers that are usually answered get no answer"
	loaded := time.Date(2027, 1, 4, 4, 1, 20, 0, time.FixedZone("", 3600))
	for _, c := range []struct {
		cause          outage.Cause
		summary, flags string
	}{
		{outage.Cause{Fate: outage.GaveUp, Service: "orders"}, ": they give up waiting for the service orders", "--status 499"},
		{outage.Cause{Fate: outage.GaveUp}, ": they give up waiting", "--status 499"},
		{outage.Cause{Fate: outage.Failed, Service: "orders"}, ": the service orders fails", "--status 5xx"},
		{
			outage.Cause{Fate: outage.Failed, Service: "orders", Error: "upstream-timeout"},
			": the service orders fails (upstream-timeout)", "--status 5xx",
		},
		{
			outage.Cause{Fate: outage.Rejected, Status: 401, Error: "unauthenticated", Reason: "wrong_audience"},
			": sluice rejects them with 401 unauthenticated (wrong_audience); " +
				"the last reload or start was at 2027-01-04 03:01:20 UTC",
			`--status 401 --grep '"origin":"unauthenticated"'`,
		},
		{
			outage.Cause{Fate: outage.Denied, Service: "orders", Status: 403},
			": the service orders, not sluice, rejects them with 403", `--status 403 --grep '"origin":"upstream"'`,
		},
		{
			outage.Cause{Fate: outage.Rejected, Status: 429, Error: "quota-exceeded", Limit: "route:/api/*"},
			": sluice rejects them with 429, because the limit route:/api/* of all callers is used up",
			`--status 429 --grep '"limit":"route:/api/\*"'`,
		},
		{
			outage.Cause{Fate: outage.Unconnected, Reason: "client_alert", Listener: ":443"},
			": their TLS handshakes fail at the listener :443 (client_alert)", "sluice status",
		},
		{outage.Cause{Fate: 200}, "", "--status '>=400'"}, // of a later version
		{outage.Cause{}, "", "--status '>=400'"},
	} {
		a := Alert{Kind: Outage, Customers: NewCustomers(outage.Census{CutOff: 8, Voters: 9, Cause: c.cause}, loaded)}
		if got := a.Summary(); got != counts+c.summary {
			t.Errorf("%+v: the summary is %q, want %q", c.cause, got, counts+c.summary)
		}
		if got := a.Command(); !strings.HasSuffix(got, c.flags) {
			t.Errorf("%+v: the command is %q, want one with %s", c.cause, got, c.flags)
		}
	}
}

func TestTheLargestOutageFitsAReplicatedEntry(t *testing.T) {
	now := time.Date(2027, 1, 4, 3, 0, 0, 123e6, time.UTC)
	long := strings.Repeat("<", 300)
	causes := []outage.Cause{
		{Fate: outage.Failed, Service: long, Error: "upstream-malformed"},
		{Fate: outage.Denied, Service: long, Status: 401},
		{Fate: outage.Unconnected, Listener: long, Reason: "client_certificate"},
		{Fate: outage.Rejected, Status: 503, Error: "authorizer-unavailable", Reason: "keys_unavailable"},
	}
	for n := range 300 {
		limit := strings.Repeat("l", 1+n)
		causes = append(causes, outage.Cause{Fate: outage.Rejected, Status: 429, Error: "too-many-at-once", Limit: limit})
	}
	for _, cause := range causes {
		a := Alert{
			ID: identify(Outage, nil), Rule: strings.Repeat("r", 64), Kind: Outage, Severity: "ticket", State: Recovering,
			Value: 1.0 / 3, Share: true, Since: now, Fired: now, Ended: now, Seen: now,
			Customers: NewCustomers(outage.Census{CutOff: 100_000, Voters: 300_000, Cause: cause}, now),
		}
		if n := len(must.JSON(notified{&a, now})); n > replicated.MaxValueLen {
			t.Errorf("%+v: its notification has %d bytes, and an entry at most %d", cause, n, replicated.MaxValueLen)
		}
	}
}

func TestAnOutageNeitherExplainsNorIsExplained(t *testing.T) {
	now := time.Now()
	alerts := map[string]*Alert{}
	for name, text := range conf.DefaultAlertRules {
		kind := must.Get(conf.ParseAlertRule(name, text)).Kind
		alerts[name] = &Alert{ID: name, Rule: name, Kind: kind, Severity: "page", State: Firing, Fired: now, Seen: now}
	}
	assignCauses(alerts, nil, new(Measurements))
	for name, a := range alerts {
		if a.Cause == Outage || (name == Outage && a.Cause != "") {
			t.Errorf("%s is held back by %s", name, a.Cause)
		}
	}
}
