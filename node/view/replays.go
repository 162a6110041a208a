package view

import (
	"context"
	"time"

	"sluice/cluster/query"
	"sluice/node/admin/firewallapi"
	"sluice/node/member"
	"sluice/proxy"
	"sluice/telemetry/trace"
)

// replayTopic is the topic on which nodes ask each other about requests that the firewall refused.
const replayTopic = "replay"

// replayRequest and replayResponse go between nodes. Fields can be added, but never changed or removed.
type (
	replayRequest struct {
		ID   string    `json:"id"`
		Time time.Time `json:"time,omitzero"`
	}
	replayResponse struct {
		Replay *firewallapi.Replay `json:"replay,omitempty"`
	}
)

// NewReplay returns a function that has a refused request inspected again by the node that keeps it.
func NewReplay(gateway *proxy.Gateway, g *member.Membership) firewallapi.Replayer {
	topic := query.Add(g, query.Options[replayRequest, replayResponse]{
		Name: replayTopic,
		Local: func(_ context.Context, q *replayRequest) *replayResponse {
			return &replayResponse{replay(gateway, q.ID, q.Time)}
		},
	})
	return func(ctx context.Context, id string, at time.Time) *firewallapi.Replay {
		if own := replay(gateway, id, at); own != nil {
			return own
		}
		responses, _ := topic.AskOthers(ctx, &replayRequest{id, at})
		for _, a := range responses {
			if a.Replay != nil {
				return a.Replay
			}
		}
		return nil
	}
}

func replay(gateway *proxy.Gateway, id string, at time.Time) *firewallapi.Replay {
	found := gateway.ReplayRefused(id, at)
	if found == nil {
		return nil
	}
	x := &firewallapi.Replay{
		Route: found.Route, Tenant: found.Tenant, Passes: found.Passes, Limit: found.Limit, LongText: found.LongText,
	}
	for _, f := range found.Findings {
		x.Findings = append(x.Findings, trace.Finding{Rule: f.Rule, Part: f.Part, Match: f.Match, Text: f.Text})
	}
	for _, needed := range found.Needed {
		x.Needed = append(x.Needed, firewallapi.Exclusion{Rule: needed.Rule, Argument: needed.Argument})
	}
	return x
}
