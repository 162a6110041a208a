package translate

import (
	"cmp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/node/kube/object"
)

// Limits of what objects may ask for. docs/reference/security.md states them.
const (
	maxRegexpBytes        = 4096 // as the API server
	maxRegexpSize         = 10_000
	maxPolicyBytes        = 256 << 10
	maxPoliciesPerTarget  = 16
	maxTLSPolicies        = 64 // of one Service
	maxNamespacePorts     = 256
	maxNamespaceEndpoints = 20_000
)

// What the parts of a route need in a snapshot, in bytes. An object of a few kilobytes can multiply matches, backends,
// hostnames and listeners, so they are counted before anything is built.
const (
	routeBytes   = 4 << 10  // for each match and backend, at each placement
	segmentBytes = 160      // for each segment of a path, hostname and listener
	backendBytes = 6 << 10  // for each port of a Service
	ruleBytes    = 32 << 10 // for a rule in CEL
	stateBytes   = 128      // of a regular expression
	entryBytes   = 128      // for a header, an origin and the like, besides its text
	textFactor   = 8        // for each byte of a filter or a policy
	pemFactor    = 2        // for each byte of certificates
)

// budget counts the memory that a translation asks of the node.
type budget struct {
	namespaceBytes int64
	totalBytes     int64

	used      map[string]int64 // by namespace
	total     int64
	exhausted bool            // all namespaces together ask for too much
	refused   string          // the first namespace that has reached its own limit
	full      map[string]bool // all that have
}

// refund gives back what was spent.
func (b *budget) refund(namespace string, bytes int64) {
	b.used[namespace] -= bytes
	b.total -= bytes
}

// spend counts bytes for a namespace, or returns why they are too many.
func (b *budget) spend(namespace string, bytes int64) *fault {
	return b.spendUpTo(b.namespaceBytes, namespace, bytes)
}

// spendReserve is spend for what keeps callers out of a route that was refused.
func (b *budget) spendReserve(namespace string, bytes int64) *fault {
	return b.spendUpTo(b.namespaceBytes+b.namespaceBytes/4, namespace, bytes)
}

func (b *budget) spendUpTo(limit int64, namespace string, bytes int64) *fault {
	fits := b.used[namespace]+bytes <= limit
	if fits && b.total+bytes <= b.totalBytes {
		b.used[namespace] += bytes
		b.total += bytes
		return nil
	}
	if fits {
		b.exhausted = true
	} else {
		b.full[namespace] = true
		b.refused = cmp.Or(b.refused, namespace)
	}
	return faultf("UnsupportedValue", "it needs about %d KiB of memory, and the namespace %s has used %d of its %d KiB "+
		"(kubernetes.namespace_memory)", bytes>>10, namespace, b.used[namespace]>>10, b.namespaceBytes>>10)
}

// sizeOf estimates the memory of rules at the placements of a route. With closed, they get no policies.
func (r *routeTranslation) sizeOf(rules []object.Rule, placements []*placement, closed bool) (bytes int64) {
	hosts := int64(max(1, len(r.Spec.Hostnames)))
	for i := range rules {
		rule := &rules[i]
		matches := matchesOf(rule)
		var segments, conditions int64
		for j := range matches {
			m := &matches[j]
			segments += int64(strings.Count(m.Path.Value, "/")) + 3 // and the tree, the leaf and a method of gRPC
			conditions += int64(len(m.Headers) + len(m.QueryParams))
			bytes += r.expressionBytes(m)
		}
		for _, at := range placements {
			each := routeBytes + filterBytes(rule.Filters)
			if !closed {
				each += r.served.chain(r.targetsOf(rule, at)).bytes()
			}
			perMatch := each
			for j := range rule.BackendRefs {
				perMatch += filterBytes(rule.BackendRefs[j].Filters)
			}
			if n := len(rule.BackendRefs); n > 1 {
				perMatch += int64(n) * each
			}
			bytes += int64(len(matches))*perMatch + conditions*entryBytes
			bytes += segments * hosts * int64(len(at.scopes)) * segmentBytes
		}
	}
	return bytes
}

// expressionBytes returns the memory of the regular expressions of a match that will be compiled.
func (r *routeTranslation) expressionBytes(m *object.Match) (bytes int64) {
	path := []object.ValueMatch{pathOf(m, r.isGRPC())}
	for _, v := range slices.Concat(path, m.Headers, m.QueryParams) {
		if v.Type == regularExpression {
			size, _ := r.expressionSize(v.Value) // one that is refused has none
			bytes += int64(size) * stateBytes
		}
	}
	return bytes
}

func filterBytes(filters []object.Filter) (bytes int64) {
	add := func(texts ...string) {
		for _, text := range texts {
			bytes += entryBytes + textFactor*int64(len(text))
		}
	}
	for _, f := range filters {
		for _, m := range []*object.HeaderModifier{f.RequestHeaderModifier, f.ResponseHeaderModifier} {
			if m == nil {
				continue
			}
			add(m.Remove...)
			for _, h := range slices.Concat(m.Set, m.Add) {
				add(h.Name, h.Value)
			}
		}
		for _, u := range []*object.URLChange{f.RequestRedirect, f.URLRewrite} {
			if u != nil && u.Path != nil {
				add(u.Hostname, u.Path.ReplaceFullPath, u.Path.ReplacePrefixMatch)
			}
		}
		if c := f.CORS; c != nil {
			add(slices.Concat(c.AllowOrigins, c.AllowMethods, c.AllowHeaders, c.ExposeHeaders)...)
		}
		if f.RequestMirror != nil {
			bytes += routeBytes
		}
	}
	return bytes
}

// limitEndpoints returns as many of a backend's upstreams as its namespace has room for, and at least one.
func (r *Result) limitEndpoints(b *backend, namespace string, upstreams []conf.Upstream) []conf.Upstream {
	others := r.endpoints[namespace] - b.endpoints
	room := max(1, maxNamespaceEndpoints-others)
	delete(r.truncated, b)
	if len(upstreams) > room {
		upstreams = append([]conf.Upstream(nil), upstreams[:room]...)
		r.truncated[b] = true
	}
	b.endpoints = len(upstreams)
	r.endpoints[namespace] = others + b.endpoints
	return upstreams
}
