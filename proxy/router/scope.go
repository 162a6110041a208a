package router

import (
	"cmp"
	"net/http"
	"net/url"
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
func (h *Hosts[T]) Find(host string) (found T) {
	h.search(host, func(value T) bool {
		found = value
		return true
	})
	return found
}

// search calls try with the values of the patterns that match a host, the most specific first, until try is done. The
// last is that for any host, or the zero value.
func (h *Hosts[T]) search(host string, try func(T) (done bool)) {
	if len(h.exact)+len(h.wildcard) > 0 {
		var buf [maxHost]byte
		name := canonicalHost(host, &buf)
		if value, ok := h.exact[string(name)]; ok && try(value) {
			return
		}
		for i := 1; i < len(name) && len(h.wildcard) > 0; i++ {
			if name[i] == '.' {
				if value, ok := h.wildcard[string(name[i+1:])]; ok && try(value) {
					return
				}
			}
		}
	}
	try(h.any)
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
		cmp.Compare(len(b.headers), len(a.headers)),
		cmp.Compare(len(b.rule.Query), len(a.rule.Query)),
		cmp.Compare(callRank(b.rule), callRank(a.rule)),
	)
}

func callRank(r *conf.Rule) int {
	if r.CallsFirst {
		return 1
	}
	return 0
}

// isCall reports whether a request is a call of gRPC, gRPC-Web or Connect.
func isCall(h http.Header) bool {
	mediaType := h.Get("Content-Type")
	return hasPrefixFold(mediaType, "application/grpc") || hasPrefixFold(mediaType, "application/connect+") ||
		h["Connect-Protocol-Version"] != nil
}

func hasPrefixFold(text, prefix string) bool {
	return len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix)
}

// meetsRule reports whether path and query meet the further conditions of a rule, which may be nil.
func meetsRule(r *conf.Rule, path, query string) bool {
	if r == nil {
		return true
	}
	if r.PathRegexp != nil && !r.PathRegexp.MatchString(path) {
		return false
	}
	return queryMeets(r, query)
}

func meets(m *conf.Matcher, value string) bool {
	if m.Regexp != nil {
		return m.Regexp.MatchString(value)
	}
	return value == m.Value
}

// queryMeets compares the first value of each parameter, as the Gateway API recommends.
func queryMeets(r *conf.Rule, query string) bool {
	for i := range r.Query {
		m := &r.Query[i]
		value, ok := firstValue(query, m.Name)
		if !ok || !meets(m, value) {
			return false
		}
	}
	return true
}

// firstValue returns the first value that a query has for a parameter.
func firstValue(query, parameter string) (_ string, ok bool) {
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if unescaped(name) == parameter {
			return unescaped(value), true
		}
	}
	return "", false
}

func unescaped(text string) string {
	if plain, err := url.QueryUnescape(text); err == nil {
		return plain
	}
	return text
}
