package tenantapi

import (
	"cmp"
	"strconv"

	"sluice/node/admin/api"
	"sluice/tenant/hits"
)

// defaultHitRows is the number of rows for a call without the parameter limit.
const defaultHitRows = 100

func (g *Group) listHits(c *api.Call) error {
	q := hits.Query{Tenant: c.Query("tenant"), Limit: c.Query("name"), Mode: c.Query("mode")}
	report := g.Hits(c.R.Context(), q)
	rows, _ := strconv.Atoi(c.Query("limit")) // it is valid by the document, or absent
	report.KeepTop(cmp.Or(rows, defaultHitRows))
	return c.OK(report)
}
