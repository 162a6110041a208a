package traffic

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Shape is how the requests of a tenant are distributed over time.
type Shape uint8

// The shapes.
const (
	// Steady requests come at random, at Load times the limit.
	Steady Shape = iota
	// Bursts come once a window: Load times the limit within a fortieth of the window, like a job that runs
	// every hour and takes a minute and a half.
	Bursts
	// Edge is an attack on windows of the clock: Load times the limit just before a window ends, and three
	// times the limit evenly in the next one; then the same again. The run must start at the beginning of a
	// window.
	Edge
)

// Spread is how the requests of a tenant are distributed over the nodes.
type Spread uint8

// The spreads.
const (
	Even  Spread = iota // each request to any node
	Zipf                // the n-th node gets 1/n of the requests of the first one
	Shift               // all go to one node, and to the next one after a quarter of a window
	Each                // the tenants of the flow use the three above in turn
)

// Flow is a group of tenants with the same kind of traffic.
type Flow struct {
	Name    string
	Shape   Shape
	Spread  Spread
	Load    float64 // multiple of the limit
	Tenants int
	Limit   int64 // of each tenant; the flows of a plan need different limits, which identify them
	// From and To limit the flow to a part of the run. To 0: until its end.
	From, To time.Duration
}

// Tenant is one tenant of a plan.
type Tenant struct {
	Name  string
	Flow  int
	Limit int64
}

// Request is one request.
type Request struct {
	At     time.Duration // from the beginning of the run
	Node   int
	Tenant int
}

// Plan is the traffic of one run.
type Plan struct {
	Name     string
	Nodes    int
	Window   time.Duration
	For      time.Duration
	Flows    []Flow
	Tenants  []Tenant
	Requests []Request // ordered by time
}

// New returns a plan.
func New(name string, seed uint64, nodes int, window, length time.Duration, flows ...Flow) *Plan {
	p := &Plan{Name: name, Nodes: nodes, Window: window, For: length, Flows: flows}
	for i := range flows {
		f := &flows[i]
		if f.To == 0 {
			f.To = length
		}
		for n := range f.Tenants {
			rnd := rand.New(rand.NewPCG(seed, uint64(i)<<32|uint64(n)))
			p.Tenants = append(p.Tenants, Tenant{Name: strings.ReplaceAll(fmt.Sprintf("%s-%s-%d", name, f.Name, n), " ", "-"), Flow: i, Limit: f.Limit})
			p.add(rnd, f, len(p.Tenants)-1)
		}
	}
	slices.SortStableFunc(p.Requests, func(a, b Request) int { return cmp.Compare(a.At, b.At) })
	return p
}

// add adds the requests of one tenant.
func (p *Plan) add(rnd *rand.Rand, f *Flow, tenant int) {
	spread := f.Spread
	if spread == Each {
		spread = Spread(tenant % int(Each))
	}
	put := func(at time.Duration) {
		if at >= f.From && at < f.To {
			p.Requests = append(p.Requests, Request{at, p.node(rnd, spread, at), tenant})
		}
	}
	steady := func(from, to time.Duration, load float64) {
		if load <= 0 {
			return
		}
		mean := float64(p.Window) / (load * float64(f.Limit))
		for at := from; ; put(at) {
			at += time.Duration(rnd.ExpFloat64() * mean)
			if at >= to {
				return
			}
		}
	}
	burst := func(from, within time.Duration) {
		for range int(f.Load * float64(f.Limit)) {
			put(from + time.Duration(rnd.Int64N(int64(within))))
		}
	}
	switch f.Shape {
	case Steady:
		steady(f.From, f.To, f.Load)
	case Bursts:
		offset := time.Duration(rnd.Int64N(int64(p.Window / 2)))
		for at := f.From + offset; at < f.To; at += p.Window {
			burst(at+time.Duration(rnd.Int64N(int64(20*time.Millisecond))), p.Window/40)
		}
	case Edge:
		for at := f.From; at < f.To; at += 2 * p.Window {
			end := at + p.Window
			burst(end-p.Window/40, p.Window/50)
			steady(end, end+p.Window, 3)
		}
	}
}

func (p *Plan) node(rnd *rand.Rand, s Spread, at time.Duration) int {
	switch s {
	case Shift:
		return int(at/(p.Window/4)) % p.Nodes
	case Zipf:
		sum := 0.0
		for n := range p.Nodes {
			sum += 1 / float64(n+1)
		}
		x := rnd.Float64() * sum
		for n := range p.Nodes {
			x -= 1 / float64(n+1)
			if x < 0 {
				return n
			}
		}
	}
	return rnd.IntN(p.Nodes)
}

// Flow returns the index of the flow with a limit; -1: there is none.
func (p *Plan) Flow(limit int64) int {
	return slices.IndexFunc(p.Flows, func(f Flow) bool { return f.Limit == limit })
}

// WriteTo writes the plan as text, with one request on each line: time in ns, node, tenant, and the tenant's
// limit in each window.
func (p *Plan) WriteTo(w io.Writer) (int64, error) {
	b := bufio.NewWriter(w)
	n, _ := fmt.Fprintf(b, "# %s: %d nodes, window %v; ns node tenant limit\n", p.Name, p.Nodes, p.Window)
	for _, r := range p.Requests {
		k, _ := fmt.Fprintf(b, "%d %d %s %d\n", r.At, r.Node, p.Tenants[r.Tenant].Name, p.Tenants[r.Tenant].Limit)
		n += k
	}
	return int64(n), b.Flush()
}
