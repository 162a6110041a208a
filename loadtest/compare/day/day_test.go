package day

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"sluice/loadtest/compare/load"
)

func near(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if math.Abs(got-want) > tolerance*want {
		t.Errorf("%s: %.4g, want %.4g ± %.0f %%", what, got, want, 100*tolerance)
	}
}

func TestTenantsSendFourFifthsOfTheirQuotasToUnevenNodes(t *testing.T) {
	const secs = 40
	plan := New(1, 1).Next(secs * time.Second)
	byTier, greedy := map[string]float64{}, 0.0
	var byNode [Nodes]float64
	for i, tenant := range plan.Tenants {
		byNode[plan.Requests[i].Node]++
		if IsGreedy(tenant.Name) {
			greedy++
		} else {
			byTier[tenant.Tier.Name]++
		}
	}
	const hours = secs / 3600.0
	near(t, "a standard tenant's requests an hour", byTier["standard"]/2100/hours, 800, 0.05)
	near(t, "a premium tenant's", byTier["premium"]/600/hours, 4000, 0.05)
	near(t, "an enterprise tenant's", byTier["enterprise"]/300/hours, 8000, 0.05)
	near(t, "a greedy tenant's", greedy/4/hours, 14_400, 0.1)
	for node, share := range []float64{0.5, 0.3, 0.2} {
		near(t, fmt.Sprint("share of node ", node), byNode[node]/float64(len(plan.Requests)), share, 0.05)
	}
	if !slices.IsSortedFunc(plan.Requests, func(a, b load.Request) int { return cmp.Compare(a.Due, b.Due) }) {
		t.Error("the plan is not sorted by time")
	}
}

func TestATenthOfTheRequestsArePageLoads(t *testing.T) {
	plan := New(1, 1).Next(20 * time.Second)
	type moment struct {
		due    time.Duration
		tenant *Tenant
		node   int
	}
	together := map[moment]int{}
	for i, r := range plan.Requests {
		together[moment{r.Due, plan.Tenants[i], r.Node}]++
	}
	inPages := 0
	for m, n := range together {
		if n == 20 {
			inPages += n
		} else if n != 1 {
			t.Errorf("%d requests of %s at %v, want 1 or 20", n, m.tenant.Name, m.due)
		}
	}
	near(t, "share in page loads", float64(inPages)/float64(len(plan.Requests)), 0.1, 0.2)
}

// countingRenewal signs tokens that name their tenant and their expiry.
func countingRenewal(now *time.Time, signed *atomic.Int64) Renewal {
	return Renewal{Every: 5 * time.Minute, Ahead: time.Minute, Sign: func(t *Tenant, ttl time.Duration) (string, error) {
		signed.Add(1)
		return fmt.Sprint(t.Name, " ", now.Add(ttl).Unix()), nil
	}}
}

func TestRequestsAreValidAndNew(t *testing.T) {
	d, now := New(1, 1), time.Unix(0, 0)
	if err := d.Renew(now, countingRenewal(&now, new(atomic.Int64))); err != nil {
		t.Fatal(err)
	}
	seen, posts := map[string]bool{}, 0.0
	for _, plan := range []Plan{d.Next(time.Second), d.Next(time.Second)} {
		for i, r := range plan.Requests {
			wire := bufio.NewReader(bytes.NewReader(r.Bytes))
			req, err := http.ReadRequest(wire)
			if err != nil {
				t.Fatalf("%v: %s", err, r.Bytes)
			}
			body, err := io.ReadAll(req.Body)
			if err != nil || wire.Buffered() > 0 {
				t.Fatalf("wrong Content-Length (%v): %s", err, r.Bytes)
			}
			if req.Method == http.MethodPost {
				posts++
				if !json.Valid(body) {
					t.Fatalf("the body is not JSON: %s", body)
				}
			}
			if !strings.HasPrefix(req.Header.Get("Authorization"), "Bearer "+plan.Tenants[i].Name+" ") {
				t.Fatalf("a request of %s has another token: %s", plan.Tenants[i].Name, r.Bytes)
			}
			content := req.URL.Path + string(body)
			if seen[content] {
				t.Fatalf("repeated: %s", content)
			}
			seen[content] = true
		}
	}
	near(t, "share with a body", posts/float64(len(seen)), 0.2, 0.1)
}

func TestWarmUpShowsEveryTenantToEveryNodeAndStaysWithinQuotas(t *testing.T) {
	plan := New(1, 1).WarmUp()
	requestsAt, greedy := map[string]int{}, map[string]int{}
	for i, tenant := range plan.Tenants {
		if IsGreedy(tenant.Name) {
			greedy[tenant.Name]++
		} else {
			requestsAt[fmt.Sprint(tenant.Name, "@", plan.Requests[i].Node)]++
		}
	}
	if len(requestsAt) != 9000 {
		t.Errorf("%d pairs of tenant and node, want 9000", len(requestsAt))
	}
	want := map[string]int{"greedy_0": 1000, "greedy_1": 990, "greedy_2": 980, "greedy_3": 970}
	if diff := gocmp.Diff(want, greedy); diff != "" {
		t.Error(diff)
	}
	near(t, "requests a second", float64(len(plan.Requests))/plan.Requests[len(plan.Requests)-1].Due.Seconds(), 1800, 0.01)
}

func TestTokensAreRenewedEvenlyAndBeforeTheyExpire(t *testing.T) {
	d, now := New(1, 1), time.Unix(0, 0)
	var signed atomic.Int64
	renewal := countingRenewal(&now, &signed)
	for minute := range 12 {
		signed.Store(0)
		if err := d.Renew(now, renewal); err != nil {
			t.Fatal(err)
		}
		if minute > 0 {
			near(t, fmt.Sprint("renewals in minute ", minute), float64(signed.Load()), 3004/5, 0.15)
		}
		now = now.Add(time.Minute)
		for _, tenant := range slices.Concat(d.ordinary, d.greedy) {
			var name string
			var expires int64
			if _, err := fmt.Sscan(tenant.token, &name, &expires); err != nil || expires < now.Unix() {
				t.Fatalf("the token %q is in use until %d (%v)", tenant.token, now.Unix(), err)
			}
		}
	}
}

func TestTallyKeepsGreedyTenantsAndTheLeadInApart(t *testing.T) {
	ordinary, greedy := &Tenant{Name: "org_0001"}, &Tenant{Name: "greedy_0"}
	var plan Plan
	var outcomes []load.Outcome
	for _, r := range []struct {
		tenant    *Tenant
		due, done time.Duration
		status    int
	}{
		{ordinary, 0, 90, 429},   // in the lead-in
		{ordinary, 50, 110, 200}, // due before the window, ends in it
		{ordinary, 100, 103, 200},
		{ordinary, 120, 125, 429},
		{greedy, 130, 190, 200},
		{greedy, 140, 141, 429},
		{greedy, 150, 151, 503},
		{ordinary, 195, 204, 0}, // ends after the window
	} {
		plan.Requests = append(plan.Requests, load.Request{Due: r.due})
		plan.Tenants = append(plan.Tenants, r.tenant)
		outcomes = append(outcomes, load.Outcome{Status: r.status, Done: r.done})
	}
	want := Tally{
		Ordinary: 5, Rejected: 2, Failed: 2, GreedyRejected: 1, GreedyAdmitted: map[string]int64{"greedy_0": 1},
		Responses: 6, P50: 5, P99: 9,
	}
	if diff := gocmp.Diff(want, plan.Tally(outcomes, 100, 200)); diff != "" {
		t.Error(diff)
	}
}

func TestLoggedCountsOnlyOrdinaryTenants(t *testing.T) {
	var got Logged
	err := got.Add(strings.NewReader(`{"tenant":"org_0001","zone":"green"}
{"tenant":"org_0002","zone":"amber"}
{"tenant":"org_0002"}
{"request_X-Tenant":"org_0003"}
{"request_X-Tenant":"greedy_1"}
{"tenant":"greedy_1","zone":"amber"}
{"status":401,"zone":"amber"}
`))
	if want := (Logged{Requests: 4, Amber: 1}); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if err := got.Add(strings.NewReader("starting\n")); err == nil {
		t.Error("a line that is not JSON was accepted")
	}
}

func TestACrowdSharesTheSameRequests(t *testing.T) {
	usual, crowd := New(1, 1), New(10, 1)
	if len(crowd.ordinary) != 10*len(usual.ordinary) || crowd.perSec != usual.perSec {
		t.Errorf("%d tenants send %.0f requests a second, want %d and %.0f",
			len(crowd.ordinary), crowd.perSec, 10*len(usual.ordinary), usual.perSec)
	}
}

func TestOutageCountsFromTheFaultAndOnlyTenantsKnownToBeAbove(t *testing.T) {
	ordinary, above, near := &Tenant{Name: "org"}, &Tenant{Name: "greedy_0"}, &Tenant{Name: "greedy_1"}
	var plan Plan
	var outcomes []load.Outcome
	add := func(tenant *Tenant, due, done time.Duration, status int) {
		plan.Requests = append(plan.Requests, load.Request{Due: due})
		plan.Tenants = append(plan.Tenants, tenant)
		outcomes = append(outcomes, load.Outcome{Status: status, Done: done})
	}
	add(ordinary, 1, 2, 200)
	add(above, 2, 3, 429)
	add(above, 3, 4, 200)
	add(near, 4, 5, 200)
	add(ordinary, 10, 12, 503)
	add(ordinary, 11, 99, 200)
	add(above, 12, 13, 200)
	add(near, 13, 14, 429)
	want := Outage{Below: Statuses{503: 1, 0: 1}, Above: Statuses{200: 1}, P50: 2, P99: 5, Before: 1}
	if diff := gocmp.Diff(want, plan.Outage(outcomes, 10, 5)); diff != "" {
		t.Error(diff)
	}
}

func TestAPartOfTheDayHasFewerTenantsWhoSendAsBefore(t *testing.T) {
	const secs = 60
	d := New(1, 3)
	ordinary, greedy := 0.0, 0.0
	for _, tenant := range d.Next(secs * time.Second).Tenants {
		if IsGreedy(tenant.Name) {
			greedy++
		} else {
			ordinary++
		}
	}
	near(t, "tenants", float64(len(d.ordinary)), 1000, 0)
	near(t, "their requests a second", ordinary/secs, 600, 0.05)
	near(t, "the greedy tenants' share", greedy/ordinary, 16.0/1800, 0.2)
}
