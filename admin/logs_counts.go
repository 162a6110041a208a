package admin

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"sluice/telemetry/segment"
)

// OutcomeCounts has the number of requests by outcome, in the order of Outcomes.
type OutcomeCounts [numOutcomes]int64

func (c *OutcomeCounts) add(more *OutcomeCounts) {
	for i, n := range more {
		c[i] += n
	}
}

func (c *OutcomeCounts) sum() (all, refused int64) {
	for i, n := range c {
		all += n
		if isRefused(i) {
			refused += n
		}
	}
	return all, refused
}

// of returns the number of requests that an order names: one of Outcomes, refused, suspect, or requests for all.
func (c *OutcomeCounts) of(order string) int64 {
	all, refused := c.sum()
	switch i := slices.Index(Outcomes, order); {
	case i >= 0:
		return c[i]
	case order == orderRequests:
		return all
	case order == anySuspect:
		return refused - c[outcomeLimit]
	}
	return refused
}

const orderRequests = "requests"

// CountQuery asks a node to count the matching lines instead of returning them.
type CountQuery struct {
	By     []string `json:"by,omitempty"`    // of dimensionNames
	Order  string   `json:"order,omitempty"` // which values count as the largest: see OutcomeCounts.of
	StepMS int64    `json:"step_ms"`
}

// LogCounts is the result of a node for its part of a search.
type LogCounts struct {
	Steps map[int64]*OutcomeCounts            `json:"steps"` // by their start in Unix milliseconds
	By    map[string]map[string]OutcomeCounts `json:"by"`    // by dimension and value: the largest
	First int64                               `json:"first"` // time of the oldest line, in Unix milliseconds
}

// dimensionNames are the properties by which requests can be grouped. Except for limit, a filter with the same
// name selects one value.
var dimensionNames = []string{
	"address", "network", "country", "asn", "path", "agent", "tenant", "route", "subject", "key", "rule", "node",
	"limit",
}

// sliceValues is how many values of each dimension a node returns in one slice. With 13 dimensions they fit
// into a message. Values that are left out are small on every node.
const sliceValues = 200

// counter counts lines.
type counter struct {
	order     string
	result    LogCounts
	step      int64 // milliseconds
	geoIP     GeoIP
	by        map[string]map[string]*OutcomeCounts
	addresses map[string]addressed
}

// addressed has the locations of an address.
type addressed struct{ network, country, asn []byte }

func newCounter(q *CountQuery, geoIP GeoIP) *counter {
	c := &counter{
		order: q.Order, step: max(q.StepMS, 1), geoIP: geoIP,
		by: map[string]map[string]*OutcomeCounts{}, addresses: map[string]addressed{},
	}
	c.result.Steps = map[int64]*OutcomeCounts{}
	for _, name := range q.By {
		if slices.Contains(dimensionNames, name) { // otherwise it is one of a later version
			c.by[name] = map[string]*OutcomeCounts{}
		}
	}
	return c
}

func (c *counter) count(line []byte) {
	at, ok := segment.Time(line)
	if !ok {
		return
	}
	l := readFields(line)
	kind := l.outcome()
	begin := at - at%c.step
	step := c.result.Steps[begin]
	if step == nil {
		step = new(OutcomeCounts)
		c.result.Steps[begin] = step
	}
	step[kind]++
	if c.result.First == 0 || at < c.result.First {
		c.result.First = at
	}
	for name, values := range c.by {
		if name == "rule" {
			for _, id := range l.rules() {
				note(values, strconv.AppendInt(nil, int64(id), 10), kind)
			}
		} else {
			note(values, c.value(&l, name), kind)
		}
	}
}

// value returns the value of a dimension in a line.
func (c *counter) value(l *logFields, dimension string) []byte {
	switch dimension {
	case "address":
		return l.client
	case "network":
		return c.address(l.client).network
	case "country":
		return c.address(l.client).country
	case "asn":
		return c.address(l.client).asn
	case "path":
		return l.path
	case "agent":
		return l.agent
	case "tenant":
		return l.tenant
	case "route":
		return l.route
	case "subject":
		return l.subject
	case "key":
		return l.key
	case "limit":
		return l.refuser()
	}
	return l.node
}

// note counts a value in the encoding of the log.
func note(values map[string]*OutcomeCounts, value []byte, kind int) {
	if len(value) == 0 {
		return
	}
	n := values[string(value)]
	if n == nil {
		n = new(OutcomeCounts)
		values[string(value)] = n
	}
	n[kind]++
}

// networkOf returns the network by which an address is counted. In most cases it belongs to one owner.
func networkOf(a netip.Addr) []byte {
	bits := 24
	if a.Is6() {
		bits = 48
	}
	p, err := a.Prefix(bits)
	if err != nil {
		return nil
	}
	return []byte(p.String())
}

func (c *counter) address(text []byte) addressed {
	known, ok := c.addresses[string(text)]
	if ok {
		return known
	}
	if a, err := netip.ParseAddr(string(text)); err == nil {
		known.network = networkOf(a)
		if c.geoIP != nil {
			country, asn := c.geoIP(a)
			known.country, known.asn = []byte(country), []byte(asn)
		}
	}
	c.addresses[string(text)] = known
	return known
}

// counts returns the result.
func (c *counter) counts() *LogCounts {
	c.result.By = map[string]map[string]OutcomeCounts{}
	for name, values := range c.by {
		c.result.By[name] = largest(values, c.order)
	}
	return &c.result
}

// largest returns the values with the most requests, and those with the most of the outcome that order names.
func largest(values map[string]*OutcomeCounts, order string) map[string]OutcomeCounts {
	out := map[string]OutcomeCounts{}
	if len(values) <= 2*sliceValues {
		for v, n := range values {
			out[v] = *n
		}
		return out
	}
	names := slices.Collect(maps.Keys(values))
	for _, by := range []string{orderRequests, order} {
		slices.SortFunc(names, func(a, b string) int { return cmp.Compare(values[b].of(by), values[a].of(by)) })
		for _, v := range names[:sliceValues] {
			out[v] = *values[v]
		}
	}
	return out
}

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
}

func tallyOf(c *OutcomeCounts) Tally {
	all, refused := c.sum()
	return Tally{
		Requests: all, Refused: refused, Good: c[outcomeGood], Failed: c[outcomeFailed],
		Auth: c[outcomeAuth], Limit: c[outcomeLimit],
		Attack: c[outcomeAttack], Ban: c[outcomeBan], Invalid: c[outcomeInvalid],
	}
}

// LogSummary has the counts of requests on all nodes.
type LogSummary struct {
	Since    time.Time                `json:"since"`
	Until    time.Time                `json:"until"`
	Seconds  float64                  `json:"step_seconds"`
	Complete bool                     `json:"complete"` // false: there was no time to count the requests before since
	Sample   bool                     `json:"sample"`   // some node does not write the log to a file, and counted the requests in its memory
	Nodes    []string                 `json:"nodes"`
	Missing  []string                 `json:"missing"`
	Total    Tally                    `json:"total"`
	Steps    []TallyStep              `json:"steps"`
	By       map[string][]TalliedItem `json:"by"`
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
}

// counted is the complete result of one node.
type counted struct {
	steps    map[int64]*OutcomeCounts
	by       map[string]map[string]*OutcomeCounts
	from     int64 // Unix milliseconds; 0: the whole log was read
	sampled  bool
	answered bool
}

// countLines queries a node until it has counted everything, or ctx is done.
func countLines(ctx context.Context, n LogNode, q LogQuery) (c counted) {
	c.steps, c.by = map[int64]*OutcomeCounts{}, map[string]map[string]*OutcomeCounts{}
	first := int64(0)
	for {
		slice, err := n.Search(ctx, q)
		switch {
		case ctx.Err() != nil && c.answered:
			c.from = first
			return c
		case err != nil || slice.NotInFile || slice.Gone || slice.Counts == nil:
			// The node does not answer, has no log, or has another version.
			c.answered = false
			return c
		}
		c.answered, c.sampled = true, c.sampled || slice.Sample
		for at, more := range slice.Counts.Steps {
			if c.steps[at] == nil {
				c.steps[at] = new(OutcomeCounts)
			}
			c.steps[at].add(more)
		}
		for name, values := range slice.Counts.By {
			addValues(c.by, name, values)
		}
		first = cmp.Or(slice.Counts.First, first)
		if slice.Scanned.Next == "" {
			return c
		}
		q.Conditions = maps.Clone(q.Conditions) // the other nodes share this map
		q.Conditions.Set("after", slice.Scanned.Next)
	}
}

func addValues(to map[string]map[string]*OutcomeCounts, name string, values map[string]OutcomeCounts) {
	if to[name] == nil {
		to[name] = map[string]*OutcomeCounts{}
	}
	for v, more := range values {
		if to[name][v] == nil {
			to[name][v] = new(OutcomeCounts)
		}
		to[name][v].add(&more)
	}
}

// countNodes counts the lines of all nodes since a time, the newest first, for at most the time most.
func countNodes(
	ctx context.Context, nodes []LogNode, conditions url.Values, q CountQuery,
	since, until time.Time, top int, most time.Duration,
) (*LogSummary, error) {
	conditions = maps.Clone(conditions)
	conditions.Set("since", since.UTC().Format(time.RFC3339Nano))
	conditions.Set("until", until.UTC().Format(time.RFC3339Nano))
	conditions.Set("memory", "true")
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	s := &LogSummary{
		Since: since.UTC(), Until: until.UTC(), Seconds: float64(q.StepMS) / 1000, Complete: true,
		Nodes: []string{}, Missing: []string{},
		Steps: []TallyStep{}, By: map[string][]TalliedItem{},
	}
	var asking sync.WaitGroup
	answers := make([]counted, len(nodes))
	for i, n := range nodes {
		asking.Go(func() {
			answers[i] = countLines(ctx, n, LogQuery{Log: "access", Conditions: conditions, Count: &q})
		})
	}
	asking.Wait()
	steps, by := map[int64]*OutcomeCounts{}, map[string]map[string]*OutcomeCounts{}
	for i := range answers {
		a := &answers[i]
		if !a.answered {
			s.Missing = append(s.Missing, nodes[i].Name())
			continue
		}
		s.Nodes, s.Sample = append(s.Nodes, nodes[i].Name()), s.Sample || a.sampled
		if a.from > 0 {
			s.Complete = false
			if from := time.UnixMilli(a.from).UTC(); from.After(s.Since) {
				s.Since = from
			}
		}
		for at, more := range a.steps {
			if steps[at] == nil {
				steps[at] = new(OutcomeCounts)
			}
			steps[at].add(more)
		}
		for name, values := range a.by {
			plain := make(map[string]OutcomeCounts, len(values))
			for v, n := range values {
				plain[v] = *n
			}
			addValues(by, name, plain)
		}
	}
	s.fill(steps, by, q, top)
	return s, nil
}

// fill sets the result, with one step for each part of the time.
func (s *LogSummary) fill(steps map[int64]*OutcomeCounts, by map[string]map[string]*OutcomeCounts, q CountQuery, top int) {
	slices.Sort(s.Nodes)
	slices.Sort(s.Missing)
	total := new(OutcomeCounts)
	for at := s.Since.UnixMilli() / q.StepMS * q.StepMS; at < s.Until.UnixMilli(); at += q.StepMS {
		n := steps[at]
		if n == nil {
			n = new(OutcomeCounts)
		}
		total.add(n)
		s.Steps = append(s.Steps, TallyStep{time.UnixMilli(at).UTC(), tallyOf(n)})
	}
	s.Total = tallyOf(total)
	for _, name := range q.By {
		values := by[name]
		names := slices.SortedFunc(maps.Keys(values), func(a, b string) int {
			x, y := values[a], values[b]
			return cmp.Or(
				cmp.Compare(y.of(q.Order), x.of(q.Order)), cmp.Compare(y.of(orderRequests), x.of(orderRequests)),
				strings.Compare(a, b),
			)
		})
		s.By[name] = []TalliedItem{}
		for _, v := range names[:min(len(names), top)] {
			s.By[name] = append(s.By[name], TalliedItem{unquoted([]byte(v)), tallyOf(values[v])})
		}
	}
}

// Limits of a count.
const (
	countTime  = 8 * time.Second // for reading the logs
	countSpan  = 15 * time.Minute
	countSteps = 60
	countTop   = 8
	maxCount   = 100 // items of a dimension
)

// stepWidths are the possible widths of a step.
var stepWidths = []time.Duration{
	time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 5 * time.Minute, 10 * time.Minute,
	15 * time.Minute, 30 * time.Minute, time.Hour, 3 * time.Hour, 6 * time.Hour, 24 * time.Hour,
}

// stepFor returns the smallest step with which countSteps steps cover the time.
func stepFor(d time.Duration) time.Duration {
	for _, w := range stepWidths {
		if d <= w*countSteps {
			return w
		}
	}
	return d / countSteps
}

// countRequests counts the matching requests over time and by common properties.
func (s *Server) countRequests(c *call) error {
	conditions := c.r.URL.Query()
	now, top := time.Now(), countTop
	q, faults := parseLogQuery(conditions, now, s.deps.Bans.GeoIP)
	if text := conditions.Get("top"); text != "" {
		var err error
		if top, err = strconv.Atoi(text); err != nil || top < 1 || top > maxCount {
			detail := "is not a number from 1 to " + strconv.Itoa(maxCount)
			faults = append(faults, Fault{Parameter: "top", Detail: detail})
		}
	}
	var by []string
	if text := conditions.Get("by"); text != "" {
		by = strings.Split(text, ",")
	}
	for _, name := range by {
		if !slices.Contains(dimensionNames, name) {
			detail := "names other things than " + strings.Join(dimensionNames, ", ")
			faults = append(faults, Fault{Parameter: "by", Detail: detail})
			break
		}
	}
	order := conditions.Get("order")
	if order != "" && order != orderRequests && order != anyRefused && order != anySuspect &&
		!slices.Contains(Outcomes, order) {
		detail := "is none of requests, refused, suspect, " + strings.Join(Outcomes, ", ")
		faults = append(faults, Fault{Parameter: "order", Detail: detail})
	}
	if q.Until.IsZero() {
		q.Until = now
	}
	if q.Since.IsZero() {
		q.Since = q.Until.Add(-countSpan)
	}
	if !q.Since.Before(q.Until) {
		faults = append(faults, Fault{Parameter: "since", Detail: "is not before until"})
	}
	if len(faults) > 0 {
		return invalid(faults...)
	}
	for _, name := range []string{"by", "top", "order"} {
		conditions.Del(name)
	}
	count := CountQuery{By: slices.Compact(by), Order: order, StepMS: stepFor(q.Until.Sub(q.Since)).Milliseconds()}
	summary, err := countNodes(c.r.Context(), s.deps.LogNodes(), conditions, count, q.Since, q.Until, top, countTime)
	if err != nil {
		return err
	}
	return c.ok(summary)
}
