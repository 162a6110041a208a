package view

import (
	"context"
	"slices"
	"strings"

	"sluice/telemetry"
	"sluice/tenant/store"
)

// Basis is the data with which a node serves requests. The zero value is that of a node that does not report it.
type Basis struct {
	Database store.Identity `json:"database,omitzero"`
	Ready    bool           `json:"ready,omitempty"`
	Policies bool           `json:"policies,omitempty"` // they are in force
	Keys     bool           `json:"keys,omitempty"`     // it has those of at least one issuer
}

// OtherBases returns the basis of each other member that responds in time.
func (t *Traffic) OtherBases(ctx context.Context) (list []Basis) {
	responses, _ := t.topic.AskOthers(ctx, &TrafficRequest{Basis: true})
	for _, r := range responses {
		list = append(list, r.Basis)
	}
	return list
}

// DatabasesDiffer reports whether a member that responds uses another database than this node.
func (t *Traffic) DatabasesDiffer(ctx context.Context) bool {
	others := t.OtherBases(ctx)
	own := t.Basis().Database
	return slices.ContainsFunc(others, func(b Basis) bool { return b.Database.Differs(own) })
}

// databaseTrouble names the nodes that use another database than the first of the responses, or returns nil.
func databaseTrouble(responses []*TrafficResponse) []telemetry.Reason {
	own := responses[0].Basis.Database
	var names []string
	for _, r := range responses {
		if r.Node != nil && r.Basis.Database.Differs(own) {
			names = append(names, r.Node.Name)
		}
	}
	if names == nil {
		return nil
	}
	effect := "changes of tenants, keys and other policies do not reach all nodes"
	if own.Engine == "sqlite" {
		effect = "this node rejects changes of tenants, keys and other policies"
	}
	text := "its database is not that of " + strings.Join(distinct(names), ", ") + ", so " + effect +
		"; set store.url to one that all nodes share"
	return []telemetry.Reason{{Name: "databases differ", Reason: text}}
}
