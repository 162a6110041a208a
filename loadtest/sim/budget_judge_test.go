package sim

import (
	"slices"
	"time"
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

	expenses []*expense // that may be in the window
	passages []passage
	spent    int64 // all costs, also those beyond their holds
	fenced   int64 // holds whose nodes have lost the authority; they count from then, and so leave the window early
}

// admit checks that the spent and the held cost fit the budget with another hold, and the burst with its cost.
func (j *budgetJudge) admit(held, cost int64) *expense {
	s := j.s
	j.expenses = slices.DeleteFunc(j.expenses, func(e *expense) bool {
		return e.endedNS != 0 && e.endedNS <= s.now-int64(s.Window)
	})
	e := &expense{beganNS: s.now, tokens: held}
	j.expenses = append(j.expenses, e)
	counted := j.counted() - j.fenced
	if counted > s.Limit && counted > j.factor(s.Window)*s.Limit {
		s.fail("%d are spent or held, of a budget of %d", counted, s.Limit)
	}
	if j.size == 0 {
		return e
	}
	j.passages = append(j.passages, passage{s.now, cost})
	if !j.keepsBurst() {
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
func (j *budgetJudge) counted() (sum int64) {
	s := j.s
	for _, e := range j.expenses {
		if e.endedNS == 0 || e.endedNS > s.now-int64(s.shortestWindow()) {
			sum += e.tokens
		}
	}
	return sum
}

// factor is the multiple of a limit that may be admitted in the last stretch of time, by rule 2. Faults come one at a
// time, so the strict mode has no excess.
func (j *budgetJudge) factor(stretch time.Duration) int64 {
	s := j.s
	if !s.Available {
		return 1
	}
	return 1 + s.excessInFault(s.faultsSince(s.now-int64(stretch)), 1, s.Window)
}

// burstMemory is the most admissions that keepsBurst looks back on. It is several times the largest size.
const burstMemory = 400

// keepsBurst reports whether each stretch of t seconds that ends now has at most size + rate·t requests.
func (j *budgetJudge) keepsBurst() bool {
	s := j.s
	rate := j.ratePerSec * (1 + s.Drift) // by the fastest clock
	var sum int64
	for _, p := range slices.Backward(j.passages[max(0, len(j.passages)-burstMemory):]) {
		sum += p.cost
		stretch := time.Duration(s.now - p.atNS)
		most := float64(j.size) + rate*stretch.Seconds()
		if float64(sum) > most && float64(sum) > float64(j.factor(stretch))*most {
			return false
		}
	}
	return true
}
