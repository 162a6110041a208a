package quota

import "net/http"

// Detach makes the receipt of an admitted request keep only what it needs to settle the cost. Its limits are a part of
// the snapshot, which an open stream must not keep alive.
func (r *Receipt) Detach() {
	if r.record.Method == http.MethodGet && r.record.Status == http.StatusOK {
		r.endFixedHolds() // a subscription has been served, and may stay open for days
	}
	r.limits = &Limits{node: r.limits.node, catalog: r.limits.catalog, tiers: r.limits.tiers}
}
