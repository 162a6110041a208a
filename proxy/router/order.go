package router

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
)

// Order returns the indexes of all routes in order of precedence (see the package documentation), for requests
// with that host and method; "" stands for any. Routes that no single request matches are sorted by host and path.
func (r *Router) Order(host, method string) []int {
	routes := slices.Clone(r.routes)
	slices.SortFunc(routes, func(a, b *route) int {
		return cmp.Or(a.hostFor(host).compare(b.hostFor(host)), a.path.compare(b.path), a.compare(b, method))
	})
	order := make([]int, len(routes))
	for i, rt := range routes {
		order[i] = rt.index
	}
	return order
}

// compare orders routes with the same host and path.
func (r *route) compare(o *route, method string) int {
	return cmp.Or(
		compareRules(r, o),
		cmp.Compare(len(o.headers), len(r.headers)),
		cmp.Compare(o.named(method), r.named(method)),
		cmp.Compare(o.audience(), r.audience()),
		cmp.Compare(r.index, o.index),
	)
}

// hostFor returns the most specific of the route's hosts that matches host, or else its most specific one.
func (r *route) hostFor(host string) hostPattern {
	return r.hosts[max(0, slices.IndexFunc(r.hosts, func(h hostPattern) bool { return h.matches(host) }))]
}

// named is methodRank. Without a method, it ranks routes that name methods above the others.
func (r *route) named(method string) int {
	if method == "" {
		return min(len(r.methods), 1)
	}
	return r.methodRank(method)
}

func (h hostPattern) compare(o hostPattern) int {
	rank := func(h hostPattern) int {
		switch {
		case h.name == "":
			return 2
		case h.wildcard:
			return 1
		}
		return 0
	}
	labels := strings.Count(o.name, ".") - strings.Count(h.name, ".") // longer wildcards first
	if !h.wildcard || !o.wildcard {
		labels = 0
	}
	return cmp.Or(rank(h)-rank(o), labels, strings.Compare(h.name, o.name))
}

// compare compares from the left: a literal or the end of an exact pattern comes first, then a parameter, then *.
func (p pathPattern) compare(o pathPattern) int {
	rank := func(p pathPattern, i int) int {
		switch {
		case i < len(p.segments) && p.segments[i].param:
			return 2
		case i < len(p.segments):
			return 1
		case p.rest:
			return 3
		}
		return 0
	}
	for i := 0; ; i++ {
		a, b := rank(p, i), rank(o, i)
		if a != b || a == 0 || a == 3 {
			return a - b
		}
		if a == 1 {
			if c := strings.Compare(p.segments[i].text, o.segments[i].text); c != 0 {
				return c
			}
		}
	}
}

// The conditions of a route, as the configuration calls them.
const (
	ByHost    = "host"
	ByPath    = "path"
	ByMethods = "methods"
	ByHeaders = "headers"
	ByTenants = "tenants"
	ByTiers   = "tiers"
)

// FailedRule returns the further conditions that a request in the scope of m does not meet if route i is a rule of the
// Gateway API, or if the scope is that of a Gateway's listener. Another listener counts as another host, and the query
// as a part of the path.
func (r *Router) FailedRule(i int, path string, h http.Header, m *Match) (conditions []string) {
	rule := r.routes[i].rule
	if m.Scope != "" && (rule == nil || !slices.Contains(rule.Scopes, m.Scope)) {
		conditions = append(conditions, ByHost)
	}
	if rule == nil {
		return conditions
	}
	if !pathMeets(rule, path) || !queryMeets(rule, m.Query) {
		conditions = append(conditions, ByPath)
	}
	if !headersMeet(rule, h) {
		conditions = append(conditions, ByHeaders)
	}
	return conditions
}

// FailedConditions returns the conditions of route i that the request of a caller does not meet. If there are
// none, the route could answer. For the parameters, see [Router.Match] and [Match.Select].
func (r *Router) FailedConditions(i int, host, path, method string, h http.Header, tenant, tier string) []string {
	var conditions []string
	rt := r.routes[i]
	miss := func(condition string, holds bool) {
		if !holds {
			conditions = append(conditions, condition)
		}
	}
	miss(ByHost, rt.hostFor(host).matches(host))
	miss(ByPath, rt.path.matches(path))
	miss(ByMethods, rt.methodRank(method) > 0)
	miss(ByHeaders, rt.headers.Match(h))
	miss(ByTenants, rt.tenants.admit(tenant))
	miss(ByTiers, rt.tiers.admit(tier))
	return conditions
}

func (h hostPattern) matches(host string) bool {
	if h.name == "" {
		return true
	}
	var buf [maxHost]byte
	name := string(canonicalHost(host, &buf))
	if h.wildcard {
		below, ok := strings.CutSuffix(name, "."+h.name)
		return ok && below != ""
	}
	return name == h.name
}

func (p pathPattern) matches(path string) bool {
	rest, more := strings.CutPrefix(path, "/")
	for _, seg := range p.segments {
		if !more {
			return false
		}
		var text string
		if text, rest, more = strings.Cut(rest, "/"); !seg.matches(text) {
			return false
		}
	}
	return p.rest || !more
}
