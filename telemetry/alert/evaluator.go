package alert

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry"
)

// Replicated is the replicated state: small entries with a lifetime that all nodes share. Its methods do not
// block.
type Replicated interface {
	Set(kind, key string, value []byte, expires time.Time) error
	Delete(kind, key string) error
	All(kind string) map[string][]byte
}

// The kinds of replicated entries.
const (
	alertKind    = "alert"
	notifiedKind = "alert-told" // key: that of the receiver, "/", that of the alert
	silenceKind  = "alert-silence"
	evidenceKind = "alert-evidence"
	baselineKind = "alert-baseline" // key: the hour; stored entries of the kind "alert-usual" include health checks
)

// Options are what an evaluator needs.
type Options struct {
	Replicated Replicated

	// IsLeader reports whether this node evaluates and sends.
	IsLeader func() bool

	// Measure asks the cluster for its signals, and for its requests within each of these periods.
	Measure func(ctx context.Context, periods Periods) *Measurements

	// HourRate returns the requests per second in the hour that began then; false when they are not
	// completely known.
	HourRate func(ctx context.Context, began time.Time) (float64, bool)

	// SearchLog returns the newest lines of the cluster's access log that meet conditions of the admin API. It may be nil.
	SearchLog func(ctx context.Context, conditions url.Values, limit int) (LogLines, error)

	// TenantName returns the name of a tenant, or "". It must not block, and may be nil.
	TenantName func(id string) string

	// Instances returns the number of instances that a service has. It may be nil.
	Instances func(service string) int

	// AdmitsVisitors reports whether a route may serve requests that have a tenant only by their domain. It may be nil.
	AdmitsVisitors func(route string) bool

	Node string           // this node's name, for receivers
	Now  func() time.Time // Default: time.Now
	Log  *slog.Logger
}

// Evaluator evaluates rules and notifies receivers.
type Evaluator struct {
	o      Options
	config atomic.Pointer[Config]

	counts    sync.Map                 // [2]string{receiver, result} → *atomic.Uint64
	outliers  atomic.Pointer[outliers] // from this node's last evaluation; nil: there was none
	evaluated atomic.Uint64
	failed    telemetry.Recent // a delivery

	// Used only by the evaluation loop:
	truncated       bool                   // a warning about omitted alerts has been logged
	pasts           map[time.Duration]past // by Rule.Over
	pastsFor        *Config                // whose rules chose the series in pasts
	nextBaselineTry time.Time              // when to query an hour's traffic again
	beyondSince     map[string]time.Time   // by id, of the alerts that met their condition at the last evaluation
	streaks         map[string]streak      // by the id of a route's alert, at the last evaluation
}

// New returns an evaluator that does nothing before Run. All other methods need a configuration: see
// [Evaluator.SetConfig].
func New(o Options) *Evaluator {
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Evaluator{o: o}
}

// SetConfig replaces the configuration, from the next evaluation on.
func (e *Evaluator) SetConfig(c *Config) { e.config.Store(c) }

// Run evaluates and sends until ctx is done.
func (e *Evaluator) Run(ctx context.Context) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	all := senders{e: e, running: &sending, jobs: map[string]chan job{}}
	last := e.o.Now()
	var paused time.Time // when a pause of this process was last detected
	for c := e.config.Load(); wait.Sleep(ctx, c.Interval) == nil; {
		c = e.config.Load()
		now := e.o.Now()
		if now.Sub(last) > 2*c.Interval+minPause {
			paused = now
		}
		last = now
		if now.Sub(paused) >= catchUpTime && e.o.IsLeader() {
			e.evaluate(ctx, c)
			all.notify(ctx, c)
		} else {
			e.beyondSince, e.streaks = nil, nil // they may be broken before this node evaluates again
		}
	}
	return ctx.Err()
}

// After a pause, such as one of a virtual machine, a process has old state and regards the other nodes as
// lost. It waits for catchUpTime before it evaluates rules, so that gossip can catch up.
const (
	minPause    = 3 * time.Second
	catchUpTime = 5 * time.Second
)

// How many alerts are kept, and for how long.
const (
	maxPerRule   = 100
	keepActive   = 10 * time.Minute // without an evaluation, at least
	keepResolved = 24 * time.Hour
	// Until the end of the alert, which may come during a long silence or while the receiver is down.
	keepNotified = 30 * 24 * time.Hour
)

// evaluate evaluates every rule with new measurements and writes the changes.
func (e *Evaluator) evaluate(ctx context.Context, c *Config) {
	now := e.o.Now().UTC().Truncate(time.Millisecond)
	baselineRate := e.updateBaseline(ctx, now)
	measured := e.o.Measure(ctx, e.periods(c, now))
	if ctx.Err() != nil {
		return // responses may be missing only because of the cancellation
	}
	e.addPasts(c, measured, now)
	e.outliers.Store(newOutliers(measured.Signals))
	known := decode[Alert](e.o.Replicated.All(alertKind))
	measured.narrow = e.findNarrowFaults(c, measured, known, now)
	next := map[string]*Alert{} // by id; nil: there is no alert any more
	truncated := ""
	for i := range c.Rules {
		if r := &c.Rules[i]; !r.evaluate(measured, baselineRate, known, next, now) {
			truncated = r.Name
		}
	}
	for id, was := range known {
		if _, ok := next[id]; !ok {
			next[id] = was.end(now)
		}
	}
	e.holdBack(c, measured, known, next, now)
	for id, a := range next {
		e.write(id, known[id], a, now, c)
	}
	e.gatherEvidence(ctx, c, next, now)
	if truncated != "" && !e.truncated {
		e.o.Log.Warn("a rule has too many alerts; only the worst are kept", "rule", truncated, "most", maxPerRule)
	}
	e.truncated = truncated != ""
	e.evaluated.Add(1)
}

func (e *Evaluator) write(id string, was, next *Alert, now time.Time, c *Config) {
	var err error
	switch {
	case next == nil && was == nil:
		return
	case next == nil:
		err = e.o.Replicated.Delete(alertKind, id)
	case !changed(was, next):
		return
	default:
		keep := max(keepActive, 10*c.Interval)
		if next.State == Resolved {
			keep = keepResolved
		}
		err = e.set(alertKind, id, next, now.Add(keep))
		if was == nil || was.State != next.State {
			level := slog.LevelInfo
			switch {
			case next.State == Firing:
				level = slog.LevelWarn
			case next.State == Pending, was != nil && was.State == Pending: // it never fired
				level = slog.LevelDebug
			}
			e.o.Log.Log(context.Background(), level, "alert",
				"rule", next.Rule, "state", string(next.State), "summary", c.configured(next).news())
		}
	}
	if err != nil {
		e.o.Log.Warn("an alert could not be stored", "rule", cmp.Or(was, next).Rule, "error", err)
	}
}

func (e *Evaluator) set(kind, key string, v any, until time.Time) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return e.o.Replicated.Set(kind, key, text, until)
}

// View is an alert with what is shown beside it.
type View struct {
	Alert
	Condition string `json:"condition,omitempty"` // of its rule; empty when the rule no longer exists
	Summary   string `json:"summary"`
	Command   string `json:"command,omitempty"` // the command that helps to find the cause
	Runbook   string `json:"runbook,omitempty"` // the section of the manual
	URL       string `json:"url,omitempty"`     // the page of the admin UI with more details
	Silenced  bool   `json:"silenced"`

	title string // from the evidence; "": that of the alert
}

// view adds what is not stored with the alert.
func (e *Evaluator) view(c *Config, a *Alert, silences []Silence, found map[string]*evidence) View {
	a = c.configured(a)
	a.tenantName = e.tenantName(a.Labels["tenant"])
	s := View{
		Alert: *a, Summary: a.Summary(), Command: a.Command(), Runbook: a.Runbook(), URL: c.pageURL(a),
		Silenced: matched(silences, a),
	}
	if i := slices.IndexFunc(c.Rules, func(r Rule) bool { return r.Name == a.Rule }); i >= 0 {
		s.Condition = c.Rules[i].Text
	}
	if ev := found[a.evidenceKey()]; ev != nil && a.isFiring() {
		ev.addTo(&s)
	}
	if a.isOpen() {
		s.Summary = clauses(s.Summary, e.outliers.Load().of(a, c.Services))
	}
	return s
}

// List returns the alerts of the cluster, sorted by rule and age.
func (e *Evaluator) List() []View {
	c, silences := e.config.Load(), e.Silences()
	found := e.allEvidence()
	list := []View{}
	for _, a := range decode[Alert](e.o.Replicated.All(alertKind)) {
		list = append(list, e.view(c, a, silences, found))
	}
	slices.SortFunc(list, func(a, b View) int {
		return cmp.Or(strings.Compare(a.Rule, b.Rule), a.Since.Compare(b.Since), strings.Compare(a.ID, b.ID))
	})
	return list
}

// Rules returns the rules in force.
func (e *Evaluator) Rules() []Rule { return e.config.Load().Rules }

// Silences returns the silences in force, sorted by their end.
func (e *Evaluator) Silences() []Silence {
	list := []Silence{}
	for _, s := range decode[Silence](e.o.Replicated.All(silenceKind)) {
		list = append(list, *s)
	}
	slices.SortFunc(list, func(a, b Silence) int { return a.Until.Compare(b.Until) })
	return list
}

// ErrTooLong is the error of a silence that does not fit into a replicated entry.
var ErrTooLong = errors.New("labels and reason are too long together: 700 bytes at most")

// maxSilence is the longest silence, in bytes of JSON.
const maxSilence = 700

// Silence starts a silence on every node.
func (e *Evaluator) Silence(s *Silence) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if len(text) > maxSilence {
		return ErrTooLong
	}
	return e.o.Replicated.Set(silenceKind, s.ID, text, s.Until)
}

// EndSilence ends a silence on every node. It returns false when there is none with this id.
func (e *Evaluator) EndSilence(id string) (bool, error) {
	if _, ok := e.o.Replicated.All(silenceKind)[id]; !ok {
		return false, nil
	}
	return true, e.o.Replicated.Delete(silenceKind, id)
}

// silenced reports whether receivers are not notified of a, because an operator silenced it or because they
// are notified of its cause.
func silenced(list []Silence, a *Alert) bool { return a.Cause != "" || matched(list, a) }

func matched(list []Silence, a *Alert) bool {
	return slices.ContainsFunc(list, func(s Silence) bool { return s.matches(a) })
}

// Collect emits the evaluator's metrics.
func (e *Evaluator) Collect(emit func(name string, value float64, labels ...string)) {
	type of struct{ rule, state string }
	counts := map[of]int{}
	for _, r := range e.Rules() {
		counts[of{r.Name, string(Firing)}] = 0
	}
	for _, a := range decode[Alert](e.o.Replicated.All(alertKind)) {
		if a.State != Resolved {
			counts[of{a.Rule, string(a.State)}]++
		}
	}
	for k, n := range counts {
		emit("sluice_alerts", float64(n), k.rule, k.state)
	}
	emit("sluice_alert_evaluations_total", float64(e.evaluated.Load()))
	for key, n := range e.counts.Range {
		k := key.([2]string)
		emit("sluice_alert_notifications_total", float64(n.(*atomic.Uint64).Load()), k[0], k[1])
	}
}

func (e *Evaluator) count(receiver, result string) {
	n, _ := e.counts.LoadOrStore([2]string{receiver, result}, new(atomic.Uint64))
	n.(*atomic.Uint64).Add(1)
}

// labelsText prints labels in a fixed order.
func labelsText(labels map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, name+"="+labels[name])
	}
	return strings.Join(parts, ", ")
}
