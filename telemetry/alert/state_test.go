package alert

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/telemetry/series"
)

// sketched returns a point with n requests of duration d, of which bad failed.
func sketched(n, bad int, d time.Duration) *series.Point {
	p := new(series.Point)
	p.Classes[series.Class2xx], p.Classes[series.Class5xx] = uint64(n-bad), uint64(bad)
	p.Latency[series.Index(d)] = uint64(n)
	return p
}

var startTime = time.Date(2026, 11, 26, 12, 0, 0, 0, time.UTC)

// TestAnAlertGoesThroughItsStates checks invariant 1. It evaluates a rule with one value every 10 s and
// compares the states.
func TestAnAlertGoesThroughItsStates(t *testing.T) {
	rule := Rule{AlertRule: conf.AlertRule{
		Name: "r", Kind: Disk, Severity: "page",
		Fire:  conf.AlertBound{Value: 5, For: 20 * time.Second},
		Clear: conf.AlertBound{Below: true, Value: 3, For: 20 * time.Second},
	}}
	const none = -1 // no value
	for _, c := range []struct {
		name   string
		values []float64
		want   string // a letter a step: - nothing, p pending, F firing, r recovering, E resolved
	}{
		{"not beyond", []float64{1, 5, none, 5}, "----"},
		{"too short", []float64{6, 6, 5, 6, 6, 6}, "pp-ppF"},
		{"fires and ends", []float64{6, 6, 6, 6, 2, 2, 2, 2}, "ppFFrrEE"},
		{"between the bounds it goes on", []float64{6, 6, 6, 4, 4, 4, 4}, "ppFFFFF"},
		{"clear for too short", []float64{6, 6, 6, 2, 2, 4, 2, 2, 2}, "ppFrrFrrE"},
		{"without a value it is clear", []float64{6, 6, 6, none, none, none}, "ppFrrE"},
		{"again", []float64{6, 6, 6, 2, 2, 2, 6, 1, 6, 6, 6}, "ppFrrEpEppF"},
	} {
		var a *Alert
		var got strings.Builder
		for i, v := range c.values {
			now := startTime.Add(time.Duration(i) * 10 * time.Second)
			var s *Sample
			if v != none {
				s = &Sample{Value: v}
			}
			before := a
			var kept Alert
			if a != nil {
				kept = *a
			}
			a = rule.next(a, nil, s, now)
			if before != nil && (before.State != kept.State || before.Since != kept.Since) {
				t.Errorf("%s: next changed its argument", c.name)
			}
			letter := "-"
			if a != nil {
				letter = map[State]string{Pending: "p", Firing: "F", Recovering: "r", Resolved: "E"}[a.State]
			}
			got.WriteString(letter)
		}
		if got.String() != c.want {
			t.Errorf("%s: %s, want %s", c.name, got.String(), c.want)
		}
	}
}

func TestAnAlertWhoseRuleIsGoneEnds(t *testing.T) {
	fired := &Alert{State: Firing, Fired: startTime}
	if got := fired.end(startTime.Add(time.Minute)); got.State != Resolved || got.Ended != startTime.Add(time.Minute) {
		t.Errorf("a firing one: %+v", got)
	}
	if got := (&Alert{State: Pending}).end(startTime); got != nil {
		t.Errorf("a pending one: %+v", got)
	}
	again := &Alert{State: Pending, Fired: startTime, Ended: startTime.Add(time.Minute)}
	if got := again.end(startTime.Add(time.Hour)); got.State != Resolved || got.Since != again.Ended {
		t.Errorf("one that fired before: %+v", got)
	}
}

func TestRulesMeasureRequests(t *testing.T) {
	of := func(k series.Kind, name string) series.Key { return series.Key{Kind: k, Name: name} }
	report := &series.Report{Covered: time.Minute, Series: map[series.Key]*series.Point{
		of(series.Total, ""):     sketched(600, 60, 100*time.Millisecond),
		of(series.Route, "/a"):   sketched(500, 50, 100*time.Millisecond),
		of(series.Route, "/b"):   sketched(100, 10, 2*time.Second),
		of(series.Route, "/few"): sketched(3, 3, time.Second),
		of(series.Tenant, "t"):   sketched(50, 0, time.Second),
	}}
	report.Series[of(series.Total, "")].Limited = 30
	report.Series[of(series.Total, "")].Unauthenticated = 120
	measured := &Measurements{Reports: map[time.Duration]*series.Report{time.Minute: report}}
	for _, c := range []struct {
		name  string
		rule  conf.AlertRule
		usual float64
		want  map[string]float64 // by labels
	}{
		{"errors", conf.AlertRule{Kind: ErrorRate}, 0, map[string]float64{"": .1}},
		{"errors by route", conf.AlertRule{Kind: ErrorRate, By: "route", Requests: 20}, 0, map[string]float64{"route=/a": .1, "route=/b": .1}},
		{"errors of one", conf.AlertRule{Kind: ErrorRate, By: "route", Only: "/b"}, 0, map[string]float64{"route=/b": .1}},
		{"errors by tenant", conf.AlertRule{Kind: ErrorRate, By: "tenant"}, 0, map[string]float64{"tenant=t": 0}},
		{"p99 of one", conf.AlertRule{Kind: P99, By: "route", Only: "/b"}, 0, map[string]float64{"route=/b": 2}},
		{"429 a second", conf.AlertRule{Kind: LimitViolations}, 0, map[string]float64{"": .5}},
		{"429 of all", conf.AlertRule{Kind: LimitViolations, Share: true}, 0, map[string]float64{"": .05}},
		{"401 of all", conf.AlertRule{Kind: AuthFailures, Share: true}, 0, map[string]float64{"": .2}},
		{"traffic", conf.AlertRule{Kind: Traffic}, 5, map[string]float64{"": 2}},
		{"traffic of which nothing is known", conf.AlertRule{Kind: Traffic}, 0, nil},
		{"traffic that is usually little", conf.AlertRule{Kind: Traffic, Requests: 20}, .1, nil},
	} {
		c.rule.Over = time.Minute
		got := (&Rule{AlertRule: c.rule}).samples(measured, c.usual)
		if len(got) != len(c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
		for _, s := range got {
			if want := c.want[labelsText(s.Labels)]; math.Abs(s.Value-want) > want/15+1e-9 {
				t.Errorf("%s: %s is %v, want %v", c.name, labelsText(s.Labels), s.Value, want)
			}
		}
	}
	late := Rule{AlertRule: conf.AlertRule{Kind: Traffic, Over: 5 * time.Minute}}
	measured.Reports[late.Over] = report // from a node that has run for a minute
	if got := late.samples(measured, 5); got != nil {
		t.Errorf("traffic of less than the window: %v", got)
	}
	idle := &Measurements{Reports: map[time.Duration]*series.Report{time.Minute: {Covered: time.Minute}}}
	if got := (&Rule{AlertRule: conf.AlertRule{Kind: Traffic, Over: time.Minute}}).samples(idle, 5); len(got) != 1 || got[0].Value != 0 {
		t.Errorf("no traffic at all: %v, want 0", got)
	}
}

func TestSignalsOfNodesMerge(t *testing.T) {
	name := map[string]string{"name": "a.example"}
	got := MergeSignals(
		[]Signal{{RedisDown, nil, 1}, {Certificate, name, 500}, {NodeLost, map[string]string{"node": "c"}, 1}},
		[]Signal{{RedisDown, nil, 1}, {Certificate, name, 100}, {Disk, map[string]string{"node": "b"}, .5}, {NodeLost, map[string]string{"node": "c"}, 1}},
	)
	want := []Signal{
		{RedisDown, nil, 2}, {Certificate, name, 100}, {NodeLost, map[string]string{"node": "c"}, 1}, {Disk, map[string]string{"node": "b"}, .5},
	}
	text := func(v any) string { b, _ := json.Marshal(v); return string(b) }
	if text(got) != text(want) {
		t.Errorf("merged: %s, want %s", text(got), text(want))
	}
}

// TestTheLargestAlertFitsAReplicatedEntry gives every field its maximum length.
func TestTheLargestAlertFitsAReplicatedEntry(t *testing.T) {
	const maxValue = 768 // of cluster/replicated
	for _, name := range []string{strings.Repeat("x", 500), strings.Repeat("\x00", 500), strings.Repeat("<é\xff", 200), strings.Repeat("漢", 200)} {
		late := startTime.Add(123 * time.Millisecond)
		a := &Alert{
			ID: identify("x", nil), Rule: strings.Repeat("r", 64), Kind: LimitViolations, Severity: "ticket",
			Labels: clipped(map[string]string{"service": name, "upstream": name}),
			State:  Recovering, Value: -1.2345678901234567e-300, Share: true, Since: late, Fired: late, Ended: late, Seen: late,
		}
		text, err := json.Marshal(notified{a, late})
		if err != nil || len(text) > maxValue {
			t.Errorf("%q: %d bytes, %v; at most %d", name[:4], len(text), err, maxValue)
		}
	}
}

func TestTheBaselineFollowsDaysButNotAttacks(t *testing.T) {
	var u *baseline
	for day := range 10 {
		u = u.withDay(10, startTime.AddDate(0, 0, day).Format(time.DateOnly))
	}
	if u.Rate != 10 || u.Days != baselineDays {
		t.Errorf("after ten days of 10/s: %+v", u)
	}
	if got := u.withDay(100_000, "x"); got.Rate > 10+10*(maxDayFactor-1)/baselineDays+1 {
		t.Errorf("one night of an attack makes %v/s usual", got.Rate)
	}
}

// Nodes that have run for nine minutes know nothing of the hour that a rule asks for.
func TestAnAlertSaysHowMuchTimeItCovers(t *testing.T) {
	rule := Rule{AlertRule: conf.AlertRule{Name: "refused", Kind: LimitViolations, Share: true, Over: time.Hour}}
	total := &series.Point{Limited: 30}
	total.Classes[series.Class4xx] = 100
	measured := &Measurements{Reports: map[time.Duration]*series.Report{
		time.Hour: {Covered: 9 * time.Minute, Series: map[series.Key]*series.Point{{Kind: series.Total}: total}},
	}}
	next := map[string]*Alert{}
	rule.evaluate(measured, 0, nil, next, time.Now())
	got, want := next[identify(rule.Name, nil)].Summary(), "30% of the requests exceed a rate limit (429), measured over 9 min"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSummariesSayWhatIsWrong(t *testing.T) {
	for want, a := range map[string]Alert{
		"GET /x takes 2.6 s at p95, usually 48 ms":                                  {Kind: LatencyRise, Value: 51.1, Usual: .0482, Seconds: 60, Labels: map[string]string{"service": "items", "operation": "GET /x"}},
		"route /a fails with 5xx for 12.5% of requests":                             {Kind: ErrorRate, Value: .125, Labels: map[string]string{"route": "/a"}},
		"tenant t is affected: the API takes 1.2 s at p99":                          {Kind: P99, Value: 1.2345, Labels: map[string]string{"tenant": "t"}},
		"traffic is 12% of what is usual at this hour":                              {Kind: Traffic, Value: .12},
		"3.0 requests a second are rejected with 401":                               {Kind: AuthFailures, Value: 3},
		"30% of the requests of tenant t exceed a rate limit (429)":                 {Kind: LimitViolations, Value: .3, Share: true, Labels: map[string]string{"tenant": "t"}},
		"upstream http://a:1 of service items is down for 2 nodes":                  {Kind: UpstreamDown, Value: 2, Labels: map[string]string{"service": "items", "upstream": "http://a:1"}},
		"the API takes 2 s at p99, measured over 40 s":                              {Kind: P99, Value: 2, Seconds: 40},
		"the API takes 2 s at p99, measured over 10 min":                            {Kind: P99, Value: 2, Seconds: 600},
		"the API takes 2 s at p99, measured over 1 h":                               {Kind: P99, Value: 2, Seconds: 3600},
		"node gw-2 is down or unreachable":                                          {Kind: NodeLost, Value: 1, Labels: map[string]string{"node": "gw-2"}},
		"1 node cannot use Redis":                                                   {Kind: RedisDown, Value: 1},
		"3 nodes cannot use the database (postgres), so changes are rejected there": {Kind: StoreDown, Value: 3, Labels: map[string]string{"engine": "postgres"}},
		"the certificate of a.example expires in 6 days":                            {Kind: Certificate, Value: 6.5 * 86400, Labels: map[string]string{"name": "a.example"}},
		"the ACME order of a certificate for a.example has failed 3 times":          {Kind: ACME, Value: 3, Labels: map[string]string{"domain": "a.example"}},
		"the certificate of a.example has expired":                                  {Kind: Certificate, Value: -1, Labels: map[string]string{"name": "a.example"}},
		"the disk of /data on gw-1 is 91% full":                                     {Kind: Disk, Value: .91, Labels: map[string]string{"node": "gw-1", "path": "/data"}},
	} {
		if got := a.Summary(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// TestAResolvedAlertIsNotifiedWithItsLastValue checks the value of an alert that ends. It also checks that an
// alert which takes long to end is written now and then, so that it does not expire.
func TestAResolvedAlertIsNotifiedWithItsLastValue(t *testing.T) {
	rule := Rule{AlertRule: conf.AlertRule{Name: "r", Kind: RedisDown, Clear: conf.AlertBound{Below: true, Equal: true, For: time.Hour}}}
	a := rule.next(nil, nil, &Sample{Value: 2}, startTime)
	for i, s := range []*Sample{{Value: 3}, {Value: 0}, nil, nil} {
		was := a
		a = rule.next(was, nil, s, startTime.Add(time.Duration(i+1)*refresh))
		if !changed(was, a) {
			t.Errorf("step %d is not written", i)
		}
	}
	if a.State != Recovering || a.Value != 3 {
		t.Errorf("%s with %v, want recovering with 3", a.State, a.Value)
	}
}
