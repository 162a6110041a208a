package logapi

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"sluice/internal/wait"
	"sluice/node/admin/api"
	"sluice/telemetry/segment"
)

// TailQuery asks a node for the lines after a position. "" is the end of its log. Fields may be added, but
// never removed or changed.
type TailQuery struct {
	Query
	Position string `json:"place"`
}

// TailSlice is the response to a TailQuery: lines, with the oldest first, and the position after them.
type TailSlice struct {
	Lines    []json.RawMessage `json:"lines"`
	Position string            `json:"place"`
}

// Intervals for following the logs of all nodes.
const (
	tailInterval = 300 * time.Millisecond
	tailRetry    = 5 * time.Second // for a node that did not respond
)

// ReadTail responds to a query from the file of a log.
func ReadTail(log Source, q TailQuery) (*TailSlice, error) {
	s := &TailSlice{Lines: []json.RawMessage{}}
	if log.File == "" {
		return s, nil
	}
	query, faults := ParseQuery(q.Conditions, time.Now(), log.GeoIP)
	if len(faults) > 0 {
		return nil, api.Invalid(faults...)
	}
	lines, next, err := segment.Tail(log.File, query, InLog, q.Position, sliceBytes)
	for _, line := range lines {
		if json.Valid(line) {
			s.Lines = append(s.Lines, line)
		}
	}
	s.Position = next
	return s, err
}

// tailedNode is the state of one node while the logs of all are followed.
type tailedNode struct {
	position  string
	notBefore time.Time // time of the next query
}

// next returns the lines that the node has written since the last call.
func (t *tailedNode) next(ctx context.Context, n Node, q Query) []json.RawMessage {
	if time.Now().Before(t.notBefore) {
		return nil
	}
	slice, err := n.Tail(ctx, TailQuery{q, t.position})
	if err != nil {
		t.notBefore = time.Now().Add(tailRetry)
		return nil
	}
	t.position = slice.Position
	return slice.Lines
}

// tailedNodes has the state of each node by its name. A node that was unreachable for a while is resumed at its last
// position. A node that joins is followed from the moment at which it is first queried.
type tailedNodes map[string]*tailedNode

// next returns the lines that the nodes have written since the last call, oldest first.
func (t tailedNodes) next(ctx context.Context, nodes []Node, q Query) []json.RawMessage {
	for _, n := range nodes {
		t[n.Name] = cmp.Or(t[n.Name], new(tailedNode))
	}
	lines := slices.Concat(askNodes(nodes, func(n Node) []json.RawMessage { return t[n.Name].next(ctx, n, q) })...)
	slices.SortStableFunc(lines, func(a, b json.RawMessage) int {
		x, _ := segment.Time(a)
		y, _ := segment.Time(b)
		return cmp.Compare(x, y)
	})
	return lines
}

// followNodes calls emit with the last limit lines of all nodes, and then with every line that any node writes, until
// emit returns false or ctx ends.
func (g *Group) followNodes(ctx context.Context, q Query, limit int, emit func(line []byte) bool) error {
	tailed := tailedNodes{}
	tailed.next(ctx, g.Nodes(), q) // finds the ends of the logs before the search, so that no line falls between the two

	past := map[string]bool{} // a line that is written during the search can come from both
	if limit > 0 {
		page, err := SearchNodes(ctx, g.Nodes(), q, limit, "")
		if err != nil {
			return err
		}
		for _, line := range slices.Backward(page.Items) {
			if !emit(line) {
				return nil
			}
			past[string(line)] = true
		}
		for _, name := range page.Nodes { // a slow node may have answered only the search
			if t := tailed[name]; t != nil {
				t.notBefore = time.Time{}
			}
		}
	}
	for range wait.Poll(ctx, tailInterval) {
		for _, line := range tailed.next(ctx, g.Nodes(), q) {
			if past[string(line)] {
				delete(past, string(line))
			} else if !emit(line) {
				return nil
			}
		}
	}
	return nil
}

// follow passes on the new lines of a log: those of this node or, with scope=cluster, of all nodes. Past lines
// come first, as many as limit says.
func (g *Group) follow(
	ctx context.Context, c *api.Call, name, path string, q segment.Query, emit func(line []byte) bool,
) error {
	if c.Query("scope") != "cluster" {
		return segment.Follow(ctx, path, q, InLog, emit)
	}
	conditions := c.R.URL.Query()
	conditions.Del("after")
	return g.followNodes(ctx, newQuery(name, conditions, q), q.Limit, emit)
}
