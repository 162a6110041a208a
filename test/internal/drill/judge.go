package drill

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"sluice/test/internal/bound"
)

// Judgement summarises the answers to one tenant.
type Judgement struct {
	Admitted, refused int
	Peak              int // most admissions that were certainly within one window
	p99, slowest      time.Duration
}

// Judge returns only what is certain. The gateway decided on a request at some time between its start and its answer.
// So an admission counts in a window only if both are in it. A slow machine can hide an excess, but cannot cause a
// false one.
func Judge(answers []Answer, tenant int, window time.Duration) (j Judgement) {
	var from, to, took []time.Duration
	for _, a := range answers {
		if a.Tenant != tenant {
			continue
		}
		if !a.down {
			took = append(took, a.To-a.From)
		}
		switch a.Status {
		case http.StatusOK:
			j.Admitted++
			from, to = append(from, a.From), append(to, a.To)
		case http.StatusTooManyRequests:
			j.refused++
		}
	}
	slices.Sort(from)
	slices.Sort(to)
	for ended, at := range to {
		// The answers until at, without those to requests that were sent more than a window before.
		before, _ := slices.BinarySearch(from, at-window)
		j.Peak = max(j.Peak, ended+1-before)
	}
	if slices.Sort(took); len(took) > 0 {
		j.p99, j.slowest = took[len(took)*99/100], took[len(took)-1]
	}
	return j
}

// Verdict fails the test if a limit was exceeded by more than lost, if an answer is neither 200 nor 429, or if a
// client waited too long.
func (c *Clients) Verdict(t *testing.T, answers []Answer, lost int) {
	t.Helper()
	bad := map[string]int{}
	for _, a := range answers {
		switch {
		case a.down:
		case a.Err != nil:
			bad[fmt.Sprintf("%s: %v", a.Node.Name, a.Err)]++
		case a.Status != http.StatusOK && a.Status != http.StatusTooManyRequests:
			bad[fmt.Sprintf("%s: status %d", a.Node.Name, a.Status)]++
		}
	}
	for what, n := range bad {
		t.Errorf("%d times: %s", n, what)
	}
	for i, w := range c.flows {
		j := Judge(answers, i, TierWindow)
		t.Logf("%s: %d admitted, %d refused, at most %d of %d in a window; answers within %v (p99), %v (slowest)", w.Tier, j.Admitted, j.refused, j.Peak, w.Limit,
			j.p99.Round(time.Millisecond/10), j.slowest.Round(time.Millisecond))
		if j.Peak > w.Limit+lost {
			t.Errorf("%s: %d admitted within a window, the limit is %d", w.Tier, j.Peak, w.Limit)
		}
		if j.slowest > maxClientWait {
			bound.TooSlow(t, "%s: a client waited %v", w.Tier, j.slowest)
		}
	}
}

// maxClientWait is the longest time that a client may wait. The test logs the measured times.
const maxClientWait = 4 * time.Second
