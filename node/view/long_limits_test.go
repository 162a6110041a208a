package view

import (
	"testing"

	"sluice/limiter"
)

func TestAReportOnItsWayCountsOnceForNotices(t *testing.T) {
	// A node has used 3, and one that has left has used 6.
	const used = 9
	steps := []struct{ user, owner limiter.Count }{
		{limiter.Count{Own: 3, Unreported: 3, Unsent: 3}, limiter.Count{Table: 6}},
		{limiter.Count{Own: 3, Unreported: 3}, limiter.Count{Table: 6}}, // the report is sent
		{limiter.Count{Own: 3, Unreported: 3}, limiter.Count{Table: 9}}, // it has arrived
		{limiter.Count{Own: 3}, limiter.Count{Table: 9}},                // so has its reply
	}
	// readings returns every sum of responses that the two nodes give between two steps.
	readings := func(from, to int) (sums []limiter.Count) {
		for _, a := range steps[from : to+1] {
			for _, b := range steps[from : to+1] {
				sums = append(sums, sumCounts(1, [][]limiter.Count{{a.user}, {b.owner}})...)
			}
		}
		return sums
	}
	last := len(steps) - 1
	for between := range steps {
		for _, earlier := range readings(0, between) {
			for _, later := range readings(between, last) {
				if got := surelyUsedOf(earlier, later); got > used {
					t.Errorf("%+v and then %+v give %d, but only %d are used", earlier, later, got, used)
				}
			}
		}
	}
	for _, quiet := range []int{0, last} {
		sum := readings(quiet, quiet)[0]
		if got := surelyUsedOf(sum, sum); got != used {
			t.Errorf("with no report on its way, %+v gives %d, want %d", sum, got, used)
		}
	}
}
