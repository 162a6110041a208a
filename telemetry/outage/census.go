package outage

import (
	"cmp"
	"slices"
	"time"
)

// Bounds of a query and of a report, with which either fits into a message between nodes.
const (
	maxSentHistories = 18_000
	maxCauses        = 64
)

// Query is the evaluating node's request for reports.
type Query struct {
	Minute    uint32          `json:"minute"`              // the last one that has ended, by that node's clock
	IsAlerted bool            `json:"alerted,omitempty"`   // the alert is pending or fires, so votes stay fixed
	Histories packed[history] `json:"histories,omitempty"` // of the customers that were active at the last count
}

// Report has the active customers of one node.
type Report struct {
	Customers packed[entry]   `json:"customers,omitempty"`
	InMinute  packed[counts]  `json:"in_minute,omitempty"` // for each of Customers, its requests in the minute of the query
	Causes    []Cause         `json:"causes,omitempty"`
	Histories packed[history] `json:"histories,omitempty"` // that the query lacks, or has shorter
}

// entry has the requests of one customer in the window. It is sent in this layout.
type entry struct {
	Customer customerID
	Requests tally
	Cause    uint8   // see causeList
	_        [2]byte // unused; 0.11.0 expects entries of this size
}

// causeList has the causes of a report or of a stored window. Entries name one by its position plus 1, or none by 0.
type causeList []Cause

func (l *causeList) number(c Cause) uint8 {
	i := slices.Index(*l, c)
	if i < 0 && c.Fate != Uncounted && len(*l) < maxCauses {
		i = len(*l)
		*l = append(*l, c)
	}
	return uint8(i + 1)
}

func (l causeList) numbered(n uint8) Cause {
	if n == 0 || int(n) > len(l) {
		return Cause{}
	}
	return l[n-1]
}

// Census says how many customers get no answer.
type Census struct {
	Voters int   // the active customers that are usually answered
	CutOff int   // those of them that are not now
	Cause  Cause // the commonest one among these; zero if none is known
}

// isCutOff reports whether a customer with these requests in the window gets no answer.
func (t tally) isCutOff() bool { return t.Unanswered >= t.Answered }

// Query begins a count. isAlerted says that the alert is pending or fires.
func (w *Watch) Query(now time.Time, isAlerted bool) *Query {
	w.mu.Lock()
	defer w.mu.Unlock()
	q := &Query{Minute: minuteOf(now), IsAlerted: isAlerted}
	for _, id := range w.active[:min(len(w.active), maxSentHistories)] {
		h := w.votes[id]
		h.Customer = id // an empty history asks for a longer one
		q.Histories = append(q.Histories, h)
	}
	return q
}

// Report responds to the query of the evaluating node, which may be this one.
func (w *Watch) Report(q *Query, now time.Time) *Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.collectLocked(now)
	w.isAlerted = q.IsAlerted
	w.isChanged = w.isChanged || len(q.Histories) > 0
	w.votes.merge(q.Histories)

	r := new(Report)
	offer := func(h history) {
		if len(r.Histories) < maxSentHistories {
			r.Histories = append(r.Histories, h)
		}
	}
	inQuery := make(map[customerID]bool, len(q.Histories))
	for _, h := range q.Histories {
		inQuery[h.Customer] = true
		if own := w.votes[h.Customer]; own.isLongerThan(h) {
			offer(own)
		}
	}
	var causes causeList
	for id, a := range w.window.customers {
		all, inMinute := w.window.sums(a, q.Minute)
		e := entry{Customer: id, Requests: all.tally}
		if all.Unanswered > 0 {
			e.Cause = causes.number(a.cause)
		}
		r.Customers = append(r.Customers, e)
		r.InMinute = append(r.InMinute, inMinute)
		if own, ok := w.votes[id]; ok && !inQuery[id] {
			offer(own)
		}
	}
	r.Causes = causes
	return r
}

// merged has the requests of one customer on all nodes.
type merged struct {
	requests       counts
	inMinute       counts // those in the minute of the query
	cause          Cause  // on the node with the most unanswered requests
	mostUnanswered uint32 // on that node
}

// Count takes the census from the reports of all nodes to q, and learns from them who is usually answered.
func (w *Watch) Count(q *Query, reports []*Report) Census {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range reports {
		w.votes.merge(r.Histories)
	}
	var census Census
	causes := map[Cause]int{}
	w.active = w.active[:0]
	for id, c := range mergeReports(reports) {
		w.active = append(w.active, id)
		if w.votes[id].HasVote {
			census.Voters++
			if c.requests.isCutOff() {
				census.CutOff++
				causes[c.cause]++
			}
		}
		if c.inMinute != (counts{}) && q.Minute != w.firstMinute {
			w.votes.learn(id, q.Minute, c.inMinute.isSpoilt(), q.IsAlerted)
			w.isChanged = true
		}
	}
	census.Cause = commonest(causes)
	return census
}

func mergeReports(reports []*Report) map[customerID]merged {
	all := map[customerID]merged{}
	for _, r := range reports {
		if len(r.InMinute) != len(r.Customers) { // the report is malformed
			continue
		}
		for i, e := range r.Customers {
			c := all[e.Customer]
			c.requests.add(counts{tally: e.Requests})
			c.inMinute.add(r.InMinute[i])
			if e.Requests.Unanswered > c.mostUnanswered {
				c.mostUnanswered = e.Requests.Unanswered
				c.cause = causeList(r.Causes).numbered(e.Cause)
			}
			all[e.Customer] = c
		}
	}
	return all
}

// commonest returns the cause of the most customers. Ties are broken in the same way each time.
func commonest(customers map[Cause]int) (best Cause) {
	delete(customers, Cause{})
	for c, n := range customers {
		order := cmp.Or(
			cmp.Compare(n, customers[best]), cmp.Compare(c.Fate, best.Fate), cmp.Compare(best.Service, c.Service),
			cmp.Compare(best.Status, c.Status), cmp.Compare(best.Error, c.Error), cmp.Compare(best.Reason, c.Reason),
			cmp.Compare(best.Limit, c.Limit), cmp.Compare(best.Listener, c.Listener),
		)
		if order > 0 {
			best = c
		}
	}
	return best
}
