package view

import (
	"context"
	"time"

	"sluice/admin"
	"sluice/cluster"
	"sluice/cluster/query"
	"sluice/node/member"
)

// Topics for questions between nodes about their logs. Versions that do not know them do not answer.
const (
	logsTopic    = "logs"
	logTailTopic = "logs onward" // new lines
)

// logQueryTimeout is how long a node may take for one part of a search, which needs about a quarter of a
// second.
const logQueryTimeout = 3 * time.Second

// Logs searches the logs of this node and of the others.
type Logs struct {
	node   string
	source func(log string) admin.LogSource
	search *query.Topic[admin.LogQuery, admin.LogSlice]
	tail   *query.Topic[admin.TailQuery, admin.TailSlice]
}

func newLogNodes(node string, source func(log string) admin.LogSource, g *member.Membership) *Logs {
	l := &Logs{node: node, source: source}
	l.search = member.AddTopic(g, query.Options[admin.LogQuery, admin.LogSlice]{
		Name: logsTopic, Timeout: logQueryTimeout, Local: answerBy(localLog{l}.Search),
	})
	l.tail = member.AddTopic(g, query.Options[admin.TailQuery, admin.TailSlice]{
		Name: logTailTopic, Local: answerBy(localLog{l}.Tail),
	})
	return l
}

// answerBy answers other nodes with read. A question that it cannot answer comes from another version.
func answerBy[Q, A any](read func(context.Context, Q) (*A, error)) func(context.Context, *Q) *A {
	return func(ctx context.Context, q *Q) *A {
		if a, err := read(ctx, *q); err == nil {
			return a
		}
		return nil
	}
}

// All returns this node and the others.
func (l *Logs) All() []admin.LogNode {
	nodes := []admin.LogNode{localLog{l}}
	for _, m := range l.search.Others() {
		if m.Name != l.node { // during an upgrade, two processes have the same files
			nodes = append(nodes, remoteLog{l, m})
		}
	}
	return nodes
}

// localLog has the logs of this node. It implements [admin.LogTailer].
type localLog struct{ nodes *Logs }

func (l localLog) Name() string { return l.nodes.node }

func (l localLog) Search(ctx context.Context, q admin.LogQuery) (*admin.LogSlice, error) {
	return admin.SearchSlice(ctx, l.nodes.source(q.Log), q)
}

func (l localLog) Tail(_ context.Context, q admin.TailQuery) (*admin.TailSlice, error) {
	return admin.ReadTail(l.nodes.source(q.Log).File, q)
}

// remoteLog has the logs of another node. It implements [admin.LogTailer].
type remoteLog struct {
	nodes  *Logs
	member cluster.Member
}

func (l remoteLog) Name() string { return l.member.Name }

func (l remoteLog) Search(ctx context.Context, q admin.LogQuery) (*admin.LogSlice, error) {
	return l.nodes.search.AskOne(ctx, l.member, &q)
}

func (l remoteLog) Tail(ctx context.Context, q admin.TailQuery) (*admin.TailSlice, error) {
	return l.nodes.tail.AskOne(ctx, l.member, &q)
}
