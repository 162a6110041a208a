// Package day makes the requests of an ordinary day at an API: thousands of tenants of three tiers, each at 80 % of
// its hourly quota, with new paths and JSON bodies.
//
//	Day ──WarmUp──▶ Plan: every tenant at every node, and most of the greedy tenants' quotas
//	    ──Next────▶ Plan: the next seconds of the day
//	    ──Overrun─▶ Plan: one more tenant goes over its quota, but stays below it at each node
//	    ──Renew───▶ replaces the tokens that are about to expire
//
// # Invariants
//
//  1. An ordinary tenant's mean rate is 80 % of its quota, divided by the crowd. Page loads are included. Arrivals
//     are a Poisson process.
//  2. No path of an item and no body repeats, so no cache of a proxy knows a request.
//  3. The same calls give the same plans, apart from the tokens.
//
// The package sends nothing and reads no clock.
package day

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"sluice/loadtest/compare/load"
)

// Tier is a quota that tenants buy.
type Tier struct {
	Name    string
	PerHour int
	Tenants int
}

// Tiers are the tiers of the ordinary tenants. Greedy tenants have the first.
var Tiers = []Tier{{"standard", 1000, 2100}, {"premium", 5000, 600}, {"enterprise", 10_000, 300}}

// Nodes is the number of nodes.
const Nodes = 3

// nodeByTenth gives the nodes 50, 30 and 20 % of the requests.
var nodeByTenth = [10]int{0, 0, 0, 0, 0, 1, 1, 1, 2, 2}

const (
	usedShare = 0.8 // of an ordinary tenant's quota

	// A page load is pageSize requests of one tenant at once. All go to one node, as a browser's connection does.
	pageSize  = 20
	pageShare = 0.1 // of the ordinary tenants' requests

	// Greedy tenants send 14 times their quota. The warm-up leaves greedy tenant i about i × greedyStep requests, so
	// they reach their limits one after the other. Those with an even i stay on one node, so that nodes which count
	// alone reject requests, too.
	greedyTenants = 4
	greedyPerSec  = 4
	greedyStep    = 10
	greedyPrefix  = "greedy_"
)

// IsGreedy reports whether the tenant of this name goes over its quota.
func IsGreedy(name string) bool { return strings.HasPrefix(name, greedyPrefix) }

// Tenant is a customer with one token.
type Tenant struct {
	Name string
	Tier Tier

	client  int // the tenants are numbered from 0
	token   string
	expires time.Time
}

// Plan is a list of requests, sorted by time, with the tenant of each.
type Plan struct {
	Requests []load.Request
	Tenants  []*Tenant
}

// Day makes plans. Only one goroutine at a time may use it.
type Day struct {
	ordinary, greedy []*Tenant
	lottery          []*Tenant // each ordinary tenant once for every 1,000 of its quota
	perSec           float64   // requests of all ordinary tenants
	part             int       // it is one of so many parts of the whole day
	random           *rand.Rand
}

// New returns a day whose tenants have no tokens yet; see Renew. It has crowd times the tenants of the tiers, who share
// the same number of requests. Of those tenants and requests, it keeps one in part, and the greedy tenants keep their
// share.
func New(crowd, part int) *Day {
	d := &Day{part: part, random: rand.New(rand.NewPCG(1, 2))}
	for _, tier := range Tiers {
		tenants := tier.Tenants / part
		for range crowd * tenants {
			tenant := &Tenant{Name: fmt.Sprintf("org_%04d", len(d.ordinary)), Tier: tier, client: len(d.ordinary)}
			d.ordinary = append(d.ordinary, tenant)
			d.lottery = append(d.lottery, slices.Repeat([]*Tenant{tenant}, tier.PerHour/1000)...)
		}
		d.perSec += usedShare * float64(tenants*tier.PerHour) / time.Hour.Seconds()
	}
	for i := range greedyTenants {
		tenant := &Tenant{Name: fmt.Sprintf("%s%d", greedyPrefix, i), Tier: Tiers[0], client: len(d.ordinary) + i}
		d.greedy = append(d.greedy, tenant)
	}
	return d
}

// arrival is a request before it has bytes.
type arrival struct {
	due    time.Duration
	tenant *Tenant
	node   int
}

// Next returns the next part of the day.
func (d *Day) Next(length time.Duration) Plan {
	var arrivals []arrival
	for _, due := range d.poisson(d.perSec*(1-pageShare), length) {
		arrivals = append(arrivals, arrival{due, d.anyTenant(), d.anyNode()})
	}
	for _, due := range d.poisson(d.perSec*pageShare/pageSize, length) {
		page := slices.Repeat([]arrival{{due, d.anyTenant(), d.anyNode()}}, pageSize)
		arrivals = append(arrivals, page...)
	}
	for i, tenant := range d.greedy {
		for _, due := range d.poisson(greedyPerSec/float64(d.part), length) {
			arrivals = append(arrivals, arrival{due, tenant, d.greedyNode(i)})
		}
	}
	slices.SortStableFunc(arrivals, func(a, b arrival) int { return cmp.Compare(a.due, b.due) })
	return d.plan(arrivals)
}

// WarmUp returns a plan at the day's rate after which every node has seen every ordinary tenant and its token, and the
// greedy tenants are at or near their limits. The day itself would take minutes for that.
func (d *Day) WarmUp() Plan {
	var arrivals []arrival
	for _, tenant := range d.ordinary {
		for node := range Nodes {
			arrivals = append(arrivals, arrival{tenant: tenant, node: node})
		}
	}
	for i, tenant := range d.greedy {
		for range tenant.Tier.PerHour - i*greedyStep {
			arrivals = append(arrivals, arrival{tenant: tenant, node: d.greedyNode(i)})
		}
	}
	d.random.Shuffle(len(arrivals), func(i, j int) { arrivals[i], arrivals[j] = arrivals[j], arrivals[i] })
	for i := range arrivals {
		arrivals[i].due = seconds(float64(i) / d.perSec)
	}
	return d.plan(arrivals)
}

// OverrunTenant is the tenant of Overrun. It has the first tier.
const OverrunTenant = greedyPrefix + "overrun"

// Overrun returns a plan in which a new tenant with this token sends half of its quota to each node. Nodes that count
// alone admit all of it.
func (d *Day) Overrun(token string) Plan {
	tenant := &Tenant{Name: OverrunTenant, Tier: Tiers[0], token: token}
	arrivals := make([]arrival, Nodes*tenant.Tier.PerHour/2)
	for i := range arrivals {
		arrivals[i] = arrival{seconds(float64(i) / d.perSec), tenant, i % Nodes}
	}
	return d.plan(arrivals)
}

func (d *Day) plan(arrivals []arrival) Plan {
	var p Plan
	for _, a := range arrivals {
		request := load.Request{Due: a.due, Node: a.node, Client: a.tenant.client, Bytes: d.request(a.tenant.token)}
		p.Requests = append(p.Requests, request)
		p.Tenants = append(p.Tenants, a.tenant)
	}
	return p
}

// poisson returns the times of independent events with this mean rate.
func (d *Day) poisson(perSec float64, length time.Duration) []time.Duration {
	var times []time.Duration
	at := time.Duration(0)
	for {
		at += seconds(d.random.ExpFloat64() / perSec)
		if at >= length {
			return times
		}
		times = append(times, at)
	}
}

func (d *Day) anyTenant() *Tenant { return d.lottery[d.random.IntN(len(d.lottery))] }

func (d *Day) anyNode() int { return nodeByTenth[d.random.IntN(len(nodeByTenth))] }

func (d *Day) greedyNode(i int) int {
	if i%2 == 0 {
		return i % Nodes
	}
	return d.anyNode()
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
