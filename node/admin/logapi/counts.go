package logapi

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/node/admin/api"
	"sluice/telemetry/segment"
	"sluice/waf/bans"
)

// OutcomeCounts has the number of requests per outcome, in the order of Outcomes. The further elements count parts of
// outcomes.
type OutcomeCounts [numOutcomes + 2]int64

// The places of the further elements in OutcomeCounts.
const (
	benignCount = numOutcomes + iota // invalid requests that are ordinary API use: see [logFields.isBenign]
	passedCount                      // attacks to which the service has responded
)

// countsOf returns the counts of one request.
func countsOf(l *logFields) (c OutcomeCounts) {
	c[l.outcome()] = 1
	if l.isBenign() {
		c[benignCount] = 1
	}
	if string(l.origin) == "upstream" {
		c[passedCount] = c[outcomeAttack]
	}
	return c
}

func (c *OutcomeCounts) add(more *OutcomeCounts) {
	for i, n := range more {
		c[i] += n
	}
}

func (c *OutcomeCounts) sum() (all, refused int64) {
	for i, n := range c[:numOutcomes] {
		all += n
		if isRefused(i) {
			refused += n
		}
	}
	return all, refused
}

// of returns the count that a sort order selects: one of Outcomes, a group of them such as "suspect", or "requests" for
// the total. Any other order selects the rejected requests.
func (c *OutcomeCounts) of(order string) int64 {
	all, refused := c.sum()
	switch i := slices.Index(Outcomes, order); {
	case i >= 0:
		return c[i]
	case order == orderRequests:
		return all
	case order == anySuspect:
		return refused - c[outcomeLimit]
	case order == anyHostile:
		return c.of(anySuspect) - c[benignCount]
	}
	return refused
}

const orderRequests = "requests"

// CountQuery asks a node to count the matching lines instead of returning them.
type CountQuery struct {
	By     []string `json:"by,omitempty"`    // of dimensionNames
	Order  string   `json:"order,omitempty"` // the count by which values are ranked: see OutcomeCounts.of
	StepMS int64    `json:"step_ms"`
	Values int      `json:"values,omitempty"` // replaces SliceValues, for a query with few dimensions
	// ForBan asks for [BanCounts]. A node of 0.11.0 ignores it.
	ForBan bool `json:"for_ban,omitempty"`
}

// Counts is the result of a node for its part of a search.
type Counts struct {
	Steps counts[int64]             `json:"steps"` // by their start in Unix milliseconds
	By    map[string]counts[string] `json:"by"`    // by dimension, then by value; only the top values
	First int64                     `json:"first"` // time of the oldest line, in Unix milliseconds

	Cut map[string]bool `json:"cut"` // by dimension, whether By lacks values

	Latency latencies `json:"latency,omitempty"` // only if "operation" is the one dimension

	// KnowsOperations is always true. Without it, a node of 0.11.0 drops counts that select or group by operation.
	KnowsOperations bool `json:"knows_operations"`

	Ban BanCounts `json:"ban,omitzero"`
}

// counts has the number of requests by their time, or by the values of a dimension.
type counts[K comparable] map[K]*OutcomeCounts

// at returns the counts of a key, which it adds if necessary.
func (c counts[K]) at(key K) *OutcomeCounts {
	if c[key] == nil {
		c[key] = new(OutcomeCounts)
	}
	return c[key]
}

func newLogCounts() Counts {
	return Counts{Steps: counts[int64]{}, By: map[string]counts[string]{}, Cut: map[string]bool{}, Latency: latencies{}}
}

func (c *Counts) add(more *Counts) {
	for at, n := range more.Steps {
		c.Steps.at(at).add(n)
	}
	for name, values := range more.By {
		if c.By[name] == nil {
			c.By[name] = counts[string]{}
		}
		for value, n := range values {
			c.By[name].at(value).add(n)
		}
		c.Cut[name] = c.Cut[name] || more.Cut[name]
	}
	c.Latency.add(more.Latency)
	c.Ban.Exempt += more.Ban.Exempt
	c.Ban.PassedAttacks += more.Ban.PassedAttacks
	c.First = cmp.Or(more.First, c.First)
}

// dimensionNames are the properties by which requests can be grouped. For each of them except "limit", a search
// parameter of the same name filters by one value.
var dimensionNames = []string{
	"address", "network", "country", "asn", "path", "agent", "tenant", "route", "subject", "key", "rule", "node",
	"limit", "operation",
}

// SliceValues is how many top values of each dimension a node returns in one [Slice], for each of the two rankings of
// [largest]. With 14 dimensions they fit into a cluster message. Omitted values have low counts on every node.
const SliceValues = 200

// counter counts lines.
type counter struct {
	order     string
	values    int // see SliceValues
	result    Counts
	step      int64 // milliseconds
	timed     bool  // see Counts.Latency; beside other dimensions, it might not fit into a cluster message
	geoIP     GeoIP
	addresses map[string]addressLocation
	exemption bans.Exemption // nil unless the count is for a ban
}

// addressLocation has the network prefix, the country and the autonomous system of a client address.
type addressLocation struct{ network, country, asn []byte }

func newCounter(q *CountQuery, geoIP GeoIP) *counter {
	c := &counter{
		order: q.Order, step: max(q.StepMS, 1), geoIP: geoIP, result: newLogCounts(), addresses: map[string]addressLocation{},
		values: max(q.Values, SliceValues), timed: slices.Equal(q.By, []string{"operation"}),
	}
	for _, name := range q.By {
		if slices.Contains(dimensionNames, name) { // otherwise it is one of a later version
			c.result.By[name] = counts[string]{}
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
	if c.exemption != nil && !c.result.Ban.count(&l, c.exemption) {
		return
	}
	one := countsOf(&l)
	c.result.Steps.at(at - at%c.step).add(&one)
	if c.result.First == 0 || at < c.result.First {
		c.result.First = at
	}
	if c.timed {
		c.result.Latency.observe(l.operation, line)
	}
	for name, values := range c.result.By {
		switch name {
		case "rule":
			for _, id := range l.rules() {
				values.at(strconv.Itoa(id)).add(&one)
			}
		case "network":
			countValue(values, c.address(l.client).network, &one)
		case "country":
			countValue(values, c.address(l.client).country, &one)
		case "asn":
			countValue(values, c.address(l.client).asn, &one)
		default:
			countValue(values, l.value(name), &one)
		}
	}
}

// countValue counts a value in the encoding of the log.
func countValue(values counts[string], value []byte, one *OutcomeCounts) {
	if n := values[string(value)]; n != nil { // this makes no copy of the value
		n.add(one)
	} else if len(value) > 0 {
		values.at(string(value)).add(one)
	}
}

// networkOf returns the /24 (IPv4) or /48 (IPv6) that contains an address. Such a network usually has one owner.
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

func (c *counter) address(text []byte) addressLocation {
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
func (c *counter) counts() *Counts {
	for name, values := range c.result.By {
		c.result.By[name] = largest(values, c.order, c.values)
		c.result.Cut[name] = len(c.result.By[name]) < len(values)
	}
	c.result.Latency.keep(c.result.By["operation"])
	c.result.KnowsOperations = true
	return &c.result
}

// largest returns the values with the most requests, and those with the most of the outcome that order names.
func largest(values counts[string], order string, top int) counts[string] {
	if len(values) <= 2*top {
		return values
	}
	out := counts[string]{}
	names := slices.Collect(maps.Keys(values))
	for _, by := range []string{orderRequests, order} {
		slices.SortFunc(names, func(a, b string) int {
			return cmp.Or(cmp.Compare(values[b].of(by), values[a].of(by)), strings.Compare(a, b))
		})
		for _, v := range names[:top] {
			out[v] = values[v]
		}
	}
	return out
}

// Limits of a count.
const (
	CountTime  = 8 * time.Second // for reading the logs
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

// StepFor returns the smallest step with which countSteps steps cover the time.
func StepFor(d time.Duration) time.Duration {
	for _, w := range stepWidths {
		if d <= w*countSteps {
			return w
		}
	}
	return d / countSteps
}

// countRequests counts the matching requests over time and by common properties.
func (g *Group) countRequests(c *api.Call) error {
	conditions := c.R.URL.Query()
	now := time.Now()
	q, faults := ParseQuery(conditions, now, g.GeoIP)
	top, by := faults.WholeNumber(conditions, "top", countTop, 1, maxCount), faults.Words(conditions, "by",
		dimensionNames)
	order := conditions.Get("order")
	if !slices.Contains(append([]string{"", orderRequests, anyRefused, anySuspect, anyHostile}, Outcomes...), order) {
		faults.Parameter("order", "is none of requests, refused, suspect, hostile, "+strings.Join(Outcomes, ", "))
	}
	if q.Until.IsZero() {
		q.Until = now
	}
	if q.Since.IsZero() {
		q.Since = q.Until.Add(-countSpan)
	}
	if !q.Since.Before(q.Until) {
		faults.Parameter("since", "is not before until")
	}
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	for _, name := range []string{"by", "top", "order"} {
		conditions.Del(name)
	}
	count := CountQuery{By: slices.Compact(by), Order: order, StepMS: StepFor(q.Until.Sub(q.Since)).Milliseconds()}
	return c.OK(CountNodes(c.R.Context(), g.Nodes(), conditions, count, q.Since, q.Until, top, CountTime))
}
