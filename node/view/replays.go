package view

import (
	"context"

	"sluice/admin"
	"sluice/cluster/query"
	"sluice/node/member"
	"sluice/proxy"
	"sluice/telemetry/trace"
)

// replayTopic is the topic for questions between nodes about requests that the firewall refused.
const replayTopic = "replay"

// Replays has a refused request inspected again by the node that keeps it.
type Replays struct {
	gateway *proxy.Gateway
	topic   *query.Topic[replayQuestion, replayAnswer]
}

// replayQuestion and replayAnswer go between nodes. Fields can be added, but never changed or removed.
type (
	replayQuestion struct {
		ID string `json:"id"`
	}
	replayAnswer struct {
		Replay *admin.Replay `json:"replay,omitempty"`
	}
)

// NewReplays returns the replays of this node's cluster.
func NewReplays(gateway *proxy.Gateway, g *member.Membership) *Replays {
	r := &Replays{gateway: gateway}
	r.topic = member.AddTopic(g, query.Options[replayQuestion, replayAnswer]{Name: replayTopic, Local: r.local})
	return r
}

func (r *Replays) local(_ context.Context, q *replayQuestion) *replayAnswer {
	found := r.gateway.ReplayRefused(q.ID)
	if found == nil {
		return &replayAnswer{}
	}
	x := &admin.Replay{Route: found.Route, Tenant: found.Tenant, Passes: found.Passes, Limit: found.Limit}
	for _, f := range found.Findings {
		x.Findings = append(x.Findings, trace.Finding{Rule: f.Rule, Part: f.Part, Match: f.Match, Text: f.Text})
	}
	for _, needed := range found.Needed {
		x.Needed = append(x.Needed, admin.Exclusion{Rule: needed.Rule, Argument: needed.Argument})
	}
	return &replayAnswer{x}
}

// Replay implements [admin.Deps].
func (r *Replays) Replay(ctx context.Context, id string) *admin.Replay {
	q := &replayQuestion{id}
	if own := r.local(ctx, q); own.Replay != nil {
		return own.Replay
	}
	answers, _ := r.topic.AskOthers(ctx, q)
	for _, a := range answers {
		if a.Replay != nil {
			return a.Replay
		}
	}
	return nil
}
