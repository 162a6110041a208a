package node

import (
	"context"
	"path/filepath"
	"time"

	"sluice/cluster/query"
	"sluice/conf"
	"sluice/tenant/login"
	"sluice/tenant/login/session"
)

// newLogins opens the sessions of browsers, those of users and of operators, and connects them with the cluster.
func (a *app) newLogins(doc *conf.Document) (s *login.Service, err error) {
	s = &login.Service{Log: a.log}
	s.SharePauses(a.replicated)
	o := session.Options{
		Path: filepath.Join(doc.Node.DataDir, "sessions.log"), Node: doc.Node.Name, Log: a.log,
		Successor: a.chain.HasPredecessor(), Watch: func(ctx context.Context) { a.gateway.EndBarredSessions(ctx) },
	}
	if doc.Cluster != nil {
		o.Peers = sessionPeers{query.Add(a.gossip, query.Options[session.Request, session.Response]{
			Name: "sessions", Timeout: 2 * time.Second, // a busy member must not count as one that is gone
			Local: func(ctx context.Context, r *session.Request) *session.Response { return s.Store.Handle(ctx, r) },
		})}
	}
	s.Store, err = session.New(o)
	return s, err
}

// sessionPeers implements [session.Peers].
type sessionPeers struct {
	*query.Topic[session.Request, session.Response]
}

func (p sessionPeers) Names() (names []string) {
	for _, m := range p.Others() {
		names = append(names, m.Name)
	}
	return names
}

func (p sessionPeers) Ask(ctx context.Context, name string, q *session.Request) *session.Response {
	a, _ := p.AskByName(ctx, name, q) // its only error is that there is no response
	return a
}
