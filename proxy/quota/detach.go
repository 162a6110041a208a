package quota

// Detach makes the receipt of an admitted request keep only what it needs to settle the cost. Its limits are a part of
// the snapshot, which an open stream must not keep alive.
func (r *Receipt) Detach() {
	own := &Limits{node: r.limits.node, units: r.limits.units}
	own.tiers = r.limits.tiers
	r.limits = own
}
