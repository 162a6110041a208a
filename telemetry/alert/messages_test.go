package alert

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/must"
)

// withLog returns an evaluator whose searches find these lines. The service "two" has two instances.
func withLog(lines ...[]json.RawMessage) *Evaluator {
	return New(Options{
		SearchLog: func(context.Context, url.Values, int) (LogLines, error) {
			return LogLines{Lines: slices.Concat(lines...)}, nil
		},
		Instances:  func(service string) int { return map[string]int{"one": 1, "two": 2}[service] },
		TenantName: func(id string) string { return map[string]string{"org_1": "Acme"}[id] },
	})
}

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// linesAt returns n lines of requests that began so long before noon.
func linesAt(n int, ago time.Duration, members string) []json.RawMessage {
	line := fmt.Sprintf(`{"time":%q,%s}`, noon.Add(-ago).Format(time.RFC3339), members)
	return slices.Repeat([]json.RawMessage{[]byte(line)}, n)
}

func TestEvidenceSaysHowRequestsEndedAndWhere(t *testing.T) {
	lines := func(n int, members string) []json.RawMessage { return linesAt(n, time.Second, members) }
	const gaveUp, ownQueue = `"status":499,"duration_ms":120000`, `"status":503,"outcome":"own_queue"`
	const notFound = `"status":404,"origin":"upstream"`
	for name, c := range map[string]struct {
		kind string
		log  *Evaluator
		want string
	}{
		"sluice's own error": {ErrorRate, withLog(lines(9, `"origin":"auth-unavailable"`), lines(1, `"origin":"upstream"`)),
			"of 10 failed requests until 12:00 UTC, 9 got the error from sluice itself (origin auth-unavailable)"},
		"a timeout": {ErrorRate, withLog(lines(5, `"origin":"upstream-timeout"`)),
			"of 5 failed requests until 12:00 UTC, all got no valid response from the service (origin upstream-timeout)"},
		"mixed origins": {ErrorRate, withLog(lines(5, `"origin":"upstream-timeout"`), lines(5, `"origin":"upstream"`)), ""},
		"the only instance": {ErrorRate, withLog(lines(5, `"origin":"upstream","service":"one","upstream":"http://a"`)),
			"of 5 failed requests until 12:00 UTC, all got the error from the service (origin upstream)"},
		"one of two instances": {ErrorRate, withLog(lines(5, `"service":"two","upstream":"http://a"`)),
			"of 5 failed requests until 12:00 UTC, all were sent to the instance http://a"},
		"both instances": {ErrorRate,
			withLog(lines(5, `"service":"two","upstream":"http://a"`), lines(5, `"service":"two","upstream":"http://b"`)), ""},
		"one address of a name": {ClientErrors,
			withLog(lines(5, notFound+`,"service":"two","upstream":"http://a","upstream_address":"192.0.2.1:80"`)),
			"of 5 such requests until 12:00 UTC, all got 404 from the service and all were for the service two and " +
				"all were sent to the instance 192.0.2.1:80 of http://a"},
		"no route": {ClientErrors, withLog(lines(5, `"status":404,"origin":"no-route"`)),
			"of 5 such requests until 12:00 UTC, all got 404 from sluice itself"},
		"a service's 401": {AuthRise, withLog(lines(5, `"status":401,"origin":"upstream","service":"one"`)),
			"of 5 rejected requests until 12:00 UTC, all got the 401 from the service (origin upstream) and " +
				"all were for the service one"},
		"blocked customers": {Attacks, withLog(lines(3, `"tenant":"a"`), lines(3, `"tenant":"b"`), lines(4, `"status":403`)),
			"of 10 rejected requests until 12:00 UTC, 6 belong to 2 tenants (look for a false positive)"},
		"a blocked stranger": {Attacks, withLog(lines(5, `"client_ip":"192.0.2.1"`)),
			"of 5 rejected requests until 12:00 UTC, all came from 192.0.2.1"},
		"a tenant with a name": {ErrorRate, withLog(lines(5, `"tenant":"org_1"`)),
			`of 5 failed requests until 12:00 UTC, all were for tenant org_1 ("Acme")`},
		"patient clients, after old 404s": {ClientErrors,
			withLog(linesAt(5, 130*time.Second, gaveUp), linesAt(50, 140*time.Second, `"status":404`)),
			"of 5 such requests until 12:00 UTC, all ended because the client gave up (499)"},
		"both endings": {ClientErrors, withLog(lines(3, gaveUp), lines(6, ownQueue), lines(1, `"status":404`)),
			"of 10 such requests until 12:00 UTC, 3 ended because the client gave up (499) and " +
				"6 got 503 because the tenant's own slots were taken (own_queue)"},
	} {
		got, err := c.log.evidenceOf(t.Context(), &Alert{Kind: c.kind}, noon)
		if err != nil || got.Text != c.want {
			t.Errorf("%s: %q, %v; want %q", name, got.Text, err, c.want)
		}
	}
}

func TestTheLongestEvidenceFitsAnEntry(t *testing.T) {
	store := must.Get(replicated.Open(replicated.Options{Node: 1, Now: func() time.Time { return noon }}))
	long := strings.Repeat("<", 200)
	members := fmt.Sprintf(`"service":"two","upstream":%q,"operation":%[1]q,"tenant":%[1]q,"key_id":%[1]q,`+
		`"client_ip":"2001:db8:1111:2222:3333:4444:5555:6666","status":499`, long)
	e := withLog(linesAt(5, time.Second, members))
	e.o.Replicated = sharedEntries{store}
	e.o.Log = slog.New(slog.DiscardHandler)
	a := &Alert{Kind: ClientErrors, State: Firing}
	e.gatherEvidence(t.Context(), new(Config), map[string]*Alert{"a": a}, noon)
	if found := e.allEvidence()[a.evidenceKey()]; found == nil || !strings.Contains(found.Text, "gave up") {
		t.Errorf("the stored evidence is %+v", found)
	}
}

func TestATenantsNameIsOnlyText(t *testing.T) {
	name := "Acme\n\u202e$(id) \"Inc\"" + strings.Repeat("x", 500)
	e := New(Options{TenantName: func(string) string { return name }})
	for _, kind := range []string{ErrorRate, LimitViolations, Budget} {
		v := e.view(new(Config), &Alert{Kind: kind, Labels: map[string]string{"tenant": "org_1"}}, nil, nil)
		if !strings.Contains(v.Summary, `tenant org_1 ("Acme\n\u202e$(id) \"Inc\"xxx`) || len(v.Summary) > 200 {
			t.Errorf("the summary is %s", v.Summary)
		}
		if rest := fmt.Sprint(v.Command, v.Labels, v.Page()); strings.Contains(rest, "Acme") {
			t.Errorf("the name is in %s", rest)
		}
	}
}

func TestACommandCoversWhatWasCounted(t *testing.T) {
	for want, a := range map[string]Alert{
		"sluice logs --since 60m --status 5xx":           {Kind: ErrorRate, Seconds: 3600},
		"sluice logs --since 15m --route r --status 5xx": {Kind: ErrorRate, Labels: map[string]string{"tenant": "other", "route": "r"}},
	} {
		if got := a.Command(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// firingAfter returns the alerts that the default rules have when the measurements have lasted for two minutes.
func firingAfter(m *Measurements) map[string]*Alert {
	c, _ := Compile(new(conf.Document), nil)
	var known map[string]*Alert
	for _, now := range []time.Time{noon, noon.Add(2 * time.Minute)} {
		next := map[string]*Alert{}
		for i := range c.Rules {
			c.Rules[i].evaluate(m, 0, known, next, now)
		}
		known = next
	}
	assignCauses(known, nil, m)
	bySummary := map[string]*Alert{}
	for _, a := range known {
		if a != nil && a.isFiring() {
			bySummary[a.Summary()] = a
		}
	}
	return bySummary
}

func TestANodeWithoutAMajorityNamesItself(t *testing.T) {
	lost := []Signal{{NodeLost, map[string]string{"node": "gw-1"}, 1}}
	for minority, want := range map[string]string{
		"":     "node gw-1 is down or unreachable",
		"gw-3": "node gw-3 cannot reach gw-1, and may itself be cut off",
	} {
		if got := firingAfter(&Measurements{Signals: lost, Minority: minority}); got[want] == nil {
			t.Errorf("got %v, want %q", got, want)
		}
	}
}

func TestLostCountsPageOnceAndOtherComponentsDoNot(t *testing.T) {
	var sent []string
	for _, a := range firingAfter(&Measurements{Signals: []Signal{
		{Degraded, map[string]string{"what": "limits lost"}, 2},
		{Degraded, map[string]string{"what": "geoip"}, 1},
	}}) {
		if a.Cause == "" {
			sent = append(sent, a.Severity+" "+a.Rule+" "+a.Command())
		}
	}
	slices.Sort(sent)
	if want := []string{"page limits_lost sluice cluster loss lift", "ticket degraded sluice status"}; !slices.Equal(sent, want) {
		t.Errorf("got %q, want %q", sent, want)
	}
}

func TestAnAlertOfClientsThatGaveUpSaysSoFirst(t *testing.T) {
	e := withLog(linesAt(5, time.Second, `"status":499`))
	a := &Alert{Kind: ClientErrors, State: Firing}
	found := must.Get(e.evidenceOf(t.Context(), a, noon))
	v := e.view(&Config{AdminURL: "https://admin"}, a, nil, map[string]*evidence{a.evidenceKey(): &found})
	if !strings.HasPrefix(v.Summary, "clients gave up waiting: ") || strings.Contains(v.Summary, "rejected") {
		t.Errorf("the summary is %s", v.Summary)
	}
	if v.Title() != "Clients gave up waiting" || !strings.Contains(v.URL, "status=499") {
		t.Errorf("the title is %q, and the link %s", v.Title(), v.URL)
	}
}

func TestAnAllClearHasNoOldFigure(t *testing.T) {
	c := &Config{upstreams: map[string]bool{"http://a.internal": true}}
	e := newPlatform(t, 1).Evaluator
	for want, a := range map[string]*Alert{
		"over: High error rate for route /api/*": {Kind: ErrorRate, Labels: map[string]string{"route": "/api/*"}},
		"over: Client errors are rising":         {Kind: ClientErrors},
		"over: Upstream down for service s, upstream http://a.internal": {
			Kind: UpstreamDown, Labels: map[string]string{"service": "s", "upstream": "http://a.internal"},
		},
	} {
		a.State, a.Value = Resolved, 1
		n := e.notification(c, new(Receiver), []change{{alert: a}}, nil, nil, noon)
		if n.Summary != want || "over: "+n.Alerts[0].Summary != want {
			t.Errorf("got %q and %q, want %q", n.Summary, n.Alerts[0].Summary, want)
		}
	}
}
