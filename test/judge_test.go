//go:build integration

package test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"
)

// judgement summarises the answers to one tenant.
type judgement struct {
	admitted, refused int
	peak              int // most admissions that were certainly within one window
	p99, slowest      time.Duration
}

// judge returns only what is certain. The gateway decided on a request at some time between its start and its answer.
// So an admission counts in a window only if both are in it. A slow machine can hide an excess, but cannot cause a
// false one.
func judge(answers []answer, tenant int, window time.Duration) (j judgement) {
	var from, to, took []time.Duration
	for _, a := range answers {
		if a.tenant != tenant {
			continue
		}
		if !a.down {
			took = append(took, a.to-a.from)
		}
		switch a.status {
		case http.StatusOK:
			j.admitted++
			from, to = append(from, a.from), append(to, a.to)
		case http.StatusTooManyRequests:
			j.refused++
		}
	}
	slices.Sort(from)
	slices.Sort(to)
	for ended, at := range to {
		// The answers until at, without those to requests that were sent more than a window before.
		before, _ := slices.BinarySearch(from, at-window)
		j.peak = max(j.peak, ended+1-before)
	}
	if slices.Sort(took); len(took) > 0 {
		j.p99, j.slowest = took[len(took)*99/100], took[len(took)-1]
	}
	return j
}

func TestJudgeFindsOneTooMany(t *testing.T) {
	const window = 10 * time.Second
	var list []answer
	add := func(at, took time.Duration) {
		list = append(list, answer{from: at, to: at + took, status: http.StatusOK})
	}
	for i := range 5 {
		add(time.Duration(i)*time.Second, time.Millisecond)
	}
	if j := judge(list, 0, window); j.peak != 5 || j.admitted != 5 {
		t.Errorf("%+v, want a peak of 5", j)
	}
	add(10*time.Second, time.Millisecond) // the first was sent more than a window before this answer
	if j := judge(list, 0, window); j.peak != 5 {
		t.Errorf("%+v, want a peak of 5", j)
	}
	add(10*time.Second+500*time.Millisecond, time.Millisecond)
	if j := judge(list, 0, window); j.peak != 6 {
		t.Errorf("%+v, want a peak of 6", j)
	}
	list[0].to = 600 * time.Millisecond // its decision may have been in the window or not
	if j := judge(list, 0, window); j.peak != 6 {
		t.Errorf("%+v, want a peak of 6", j)
	}
	list[6].to += time.Hour // the time of its decision is unknown
	if j := judge(list, 0, window); j.peak != 5 {
		t.Errorf("%+v, want a peak of 5", j)
	}
}

// verdict fails the test if a limit was exceeded by more than lost, if an answer is neither 200 nor 429, or if a
// client waited too long.
func (c *clients) verdict(t *testing.T, answers []answer, lost int) {
	t.Helper()
	bad := map[string]int{}
	for _, a := range answers {
		switch {
		case a.down:
		case a.err != nil:
			bad[fmt.Sprintf("%s: %v", a.node.Name, a.err)]++
		case a.status != http.StatusOK && a.status != http.StatusTooManyRequests:
			bad[fmt.Sprintf("%s: status %d", a.node.Name, a.status)]++
		}
	}
	for what, n := range bad {
		t.Errorf("%d times: %s", n, what)
	}
	for i, w := range c.flows {
		j := judge(answers, i, tierWindow)
		t.Logf("%s: %d admitted, %d refused, at most %d of %d in a window; answers within %v (p99), %v (slowest)", w.tier, j.admitted, j.refused, j.peak, w.limit,
			j.p99.Round(time.Millisecond/10), j.slowest.Round(time.Millisecond))
		if j.peak > w.limit+lost {
			t.Errorf("%s: %d admitted within a window, the limit is %d", w.tier, j.peak, w.limit)
		}
		if j.slowest > maxClientWait {
			tooSlow(t, "%s: a client waited %v", w.tier, j.slowest)
		}
	}
}

// maxClientWait is the longest time that a client may wait. The test logs the measured times.
const maxClientWait = 4 * time.Second
