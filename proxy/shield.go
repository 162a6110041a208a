package proxy

// limitAddress charges the limit by address. Unlike the quotas, it is charged before credentials are checked,
// because it limits guessing.
func (g *Gateway) limitAddress(req *request) *refusal {
	p := req.snapshot.perAddress
	if p == nil {
		return nil
	}
	rule := p.rule.In(req.now)
	req.charge(p, rule, g.deps.Limiter.KeyAddr(rule, req.origin.client), 1)
	if ref := g.countInFlight(req); ref != nil || req.unlimited {
		return ref
	}
	ref := g.askLimiter(req)
	if ref == nil {
		req.numCharges = 0 // the response shows the numbers of the quota
	}
	return ref
}
