package view

import (
	"context"
	"slices"
	"time"

	"sluice/cluster/query"
	"sluice/node/admin/clusterapi"
	"sluice/node/admin/liveapi"
	"sluice/node/member"
	"sluice/telemetry"
	"sluice/telemetry/alert"
	"sluice/telemetry/outage"
	"sluice/telemetry/series"
)

// trafficTopic is the topic for requests between nodes about their traffic.
const trafficTopic = "traffic"

// Traffic returns the traffic of the last day, of this node and of the others.
type Traffic struct {
	node   string
	member *member.Membership
	Store  *series.Store
	checks *series.Store // the health checks, which Store lacks
	gaveUp *series.Store // the series of the kind GaveUp, which Store lacks too
	watch  *outage.Watch
	topic  *query.Topic[TrafficRequest, TrafficResponse]

	// Signals returns this node's state for alerts, except its requests.
	Signals func() []alert.Signal
	hits    func() map[string]uint64 // of bans, by target
	State   func() *clusterapi.Node  // returns the state of this node
	Basis   func() Basis             // returns that of this node
}

// NewTraffic returns the traffic of this node, whose series are in live.
func NewTraffic(node string, live *telemetry.Live, customers *outage.Watch, g *member.Membership) *Traffic {
	t := &Traffic{node: node, member: g, Store: live.Store(), checks: live.HealthChecks(), watch: customers, gaveUp: live.GaveUp()}
	t.topic = query.Add(g, query.Options[TrafficRequest, TrafficResponse]{Name: trafficTopic, Local: t.local})
	return t
}

// TrafficRequest is a request to another node. Each node responds by its own clock.
type TrafficRequest struct {
	Windows []time.Duration `json:"windows,omitempty"`
	Skip    time.Duration   `json:"skip,omitempty"`  // the last part of each window, which is left out
	Kinds   []series.Kind   `json:"kinds,omitempty"` // of the series in Windows; none: all
	History *historyRequest `json:"history,omitempty"`
	Signals bool            `json:"signals,omitempty"`
	Hits    bool            `json:"hits,omitempty"`
	Totals  []time.Duration `json:"totals,omitempty"` // windows for which only the total of all requests is needed
	Node    bool            `json:"node,omitempty"`   // asks for the node's state
	Basis   bool            `json:"basis,omitempty"`

	NoHealthChecks bool `json:"no_checks,omitempty"`

	Customers *outage.Query `json:"customers,omitempty"`
}

type historyRequest struct {
	Kind   string        `json:"kind"`
	Name   string        `json:"name"`
	Window time.Duration `json:"window"`
}

// TrafficResponse has a report for each requested window, in the order of the request.
type TrafficResponse struct {
	Windows []*series.Report `json:"windows,omitempty"`
	Skip    time.Duration    `json:"skip,omitempty"` // that of the request; 0.11.0 drops a response without it
	History []series.Step    `json:"history,omitempty"`
	Signals []alert.Signal   `json:"signals,omitempty"`

	Hits   map[string]uint64 `json:"hits,omitempty"`
	Totals [][]byte          `json:"totals,omitempty"`
	Node   *clusterapi.Node  `json:"node,omitempty"`
	Lost   []clusterapi.Node `json:"lost,omitempty"`
	Basis  Basis             `json:"basis,omitzero"`

	Customers *outage.Report `json:"customers,omitempty"`

	// Only nodes of 0.11.0 read these. Without them, such a node learns no usual traffic, and refuses to store an alert
	// rule with the option widespread.
	ChecksKnown     time.Duration `json:"checks_known,omitempty"`     // always a day
	KnowsWidespread bool          `json:"knows_widespread,omitempty"` // always true
}

func (t *Traffic) local(_ context.Context, q *TrafficRequest) *TrafficResponse {
	now := time.Now().Truncate(time.Second) // the data up to this second is complete
	a := &TrafficResponse{Skip: q.Skip, ChecksKnown: 24 * time.Hour, KnowsWidespread: true}
	checks := t.checks
	if q.NoHealthChecks {
		checks = new(series.Store)
	}
	for _, d := range q.Windows {
		report := t.Store.Past(now, d, q.Skip, q.Kinds...)
		report.Merge(checks.Past(now, d, q.Skip, q.Kinds...))
		report.Merge(t.gaveUp.Past(now, d, q.Skip, q.Kinds...))
		a.Windows = append(a.Windows, report)
	}
	for _, d := range q.Totals {
		var p series.Point
		t.Store.Window(&p, series.Key{Kind: series.Total}, now, d)
		checks.Window(&p, series.Key{Kind: series.Total}, now, d)
		a.Totals = append(a.Totals, p.Append(nil))
	}
	if h := q.History; h != nil && len(h.Kind) == 1 {
		key := series.Key{Kind: series.Kind(h.Kind[0]), Name: h.Name}
		a.History = slices.Concat(
			t.Store.History(key, now, h.Window), checks.History(key, now, h.Window), t.gaveUp.History(key, now, h.Window))
	}
	if q.Signals {
		a.Signals = t.Signals()
	}
	if q.Customers != nil {
		a.Customers = t.watch.Report(q.Customers, time.Now())
	}
	if q.Hits {
		a.Hits = t.hits()
	}
	if q.Basis {
		a.Basis = t.Basis()
	}
	if q.Node {
		a.Node, a.Lost = t.State(), deadNodes(t.member)
	}
	return a
}

// Ask asks this node and, with others set, all other nodes. It returns the responses that arrive in time.
func (t *Traffic) Ask(
	ctx context.Context, q *TrafficRequest, others bool,
) (responses []*TrafficResponse, nodes, missing []string) {
	responses, nodes = []*TrafficResponse{t.local(ctx, q)}, []string{t.node}
	if !others {
		return responses, nodes, nil
	}
	replies, missing := t.topic.AskOthers(ctx, q)
	for name, a := range replies {
		if len(a.Windows) != len(q.Windows) {
			missing = append(missing, name)
			continue
		}
		responses, nodes = append(responses, a), append(nodes, name)
	}
	slices.Sort(nodes)
	slices.Sort(missing)
	return responses, nodes, missing
}

// Window implements [liveapi.Source].
func (t *Traffic) Window(ctx context.Context, d, skip time.Duration, s liveapi.Scope) liveapi.Window {
	q := &TrafficRequest{Windows: []time.Duration{d}, Skip: skip, NoHealthChecks: s.NoHealthChecks}
	return t.window(ctx, q, s.Cluster)
}

// Report returns the cluster's traffic of the last d, without health checks. It has at least the series of these kinds.
func (t *Traffic) Report(ctx context.Context, d time.Duration, kinds []series.Kind) *series.Report {
	return t.window(ctx, &TrafficRequest{Windows: []time.Duration{d}, Kinds: kinds, NoHealthChecks: true}, true).Report
}

// window merges the reports of the one window in q.
func (t *Traffic) window(ctx context.Context, q *TrafficRequest, others bool) liveapi.Window {
	responses, nodes, missing := t.Ask(ctx, q, others)
	w := liveapi.Window{Report: new(series.Report), Nodes: nodes, Missing: missing}
	for _, a := range responses {
		w.Report.Merge(a.Windows[0])
	}
	return w
}

// History implements [liveapi.Source].
func (t *Traffic) History(ctx context.Context, k series.Key, d time.Duration, s liveapi.Scope) liveapi.History {
	q := &TrafficRequest{History: &historyRequest{string(rune(k.Kind)), k.Name, d}, NoHealthChecks: s.NoHealthChecks}
	responses, nodes, missing := t.Ask(ctx, q, s.Cluster)
	return mergeHistories(t.node, responses, nodes, missing)
}

// mergeHistories adds the histories of the nodes. The first response is that of node, which asked.
func mergeHistories(node string, responses []*TrafficResponse, nodes, missing []string) liveapi.History {
	h := liveapi.History{Nodes: nodes, Missing: missing}
	histories := make([][]series.Step, len(responses))
	for i, a := range responses {
		histories[i] = a.History
	}
	var err error
	if h.Starts, h.Points, err = series.MergeHistories(histories...); err != nil {
		// A node's data cannot be read, so return only this node's.
		others := slices.DeleteFunc(nodes, func(name string) bool { return name == node })
		h.Nodes, h.Missing = []string{node}, append(missing, others...)
		slices.Sort(h.Missing)
		h.Starts, h.Points, _ = series.MergeHistories(histories[0])
	}
	return h
}
