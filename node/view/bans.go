package view

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"sluice/cluster/query"
	"sluice/node/admin/api"
	"sluice/node/admin/banapi"
	"sluice/waf/bans"
)

// bansTopic is the topic for requests between nodes about bans in force and suspects of the detector.
const bansTopic = "bans"

// BanNodes finds out on which nodes a ban is in force, and collects the suspects of all detectors.
type BanNodes struct {
	d     *Deps
	topic *query.Topic[banRequest, banResponse]
}

// NewBanNodes returns the view of the bans on all nodes.
func NewBanNodes(d *Deps) *BanNodes {
	n := &BanNodes{d: d}
	d.Traffic.hits = n.localHits
	n.topic = query.Add(d.Member, query.Options[banRequest, banResponse]{Name: bansTopic, Local: n.local})
	return n
}

// banRequest is a request to another node. Fields can be added, but never changed or removed.
type banRequest struct {
	List     bans.List    `json:"list"`
	Target   *bans.Target `json:"target,omitempty"` // whether it is on the list
	Suspects bool         `json:"suspects,omitempty"`
}

type banResponse struct {
	InForce  bool             `json:"in_force"`
	Suspects []banapi.Suspect `json:"suspects,omitempty"`
}

// nodeSuspects is how many suspects one node returns, at most.
const nodeSuspects = 100

func (n *BanNodes) local(_ context.Context, q *banRequest) *banResponse {
	a := new(banResponse)
	if q.Target != nil {
		a.InForce = n.d.Bans.Find(q.List, *q.Target) != nil
	}
	if q.Suspects {
		for _, s := range n.d.Detector.Suspects(time.Now(), nodeSuspects) {
			a.Suspects = append(a.Suspects, banapi.Suspect{
				Target: s.Target.String(), Kind: s.Target.KindOn(bans.Detected), Rule: s.Rule.String(), What: s.What,
				Count: math.Round(s.Count), Limit: s.Limit, Seen: s.Seen.UTC(),
				Banned: n.d.Bans.Find(bans.Detected, s.Target) != nil || n.d.Bans.Find(bans.Banned, s.Target) != nil,
			})
		}
	}
	return a
}

// NodesWith returns the nodes on which a target is on a list.
func (n *BanNodes) NodesWith(ctx context.Context, l bans.List, t bans.Target) banapi.Nodes {
	responses, missing := n.topic.Ask(ctx, &banRequest{List: l, Target: &t})
	b := banapi.Nodes{Nodes: []string{}, Waiting: []string{}, Missing: api.NotNil(missing)}
	for _, name := range slices.Sorted(maps.Keys(responses)) {
		if responses[name].InForce {
			b.Nodes = append(b.Nodes, name)
		} else {
			b.Waiting = append(b.Waiting, name)
		}
	}
	return b
}

// Suspects returns the suspects of all detectors, and the nodes that did not respond.
func (n *BanNodes) Suspects(ctx context.Context) (items []banapi.Suspect, missing []string) {
	responses, missing := n.topic.Ask(ctx, &banRequest{Suspects: true})
	for _, a := range responses {
		items = append(items, a.Suspects...)
	}
	return items, missing
}

// Hits returns the hits of bans on all nodes that respond, by target.
func (n *BanNodes) Hits(ctx context.Context) map[string]uint64 {
	responses, _, _ := n.d.Traffic.Ask(ctx, &TrafficRequest{Hits: true}, true)
	all := map[string]uint64{}
	for _, a := range responses {
		for target, hits := range a.Hits {
			all[target] += hits
		}
	}
	return all
}

// maxTargets is how many targets one node reports to another, so that they fit a message: those with the
// most hits.
const maxTargets = 2000

func (n *BanNodes) localHits() map[string]uint64 {
	hits := n.d.Bans.Hits(context.Background())
	if len(hits) <= maxTargets {
		return hits
	}
	targets := slices.SortedFunc(maps.Keys(hits), func(x, y string) int { return cmp.Compare(hits[y], hits[x]) })
	for _, t := range targets[maxTargets:] {
		delete(hits, t)
	}
	return hits
}
