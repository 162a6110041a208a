package openapi

import (
	"maps"
	"slices"
	"strings"

	"sluice/internal/weburl"
)

// Prefixed is an operation whose path begins with a certain prefix.
type Prefixed struct {
	Method   string // "": any
	Template string
	Twice    bool // the document also lists the path without the prefix
}

// Below returns the operations whose paths begin with an escaped literal prefix, always in the same order. It returns
// none if the document names that prefix as a server.
func (d *Document) Below(prefix string) []Prefixed {
	if slices.Contains(d.bases, prefix) {
		return nil
	}
	n := &d.paths
	for segment := range strings.SplitSeq(strings.TrimPrefix(prefix, "/"), "/") {
		n = n.fixed[weburl.DecodePath(segment)]
		if n == nil {
			return nil
		}
	}
	return n.appendPrefixed(nil, &d.paths)
}

// appendPrefixed appends the operations at and below n. bare is the node of the same path without the prefix, or nil.
func (n *node) appendPrefixed(list []Prefixed, bare *node) []Prefixed {
	if bare == nil {
		bare = new(node)
	}
	slash := bare.fixed[""] // /api without its prefix is /
	twice := len(bare.ops) > 0 || (slash != nil && len(slash.ops) > 0)
	for _, method := range slices.Sorted(maps.Keys(n.ops)) {
		list = append(list, Prefixed{Method: method, Template: n.ops[method].Template, Twice: twice})
	}
	for _, text := range slices.Sorted(maps.Keys(n.fixed)) {
		list = n.fixed[text].appendPrefixed(list, bare.fixed[text])
	}
	for _, v := range n.variable {
		var next *node
		if i := slices.IndexFunc(bare.variable, func(b *variable) bool { return b.text == v.text }); i >= 0 {
			next = &bare.variable[i].next
		}
		list = v.next.appendPrefixed(list, next)
	}
	return list
}
