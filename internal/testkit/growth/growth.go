// Package growth checks how costs grow. It plays a scene at one size and at ten times that size, and compares what each
// line of the scene has cost. It counts allocations, bytes and whatever else the scene names, and never time. So it
// does not see a loop that neither allocates, sends nor queries.
//
//	func TestGrowthWithTenants(t *testing.T) {
//		growth.Check(t, growth.Sizes{Of: "tenants", Quick: 300, Full: 10_000}, func(t *testing.T, g *growth.Run) {
//			node := nodeWithTenants(t, g.Size)
//			g.Count("messages", node.messagesSent)
//			g.Line("a new tenant", growth.None, node.signUp)
//			g.Line("a search", growth.Linear, node.search)
//		})
//	}
//
// make long SUITE=growth runs the tests whose names begin with TestGrowthWith. Allocations are those of the whole
// process, so these tests are not parallel.
package growth

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

// Growth is how much a cost may grow with ten times the size.
type Growth int

// The factors leave room for maps and slices that double, and for indexes that get another level.
const (
	None   Growth = 2
	Linear Growth = 20
)

func (g Growth) String() string {
	if g == None {
		return "none"
	}
	return "linear"
}

// Sizes are the smaller sizes of a scene: Quick in make test-all, and Full in make long SUITE=growth.
type Sizes struct {
	Of          string // what is counted, such as "tenants"
	Quick, Full int
}

// Units in which every line is counted.
const (
	Allocations = "allocations"
	Bytes       = "bytes"
)

// noise is by how much a count may exceed its bound. The runtime and its pools allocate now and then, and a count
// of zero would otherwise allow nothing.
func noise(unit string) int64 {
	switch unit {
	case Allocations:
		return 100
	case Bytes:
		return 64 << 10
	}
	return 20
}

// Run is one play of a scene.
type Run struct {
	Size int
	Full bool // it is part of the long suite, and may take its time

	counters []counter
	costs    []cost
}

type counter struct {
	unit string
	read func() int64
}

// cost is what a line has cost in one unit.
type cost struct {
	line, unit string
	may        Growth
	n          int64
}

// Count adds a unit to the following lines. read returns a total that never goes down.
func (r *Run) Count(unit string, read func() int64) {
	r.counters = append(r.counters, counter{unit, read})
}

// Line runs an operation or a periodic job once, and records its costs.
func (r *Run) Line(name string, may Growth, do func()) {
	totals := make([]int64, len(r.counters))
	for i, c := range r.counters {
		totals[i] = c.read()
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	r.Figure(name, may, Allocations, int64(after.Mallocs-before.Mallocs))
	r.Figure(name, may, Bytes, int64(after.TotalAlloc-before.TotalAlloc))
	for i, c := range r.counters {
		r.Figure(name, may, c.unit, c.read()-totals[i])
	}
}

// Figure records a cost that the scene has counted itself, such as the size of a message or of the heap.
func (r *Run) Figure(name string, may Growth, unit string, n int64) {
	r.costs = append(r.costs, cost{name, unit, may, n})
}

// Heap returns the bytes that are in use.
func Heap() int64 {
	runtime.GC()
	runtime.GC() // the first one leaves the contents of pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// Check plays a scene at both sizes, logs the table of its costs, and fails for each that has grown more than it may.
func Check(t *testing.T, sizes Sizes, scene func(*testing.T, *Run)) {
	t.Helper()
	long.Test(t)
	race.Skip(t) // the detector allocates
	size, full := sizes.Quick, long.On()
	if full {
		size = sizes.Full
	}
	small, large := &Run{Size: size, Full: full}, &Run{Size: 10 * size, Full: full}
	for _, r := range []*Run{small, large} {
		if !t.Run(fmt.Sprint(r.Size), func(t *testing.T) { scene(t, r) }) {
			return
		}
	}
	table, faults := compare(sizes.Of, small, large)
	t.Log("\n" + table)
	for _, fault := range faults {
		t.Error(fault)
	}
}

// compare returns the table of two runs, and a sentence for each cost that has grown too much.
func compare(of string, small, large *Run) (table string, faults []string) {
	sameLine := func(a, b cost) bool { return a.line == b.line && a.unit == b.unit && a.may == b.may }
	if len(small.costs) == 0 || !slices.EqualFunc(small.costs, large.costs, sameLine) {
		return "", []string{"a scene needs lines, and the same ones at both sizes"}
	}
	for _, c := range large.counters {
		if !slices.ContainsFunc(large.costs, func(of cost) bool { return of.unit == c.unit && of.n > 0 }) {
			faults = append(faults, "no line has counted any "+c.unit+", so their counter does not work")
		}
	}
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "from %d to %d %s\tmay grow", small.Size, large.Size, of)
	for i, a := range small.costs {
		b := large.costs[i]
		if i == 0 || a.line != small.costs[i-1].line {
			fmt.Fprintf(w, "\n%s\t%v", a.line, a.may)
		}
		fmt.Fprintf(w, "\t%s → %s %s", amount(a), amount(b), a.unit)
		if b.n > int64(a.may)*a.n+noise(a.unit) {
			faults = append(faults, fmt.Sprintf("%s: %d %s with %d %s, and %d with %d; its growth may be %v",
				a.line, a.n, a.unit, small.Size, of, b.n, large.Size, a.may))
		}
	}
	_ = w.Flush() // a Builder does not fail
	return text.String(), faults
}

// amount returns a cost as the manual quotes it.
func amount(c cost) string {
	switch {
	case c.unit == Bytes && c.n >= 10<<20:
		return fmt.Sprint(c.n>>20, "Mi")
	case c.unit == Bytes && c.n >= 10<<10:
		return fmt.Sprint(c.n>>10, "Ki")
	}
	return fmt.Sprint(c.n)
}
