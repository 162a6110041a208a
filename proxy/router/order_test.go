package router

import (
	"math/rand/v2"
	"slices"
	"testing"

	"sluice/conf"
)

// The order of the routes and their failed conditions lead to the route that wins.
func TestOrderAndMissesAgreeWithMatch(t *testing.T) {
	found := 0
	for seed := range uint64(100) {
		g := generator{rand.New(rand.NewPCG(seed, 2))}
		specs := make([]conf.Route, 1+g.IntN(40))
		for i := range specs {
			specs[i] = g.spec()
		}
		r := Compile(specs)
		var m Match
		for range 50 {
			q := g.request()
			want := -1
			if r.match(q.host, &search{path: q.path, method: q.method, header: q.header, m: &m}) == Found {
				if i, ok := m.Select(q.tenant, q.tier); ok {
					want, found = i, found+1
				}
			}
			order := r.Order(q.host, q.method)
			at := slices.IndexFunc(order, func(i int) bool {
				return len(r.FailedConditions(i, q.host, q.path, q.method, q.header, &m, q.tenant, q.tier)) == 0
			})
			got := -1
			if at >= 0 {
				got = order[at]
			}
			if got != want {
				t.Fatalf("%+v is served by %d, but the order says %d of %+v", q, want, got, specs)
			}
		}
	}
	if found < 500 {
		t.Errorf("only %d requests had a route", found)
	}
}

func TestOrderWithoutAMethod(t *testing.T) {
	r := Compile([]conf.Route{
		{Path: "/*"}, {Path: "/a/{id}"}, {Path: "/a/b"}, {Hosts: conf.Hosts{"*.example.com"}, Path: "/*"}, {Hosts: conf.Hosts{"api.example.com"}, Path: "/*"},
		{Hosts: conf.Hosts{"*.eu.example.com"}, Path: "/*"}, {Path: "/a/{id}", Methods: []string{"GET"}}, {Path: "/a/*"},
	})
	if got, want := r.Order("", ""), []int{4, 5, 3, 2, 6, 1, 7, 0}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Each host of a route ranks by itself.
func TestARouteWithSeveralHosts(t *testing.T) {
	r := Compile([]conf.Route{
		{Hosts: conf.Hosts{"a.example", "*.example", "b.test", "B.test"}, Path: "/*"},
		{Hosts: conf.Hosts{"c.example"}, Path: "/*"},
		{Path: "/*"},
	})
	for host, want := range map[string]int{"a.example": 0, "b.test:8080": 0, "x.example": 0, "c.example": 1, "a.test": 2} {
		var m Match
		if r.Match(host, "/x", "GET", nil, &m); !slices.Equal(m.Candidates(), []int{want}) {
			t.Errorf("%s: the routes are %v, want %d", host, m.Candidates(), want)
		}
		order := r.Order(host, "GET")
		matches := func(i int) bool { return r.FailedConditions(i, host, "/x", "GET", nil, &m, "", "") == nil }
		if first := order[slices.IndexFunc(order, matches)]; first != want {
			t.Errorf("%s: route %d is the first of %v that matches, want %d", host, first, order, want)
		}
	}
}
