package logapi

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"sluice/internal/clock"
)

// Tally is the number of requests by their outcome.
type Tally struct {
	Requests int64 `json:"requests"`
	Refused  int64 `json:"refused"`
	Good     int64 `json:"good"`
	Failed   int64 `json:"failed"`
	Auth     int64 `json:"auth"`
	Limit    int64 `json:"limit"`
	Attack   int64 `json:"attack"`
	Ban      int64 `json:"ban"`
	Invalid  int64 `json:"invalid"`
	Benign   int64 `json:"benign"` // those of Invalid that are a service's 4xx response to a tenant
	Passed   int64 `json:"passed"` // those of Attack that were only detected, and got the service's response
}

func tallyOf(c *OutcomeCounts) Tally {
	all, refused := c.sum()
	return Tally{
		Requests: all, Refused: refused, Good: c[outcomeGood], Failed: c[outcomeFailed],
		Auth: c[outcomeAuth], Limit: c[outcomeLimit],
		Attack: c[outcomeAttack], Ban: c[outcomeBan], Invalid: c[outcomeInvalid], Benign: c[benignCount],
		Passed: c[passedCount],
	}
}

// Summary has the counts of requests on all nodes.
type Summary struct {
	Since    time.Time                `json:"since"`
	Until    time.Time                `json:"until"`
	Seconds  float64                  `json:"step_seconds"`
	Complete bool                     `json:"complete"` // false: time ran out, and counts cover only Since to Until
	Sample   bool                     `json:"sample"`   // a node without a log file counted those in its memory
	Nodes    []string                 `json:"nodes"`
	Missing  []string                 `json:"missing"`
	Total    Tally                    `json:"total"`
	Steps    []TallyStep              `json:"steps"`
	By       map[string][]TalliedItem `json:"by"`

	ByTotal map[string]int `json:"by_total,omitempty"` // by dimension, the number of values, listed or not
	Cut     []string       `json:"cut,omitempty"`      // dimensions of which a node has reported only its top values

	Ban BanCounts `json:"-"`
}

// TallyStep has the counts of one step in time.
type TallyStep struct {
	Time time.Time `json:"time"`
	Tally
}

// TalliedItem has the counts of one value of a dimension.
type TalliedItem struct {
	Value string `json:"value"`
	Tally
	Percentiles
}

// counted is the complete result of one node.
type counted struct {
	Counts
	parts     tally
	from      int64 // Unix milliseconds; 0: the whole log was read
	sampled   bool
	responded bool
}

// countLines queries a node until it has counted everything, or ctx is done.
func countLines(ctx context.Context, n Node, q Query) (c counted) {
	c.Counts, c.parts = newLogCounts(), tally{}
	for {
		slice, err := n.Search(ctx, q)
		switch {
		case ctx.Err() != nil && c.responded:
			c.from = c.First
			return c
		case err != nil, slice.NotInFile:
			return counted{}
		case q.Count != nil && (slice.Gone || slice.Counts == nil):
			return counted{}
		}
		c.responded = true
		c.sampled = c.sampled || slice.Sample
		c.add(cmp.Or(slice.Counts, new(Counts)))
		c.parts.add(slice.Parts)
		if slice.Scanned.Next == "" {
			return c
		}
		q = q.from(slice.Scanned.Next)
	}
}

// CountNodes counts the lines of all nodes since a time, the newest first, for at most the time most.
func CountNodes(
	ctx context.Context, nodes []Node, conditions url.Values, q CountQuery,
	since, until time.Time, top int, most time.Duration,
) *Summary {
	conditions = maps.Clone(conditions)
	conditions.Set("since", since.UTC().Format(time.RFC3339Nano))
	conditions.Set("until", until.UTC().Format(time.RFC3339Nano))
	conditions.Set("memory", "true")
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	s := &Summary{
		Since: since.UTC(), Until: until.UTC(), Seconds: float64(q.StepMS) / 1000, Complete: true,
		Nodes: []string{}, Missing: []string{},
		Steps: []TallyStep{}, By: map[string][]TalliedItem{}, ByTotal: map[string]int{},
	}
	all, query := newLogCounts(), Query{Log: "access", Conditions: conditions, Count: &q}
	for i, a := range askNodes(nodes, func(n Node) counted { return countLines(ctx, n, query) }) {
		if !a.responded {
			s.Missing = append(s.Missing, nodes[i].Name)
			continue
		}
		s.Nodes, s.Sample = append(s.Nodes, nodes[i].Name), s.Sample || a.sampled
		if a.from > 0 {
			s.Complete = false
			s.Since = clock.Latest(s.Since, time.UnixMilli(a.from).UTC())
		}
		all.add(&a.Counts)
	}
	s.fill(&all, q, top)
	return s
}

// fill sets the totals, the counts of each time bucket from Since to Until, and the top values of each dimension.
func (s *Summary) fill(all *Counts, q CountQuery, top int) {
	slices.Sort(s.Nodes)
	slices.Sort(s.Missing)
	total := new(OutcomeCounts)
	for at := s.Since.UnixMilli() / q.StepMS * q.StepMS; at < s.Until.UnixMilli(); at += q.StepMS {
		n := all.Steps.at(at)
		total.add(n)
		s.Steps = append(s.Steps, TallyStep{time.UnixMilli(at).UTC(), tallyOf(n)})
	}
	s.Total, s.Ban = tallyOf(total), all.Ban
	for _, name := range q.By {
		values := all.By[name]
		s.ByTotal[name] = len(values)
		if all.Cut[name] {
			s.Cut = append(s.Cut, name)
		}
		names := slices.SortedFunc(maps.Keys(values), func(a, b string) int {
			x, y := values[a], values[b]
			return cmp.Or(
				cmp.Compare(y.of(q.Order), x.of(q.Order)), cmp.Compare(y.of(orderRequests), x.of(orderRequests)),
				strings.Compare(a, b),
			)
		})
		s.By[name] = []TalliedItem{}
		for _, v := range names[:min(len(names), top)] {
			item := TalliedItem{unquoted([]byte(v)), tallyOf(values[v]), all.Latency.percentiles(v)}
			s.By[name] = append(s.By[name], item)
		}
	}
}
