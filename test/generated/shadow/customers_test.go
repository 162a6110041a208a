package shadow

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// kind says what a customer is for.
type kind string

const (
	tight kind = "tight" // It uses up its enforced limits.
	roomy kind = "roomy" // It stays far below them, so even a fault or a late refund decides nothing.
	trial kind = "trial" // Like roomy, but the cluster without shadow limits enforces its shadow limit.
)

// customer is a tenant with a tier of the same name.
type customer struct {
	id       string
	kind     kind
	enforced []string // the members of each limit, in YAML
	shadows  []string
	paths    []string // that it requests
}

type request struct {
	customer   *customer
	user, path string
	node       int
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// generateCustomers returns customers of each kind. None of their windows ends during a test. With 50 minutes,
// the wait in a 429 keeps its length, which invoices count.
func generateCustomers(r *rand.Rand) (all []*customer) {
	for i := range 6 {
		for _, k := range []kind{tight, roomy, trial} {
			c := &customer{id: fmt.Sprint(k, i), kind: k, paths: []string{"/items", "/items", "/search", "/free"}}
			c.enforced = []string{"requests: 1000000, per: 50m"}
			c.shadows = []string{generateShadow(r, i)}
			switch k {
			case tight:
				c.enforced = generateTightLimits(r, i)
				c.shadows = append(c.shadows, generateShadow(r, i+1))
				// After the rejection of a costly request, the remaining number is approximate for a moment.
				c.paths = []string{"/items", "/items", "/items?status=404", "/export", "/free"}
			case roomy:
				// Without an authority, a node may show only its part of a sixth, which must still be a large number.
				c.enforced = []string{"requests: 10000000, per: 50m"}
				// With a second large limit, approximate numbers would decide which one the headers show.
				c.shadows = append(c.shadows, "name: trial-ai, budget: 10, unit: points, per: month")
				c.paths = append(c.paths, "/export", "/chat", "/items?status=500")
			case trial:
				// Nodes charge shadow limits in any order, which decides the hits only if costs differ.
				paid := pick(r, "/items", "/search")
				c.paths = []string{paid, paid, paid, "/free"}
				c.enforced = []string{"requests: 1000000, per: 2h"} // two enforced quotas cannot have one window
			}
			all = append(all, c)
		}
	}
	onRoute := &customer{id: "route", kind: trial, enforced: []string{"requests: 1000000"}, paths: []string{"/tried"}}
	return append(all, onRoute)
}

// generateTightLimits returns limits of the n-th form. Only one of them can be used up. Otherwise even two clusters
// without shadow limits differ, because timing decides which limit a 429 names, and what it shows of the other.
func generateTightLimits(r *rand.Rand, n int) []string {
	const roomyQuota = "requests: 1000000, per: 50m"
	size := fmt.Sprintf("requests: %d, ", 6+r.IntN(12))
	forms := [][]string{
		{size + "per: 50m", "name: ai, budget: 1000000, unit: points, per: month"},
		{roomyQuota, size + "name: user, per: 50m, by: subject"},
		{roomyQuota, size + "name: monthly, per: month, overage: 5"},
		{roomyQuota, size + "name: items, per: 50m, routes: [items]"},
	}
	return forms[n%len(forms)]
}

// generateShadow returns a limit of the n-th form, so that each run has all forms.
func generateShadow(r *rand.Rand, n int) string {
	forms := []string{
		"name: trial, per: 50m", "name: trial-user, per: 50m, by: subject", "name: trial-month, per: month",
		"name: trial-routes, per: 3h, routes: [search, items]",
	}
	return fmt.Sprintf("requests: %d, %s", 3+r.IntN(8), forms[n%len(forms)])
}

// generateRequests returns 20 requests of each customer of a kind, in random order.
func generateRequests(r *rand.Rand, customers []*customer, k kind) (all []request) {
	for _, c := range customers {
		if c.kind != k {
			continue
		}
		for range 20 {
			all = append(all, request{c, pick(r, "ann", "ann", "bob"), pick(r, c.paths...), r.IntN(nodes)})
		}
	}
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// tiersOf returns the section tiers. Shadow limits stand between the others, where they could displace one.
func tiersOf(customers []*customer, withShadows bool) string {
	var b strings.Builder
	for _, c := range customers {
		limits := []string{c.enforced[0]}
		for _, l := range c.shadows {
			if withShadows {
				limits = append(limits, l+", mode: shadow")
			} else if c.kind == trial {
				limits = append(limits, l)
			}
		}
		limits = append(limits, c.enforced[1:]...)
		fmt.Fprintf(&b, "\n  %s: {limits: [{%s}]}", c.id, strings.Join(limits, "}, {"))
	}
	return b.String()
}
