package alert

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"time"

	"sluice/conf"
)

// State is the state of an alert.
type State string

// The states.
const (
	Pending    State = "pending"    // beyond the bound, but not for long enough
	Firing     State = "firing"     //
	Recovering State = "recovering" // clear, but not for long enough: it still counts as firing
	Resolved   State = "resolved"   // ended; it is shown for a day
)

// Alert is the state of one rule for one set of labels, from the first time that the value was beyond the
// bound. It is both stored in the replicated state and shown.
type Alert struct {
	ID       string            `json:"id"`
	Rule     string            `json:"rule"`
	Kind     string            `json:"kind"`
	Severity string            `json:"severity"`
	Labels   map[string]string `json:"labels,omitempty"`
	State    State             `json:"state"`
	Value    float64           `json:"value"`           // the last one that did not meet the clear condition
	Share    bool              `json:"share,omitempty"` // see Rule.Share
	Since    time.Time         `json:"since"`           // since when it has been in this state
	Fired    time.Time         `json:"fired,omitzero"`
	Ended    time.Time         `json:"ended,omitzero"`
	Seen     time.Time         `json:"seen"` // when it was last evaluated

	// Seconds is how much time the requests cover that Value is of: the rule's period, or less while all nodes are
	// younger. 0: Value is not of requests.
	Seconds int64 `json:"seconds,omitempty"`

	// Of a rise: when it was first seen, and the share of its errors or the 95th percentile in seconds before that.
	Began time.Time `json:"began,omitzero"`
	Usual float64   `json:"usual,omitempty"`

	// Customers are those of an outage, at the time of Value.
	Customers *Customers `json:"customers,omitempty"`

	// Cause is the rule of another alert that explains this one. Receivers are notified only of that one.
	Cause string `json:"cause,omitempty"`

	// LateCause says that the alert had fired on its own before it got its cause. So it was never held back.
	LateCause bool `json:"late_cause,omitempty"`

	// ReportedBy is the node that evaluates an alert of node_lost while it reaches no majority. That node may itself be
	// the one that is cut off.
	ReportedBy string `json:"reported_by,omitempty"`

	// Not stored: see [Config.configured] and [Evaluator.view].
	fire         conf.AlertBound // of its rule
	namesService bool            // its operation may also exist in another service
	hasOwnQueues bool            // some 503s may have counted as 4xx
	tenantName   string

	// Not stored, and only for the evaluation that has returned the alert: see [Evaluator.holdBack].
	isBeyond, mayBeChance, isLeftover bool
}

// isFiring reports whether receivers regard the alert as firing.
func (a *Alert) isFiring() bool { return a.State == Firing || a.State == Recovering }

// isSent reports whether the alert fires, and is not held back by a cause. a may be nil.
func (a *Alert) isSent() bool { return a != nil && a.isFiring() && (a.Cause == "" || a.LateCause) }

// next returns the next state of an alert, or nil when there is no alert. was is nil when there was none, and
// s is nil when the rule has no value. It is a pure function and does not change was.
func (r *Rule) next(was *Alert, labels map[string]string, s *Sample, now time.Time) *Alert {
	next := Alert{ID: identify(r.Name, labels), Labels: labels}
	if was != nil {
		next = *was
	}
	next.Rule = r.Name
	next.Kind = r.kindFor(labels)
	next.Severity = r.Severity
	next.Share = r.Share
	beyond := s != nil && r.Fire.Matches(s.Value) && !s.Customers.areTooFew() && !s.isNarrow
	next.isBeyond = beyond
	next.mayBeChance = beyond && r.mayBeChance(s)
	clear, clearFor := s == nil || s.isNarrow || r.Clear.Matches(s.Value), r.Clear.For
	if !clear && s.Customers.areTooFew() && !r.Fire.Matches(s.Value) {
		clear, clearFor = true, max(clearFor, leftoverTime)
	}
	stillFiring := next.isFiring() && !clear
	if beyond || stillFiring { // a resolved alert keeps its last value
		next.Value = s.Value
		next.Customers = s.Customers
		next.ReportedBy = s.ReportedBy
		next.Seconds = int64(math.Ceil(s.Covered.Seconds()))
	}
	if next.State != Resolved {
		next.Seen = now
	}
	to := func(state State) { next.State, next.Since = state, now }

	if next.State == "" || next.State == Resolved {
		if !beyond {
			return was
		}
		to(Pending)
		next.Seen = now
		if isRise(r.Kind) || isRiseOf4xx(r.Kind) {
			next.Began, next.Usual = now.Truncate(time.Second), s.Usual
		}
	}
	if next.State == Pending {
		switch {
		case beyond && (s.isOverdue || now.Sub(next.Since) >= r.Fire.For):
			to(Firing)
			next.Fired, next.Ended = now, time.Time{}
		case beyond:
		case next.Ended.IsZero():
			return nil
		default: // it had fired before
			next.State, next.Since = Resolved, next.Ended
		}
		return &next
	}
	if next.State == Firing && clear {
		to(Recovering)
	}
	if next.State == Recovering {
		switch {
		case !clear:
			to(Firing)
		case now.Sub(next.Since) >= clearFor:
			to(Resolved)
			next.Ended = now
		}
	}
	return &next
}

// evaluate adds the next state of each alert of the rule to next. It returns false when there are more than
// maxPerRule, of which only the worst are kept.
func (r *Rule) evaluate(
	measured *Measurements, baselineRate float64, known, next map[string]*Alert, now time.Time,
) (complete bool) {
	step := func(id string, labels map[string]string, s *Sample) *Alert {
		a := r.next(known[id], labels, s, now)
		// The errors of a service that keeps crashing come in bursts, and hit all tenants.
		mayPause := r.Kind == ErrorRise && labels["tenant"] == ""
		if measured.Partial || mayPause {
			a = keepPending(known[id], a, now)
		}
		next[id] = a
		return a
	}
	var samples []Sample
	switch {
	case isRise(r.Kind):
		samples = r.rises(measured, known, now)
	case isRiseOf4xx(r.Kind):
		samples = r.riseOf4xx(measured, known[identify(r.Name, nil)], now)
	default:
		samples = r.samples(measured, baselineRate)
	}
	slices.SortFunc(samples, func(a, b Sample) int { // the worst first
		if r.Fire.Below {
			return cmp.Compare(a.Value, b.Value)
		}
		return cmp.Compare(b.Value, a.Value)
	})
	complete = true
	kept := 0
	for _, s := range samples {
		id := identify(r.Name, s.Labels)
		if _, seen := next[id]; seen {
			continue // a tenant that has two samples, or long labels that are equal after they were cut
		}
		s.isNarrow, s.isOverdue = measured.narrow.routes[id], measured.narrow.overdue[id]
		if known[id] == nil && kept >= maxPerRule {
			complete = false
			continue
		}
		if a := step(id, s.Labels, &s); a != nil && a.State != Resolved {
			kept++
		}
	}
	for id, was := range known {
		if _, seen := next[id]; !seen && was.Rule == r.Name {
			step(id, was.Labels, nil)
		}
	}
	return complete
}

// end returns the next state of an alert whose rule no longer exists.
func (a *Alert) end(now time.Time) *Alert {
	if a.State == Pending && a.Ended.IsZero() {
		return nil
	}
	next := *a
	if a.isFiring() {
		next.State = Resolved
		next.Since = now
		next.Ended = now
	} else if a.State == Pending {
		next.State, next.Since = Resolved, a.Ended
	}
	return &next
}

// changed reports whether next must be written, because its state, cause or reporter is new or because it was last
// written too long ago. Operators compare a budget with the tenant's usage, so it follows in steps of budgetStep.
func changed(was, next *Alert) bool {
	if was == nil || was.State != next.State || was.Cause != next.Cause || was.ReportedBy != next.ReportedBy {
		return true
	}
	stale := next.Seen.Sub(was.Seen) >= refresh
	budgetMoved := next.Kind == Budget && math.Abs(next.Value-was.Value) >= budgetStep
	return stale || budgetMoved
}

const budgetStep = 0.002

// refresh is how often an alert is written whose state stays the same.
const refresh = 30 * time.Second

// Silence suppresses the notifications about matching alerts for a time.
type Silence struct {
	ID     string            `json:"id"`
	Rule   string            `json:"rule,omitempty"`   // "": every rule
	Labels map[string]string `json:"labels,omitempty"` // labels that an alert must have
	Reason string            `json:"reason"`
	By     string            `json:"by"`
	Since  time.Time         `json:"since"`
	Until  time.Time         `json:"until"`
}

func (s *Silence) matches(a *Alert) bool {
	if s.Rule != "" && s.Rule != a.Rule {
		return false
	}
	for name, value := range s.Labels {
		if a.Labels[name] != value {
			return false
		}
	}
	return true
}

// notified is the last notification that a receiver got of an alert.
type notified struct {
	Alert *Alert    `json:"alert"`
	At    time.Time `json:"at"`
}

func decode[T any](values map[string][]byte) map[string]*T {
	out := make(map[string]*T, len(values))
	for key, text := range values {
		v := new(T)
		if json.Unmarshal(text, v) == nil { // otherwise written by another version
			out[key] = v
		}
	}
	return out
}
