package firewall

// InspectHead is InspectRequest for a request that is rejected in any case. It reads nothing of the body.
func (f *Firewall) InspectHead(p *RequestPolicy, req *Request, x Exchange) error {
	return f.inspectHead(p, req, x)
}
