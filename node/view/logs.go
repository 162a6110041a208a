package view

import (
	"context"
	"slices"
	"time"

	"sluice/cluster"
	"sluice/cluster/query"
	"sluice/node/admin/logapi"
	"sluice/node/member"
)

// Topics for requests between nodes about their logs.
const (
	logsTopic    = "logs"
	logTailTopic = "logs onward" // new lines
)

// logQueryTimeout is how long a node may take for one part of a search, which needs about a quarter of a
// second.
const logQueryTimeout = 3 * time.Second

// newLogNodes returns a function that returns this node, whose logs are in source, and the others.
func newLogNodes(node string, source func(log string) logapi.Source, g *member.Membership) func() []logapi.Node {
	own := logapi.Node{
		Name: node,
		Search: func(ctx context.Context, q logapi.Query) (*logapi.Slice, error) {
			return logapi.SearchSlice(ctx, source(q.Log), q)
		},
		Tail: func(_ context.Context, q logapi.TailQuery) (*logapi.TailSlice, error) {
			return logapi.ReadTail(source(q.Log), q)
		},
	}
	search := query.Add(g, query.Options[logapi.Query, logapi.Slice]{
		Name: logsTopic, Timeout: logQueryTimeout, Local: respondWith(own.Search),
	})
	tail := query.Add(g, query.Options[logapi.TailQuery, logapi.TailSlice]{
		Name: logTailTopic, Local: respondWith(own.Tail),
	})
	return func() []logapi.Node {
		nodes := []logapi.Node{own}
		for _, m := range search.Others() {
			if m.Name != node { // during an upgrade, two processes have the same files
				nodes = append(nodes, logapi.Node{Name: m.Name, Search: asking(search, m), Tail: asking(tail, m)})
			}
		}
		for _, m := range g.Dead() {
			if !slices.ContainsFunc(nodes, func(n logapi.Node) bool { return n.Name == m.Name }) {
				nodes = append(nodes, deadLogNode(m.Name))
			}
		}
		return nodes
	}
}

// deadLogNode returns a node that never responds, so that searches say whose lines they lack.
func deadLogNode(name string) logapi.Node {
	return logapi.Node{
		Name:   name,
		Search: func(context.Context, logapi.Query) (*logapi.Slice, error) { return nil, query.ErrNoResponse },
		Tail:   func(context.Context, logapi.TailQuery) (*logapi.TailSlice, error) { return nil, query.ErrNoResponse },
	}
}

// respondWith responds to other nodes with read. A request that read rejects comes from another version.
func respondWith[Q, A any](read func(context.Context, Q) (*A, error)) func(context.Context, *Q) *A {
	return func(ctx context.Context, q *Q) *A {
		if a, err := read(ctx, *q); err == nil {
			return a
		}
		return nil
	}
}

// asking returns a function that asks one member.
func asking[Q, A any](topic *query.Topic[Q, A], m cluster.Member) func(context.Context, Q) (*A, error) {
	return func(ctx context.Context, q Q) (*A, error) { return topic.AskOne(ctx, m, &q) }
}
