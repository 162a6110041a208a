package quota

import "net/http"

// Detach makes the receipt of an admitted request keep only what it needs to settle the cost. Its limits are a part of
// the snapshot, which an open stream must not keep alive.
func (r *Receipt) Detach() {
	r.subscription = r.record.Method == http.MethodGet
	for i := range r.numCharges {
		if r.subscription && r.fixedHolds.has(i) {
			r.expireHold(i, maxHold)
		}
	}
	r.limits = &Limits{node: r.limits.node, catalog: r.limits.catalog, tiers: r.limits.tiers}
}
