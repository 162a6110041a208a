package view

import (
	"context"

	"sluice/cluster/query"
	"sluice/tenant/hits"
)

// Hits reports who has hit limits, at all nodes.
type Hits struct {
	topic *query.Topic[hits.Query, hits.Report]
}

// NewHits returns the view of this node.
func NewHits(d *Deps) *Hits {
	local := func(ctx context.Context, q *hits.Query) *hits.Report {
		d.Shadows.CatchUp(ctx)
		report := d.Hits.Report(*q)
		redactor := d.AccessLog.Redactor()
		for i := range report.Items {
			report.Items[i].Subject = redactor.SafeIdentifier(report.Items[i].Subject)
		}
		return report
	}
	return &Hits{query.Add(d.Member, query.Options[hits.Query, hits.Report]{Name: "limit hits", Local: local})}
}

// Report returns the sum of all nodes that respond.
func (h *Hits) Report(ctx context.Context, q hits.Query) *hits.Report {
	byNode, missing := h.topic.Ask(ctx, &q)
	sum := hits.Sum(byNode)
	sum.Missing = missing
	return sum
}
