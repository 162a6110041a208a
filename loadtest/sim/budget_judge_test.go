package sim

import (
	"slices"
	"time"

	"sluice/loadtest/limits/life/excuse"
)

// The positions in budgetExcuses.
const (
	fastClock = iota
	fencedHolds
	twiceInFault
	sharePerRestart
)

// budgetExcuses are those of budgetJudge.
var budgetExcuses = excuse.NewTally("the judge of holds and bursts",
	excuse.Rules("the authority's clock runs fast", "The authority's clock measures a window, so a clock that "+
		"runs fast shortens the window by as much."),
	excuse.Excuse{Name: "holds count from a node's fence", Page: "internals/leases.md", Sentences: []string{
		"The same, plus the node's holds, once. They count as spent from that moment, so they leave the window before " +
			"the real costs would.",
	}},
	excuse.Guide("default: twice the limit in a fault", faultBound),
	excuse.Rules("default: a share for each restart", "A node restarts during a fault.",
		"By default, each restart lets it serve its share again, on top of twice the quota."),
)

// expense is an admitted request, as its client sees it.
type expense struct {
	beganNS int64
	endedNS int64 // 0: it is in flight
	tokens  int64 // its hold; after its end, the part of its cost that the hold has covered
}

// passage is an admission under a burst limit.
type passage struct{ atNS, cost int64 }

// budgetJudge checks the admissions of one tenant against its budget and its burst limit. It knows only what clients
// have seen, and what the faults were.
type budgetJudge struct {
	s          *Simulation
	ratePerSec float64 // of the burst limit
	size       int64   // 0: there is no burst limit

	excuses  *excuse.Run
	expenses []*expense // that may be in the window
	passages []passage
	spent    int64 // all costs, also those beyond their holds
	restarts int64
	fenced   int64 // the holds that were open when their nodes lost the authority
}

// admit checks that the spent and the held cost fit the budget with another hold, and the burst with its cost.
func (j *budgetJudge) admit(held, cost int64) *expense {
	s := j.s
	j.expenses = slices.DeleteFunc(j.expenses, func(e *expense) bool {
		return e.endedNS != 0 && e.endedNS <= s.now-int64(s.Window)
	})
	e := &expense{beganNS: s.now, tokens: held}
	j.expenses = append(j.expenses, e)
	if j.counted(0) > s.Limit && !j.excuses.Check(j.keepsBudget) {
		s.fail("%d are spent or held, of a budget of %d", j.counted(excuse.All), s.Limit)
	}
	if j.size == 0 {
		return e
	}
	j.passages = append(j.passages, passage{s.now, cost})
	if !j.keepsBurst(0) && !j.excuses.Check(j.keepsBurst) {
		s.fail("more requests than a burst of %d and %.1f a second allow", j.size, j.ratePerSec)
	}
	return e
}

// settle notes the end of a request. A cost beyond its hold may exceed the budget, so only spent has it.
func (j *budgetJudge) settle(e *expense, cost int64) {
	e.endedNS = j.s.now
	e.tokens = min(e.tokens, cost)
	j.spent += cost
}

// lose notes that the node of a request has died. In the strict mode its hold counts as spent, from a moment that the
// client cannot know.
func (j *budgetJudge) lose(e *expense) {
	e.endedNS = e.beganNS
	if j.s.Available {
		e.tokens = 0
	}
}

// counted is the spent and the held cost in the trailing window.
func (j *budgetJudge) counted(granted excuse.Set) (sum int64) {
	s := j.s
	window := s.Window
	if granted.Has(fastClock) {
		window = s.shortestWindow()
	}
	for _, e := range j.expenses {
		if e.endedNS == 0 || e.endedNS > s.now-int64(window) {
			sum += e.tokens
		}
	}
	return sum
}

// factor is the multiple of a limit that may be admitted in the last stretch of time.
func (j *budgetJudge) factor(granted excuse.Set, stretch time.Duration) float64 {
	s := j.s
	factor := 1.0
	if !s.Available || !s.faultWithin(stretch+recoversWithin) {
		return factor
	}
	if granted.Has(twiceInFault) {
		factor++
	}
	if granted.Has(sharePerRestart) {
		factor += float64(j.restarts) / float64(s.Nodes)
	}
	return factor
}

func (j *budgetJudge) keepsBudget(granted excuse.Set) bool {
	counted := j.counted(granted)
	if granted.Has(fencedHolds) {
		counted -= j.fenced
	}
	return float64(counted) <= j.factor(granted, j.s.Window)*float64(j.s.Limit)
}

// burstMemory is the most admissions that keepsBurst looks back on. It is several times the largest size.
const burstMemory = 400

// keepsBurst reports whether each stretch of t seconds that ends now has at most size + rate·t requests.
func (j *budgetJudge) keepsBurst(granted excuse.Set) bool {
	s := j.s
	rate := j.ratePerSec
	if granted.Has(fastClock) {
		rate *= 1 + s.Drift
	}
	var sum int64
	for _, p := range slices.Backward(j.passages[max(0, len(j.passages)-burstMemory):]) {
		sum += p.cost
		stretch := time.Duration(s.now - p.atNS)
		most := float64(j.size) + rate*stretch.Seconds()
		if float64(sum) > most && float64(sum) > j.factor(granted, stretch)*most {
			return false
		}
	}
	return true
}
