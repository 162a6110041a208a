package proxy

import (
	"strings"

	"sluice/auth"
)

// admitAtDomain gives a request to a tenant's domain that tenant. wrong is what is wrong with the credential so far,
// and the result is what is wrong with it now. The domain's visitor is the identity on routes that ignore credentials;
// it is nil for other hosts.
func (g *Gateway) admitAtDomain(req *request, host string, wrong error) (visitor *auth.Identity, _ error) {
	if g.deps.Domains.Empty() {
		return nil, wrong
	}
	d, ok := g.deps.Domains.Find(host)
	if !ok {
		return nil, wrong
	}
	var err error
	if req.identity, err = d.Admit(req.identity); wrong == nil {
		wrong = err
	}
	return d.Visitor, wrong
}

// isForOtherDomain reports whether the connection was made to a tenant's domain, and the request is for a host that is not
// that tenant's. The host alone names the tenant, so this only spares the client a response that it would take for that
// of the domain. Names with one parent pass, because browsers share a connection among the names of a wildcard.
func (g *Gateway) isForOtherDomain(req *request) bool {
	state, host := req.r.TLS, req.origin.host
	if g.deps.Domains.Empty() || state == nil || req.origin.trusted || state.ServerName == host {
		return false
	}
	connected, ok := g.deps.Domains.Find(state.ServerName)
	if !ok {
		return false
	}
	if asked, ok := g.deps.Domains.Find(host); ok && asked.Visitor.Tenant == connected.Visitor.Tenant {
		return false
	}
	host, _, _ = strings.Cut(host, ":")
	_, parent, _ := strings.Cut(strings.TrimSuffix(host, "."), ".")
	_, connectedParent, _ := strings.Cut(state.ServerName, ".")
	return !strings.Contains(parent, ".") || !strings.EqualFold(parent, connectedParent)
}

// provenTenant returns tenant and tier, unless only the domain names them. Clients choose the host, so it opens no route.
func (req *request) provenTenant() (tenant, tier string) {
	if req.identity.Anonymous() {
		return "", ""
	}
	return req.tenant, req.tierName()
}

// forwardedTenant returns tenant and tier as the service is told them. Where a route looks at credentials, the service
// takes them as proof of one. So it gets those of a domain only on a route that ignores credentials.
func (req *request) forwardedTenant() (tenant, tier string) {
	if req.route != nil && req.route.auth == authNone {
		return req.tenant, req.tierName()
	}
	return req.provenTenant()
}
