package router

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"sluice/conf"
)

// Hosts finds the value of the most specific pattern for a host. The zero value is empty.
type Hosts[T any] struct {
	exact    map[string]T // by name in lower case
	wildcard map[string]T // by what follows "*."
	any      T
}

// Add sets the value of a name, of *.name, or of "" for any host. The pattern is in lower case.
func (h *Hosts[T]) Add(pattern string, value T) {
	if h.exact == nil {
		h.exact, h.wildcard = make(map[string]T), make(map[string]T)
	}
	switch name, wildcard := strings.CutPrefix(pattern, "*."); {
	case wildcard:
		h.wildcard[name] = value
	case name == "":
		h.any = value
	default:
		h.exact[name] = value
	}
}

// Find returns the value for a host, which may have a port, or the zero value.
func (h *Hosts[T]) Find(host string) T {
	var buf [maxHost]byte
	name := canonicalHost(host, &buf)
	if value, ok := h.exact[string(name)]; ok {
		return value
	}
	for i, c := range name {
		if c == '.' && i > 0 {
			if value, ok := h.wildcard[string(name[i+1:])]; ok {
				return value
			}
		}
	}
	return h.any
}

// trees are the routes of one scope.
type trees Hosts[*node]

func newTrees() *trees {
	return &trees{exact: make(map[string]*node), wildcard: make(map[string]*node), any: new(node)}
}

// treesOf returns the trees to which a route belongs. It creates those that are missing.
func (r *Router) treesOf(rt *route) []*trees {
	if rt.rule == nil {
		return []*trees{r.unscoped}
	}
	all := make([]*trees, len(rt.rule.Scopes))
	for i, name := range rt.rule.Scopes {
		if r.scoped[name] == nil {
			r.scoped[name] = newTrees()
		}
		all[i] = r.scoped[name]
	}
	return all
}

// compareRules orders two routes with the same host and path as the Gateway API does. It leaves the place of regular
// expressions to the implementation; here they come before the prefix with which they begin.
func compareRules(a, b *route) int {
	if a.rule == nil || b.rule == nil {
		return 0
	}
	length := func(r *conf.Rule) int {
		if r.PathRegexp == nil {
			return 0
		}
		return len(r.PathRegexp.String())
	}
	return cmp.Or(
		cmp.Compare(length(b.rule), length(a.rule)),
		cmp.Compare(len(b.methods), len(a.methods)),
		cmp.Compare(len(b.rule.Headers), len(a.rule.Headers)),
		cmp.Compare(len(b.rule.Query), len(a.rule.Query)),
	)
}

// meetsRule reports whether the request may meet the conditions of a rule, and whether that is certain.
func (s *search) meetsRule(r *conf.Rule) (possible, certain bool) {
	if !pathMeets(r, s.path) || !queryMeets(r, s.m.Query) {
		return false, false
	}
	if s.preflight == nil {
		return headersMeet(r, s.header), true
	}
	for _, m := range r.Headers {
		if !s.preflight.names(m.Name) && !needsNoPreflight(m.Name) && len(s.header[m.Name]) == 0 {
			return false, false
		}
	}
	return true, len(r.Headers) == 0
}

func pathMeets(r *conf.Rule, path string) bool {
	return r.PathRegexp == nil || r.PathRegexp.MatchString(path)
}

func meets(m *conf.Matcher, value string) bool {
	if m.Regexp != nil {
		return m.Regexp.MatchString(value)
	}
	return value == m.Value
}

func headersMeet(r *conf.Rule, h http.Header) bool {
	for i := range r.Headers {
		m := &r.Headers[i]
		if !slices.ContainsFunc(h[m.Name], func(value string) bool { return meets(m, value) }) {
			return false
		}
	}
	return true
}

// queryMeets compares the first value of each parameter, as the Gateway API recommends.
func queryMeets(r *conf.Rule, query string) bool {
	for i := range r.Query {
		m, met := &r.Query[i], false
		for pair := range strings.SplitSeq(query, "&") {
			if name, value, _ := strings.Cut(pair, "="); unescaped(name) == m.Name {
				met = meets(m, unescaped(value))
				break
			}
		}
		if !met {
			return false
		}
	}
	return true
}

func unescaped(text string) string {
	if plain, err := url.QueryUnescape(text); err == nil {
		return plain
	}
	return text
}
