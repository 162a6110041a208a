package view

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"sluice/cluster"
	"sluice/node/admin/api"
	"sluice/node/admin/clusterapi"
	"sluice/node/member"
	"sluice/telemetry"
)

// distinct returns each of the names once, sorted.
func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// Nodes returns the state of every node of the cluster, sorted by name.
func (t *Traffic) Nodes(ctx context.Context) []clusterapi.Node {
	responses, _, _ := t.Ask(ctx, &TrafficRequest{Node: true, Basis: true}, true)
	responded, lost := map[string]*clusterapi.Node{}, map[string]clusterapi.Node{}
	for _, response := range responses {
		if response.Node != nil {
			responded[response.Node.Name] = response.Node
		}
		for _, n := range response.Lost { // a node that started later does not know them
			lost[n.Name] = n
		}
	}
	self := *responded[t.node]
	self.Self = true
	self.Degraded = append(self.Degraded, databaseTrouble(responses)...)
	if g := t.member.Current(); g != nil {
		self.Address = g.Addr().String()
	}
	list := []clusterapi.Node{self}
	for _, m := range t.member.Members() {
		delete(lost, m.Name)
		if !m.Self {
			list = append(list, nodeOf(&m, responded[m.Name]))
		}
	}
	delete(lost, self.Name)
	list = slices.AppendSeq(list, maps.Values(lost))
	slices.SortFunc(list, func(x, y clusterapi.Node) int { return cmp.Compare(x.Name, y.Name) })
	return list
}

// nodeOf returns the state of another member: its own report or, without one, what the gossip knows.
func nodeOf(m *cluster.Member, reported *clusterapi.Node) clusterapi.Node {
	n := clusterapi.Node{
		Name: m.Name, Address: m.Address.String(), Since: m.Since.UTC().Truncate(time.Second), Version: m.Version,
		Reasons: []telemetry.Reason{}, Degraded: []telemetry.Reason{},
	}
	because := func(reason string) {
		n.Reasons = append(n.Reasons, telemetry.Reason{Name: "cluster", Reason: reason, Since: n.Since})
	}
	switch {
	case m.State == cluster.Left:
		n.State = clusterapi.NodeLeft
	case m.State == cluster.Dead:
		n.State = clusterapi.NodeDead
		because("no member reaches it: it has died, hangs, or is cut off")
	case reported != nil:
		n.State = reported.State
		n.Since = reported.Since
		n.Config = reported.Config
		n.Reasons = api.NotNil(reported.Reasons)
		n.Degraded = api.NotNil(reported.Degraded)
	default:
		n.State, n.Since = clusterapi.NodeSilent, m.Heard.UTC().Truncate(time.Second)
		because("it did not respond within a second: it has just ended, hangs, or is overloaded")
	}
	return n
}

// deadNodes returns the members that have failed.
func deadNodes(g *member.Membership) (list []clusterapi.Node) {
	for _, m := range g.Dead() {
		list = append(list, nodeOf(&m, nil))
	}
	return list
}
