package day

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"sluice/loadtest/compare/load"
)

// Tally is what the clients of a plan saw.
type Tally struct {
	Ordinary int64 // requests of ordinary tenants
	Rejected int64 // those of them with 429
	Failed   int64 // requests of any tenant with neither 200 nor 429

	GreedyRejected int64
	GreedyAdmitted map[string]int64 // by tenant

	Responses int64         // of any tenant, that ended within the window
	P50, P99  time.Duration // of the ordinary requests that were due within the window or later
}

// Tally counts the outcomes of the plan. The window, from begin to end, is when CPU time was measured.
func (p Plan) Tally(outcomes []load.Outcome, begin, end time.Duration) Tally {
	t := Tally{GreedyAdmitted: map[string]int64{}}
	var latencies []time.Duration
	for i, outcome := range outcomes {
		admitted := outcome.Status == http.StatusOK
		rejected := outcome.Status == http.StatusTooManyRequests
		if !admitted && !rejected {
			t.Failed++
		}
		if outcome.Done >= begin && outcome.Done < end {
			t.Responses++
		}
		if name := p.Tenants[i].Name; IsGreedy(name) {
			if admitted {
				t.GreedyAdmitted[name]++
			}
			if rejected {
				t.GreedyRejected++
			}
			continue
		}
		t.Ordinary++
		if rejected {
			t.Rejected++
		}
		if due := p.Requests[i].Due; due >= begin {
			latencies = append(latencies, outcome.Done-due)
		}
	}
	t.P50, t.P99 = load.Percentiles(latencies)
	return t
}

// Statuses counts requests by the status of their responses; 0 stands for none in time.
type Statuses map[int]int64

// Outage is what the clients of a plan saw during a fault.
type Outage struct {
	Below    Statuses      // of the ordinary tenants
	Above    Statuses      // of the greedy tenants that had been rejected before the fault
	P50, P99 time.Duration // of the ordinary tenants
	Before   time.Duration // the p50 of all requests before the fault, as a control
}

// Outage counts the outcomes of the requests that were due from begin on. A client gives up after timeout.
func (p Plan) Outage(outcomes []load.Outcome, begin, timeout time.Duration) Outage {
	o := Outage{Below: Statuses{}, Above: Statuses{}}
	above := map[*Tenant]bool{}
	var latencies, before []time.Duration
	for i, outcome := range outcomes {
		tenant := p.Tenants[i]
		due := p.Requests[i].Due
		if due < begin {
			above[tenant] = above[tenant] || outcome.Status == http.StatusTooManyRequests
			before = append(before, outcome.Done-due)
			continue
		}
		latency := min(outcome.Done-due, timeout)
		if latency == timeout {
			outcome.Status = 0
		}
		if !IsGreedy(tenant.Name) {
			o.Below[outcome.Status]++
			latencies = append(latencies, latency)
		} else if above[tenant] {
			o.Above[outcome.Status]++
		}
	}
	o.P50, o.P99 = load.Percentiles(latencies)
	o.Before, _ = load.Percentiles(before)
	return o
}

// Logged is what access logs say about the ordinary tenants.
type Logged struct {
	Requests int64
	Amber    int64 // in a cluster, these waited for the network
}

// Add counts the lines of an access log in JSON.
func (l *Logged) Add(log io.Reader) error {
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		var line struct {
			Tenant, Zone string
			Header       string `json:"request_X-Tenant"` // Traefik's field for TenantHeader
		}
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			return fmt.Errorf("parse access log: %w: %s", err, lines.Bytes())
		}
		if tenant := cmp.Or(line.Tenant, line.Header); tenant == "" || IsGreedy(tenant) {
			continue
		}
		l.Requests++
		if line.Zone == "amber" {
			l.Amber++
		}
	}
	return lines.Err()
}
