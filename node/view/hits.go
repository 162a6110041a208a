package view

import (
	"context"
	"slices"

	"sluice/cluster/query"
	"sluice/tenant/hits"
)

// Hits reports who has hit limits, at all nodes.
type Hits struct {
	d     *Deps
	topic *query.Topic[hits.Query, hits.Report]
}

// NewHits returns the view of this node.
func NewHits(d *Deps) *Hits {
	local := func(ctx context.Context, q *hits.Query) *hits.Report {
		d.Shadows.CatchUp(ctx)
		report := d.Hits.Report(*q)
		redactor := d.AccessLog.Redactor().Current()
		for i := range report.Items {
			report.Items[i].Subject = redactor.SafeIdentifier(report.Items[i].Subject)
		}
		return report
	}
	return &Hits{d, query.Add(d.Member, query.Options[hits.Query, hits.Report]{Name: "limit hits", Local: local})}
}

// Report returns the sum of all nodes that respond.
func (h *Hits) Report(ctx context.Context, q hits.Query) *hits.Report {
	byNode, missing := h.topic.Ask(ctx, &q)
	sum := hits.Sum(byNode)
	sum.Missing = missing
	for _, m := range h.d.Member.Members() {
		if byNode[m.Name] == nil && !slices.Contains(missing, m.Name) { // it has left, and its hits with it
			sum.Missing = append(sum.Missing, m.Name)
		}
	}
	return sum
}
