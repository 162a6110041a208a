package alert

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
)

func TestOnlyAStrangerWithManyUnrelatedPathsScans(t *testing.T) {
	for name, c := range map[string]struct {
		path, tenant string
		addresses    int
		want         string
	}{
		"a scanner":                       {"/%d.php", "", 1, "192.0.2.0"},
		"a customer whose route has gone": {"/api/items/%d", "", 1, ""},
		"a tenant":                        {"/%d", "acme", 1, ""},
		"several visitors":                {"/%d", "", 2, ""},
	} {
		var requests []loggedRequest
		for i := range 100 {
			address := fmt.Sprint("192.0.2.", i%c.addresses)
			requests = append(requests, loggedRequest{Path: fmt.Sprintf(c.path, i), Tenant: c.tenant, Address: address})
		}
		if got := New(Options{}).describeSenders(&Alert{Kind: ClientErrors}, excerpt{requests: requests}).Scanner; got != c.want {
			t.Errorf("%s: the scanner is %q, want %q", name, got, c.want)
		}
	}
}

func TestTheLargestTenantIsNotNamedForAFaultOfMany(t *testing.T) {
	requests := append(slices.Repeat([]loggedRequest{{Tenant: "large"}}, 98), loggedRequest{Tenant: "a"}, loggedRequest{Tenant: "b"})
	if got, want := New(Options{}).whereAndWhom(new(Alert), excerpt{requests: requests}), []string{"affected 3 tenants"}; !slices.Equal(got.spread, want) || got.shares != nil {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnAlertIsSentWhenTheLogCannotBeRead(t *testing.T) {
	p := newPlatform(t, 1, &flow{"globex", "api", "", 300, time.Millisecond, 1})
	searches := 0
	p.o.SearchLog = func(context.Context, url.Values, int) (LogLines, error) {
		searches++
		return LogLines{}, errors.New("the disk fails")
	}
	p.expect(t, 6*time.Minute, "firing error_rate route=api")
	if searches != 2 {
		t.Errorf("%d searches in the four minutes of the alert, want 2", searches)
	}
}

func TestAnOperationIsToldFromItsNamesakeInAnotherService(t *testing.T) {
	c := &Config{Services: map[string]string{"/a": "a", "/b": "b"}}
	a := c.configured(&Alert{Kind: ErrorRate, Labels: map[string]string{"service": "a", "operation": "GET /x"}})
	grep := regexp.MustCompile(a.logConditions(time.Now()).Get("grep"))
	if !grep.MatchString(`"operation":"GET /x","service":"a"`) || grep.MatchString(`"operation":"GET /x","service":"b"`) {
		t.Errorf("the search is %s", grep)
	}
	if !strings.HasPrefix(a.Summary(), "GET /x of service a fails") || !strings.Contains(a.Command(), `"service":"a"`) {
		t.Errorf("the service is missing: %s\n%s", a.Summary(), a.Command())
	}
}

func TestTheSearchHasTheRulesThresholdAndSpan(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	c, _ := Compile(new(conf.Document), map[string]string{
		"p99": "by route > 200ms for 2s over 10s",
	})
	for want, a := range map[string]*Alert{
		"200ms 2026-01-01T11:59:50Z": c.configured(&Alert{Rule: "p99", Kind: P99, Value: 2, Seconds: 10}),
		"300ms 2026-01-01T11:58:00Z": {
			Kind: LatencyRise, Value: 20, Usual: .1, Seconds: 60, fire: conf.AlertBound{Value: 3, For: 2 * time.Minute},
		},
	} {
		if q := a.logConditions(now); q.Get("slower_than")+" "+q.Get("since") != want {
			t.Errorf("%s searches %v, want %s", a.Kind, q, want)
		}
	}
}

func TestWhenACallerIsNamed(t *testing.T) {
	lines := func(n int) []json.RawMessage {
		return slices.Repeat([]json.RawMessage{[]byte(`{"tenant":"acme","client_ip":"192.0.2.1"}`)}, n)
	}
	for name, c := range map[string]struct {
		kind string
		log  LogLines
		want string
	}{
		"errors in memory":  {ErrorRate, LogLines{Lines: lines(5), Sampled: true}, "of 5 failed requests until 00:00 UTC, all were for tenant acme"},
		"sampled latency":   {P99, LogLines{Lines: lines(5), Sampled: true}, ""},
		"a missing node":    {AuthFailures, LogLines{Lines: lines(5), Missing: true}, "of 5 rejected requests until 00:00 UTC, all got the 401 from sluice itself (all without a credential)"},
		"a burst":           {ErrorRate, LogLines{Lines: lines(evidenceLines)}, ""},
		"429 without a key": {LimitViolations, LogLines{Lines: lines(5)}, ""},
	} {
		e := New(Options{SearchLog: func(context.Context, url.Values, int) (LogLines, error) { return c.log, nil }})
		if got, err := e.evidenceOf(t.Context(), &Alert{Kind: c.kind}, time.Time{}); err != nil || got.Text != c.want {
			t.Errorf("%s: %q, %v; want %q", name, got.Text, err, c.want)
		}
	}
}
